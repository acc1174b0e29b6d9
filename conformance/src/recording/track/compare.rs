//! Compares recorded producer IDs, records and errors with the model's.

use fencepost_spec::actors::coordinator::{TransactionMetadata, TransactionState};
use fencepost_spec::actors::partition::{Record, RecordKind};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::system::State;
use fencepost_spec::types::*;

use super::search::{Did, Goal, Step};
use crate::recording::event::{Logged, LoggedState, Pair};

/// The broker's producer IDs of an ID, in the order of the model's, from 1.
#[derive(Clone, Copy, Debug)]
pub(super) struct Known<'a>(pub(super) &'a [i64]);

impl Known<'_> {
    /// Whether the broker's producer ID can match the model's: they are mapped, or both are new.
    fn is_id(self, model: ProducerId, real: i64) -> bool {
        let Some(at) = usize::from(model.0).checked_sub(1) else {
            return false;
        };
        match self.0.get(at) {
            Some(bound) => *bound == real,
            None => at == self.0.len() && !self.0.contains(&real),
        }
    }

    /// Whether a producer ID and epoch can match the model's.
    pub(super) fn is(self, model: Identity, real: Pair) -> bool {
        model.producer_epoch.0 == real.1 && self.is_id(model.producer_id, real.0)
    }

    /// A producer ID and epoch of the model, in the broker's numbers.
    pub(super) fn text(self, model: Identity) -> String {
        let real = self.0.get(usize::from(model.producer_id.0).wrapping_sub(1));
        format!(
            "({},{})",
            real.map_or_else(|| "a new ID".to_owned(), i64::to_string),
            model.producer_epoch.0
        )
    }

    /// Whether both are none, or may be the same.
    pub(super) fn is_maybe(self, model: Option<Identity>, real: Option<Pair>) -> bool {
        match (model, real) {
            (Some(model), Some(real)) => self.is(model, real),
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        }
    }
}

/// A record of the transaction log becomes durable.
pub(super) struct LogGoal<'a> {
    pub(super) known: Known<'a>,
    pub(super) record: Option<&'a Logged>,
    pub(super) partitions: PartitionSet,
    /// What the model writes instead.
    pub(super) instead: Option<String>,
}

impl LogGoal<'_> {
    /// Whether the model's record matches the broker's.
    pub(super) fn is(&self, model: Option<&TransactionMetadata>) -> bool {
        let (Some(model), Some(real)) = (model, self.record) else {
            return model.is_none() && self.record.is_none();
        };
        // A producer ID that this record introduces also applies to its other fields.
        let mut ids = self.known.0.to_vec();
        if !ids.contains(&real.producer.0) {
            ids.push(real.producer.0);
        }
        model.state == state(real.state)
            && model.partitions == self.partitions
            && self.known.is(model.identity(), real.producer)
            && Known(&ids).is_id(model.prev_producer_id, real.previous)
            && Known(&ids).is_maybe(model.next, real.next)
    }

    /// Whether the broker's record adds more partitions at once than the model's.
    fn is_part(&self, model: Option<&TransactionMetadata>) -> bool {
        let (Some(model), Some(real)) = (model, self.record) else {
            return false;
        };
        real.state == LoggedState::Ongoing
            && model.state == TransactionState::Ongoing
            && self.known.is(model.identity(), real.producer)
            && model
                .partitions
                .iter()
                .all(|it| self.partitions.contains(it))
    }
}

impl Goal for LogGoal<'_> {
    fn step(&mut self, did: Did, _before: &State, after: &State) -> Step {
        if did != Did::Log {
            return Step::Unseen;
        }
        let model = after.log.committed.first().and_then(Option::as_ref);
        if self.is(model) {
            Step::Seen
        } else if self.is_part(model) {
            Step::Part
        } else {
            self.instead = Some(model.map_or_else(
                || "a tombstone".to_owned(),
                |it| record_text(it, self.known),
            ));
            Step::Unseen
        }
    }
}

/// A partition appends.
pub(super) struct AppendGoal {
    pub(super) at: usize,
    pub(super) kind: RecordKind,
    pub(super) identity: Identity,
    /// The model's sequence, where the kind of record has one.
    pub(super) sequence: Option<i32>,
    /// What the model appends instead.
    pub(super) instead: Option<(RecordKind, Identity)>,
}

