//! Raft's guarantees, checked on what a cluster's leaders report and on what its clients receive.

use std::collections::BTreeMap;

use fencepost_storage::Position;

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
    /// Node IDs run from 1 to this.
    pub(crate) nodes: i32,
    terms: BTreeMap<u64, Term>,
    /// The leader that DescribeQuorum has reported for each term. It may not be serving yet.
    described: BTreeMap<u64, i32>,
    /// The first violation: a property's name and the evidence.
    pub(crate) violation: Option<(&'static str, String)>,
}

impl Leaders {
    pub(crate) fn new(nodes: i32) -> Self {
        Self {
            nodes,
            terms: BTreeMap::new(),
            described: BTreeMap::new(),
            violation: None,
        }
    }

    /// The highest term and its leader; node 1 before the first election.
    pub(crate) fn newest(&self) -> (u64, i32) {
        self.terms
            .last_key_value()
            .map_or((0, 1), |(term, it)| (*term, it.node))
    }

    pub(crate) fn violate(&mut self, property: &'static str, evidence: String) {
        self.violation.get_or_insert((property, evidence));
    }

    pub(crate) fn elected(&mut self, node: i32, term: u64, loaded: Position) {
        if let Some(first) = self.terms.insert(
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
        self.check_completeness();
    }

    pub(crate) fn committed(&mut self, term: u64, position: Position) {
        self.terms
            .entry(term)
            .and_modify(|it| it.committed = position);
        self.check_completeness();
    }

    /// Records a DescribeQuorum response, and returns whether it agrees with what is known of the term.
    pub(crate) fn described(&mut self, term: u64, leader: i32) -> bool {
        *self.described.entry(term).or_insert(leader) == leader
            && self.terms.get(&term).is_none_or(|it| it.node == leader)
    }

    /// A node sent a leader's response to a request that was sent after `term` had begun.
    pub(crate) fn responded(&mut self, node: i32, term: u64, code: i16) {
        if term > 0 && !self.terms.range(term..).any(|(_, it)| it.node == node) {
            self.violate("stale-response", format!("node {node} responded with error code {code} to a request sent after another node had opened term {term}"));
        }
    }

    fn check_completeness(&mut self) {
        let mut pairs = self.terms.iter().zip(self.terms.iter().skip(1));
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
