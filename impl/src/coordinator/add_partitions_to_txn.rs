//! AddPartitionsToTxn: partitions become part of a transaction, which is opened by the first of them.
//!
//! Sent by a client (versions 0 to 3), or by a partition leader (from version 4) before it appends a batch, to add the
//! partition (TV2) or verify it (`verify_only`, TV1). A batched request is one input per transaction. Source: KIP-98,
//! KIP-890.

use super::Coordinator;
use super::decision::{
    Guard, GuardInput, current_epoch, known, no_pending_transition, require, same_producer_id,
    valid_transactional_id,
};
use super::effect::{Effect, Effects, ErrorForm, Then};
use super::led_partition::Write;
use super::requests::{
    AddPartitionsToTxn, AddPartitionsToTxnForm, Authorization, Claim, Correlation, PartitionAccess,
};
use super::responses::Response;
use super::state_transitions::TransactionState;
use super::transaction_metadata::TransactionMetadata;
use crate::error_code::ErrorCode;
use crate::types::{Timestamp, TopicPartition, TransactionVersion, TransactionalId};

/// In order of precedence. KAFKA-18660: a pending transition may change the producer ID and epoch, so it comes first.
pub(super) const ADD_GUARDS: [Guard; 4] = [
    no_pending_transition,
    not_taken_over,
    same_producer_id,
    current_epoch,
];

/// In order of precedence. Verification uses the current state and ignores a pending transition.
pub(super) const VERIFY_GUARDS: [Guard; 2] = [same_producer_id, current_epoch];

/// KIP-939: the epoch issued to end a prepared transaction cannot write to it.
fn not_taken_over(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let stored = input.slot.current();
    let promised = stored.is_kept_open()
        && input.claim.producer_id == Some(stored.client_producer_id())
        && input.claim.producer_epoch == stored.client_producer_epoch();
    require(!promised, ErrorCode::InvalidTxnState)
}

/// The decision for a transaction state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AddRow {
    /// Log the transaction with the added partitions.
    Begin,
    /// Every partition is in the open transaction: nothing to write.
    AlreadyDone,
    /// Reject the request.
    Reject(ErrorCode),
}