impl AppendGoal {
    fn is(&self, record: &Record) -> bool {
        record.kind == self.kind
            && record.identity == self.identity
            && self.sequence.is_none_or(|it| record.sequence.0 == it)
    }
}

impl Goal for AppendGoal {
    fn step(&mut self, did: Did, _before: &State, after: &State) -> Step {
        if did != Did::Append(self.at) {
            return Step::Unseen;
        }
        match after.partitions[self.at].log.last() {
            Some(record) if self.is(record) => Step::Seen,
            Some(record) => {
                self.instead = Some((record.kind, record.identity));
                Step::Unseen
            }
            None => Step::Unseen,
        }
    }
}

const fn state(logged: LoggedState) -> TransactionState {
    match logged {
        LoggedState::Empty => TransactionState::Empty,
        LoggedState::Ongoing => TransactionState::Ongoing,
        LoggedState::PrepareCommit => TransactionState::PrepareCommit,
        LoggedState::PrepareAbort => TransactionState::PrepareAbort,
        LoggedState::CompleteCommit => TransactionState::CompleteCommit,
        LoggedState::CompleteAbort => TransactionState::CompleteAbort,
    }
}

fn record_text(record: &TransactionMetadata, known: Known<'_>) -> String {
    let next = record
        .next
        .map_or_else(String::new, |it| format!(", then {}", known.text(it)));
    format!(
        "{:?} {}{next} with {} partitions",
        record.state,
        known.text(record.identity()),
        record.partitions.iter().count()
    )
}

/// Older request versions use different codes for two errors, and Fencepost has its own for a reused sequence number.
pub(super) fn same_error(model: ErrorCode, real: i16) -> bool {
    const UNKNOWN_PRODUCER_ID: i16 = 59;
    model.number() == real
        || match model {
            ErrorCode::ProducerFenced => real == ErrorCode::InvalidProducerEpoch.number(),
            ErrorCode::TransactionAbortable => real == ErrorCode::InvalidTxnState.number(),
            ErrorCode::OutOfOrderSequenceNumber => real == UNKNOWN_PRODUCER_ID,
            _ => false,
        }
}

/// COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION,
/// UNSUPPORTED_VERSION, KAFKA_STORAGE_ERROR and codes that the model lacks: they describe the broker, not the transaction.
pub(super) fn is_transient(error: i16) -> bool {
    matches!(error, 14 | 15 | 16 | 6 | 3 | 35 | 56)
        || !ErrorCode::ALL.iter().any(|it| it.number() == error)
}

/// NOT_ENOUGH_REPLICAS (too few in-sync replicas, or no coordinator to verify with) and UNKNOWN_SERVER_ERROR (a failed append).
pub(super) const fn is_of_storage(error: i16) -> bool {
    matches!(error, 19 | -1)
}

/// The errors of storage, and those of a coordinator that is unavailable or elsewhere. One that is loading has done nothing.
pub(super) const fn is_of_outage(error: i16) -> bool {
    is_of_storage(error) || matches!(error, 15 | 16)
}

/// INVALID_TRANSACTION_TIMEOUT and TRANSACTIONAL_ID_AUTHORIZATION_FAILED: they depend on unrecorded broker settings, and precede
/// all state checks.
pub(super) const fn is_of_settings(error: i16) -> bool {
    matches!(error, 50 | 53)
}

/// ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID: membership is not tracked.
pub(super) fn is_of_membership(error: i16) -> bool {
    matches!(error, 22 | 25 | 82)
}

/// Whether a successor has kept the transaction. KIP-939 does not specify the error for the wrong one of their two epochs.
pub(super) fn is_taken_over(state: &State) -> bool {
    let metadata = state.coordinators[0].slots[0].metadata;
    metadata.is_some_and(|it| {
        it.next.is_some() && (it.two_phase || it.state == TransactionState::Ongoing)
    })
}

/// Whether both errors reject a producer ID or epoch.
pub(super) fn are_of_identity(model: ErrorCode, observed: i16) -> bool {
    let errors = [
        ErrorCode::ProducerFenced,
        ErrorCode::InvalidProducerIdMapping,
        ErrorCode::InvalidTxnState,
    ];
    errors.contains(&model) && errors.iter().any(|error| same_error(*error, observed))
}
