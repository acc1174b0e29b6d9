//! One replica of one data partition: the log, the producers' states, the high watermark, the last stable offset and
//! the index of aborted transactions.
//!
//! [`Partition::handle`] applies one [`Event`] and returns [`Effect`]s. A leader validates what it appends and a follower
//! trusts its leader; both, and recovery, update the producer state through [`ProducerStates::apply`].

mod aborted_index;
mod aborted_order;
mod append;
mod append_times;
mod checked_records;
mod checkpoint;
mod effect;
mod expiry;
mod false_duplicate;
mod fetch;
mod high_watermark;
mod input;
mod log;
mod outline;
mod produce;
mod producer_history;
mod producer_state;
mod read;
mod snapshot;
mod truncation;
mod verification;
pub(crate) mod waiting;
mod write_txn_markers;

#[cfg(test)]
mod tests;

use im::OrdMap;

pub use aborted_index::{AbortedIndex, AbortedTxn, ENTRY_LEN, IndexError};
pub(crate) use append::{CoordinatorAppend, Verified};
#[doc(hidden)]
pub use append_times::AppendTimes;
pub use checked_records::{
    BatchRejection, CheckedRecords, CompressionRules, RecordRules, RecordsRefused, TimestampType,
    rejected_records,
};
pub use checkpoint::{Checkpoint, Recovery};
pub use effect::{Answer, Effect, Produced};
#[doc(hidden)]
pub use false_duplicate::BatchAccess;
pub use fetch::{FetchData, Fetched};
pub use input::{Acks, Event, ProduceBatch, TransactionSupport, WriteTxnMarker};
pub use log::Log;
pub use outline::Outline;
pub use produce::Parked;
pub(crate) use produce::verification_error;
pub use producer_state::{BatchMetadata, CompletedTxn, ProducerState, ProducerStates, WINDOW};
pub use read::{Read, StoredRange};
pub use snapshot::{Snapshot, SnapshotError};
pub use truncation::{RecoveryError, Stored};
pub use verification::{VerificationEntry, VerificationGuard, Verifications};

use crate::batch::{RecordBatch, no_codecs};
use crate::error_code::ErrorCode;
use crate::protocol_fixes::ProtocolFixes;
use crate::types::{LeaderEpoch, Offset, RequestId, Timestamp};
use producer_history::ProducerHistory;
use waiting::Waiting;

/// The settings of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionConfig {
    /// Whether a transaction's first batch is verified with the coordinator:
    /// `transaction.partition.verification.enable`.
    pub verification: bool,
    /// Milliseconds without a batch or marker after which a producer without an open transaction expires:
    /// `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
}

impl Default for PartitionConfig {
    fn default() -> Self {
        Self {
            verification: true,
            producer_id_expiration_ms: 86_400_000,
        }
    }
}

/// The replica's current role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// It leads.
    Leader(LeaderEpoch),
    /// It follows; `None` before the first leader epoch.
    Follower(Option<LeaderEpoch>),
}

/// One replica of a partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Partition {
    config: PartitionConfig,
    protocol_fixes: ProtocolFixes,
    ordered_verifications: bool,
    role: Role,
    log: Log,
    high_watermark: Offset,
    producers: ProducerHistory,
    append_times: AppendTimes,
    /// Transactions that a marker at or above the high watermark has ended, by first offset.
    unreplicated: OrdMap<Offset, CompletedTxn>,
    aborted: AbortedIndex,
    /// Counts the compactions reported to [`Partition::forget_aborted`], which invalidate earlier segment reads.
    compactions: u64,
    verifications: Verifications,
    parked: OrdMap<RequestId, Parked>,
    waiting: Waiting<Answer>,
}

impl Partition {
    /// An empty follower without a known leader.
    #[must_use]
    pub fn new(config: PartitionConfig) -> Self {
        Self {
            config,
            protocol_fixes: ProtocolFixes::ALL,
            ordered_verifications: false,
            role: Role::Follower(None),
            log: Log::default(),
            high_watermark: Offset::ZERO,
            producers: ProducerHistory::new(ProducerStates::default()),
            append_times: AppendTimes::default(),
            unreplicated: OrdMap::new(),
            aborted: AbortedIndex::default(),
            compactions: 0,
            verifications: Verifications::default(),
            parked: OrdMap::new(),
            waiting: Waiting::default(),
        }
    }

    /// The fixes in effect.
    #[doc(hidden)]
    #[must_use]
    pub fn protocol_fixes(&self) -> ProtocolFixes {
        self.protocol_fixes
    }

    /// Turns fixes off, to follow a trace of Kafka's rules.
    #[doc(hidden)]
    pub fn select_protocol_fixes(&mut self, fixes: ProtocolFixes) {
        self.protocol_fixes = fixes;
    }

    /// The caller guarantees that no successful verification arrives after a later marker, which replaces the verification guard.
    /// A resent marker then cannot fail the next transaction's first batch.
    #[doc(hidden)]
    pub fn set_ordered_verifications(&mut self, are_ordered: bool) {
        self.ordered_verifications = are_ordered;
    }

    /// Changes the settings for later events.
    pub fn set_config(&mut self, config: PartitionConfig) {
        self.config = config;
    }

    /// Applies one event and returns the effects to carry out, in order. `now` need not be monotonic.
    pub fn handle(&mut self, event: Event, now: Timestamp) -> Vec<Effect> {
        let in_memory = BatchAccess {
            read_evicted: &|_| None,
            decompress: &no_codecs,
        };
        self.handle_with(event, now, in_memory)
    }

