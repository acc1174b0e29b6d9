//! Tells an application's transactional producers apart, although their IDs may change from run to run.

use std::collections::BTreeSet;

use itertools::Itertools;

#[derive(Clone, Debug, Default)]
pub(crate) struct Producer {
    pub(crate) id: String,
    pub(crate) topics: BTreeSet<String>,
    pub(crate) commits: usize,
}

/// Those that get faults of their own. Producers that last for one transaction and write the same topics count as one.
pub(crate) fn distinct(all: &[Producer]) -> Vec<Producer> {
    let active = all.iter().filter(|it| it.commits > 0);
    let sorted = active.sorted_by_key(|it| (&it.topics, it.commits == 1, &it.id));
    let distinct = sorted.dedup_by(|first, next| first.topics == next.topics && next.commits == 1);
    distinct.cloned().collect()
}

/// The index in `known` of one of a run's producers: by its ID, else by its topics and its turn among those that write them.
pub(crate) fn identify(id: &str, run: &[Producer], known: &[Producer]) -> Option<usize> {
    known.iter().position(|it| it.id == id).or_else(|| {
        let topics = &run.iter().find(|it| it.id == id)?.topics;
        let is_alike = |it: &Producer| it.topics.is_superset(topics);
        let turn = run
            .iter()
            .filter(|it| is_alike(it))
            .position(|it| it.id == id)?;
        known.iter().positions(is_alike).cycle().nth(turn)
    })
}
