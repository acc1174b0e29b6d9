//! The one journal that the leaders of all terms extend, and how much of it is committed.

use std::collections::VecDeque;

use fencepost_storage::{Entry, Group, Metadata, Position};

use super::view::{Conditions, Recovery};

/// The longest that one thread of a broker takes to react to another, in milliseconds.
const REACTION_MS: i64 = 100;

/// Every type but `Truncated`, which no broker writes.
pub(super) const JOURNAL_ENTRIES: [&str; 11] = [
    "Batch",
    "TransactionalBatch",
    "Marker",
    "Cluster",
    "TopicCreated",
    "PartitionsAdded",
    "TopicDeleted",
    "TopicConfigured",
    "TransactionVersion",
    "NextProducerId",
    "LogStart",
];

pub(super) fn entry_type(entry: &Entry) -> &'static str {
    match entry {
        Entry::Batch { batch, .. } if batch.header().is_control => "Marker",
        Entry::Batch { batch, .. } if batch.header().is_transactional => "TransactionalBatch",
        Entry::Batch { .. } => "Batch",
        Entry::Metadata(Metadata::Cluster { .. }) => "Cluster",
        Entry::Metadata(Metadata::TopicCreated { .. }) => "TopicCreated",
        Entry::Metadata(Metadata::PartitionsAdded { .. }) => "PartitionsAdded",
        Entry::Metadata(Metadata::TopicDeleted { .. }) => "TopicDeleted",
        Entry::Metadata(Metadata::TopicConfigured { .. }) => "TopicConfigured",
        Entry::Metadata(Metadata::TransactionVersion(_)) => "TransactionVersion",
        Entry::Metadata(Metadata::NextProducerId(_)) => "NextProducerId",
        Entry::Metadata(Metadata::LogStart { .. }) => "LogStart",
        Entry::Metadata(Metadata::Truncated { .. }) => "Truncated",
    }
}

/// The entries of a journal group, and the position of the last.
pub(crate) type Proposal = (Vec<Entry>, Position);

pub(crate) fn proposal(group: &Group) -> Proposal {
    (group.entries().to_vec(), group.last())
}

#[derive(Debug)]
pub(super) struct Proposed {
    pub entry: Entry,
    pub position: Position,
    /// The entry was appended after the previous group was proposed, and before its own was.
    pub times: (i64, i64),
    pub conditions: Conditions,
    /// The committed position well before the append.
    pub settled: Position,
}

/// What a copy of a member's directory holds a prefix of.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// With their times.
    pub(super) entries: Vec<(Position, Entry, i64)>,
    /// For each recovery, the last position that it kept and the last leader epoch before it.
    pub(super) recoveries: Vec<(Position, i32)>,
}

#[derive(Debug)]
pub(super) struct Journal {
    /// The committed entries, with their times.
    pub entries: Vec<(Position, Entry, i64)>,
    /// The next leader also loads the entries that the recovery itself has written.
    pub is_rewound: bool,
    term: u64,
    proposed: VecDeque<Proposed>,
    proposed_at: i64,
    /// The times and positions of commits.
    commits: Vec<(i64, Position)>,
}

impl Journal {
    pub(super) fn new() -> Self {
        Self {
            entries: Vec::new(),
            is_rewound: false,
            term: 0,
            proposed: VecDeque::new(),
            proposed_at: 0,
            commits: vec![(0, Position(0))],
        }
    }

    pub(super) fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn committed(&self) -> Position {
        self.commits[self.commits.len() - 1].1
    }

    /// The earliest time at which an uncommitted entry may have been appended.
    pub(super) fn uncommitted_since(&self) -> Option<i64> {
        self.proposed.front().map(|it| it.times.0)
    }

    /// With the proposed entries, which a member may hold too.
    pub(super) fn all_entries(&self) -> Vec<(Position, Entry, i64)> {
        let proposed = self
            .proposed
            .iter()
            .map(|it| (it.position, it.entry.clone(), it.times.1));
        self.entries.iter().cloned().chain(proposed).collect()
    }

    /// The uncommitted entries may rest on what another shard has just lost.
    pub(super) fn begin_lossy_recovery(&mut self) {
        for proposed in &mut self.proposed {
            proposed.conditions.recovery = Recovery::Lossy;
        }
    }

    /// Discards the uncommitted entries.
    pub(super) fn begin_term(&mut self, term: u64, loaded: Position, now: i64) {
        if std::mem::take(&mut self.is_rewound) {
            self.commits[0].1 = loaded;
        }
        self.proposed.clear();
        (self.term, self.proposed_at) = (term, now);
    }

    /// The proposals of an earlier term are ignored, because they can no longer commit.
    pub(super) fn propose(
        &mut self,
        term: u64,
        (entries, last): Proposal,
        conditions: &Conditions,
        now: i64,
    ) {
        if term != self.term {
            return;
        }
        let times = (std::mem::replace(&mut self.proposed_at, now), now);
        // Entries wait for their proposal only while the previous group is in flight.
        let has_waited = self.commits[self.commits.len() - 1].0 + REACTION_MS >= now;
        let earliest = if has_waited { times.0 } else { now };
        let settled = self
            .commits
            .partition_point(|it| it.0 < earliest - REACTION_MS);
        let settled = self.commits[settled.saturating_sub(1)].1;
        let positions = (last.0 + 1 - entries.len() as u64..).map(Position);
        for (entry, position) in entries.into_iter().zip(positions) {
            let conditions = conditions.clone();
            self.proposed.push_back(Proposed {
                entry,
                position,
                times,
                conditions,
                settled,
            });
        }
    }

    pub(super) fn commit_next(&mut self, term: u64, up_to: Position, now: i64) -> Option<Proposed> {
        let proposed = self
            .proposed
            .pop_front_if(|it| term == self.term && it.position <= up_to)?;
        self.commits.push((now, proposed.position));
        self.entries
            .push((proposed.position, proposed.entry.clone(), now));
        Some(proposed)
    }
}