    /// As [`Self::handle`], for a partition that has evicted or compressed batches.
    #[doc(hidden)]
    pub fn handle_with(
        &mut self,
        mut event: Event,
        now: Timestamp,
        access: BatchAccess<'_>,
    ) -> Vec<Effect> {
        if self.protocol_fixes.reused_sequence_is_rejected {
            self.reject_false_duplicate(&mut event, access);
        }
        let effects = match event {
            Event::Produce(produce) => self.produce(produce, now),
            Event::CoordinatorAnswered { request, answer } => {
                self.on_coordinator_response(request, answer)
            }
            Event::WriteTxnMarker(marker) => self.write_txn_marker(&marker, now),
            Event::Replicated { up_to } => self.replicated(up_to),
            Event::AppendFailed { from } => self.append_failed(from),
            Event::BecomeLeader { leader_epoch } => self.become_leader(leader_epoch),
            Event::BecomeFollower { leader_epoch } => self.become_follower(leader_epoch),
            Event::Truncate { to } => self.truncate_follower(to),
            Event::Replicate {
                batches,
                high_watermark,
            } => self.replicate(batches, high_watermark),
            Event::Tick => {
                self.expire(now);
                Vec::new()
            }
        };
        self.date_appends(&effects, now);
        effects
    }

    /// The replica's role.
    #[must_use]
    pub fn role(&self) -> Role {
        self.role
    }

    /// The log.
    #[must_use]
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// The producers' states at the log end.
    #[must_use]
    pub fn producers(&self) -> &ProducerStates {
        self.producers.latest()
    }

    /// The aborted transactions, except those removed by [`Self::forget_aborted`].
    #[must_use]
    pub fn aborted(&self) -> &AbortedIndex {
        &self.aborted
    }

    /// The ended transactions whose marker is not replicated, by first offset.
    pub fn unreplicated(&self) -> impl Iterator<Item = &CompletedTxn> {
        self.unreplicated.values()
    }

    /// The verifications in progress.
    #[must_use]
    pub fn verifications(&self) -> &Verifications {
        &self.verifications
    }

    /// The batches that await verification.
    pub fn parked(&self) -> impl Iterator<Item = (RequestId, &Parked)> {
        self.parked.iter().map(|(request, it)| (*request, it))
    }

    /// The responses that wait for the high watermark, with the offset that it must reach.
    pub fn waiting(&self) -> impl Iterator<Item = (Offset, RequestId, &Answer)> {
        self.waiting.iter()
    }

    /// The leader epoch, if this replica leads.
    pub(crate) fn leading(&self) -> Result<LeaderEpoch, ErrorCode> {
        match self.role {
            Role::Leader(epoch) => Ok(epoch),
            Role::Follower(_) => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    fn become_leader(&mut self, leader_epoch: LeaderEpoch) -> Vec<Effect> {
        if self.known_leadership() < Some(leader_epoch) {
            self.role = Role::Leader(leader_epoch);
        }
        Vec::new()
    }

    fn become_follower(&mut self, leader_epoch: LeaderEpoch) -> Vec<Effect> {
        if self.known_leadership() >= Some(leader_epoch) {
            return Vec::new();
        }
        self.role = Role::Follower(Some(leader_epoch));
        self.resign()
    }

    fn known_leadership(&self) -> Option<LeaderEpoch> {
        match self.role {
            Role::Leader(epoch) => Some(epoch),
            Role::Follower(epoch) => epoch,
        }
    }

    /// Rejects all pending requests and drops the verification state.
    fn resign(&mut self) -> Vec<Effect> {
        let code = ErrorCode::NotLeaderOrFollower;
        self.verifications.clear();
        let mut effects = Vec::new();
        for (request, parked) in std::mem::take(&mut self.parked) {
            effects.extend(parked.rejected(request, code));
        }
        for (request, response) in self.waiting.take_all() {
            let response = response.rejected(code);
            effects.push(Effect::Reply {
                request,
                answer: response,
            });
        }
        effects
    }

    fn replicate(&mut self, batches: Vec<RecordBatch>, high_watermark: Offset) -> Vec<Effect> {
        if self.leading().is_ok() {
            return Vec::new();
        }
        let mut effects = Vec::new();
        for batch in batches {
            if batch.base_offset() < self.log.end_offset() {
                // A duplicate from a delayed Fetch response.
                continue;
            }
            if self.follow(batch.clone()).is_err() {
                break;
            }
            effects.push(Effect::Append(batch));
        }
        effects.extend(self.replicated(high_watermark));
        effects
    }

    /// Appends a validated or replicated batch, and updates the derived state.
    ///
    /// # Errors
    /// A control batch whose record is malformed, or a batch below the log end: nothing is changed.
    pub(crate) fn follow(&mut self, batch: RecordBatch) -> Result<(), ErrorCode> {
        if !self.log.takes(&batch) {
            return Err(ErrorCode::CorruptMessage);
        }
        let completed = self.producers.apply(&batch);
        let completed = completed.map_err(|error| error.code())?;
        self.log.append(batch);
        if let Some(completed) = completed {
            self.complete(completed);
        }
        Ok(())
    }

    /// Holds back the last stable offset until the transaction's marker is replicated, and indexes an abort.
    fn complete(&mut self, completed: CompletedTxn) {
        self.unreplicated.insert(completed.first_offset, completed);
        if let Some(aborted) = AbortedTxn::of(completed, self.producers.latest()) {
            self.aborted.append(aborted);
        }
    }

    fn reply_at(
        &mut self,
        reached: Offset,
        request: RequestId,
        response: Answer,
        effects: &mut Vec<Effect>,
    ) {
        let is_replicated = self.high_watermark >= reached;
        if is_replicated {
            effects.push(Effect::Reply {
                request,
                answer: response,
            });
        } else {
            self.waiting.insert(reached, request, response);
        }
    }
}
