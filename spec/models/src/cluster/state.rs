//! The state of a cluster and its clients.

use crate::journal;
use fencepost_spec::actors::partition::Record;
use fencepost_spec::clone_in_place;
use fencepost_spec::trace::{self, Fact};
use fencepost_spec::types::{List, Offset, PartitionIndex};

/// The budgets of the replication faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Faults {
    pub(super) elections: u8,
    pub(super) stale_requests: u8,
    pub(super) rejected_proposals: u8,
    pub(super) absences: u8,
}

impl Faults {
    /// The name and budget of each fault that can still occur.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u8)> {
        let all = [
            ("election", self.elections),
            ("stale-request", self.stale_requests),
            ("rejected-proposal", self.rejected_proposals),
            ("absent-replica", self.absences),
        ];
        all.into_iter().filter(|(_, budget)| *budget > 0)
    }
}

/// The progress of the current term's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    Elected,
    TermCommitted,
    Serving,
}

/// A state of the cluster model.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The current leader, the clients and the network. The journal's `unflushed` records are the unapplied ones, of which
    /// the first `trusted` are committed.
    pub leader: journal::State,
    /// The remaining budgets.
    pub faults: Faults,
    pub(super) phase: Phase,
    /// The memory of the last partitioned leader, without clients or network.
    pub(super) deposed: Option<Box<journal::State>>,
    /// Whether the current leader is that node.
    pub(super) rejoined: bool,
    /// The size of the rejected proposal, which starts at the first unapplied record.
    pub(super) rejected: u8,
    /// Records that the leader takes for committed but that are not in Raft's log. Only a mutant has any.
    pub holes: List<(PartitionIndex, Offset), 2>,
    /// Partition 0 on the replica that fell behind.
    pub(super) absent: Option<Vec<Record>>,
}

clone_in_place!(State {
    values: [faults, phase, rejoined, rejected],
    lists: [holes],
    others: [leader, deposed, absent],
});

impl State {
    pub(super) fn new(leader: journal::State, faults: Faults) -> Self {
        Self {
            leader,
            faults,
            phase: Phase::Serving,
            deposed: None,
            rejoined: false,
            rejected: 0,
            holes: List::new(),
            absent: None,
        }
    }

    pub(super) fn seal(&mut self) {
        self.leader.world.seal();
        if let Some(deposed) = &mut self.deposed {
            deposed.world.seal();
        }
    }

    /// The fields of the actors, then those of the Raft group.
    pub fn facts(&self) -> Vec<Fact> {
        let journal = &self.leader.journal;
        let records: Vec<_> = journal.unflushed.iter().map(ToString::to_string).collect();
        let (committed, uncommitted) = records.split_at(journal.trusted.into());
        let phase = match self.phase {
            Phase::Elected => "elected",
            Phase::TermCommitted => "applying",
            Phase::Serving => "serving",
        };
        let holes = self.holes.iter();
        let holes =
            Vec::from_iter(holes.map(|(p, offset)| format!("p{} offset {}", p.0, offset.0)));
        let deposed = self
            .deposed
            .iter()
            .map(|it| format!("term {}", it.world.log.epoch.0));
        let absent = self
            .absent
            .iter()
            .map(|log| format!("{} record(s) of p0", log.len()));
        let fields = [
            ("term", self.leader.world.log.epoch.0.to_string()),
            ("leader", phase.to_owned()),
            ("committed, unapplied", committed.join(", ")),
            ("uncommitted", uncommitted.join(", ")),
            ("rejected", records[..self.rejected.into()].join(", ")),
            ("missing from the log", holes.join(", ")),
            ("deposed leader", deposed.collect()),
            ("absent replica", absent.collect()),
        ];
        let fields = fields.into_iter().filter(|(_, value)| !value.is_empty());
        let fields = fields.map(|(field, value)| (field.to_owned(), value));
        let mut facts = trace::fact_list(&self.leader.world).facts;
        facts.extend(
            fields
                .chain(journal::held(journal))
                .map(|(field, value)| Fact {
                    actor: "raft".to_owned(),
                    field,
                    value,
                }),
        );
        facts
    }
}
