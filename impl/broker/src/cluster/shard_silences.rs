//! The shards whose heartbeats or replies each member of this shard misses. The members exchange them, because a cut may affect only some.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_cluster::ShardId;

#[derive(Debug)]
pub(super) struct Silences {
    timeout: Duration,
    /// Since when this member misses each shard.
    since: BTreeMap<ShardId, Duration>,
    own: Report,
    others: BTreeMap<i32, Report>,
}

#[derive(Debug, Default)]
struct Report {
    shards: BTreeSet<ShardId>,
    at: Duration,
}

impl Silences {
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            since: BTreeMap::new(),
            own: Report::default(),
            others: BTreeMap::new(),
        }
    }

    /// Notes the shards that this member misses now. Returns a report for the other members, if one is due.
    pub(super) fn update(
        &mut self,
        missed: impl Iterator<Item = ShardId>,
        now: Duration,
    ) -> Option<Vec<ShardId>> {
        (self.others).retain(|_, report| now < report.at + self.timeout);
        let since = |shard| (shard, self.since.get(&shard).copied().unwrap_or(now));
        self.since = missed.map(since).collect();
        // A member that has just started or joined misses every shard for a moment.
        let lasting = (self.since.iter()).filter(|(_, since)| now >= **since + self.timeout);
        let shards = BTreeSet::from_iter(lasting.map(|(shard, _)| *shard));
        let needs_renewal = !shards.is_empty() && now >= self.own.at + self.timeout / 3;
        (shards != self.own.shards || needs_renewal).then(|| {
            self.own = Report { shards, at: now };
            Vec::from_iter(self.own.shards.clone())
        })
    }

    pub(super) fn reported(&mut self, member: i32, shards: Vec<ShardId>, now: Duration) {
        let shards = shards.into_iter().collect();
        self.others.insert(member, Report { shards, at: now });
    }

    /// Each member with each shard that it misses. `node` is this one.
    pub(super) fn all(&self, node: i32) -> impl Iterator<Item = (i32, ShardId)> {
        let others = self.others.iter().map(|(member, report)| (*member, report));
        let reports = others.chain([(node, &self.own)]);
        reports.flat_map(|(member, report)| report.shards.iter().map(move |shard| (member, *shard)))
    }

    /// Whether another member reaches a shard that this one misses.
    pub(super) fn is_better_informed(&self, member: i32) -> bool {
        let theirs = self.others.get(&member);
        let mut own = self.own.shards.iter();
        own.any(|shard| theirs.is_none_or(|report| !report.shards.contains(shard)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_silence_is_reported_until_it_ends() {
        let mut silences = Silences::new(Duration::from_secs(6));
        let reports = (0..20).filter_map(|second| {
            let missed = (second < 11).then_some(1).into_iter();
            let report = silences.update(missed, Duration::from_secs(second))?;
            Some((second, report))
        });
        let expected = [(6, vec![1]), (8, vec![1]), (10, vec![1]), (11, vec![])];
        assert_eq!(Vec::from_iter(reports), expected);
    }

    #[test]
    fn a_report_holds_for_one_timeout() {
        let mut silences = Silences::new(Duration::from_secs(6));
        silences.update([1].into_iter(), Duration::ZERO);
        silences.reported(5, vec![1], Duration::from_secs(1));
        for (second, has_expired) in [(6, false), (7, true)] {
            silences.update([1].into_iter(), Duration::from_secs(second));
            assert_eq!(silences.is_better_informed(5), has_expired);
            assert_eq!(silences.all(4).eq([(4, 1)]), has_expired);
        }
    }
}
