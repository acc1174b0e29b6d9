//! A partition leader: its log, high watermark, producer state, last stable offset and aborted
//! index. The offsets partition is one of them, with a [`crate::actors::group::Group`] beside it.

mod aborted_index;
mod actor;
mod append;
mod cleaner_pass;
mod compaction;
mod coverage;
mod deviations;
mod expiry;
mod fetch;
mod high_watermark;
mod produce;
mod producer_history;
mod producer_state;
mod recovery;
mod verification;
mod write_txn_markers;

pub use crate::protocol::fetch::{AbortedTxn, Bound};
pub use crate::protocol::guard::ProduceGuard;
pub use crate::protocol::record::{Record, RecordKind};
pub(crate) use actor::LeaderContext;
pub(super) use actor::timed_out;
pub use cleaner_pass::CleanerPass;
pub use fetch::decided;
pub(crate) use produce::{passed_error, response_to};
pub use producer_history::ProducerHistory;
pub use producer_state::{Batch, ProducerEntry};
pub use recovery::Snapshot;
pub use verification::{Parked, ParkedRequest, VerificationEntry};
pub(crate) use write_txn_markers::marker_response;

use crate::actors::{Context, Step};
use crate::clone_in_place;
use crate::protocol::message::Message;
use crate::protocol::types::*;

/// A response held until the high watermark passes `offset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Waiting {
    /// The record that must be replicated.
    pub offset: Offset,
    /// The response.
    pub answer: Message,
}

/// A partition at its leader.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Partition {
    /// The partition's index.
    pub index: PartitionIndex,
    /// The log.
    pub log: List<Record, 6>,
    /// The offset after the last record.
    pub log_end: Offset,
    /// Everything below is replicated.
    pub high_watermark: Offset,
    /// Everything below is applied to the producer state that fetches read.
    pub applied: Offset,
    /// Producer state, by producer id.
    pub producers: List<ProducerEntry, 2>,
    /// What unreplicated records have replaced in the producer state (compaction scenarios only).
    pub producer_history: ProducerHistory,
    /// Requests awaiting verification by the coordinator.
    pub parked: List<Parked, 1>,
    /// Verification guards of transactions that have requested verification but not written yet.
    pub verification: List<VerificationEntry, 1>,
    /// Aborted transactions.
    pub aborted: List<AbortedTxn, 2>,
    /// First offset and marker of decided transactions whose marker is not replicated.
    pub unreplicated: List<(Offset, Offset), 1>,
    /// Responses waiting for the high watermark.
    pub waiting: List<Waiting, 1>,
    /// The topic was deleted.
    pub deleted: bool,
    /// A new leader that has not rebuilt its producer state.
    pub recovering: bool,
    /// The last snapshot of the producer state.
    pub snapshot: Option<Box<Snapshot>>,
    /// A replica that may be out of sync (compaction scenarios only).
    pub follower: Option<Box<List<Record, 6>>>,
    /// The newest coordinator epoch seen in a response. The leader never contacts an older coordinator again.
    pub known_coordinator: CoordinatorEpoch,
    /// Whether replication and application lag in this scenario.
    pub pace: Pace,
}

clone_in_place!(Partition {
    values: [
        index,
        log_end,
        high_watermark,
        applied,
        deleted,
        recovering,
        known_coordinator,
        pace
    ],
    lists: [log, parked, verification, aborted, unreplicated, waiting],
    lists_of_others: [producers],
    others: [producer_history],
    options: [snapshot, follower],
});

/// Which of a partition's operations are separate steps in a scenario.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pace {
    /// The high watermark advances in separate steps.
    pub replica_behind: bool,
    /// Records are applied in separate steps.
    pub apply_lag: bool,
}

impl Partition {
    /// An empty partition.
    pub fn new(index: PartitionIndex, pace: Pace) -> Self {
        Self {
            index,
            log: List::new(),
            log_end: Offset(0),
            high_watermark: Offset(0),
            applied: Offset(0),
            producers: List::new(),
            producer_history: ProducerHistory::default(),
            parked: List::new(),
            verification: List::new(),
            aborted: List::new(),
            unreplicated: List::new(),
            waiting: List::new(),
            deleted: false,
            recovering: false,
            snapshot: None,
            follower: None,
            known_coordinator: CoordinatorEpoch(0),
            pace,
        }
    }

    /// Puts a record into the log of a seeded start.
    pub(crate) fn seed_record(
        &mut self,
        rules: &crate::rules::ProtocolRules,
        identity: Identity,
        sequence: Sequence,
        transactional: bool,
        (payload, ghost): (Payload, Ghost),
    ) {
        let offset = self.append(
            rules,
            Record {
                offset: self.log_end,
                kind: RecordKind::Data,
                identity,
                sequence,
                transactional,
                coordinator_epoch: None,
                payload,
                ghost,
            },
        );
        self.set_high_watermark(offset.next());
        self.applied = self.high_watermark;
    }

    /// KIP-664: an operator writes an abort marker for the first open transaction at the producer's current epoch,
    /// bypassing the coordinator.
    pub fn write_operator_marker(&mut self, ctx: &Context<'_>) -> Step {
        let open = self.producers.iter().find(|e| e.open.is_some());
        let Some((identity, first, coordinator_epoch)) = open.and_then(|e| {
            let identity = Identity::new(e.producer_id, e.epoch);
            e.open.map(|first| (identity, first, e.coordinator_epoch))
        }) else {
            return Step::NotEnabled;
        };
        let ghost = self.record_at(first).map_or(Ghost::NONE, |r| r.ghost);
        self.append(
            ctx.rules,
            Record {
                offset: self.log_end,
                kind: RecordKind::Marker(TransactionResult::Abort),
                identity,
                sequence: Sequence::FIRST,
                transactional: true,
                coordinator_epoch,
                payload: Payload(0),
                ghost,
            },
        );
        Step::Handled
    }

    /// The record at `offset`, if compaction left it.
    pub fn record_at(&self, offset: Offset) -> Option<&Record> {
        self.log.iter().find(|r| r.offset == offset)
    }
}
