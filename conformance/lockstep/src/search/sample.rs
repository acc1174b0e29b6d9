//! Samples what default `conform` does not search: running clocks, the largest scenarios, and requests that no correct client sends.

use super::walk::{Walk, choices, without_arbitrary_clients};
use crate::catalogue::DEFAULT;
use crate::deviations::{implemented, walk_settings};
use crate::step::Comparison;
use crate::{Counters, Divergence};
use fencepost_spec::actors::coordinator::Coordinator;
use fencepost_spec::scenario::{self, Entry, RuleSet};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::scenarios::named;
use rayon::prelude::*;
use stateright::Model;
use std::collections::{HashSet, VecDeque};
use std::hash::Hash;

/// The seed of `conform`'s random walks.
pub const WALK_SEED: u64 = 890;

/// The number of random steps per run in default `conform`.
pub const SAMPLED_STEPS: usize = 1_500;

/// Transactions that overlap on their partitions. With few faults, a walk sees them end. Each producer draws its own timeout.
const BUSY_WALK: &str = "P: id 0, 3 transactions, send p0, send p1, send p2;Q: id 1, 3 transactions, send p2, send p1, send p0;\
    partitions: 7;faults: stranger 40, timer 1, lost-marker 2, election 1";

/// These reach production code that the catalogue does not.
const EXTRA_WALKS: [&str; 5] = [
    "P: id 0, 2 transactions, send p0, send p0, send p0, send p0;faults: resent-batch 2",
    "P: id 0, 2 transactions, send p0;faults: id-expiry 2, failed-append 3, election 1",
    "P: id 0, send p0, send p1;faults: lost-marker 3, election 1",
    "P: id 0, 2 transactions, send p0;start: id 0 at 42/32765, next producer id 73;faults: given-up-produce 1, resent-request 6",
    "like: late;rules: tv2-fixed",
];

/// These lead the coordinator through the rows of its decision tables.
const DECISION_TABLES: [&str; 3] = [
    "P: id 0, send p0;faults: stranger 1, given-up-produce 1, election 1;answers: at once;retriable: sent",
    "P: id 0, send p0;start: id 0 at 42/32765, next producer id 73;faults: stranger 1, timer 1;answers: at once;retriable: sent",
    "P: id 0, send p0;rules: tv2-fixed;faults: stranger 1, election 1;answers: at once;retriable: sent",
];

/// Takes about `steps` random steps in each run that is not in [`DEFAULT`], and a fifth as many in the others, whose search
/// keeps the clocks fixed. Also compares the coordinator's decision tables. `runs_of` selects a scenario's runs. Returns the number of steps compared.
///
/// # Errors
/// The first divergence, minimized.
pub fn sample(
    runs_of: impl Fn(&Entry) -> Vec<(Entry, RuleSet)>,
    steps: usize,
) -> Result<u64, Box<Divergence>> {
    let parse = |text| named(text).expect("a valid scenario");
    let (searched, unsearched): (Vec<_>, Vec<_>) = scenario::CATALOGUE
        .iter()
        .chain(&EXTRA_WALKS.map(parse))
        .flat_map(&runs_of)
        .partition(|(entry, rules)| {
            DEFAULT
                .iter()
                .any(|case| (case.scenario, case.rules) == (entry.name.as_str(), *rules))
        });
    let tables = DECISION_TABLES.map(parse);
    let tables = tables.iter().flat_map(&runs_of);
    Ok(sample_runs(unsearched, steps)?
        + sample_runs(searched, steps / 5)?
        + on_each(runs_of(&parse(BUSY_WALK)), |comparison| {
            comparison.random_walks(steps, Comparison::widening_walk)
        })?
        + on_each(tables, |comparison| comparison.decision_tables())?)
}

/// Takes about `steps` random steps in each of these runs. Returns the number of steps compared.
///
/// # Errors
/// The first divergence, minimized.
pub fn sample_runs(
    runs: impl IntoIterator<Item = (Entry, RuleSet)>,
    steps: usize,
) -> Result<u64, Box<Divergence>> {
    on_each(runs, |comparison| {
        comparison.random_walks(steps, Comparison::walk)
    })
}

/// Runs `walks` seeded walks of up to 6,000 steps through each crowd scenario under each rule set. Returns the total number of
/// steps.
///
/// # Errors
/// The first divergence, minimized if `shortened` is set, which is slow.
pub fn walk_large_scenarios(
    walks: u64,
    seed: u64,
    shortened: bool,
) -> Result<u64, Box<Divergence>> {
    let mut steps = 0;
    for entry in scenario::CROWDS.into_iter().filter_map(scenario::find) {
        for rules in entry.runs.iter().map(|(rules, _)| *rules) {
            let entry = entry.with_settings(&walk_settings());
            let lockstep = Comparison::new(System::of(&entry, rules));
            for walk in 0..walks {
                let mut walk = lockstep.walk(&choices(seed.wrapping_add(walk)));
                steps += walk.actions.len() as u64;
                if shortened && walk.mismatch.is_some() {
                    walk = lockstep.shorten(walk);
                }
                if let Some(found) = lockstep.divergence(&walk, &entry, rules) {
                    return Err(Box::new(found));
                }
            }
        }
    }
    Ok(steps)
}

