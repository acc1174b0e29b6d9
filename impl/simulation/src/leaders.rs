//! Raft's guarantees, checked on what a cluster's leaders report and on what its clients receive.

use std::collections::BTreeMap;

use fencepost_storage::Position;

use crate::topology::Topology;

#[derive(Debug)]
struct Term {
    node: i32,
    /// The journal position that its leader loaded.
    loaded: Position,
    /// The last position that its leader took for committed.
    committed: Position,
}

/// Every term that had a serving leader.
#[derive(Debug)]
pub(crate) struct Leaders {
    topology: Topology,
    /// By shard.
    terms: Vec<BTreeMap<u64, Term>>,
    /// The leader that DescribeQuorum has reported for each shard and term. It may not be serving yet.
    described: BTreeMap<(usize, u64), i32>,
    /// The first violation: a property's name and the evidence.
    pub(crate) violation: Option<(&'static str, String)>,
}

impl Leaders {
    pub(crate) fn new(topology: Topology) -> Self {
        Self {
            topology,
            terms: (0..topology.shards).map(|_| BTreeMap::new()).collect(),
            described: BTreeMap::new(),
            violation: None,
        }
    }

    /// The highest term and its leader; the shard's first node before the first election.
    pub(crate) fn newest(&self, shard: usize) -> (u64, i32) {
        self.terms[shard]
            .last_key_value()
            .map_or((0, self.topology.member(shard, 0)), |(term, it)| {
                (*term, it.node)
            })
    }

    /// A recovery gives up what the earlier terms have committed.
    pub(crate) fn rewind(&mut self, shard: usize) {
        self.terms[shard].clear();
        self.described.retain(|key, _| key.0 != shard);
    }

    pub(crate) fn violate(&mut self, property: &'static str, evidence: String) {
        self.violation.get_or_insert((property, evidence));
    }

    pub(crate) fn elected(&mut self, node: i32, term: u64, loaded: Position) {
        let shard = self.topology.shard_of(node);
        if let Some(first) = self.terms[shard].insert(
            term,
            Term {
                node,
                loaded,
                committed: loaded,
            },
        ) {
            self.violate(
                "term-reused",
                format!(
                    "node {node} opened term {term}, which node {} had opened before",
                    first.node
                ),
            );
        }
        self.check_completeness(shard);
    }

    pub(crate) fn committed(&mut self, shard: usize, term: u64, position: Position) {
        self.terms[shard]
            .entry(term)
            .and_modify(|it| it.committed = position);
        self.check_completeness(shard);
    }

    /// Records a DescribeQuorum response, and returns whether it agrees with what is known of the term.
    pub(crate) fn described(&mut self, shard: usize, term: u64, leader: i32) -> bool {
        *self.described.entry((shard, term)).or_insert(leader) == leader
            && self.terms[shard]
                .get(&term)
                .is_none_or(|it| it.node == leader)
    }

    /// A node sent a leader's response to a request that was sent after `term` had begun.
    pub(crate) fn responded(&mut self, node: i32, term: u64, code: i16) {
        let shard = self.topology.shard_of(node);
        if term > 0
            && !self.terms[shard]
                .range(term..)
                .any(|(_, it)| it.node == node)
        {
            self.violate("stale-response", format!("node {node} responded with error code {code} to a request sent after another node had opened term {term}"));
        }
    }

    fn check_completeness(&mut self, shard: usize) {
        let mut pairs = self.terms[shard]
            .iter()
            .zip(self.terms[shard].iter().skip(1));
        if let Some(((earlier, old), (later, new))) =
            pairs.find(|((_, old), (_, new))| new.loaded < old.committed)
        {
            let evidence = format!(
                "node {} committed journal position {} in term {earlier}, but node {} opened term {later} at {}",
                old.node, old.committed.0, new.node, new.loaded.0
            );
            self.violate("committed-entry-lost", evidence);
        }
    }
}