/// The table. KAFKA-5268: only an open transaction can hold a partition already.
pub(super) fn add_row(state: TransactionState, all_in: bool) -> AddRow {
    match (state, all_in) {
        (TransactionState::Empty, true | false) => AddRow::Begin,
        (TransactionState::Ongoing, true) => AddRow::AlreadyDone,
        (TransactionState::Ongoing, false) => AddRow::Begin,
        (TransactionState::PrepareCommit, true | false) => {
            AddRow::Reject(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::PrepareAbort, true | false) => {
            AddRow::Reject(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::CompleteCommit, true | false) => AddRow::Begin,
        (TransactionState::CompleteAbort, true | false) => AddRow::Begin,
        (TransactionState::Dead, true | false) => AddRow::Reject(ErrorCode::UnknownServerError),
        (TransactionState::PrepareEpochFence, true | false) => {
            AddRow::Reject(ErrorCode::UnknownServerError)
        }
    }
}

/// The verification table: the whole request, then each partition.
pub(super) fn verify_row(state: TransactionState, is_in: bool) -> Result<ErrorCode, ErrorCode> {
    match (state, is_in) {
        (TransactionState::PrepareCommit | TransactionState::PrepareAbort, true | false) => {
            Err(ErrorCode::ConcurrentTransactions)
        }
        (
            TransactionState::Empty
            | TransactionState::Ongoing
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort
            | TransactionState::Dead
            | TransactionState::PrepareEpochFence,
            true,
        ) => Ok(ErrorCode::None),
        (
            TransactionState::Empty
            | TransactionState::Ongoing
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort
            | TransactionState::Dead
            | TransactionState::PrepareEpochFence,
            false,
        ) => Ok(ErrorCode::TransactionAbortable),
    }
}

/// A request to add partitions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Addition<'a> {
    pub(super) id: &'a TransactionalId,
    pub(super) claim: Claim,
    pub(super) partitions: &'a [TopicPartition],
    /// The client's transaction version, as implied by the request.
    pub(super) client: TransactionVersion,
}

/// The metadata with the partitions added.
fn with_partitions(
    stored: &TransactionMetadata,
    added: &[TopicPartition],
    client: TransactionVersion,
    now: Timestamp,
) -> TransactionMetadata {
    let opens = stored.state != TransactionState::Ongoing;
    TransactionMetadata {
        partitions: stored.partitions.with(added),
        start_timestamp: if opens {
            Some(now)
        } else {
            stored.start_timestamp
        },
        client_transaction_version: client,
        ..stored.changed(TransactionState::Ongoing, now)
    }
}

impl AddPartitionsToTxnForm {
    fn error_form(self) -> ErrorForm {
        match self {
            Self::Client { version } => ErrorForm::since(2, version),
            Self::Broker | Self::VerifyOnly => ErrorForm::ProducerFenced,
        }
    }

    /// Whether the error is top-level rather than per partition.
    fn is_top_level(self, error: ErrorCode) -> bool {
        let not_attempted =
            error == ErrorCode::UnsupportedVersion || error == ErrorCode::UnknownServerError;
        match self {
            Self::Client { .. } => false,
            Self::Broker | Self::VerifyOnly => not_attempted,
        }
    }

    fn transaction_version(self) -> TransactionVersion {
        match self {
            Self::Client { .. } => TransactionVersion::V0,
            Self::Broker | Self::VerifyOnly => TransactionVersion::V2,
        }
    }
}

impl Coordinator {
    /// Serves the request.
    pub(super) fn add_partitions_to_txn(
        &mut self,
        to: Correlation,
        request: AddPartitionsToTxn,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        if let Some(response) = early_rejection(&request) {
            return effects.push(Effect::Reply(to, Response::AddPartitionsToTxn(response)));
        }
        let form = request.form.error_form();
        let partitions: Vec<TopicPartition> = request
            .partitions
            .into_iter()
            .map(|(partition, _)| partition)
            .collect();
        let (id, claim) = (&request.transactional_id, request.claim);
        let response = match request.form {
            AddPartitionsToTxnForm::VerifyOnly => {
                self.verify_partitions(id, claim, &partitions).map(Some)
            }
            AddPartitionsToTxnForm::Client { .. } | AddPartitionsToTxnForm::Broker => {
                let client = request.form.transaction_version();
                let then = Then::AnswerAddPartitionsToTxn(to, form, partitions.clone());
                let addition = Addition {
                    id,
                    claim,
                    partitions: &partitions,
                    client,
                };
                let added = self.add_partitions(addition, then, now, effects);
                added.map(|done| done.map(|()| all(&partitions, ErrorCode::None)))
            }
        };
        let response = match response {
            Ok(None) => return,
            Ok(Some(outcomes)) => Ok(outcomes),
            Err(error) if request.form.is_top_level(error) => Err(error),
            Err(error) => Ok(all(&partitions, form.for_client(error))),
        };
        effects.push(Effect::Reply(to, Response::AddPartitionsToTxn(response)));
    }

    /// Adds partitions. Returns `Some` if they are already in the transaction, or `None` if `then` follows an append.
    pub(super) fn add_partitions(
        &mut self,
        addition: Addition<'_>,
        then: Then,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<Option<()>, ErrorCode> {
        let Addition {
            id,
            claim,
            partitions,
            client,
        } = addition;
        valid_transactional_id(id)?;
        let level = self.transaction_version;
        let added = self.logs_additions.then_some(partitions);
        let led = self.owner_mut(id)?;
        let slot = known(led.get(id))?;
        let input = GuardInput { slot, claim };
        ADD_GUARDS.iter().try_for_each(|guard| guard(&input))?;
        let stored = slot.current().clone();
        let all_in = partitions
            .iter()
            .all(|partition| stored.partitions.contains(partition));
        match add_row(stored.state, all_in) {
            AddRow::AlreadyDone => Ok(Some(())),
            AddRow::Reject(error) => Err(error),
            AddRow::Begin => {
                let next = with_partitions(&stored, partitions, client, now);
                led.begin_adding(id, stored, next, added, Write { now, level, then }, effects)?;
                Ok(None)
            }
        }
    }

    fn verify_partitions(
        &self,
        id: &TransactionalId,
        claim: Claim,
        partitions: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, ErrorCode)>, ErrorCode> {
        valid_transactional_id(id)?;
        let slot = known(self.owner(id)?.get(id))?;
        let input = GuardInput { slot, claim };
        VERIFY_GUARDS.iter().try_for_each(|guard| guard(&input))?;
        let stored = slot.current();
        let row = |partition: &TopicPartition| {
            let outcome = verify_row(stored.state, stored.partitions.contains(partition))?;
            Ok((partition.clone(), outcome))
        };
        partitions.iter().map(row).collect()
    }
}

/// Authorization and partition errors, which precede all state checks. If one partition fails, none is added.
fn early_rejection(
    request: &AddPartitionsToTxn,
) -> Option<Result<Vec<(TopicPartition, ErrorCode)>, ErrorCode>> {
    let each = |error: &dyn Fn(&TopicPartition, PartitionAccess) -> ErrorCode| {
        request
            .partitions
            .iter()
            .map(|(partition, access)| (partition.clone(), error(partition, *access)))
            .collect()
    };
    if request.authorization == Authorization::Denied {
        return Some(match request.form {
            AddPartitionsToTxnForm::Client { .. } => {
                Ok(each(&|_, _| ErrorCode::TransactionalIdAuthorizationFailed))
            }
            AddPartitionsToTxnForm::Broker | AddPartitionsToTxnForm::VerifyOnly => {
                Err(ErrorCode::ClusterAuthorizationFailed)
            }
        });
    }
    let error = |partition: &TopicPartition, access| match access {
        PartitionAccess::Denied => ErrorCode::TopicAuthorizationFailed,
        PartitionAccess::Unknown => ErrorCode::UnknownTopicOrPartition,
        // No topic has a name too long for the log record.
        PartitionAccess::Allowed if i16::try_from(partition.topic.as_str().len()).is_err() => {
            ErrorCode::UnknownTopicOrPartition
        }
        PartitionAccess::Allowed => ErrorCode::OperationNotAttempted,
    };
    let rejected = request
        .partitions
        .iter()
        .any(|(partition, access)| error(partition, *access) != ErrorCode::OperationNotAttempted);
    rejected.then(|| Ok(each(&error)))
}

fn all(partitions: &[TopicPartition], error: ErrorCode) -> Vec<(TopicPartition, ErrorCode)> {
    partitions
        .iter()
        .map(|partition| (partition.clone(), error))
        .collect()
}