/// Adds up the steps that `sample` compares in each run.
fn on_each(
    runs: impl IntoIterator<Item = (Entry, RuleSet)>,
    sample: impl Fn(Sampler) -> Result<usize, Box<Divergence>> + Sync,
) -> Result<u64, Box<Divergence>> {
    let work = |(entry, rules): &(Entry, RuleSet)| Ok(sample(Sampler::new(entry, *rules))? as u64);
    let runs = Vec::from_iter(runs);
    // A parallel sum would return any divergence, not the first in the order of the runs.
    let steps: Vec<_> = runs.par_iter().with_max_len(1).map(work).collect();
    steps.into_iter().sum()
}

struct Sampler {
    entry: Entry,
    rules: RuleSet,
    lockstep: Comparison,
}

impl Sampler {
    fn new(entry: &Entry, rules: RuleSet) -> Self {
        let entry = implemented(entry, rules);
        let lockstep = Comparison::new(System::of(&entry, rules));
        Self {
            entry,
            rules,
            lockstep,
        }
    }

    fn random_walks(
        &self,
        steps: usize,
        walk: fn(&Comparison, &[u32]) -> Walk,
    ) -> Result<usize, Box<Divergence>> {
        let mut taken = 0;
        for seed in (WALK_SEED..).take(steps) {
            let mut choices = choices(seed);
            choices.truncate(steps - taken);
            taken += self.check(walk(&self.lockstep, &choices))?;
            if taken == steps {
                break;
            }
        }
        Ok(taken)
    }

    /// Searches the model alone, and sends every arbitrary request in the first state of each [`table_row`].
    fn decision_tables(&self) -> Result<usize, Box<Divergence>> {
        let world = &self.lockstep.model;
        let mut queue = VecDeque::from([(self.lockstep.model.initial(), Vec::new())]);
        let mut visited = HashSet::new();
        let mut rows = HashSet::new();
        let mut taken = 0;
        while let Some((state, path)) = queue.pop_front() {
            // Broker 0 leads first, so it is also the one that is deposed.
            if rows.insert(table_row(&state.world.coordinators[0])) {
                taken += self.every_request(&state, &path)?;
            }
            let mut actions = Vec::new();
            world.actions(&without_arbitrary_clients(&state), &mut actions);
            for action in actions {
                if let Some(next) = self.lockstep.model.take(&state, &action)
                    && visited.insert(next.clone())
                {
                    queue.push_back((next, [&path[..], &[action]].concat()));
                }
            }
        }
        Ok(taken)
    }

    fn every_request(&self, state: &State, path: &[Action]) -> Result<usize, Box<Divergence>> {
        let (walk, production) = self.lockstep.follow(path);
        let prefix = self.check(walk.clone())?;
        let Some(production) = production else {
            return Ok(prefix);
        };
        let mut requests = Vec::new();
        self.lockstep.model.actions(state, &mut requests);
        requests.retain(|action| matches!(action, Action::ArbitraryRequest { .. }));
        let mut taken = prefix;
        for request in requests {
            let mut branch = walk.clone();
            self.lockstep.stride(
                &mut branch,
                &mut production.clone(),
                &request,
                &mut Counters::default(),
            );
            taken += self.check(branch)? - prefix;
        }
        Ok(taken)
    }

    /// Returns the length of a walk that did not diverge.
    fn check(&self, mut walk: Walk) -> Result<usize, Box<Divergence>> {
        if walk.mismatch.is_some() {
            walk = self.lockstep.shorten(walk);
        }
        match self.lockstep.divergence(&walk, &self.entry, self.rules) {
            Some(divergence) => Err(Box::new(divergence)),
            None => Ok(walk.actions.len()),
        }
    }
}

/// The part of a coordinator's state that its guards and decision tables distinguish.
fn table_row(coordinator: &Coordinator) -> impl Eq + Hash + use<> {
    let slot = &coordinator.slots[0];
    let metadata = slot.metadata.map(|metadata| {
        let has_rotated = metadata.prev_producer_id != metadata.producer_id;
        (
            metadata.state,
            metadata.producer_epoch.is_exhausted(),
            metadata.last_producer_epoch.is_some(),
            has_rotated,
        )
    });
    (coordinator.role, slot.pending.is_some(), metadata)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::actors::partition::{Record, RecordKind};

    #[test]
    fn the_first_busy_walks_end_wide_transactions_that_overlap() {
        let entry = named(BUSY_WALK).expect("a valid scenario");
        let is_marker = |record: &Record| matches!(record.kind, RecordKind::Marker(_));
        for (rules, _) in &entry.runs {
            let sampler = Sampler::new(&entry, *rules);
            let (mut steps, mut widest, mut overlaps) = (0, 0, 0);
            for seed in WALK_SEED.. {
                let walk = sampler.lockstep.widening_walk(&choices(seed));
                steps += sampler.check(walk.clone()).expect("both sides agree");
                if steps > SAMPLED_STEPS {
                    break;
                }
                let logs = walk
                    .last
                    .world
                    .partitions
                    .iter()
                    .map(|partition| &partition.log);
                let markers = logs.clone().flatten().filter(|record| is_marker(record));
                for marker in markers.clone() {
                    widest = widest.max(
                        markers
                            .clone()
                            .filter(|other| other.ghost == marker.ghost)
                            .count(),
                    );
                }
                let pairs = logs.flat_map(|log| log.windows(2));
                overlaps += pairs
                    .filter(|pair| !is_marker(&pair[0]) && pair[0].ghost != pair[1].ghost)
                    .count();
            }
            assert!(
                widest >= 5 && overlaps >= 3,
                "{rules:?}: {widest}, {overlaps}"
            );
        }
    }
}
