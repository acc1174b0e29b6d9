//! Applies or rolls back a pending transition when its append to the transaction log completes.

use super::effect::{AppendTicket, Effect, Effects, Then};
use super::input::AppendOutcome;
use super::led_partition::LedPartition;
use super::responses::Response;
use super::state_transitions::TransactionState;
use super::transaction_metadata::{Slot, Stage, TransactionMetadata};
use super::{Coordinator, markers};
use crate::error_code::ErrorCode;
use crate::protocol_fixes::ProtocolFixes;
use crate::types::{Timestamp, TransactionVersion, TransactionalId};

impl Coordinator {
    /// Completes or rolls back a transition after its append, and sends the response.
    pub(super) fn append_finished(
        &mut self,
        ticket: AppendTicket,
        outcome: AppendOutcome,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let (partition, coordinator_epoch, id, then) = match ticket {
            AppendTicket::Tombstones {
                partition,
                coordinator_epoch,
                transactional_ids,
            } => {
                let Ok(led) = self.led_at(partition, coordinator_epoch) else {
                    return;
                };
                return led.tombstones_finished(&transactional_ids, outcome);
            }
            AppendTicket::Transition {
                partition,
                coordinator_epoch,
                transactional_id,
                then,
            } => (partition, coordinator_epoch, transactional_id, then),
        };
        let level = self.transaction_version;
        let protocol_fixes = self.protocol_fixes;
        let led = self.led_at(partition, coordinator_epoch);
        match (outcome, led) {
            (AppendOutcome::Written, Ok(led)) => led.written(&id, &then, level, now, effects),
            // Leadership has moved, and the new coordinator's load determines the outcome.
            (AppendOutcome::Written, Err(error)) => respond(&then, Err(error), effects),
            (AppendOutcome::Failed(error), led) => {
                if let Ok(led) = led {
                    led.not_written(&id, &then, error, protocol_fixes);
                }
                respond(&then, Err(error.of_state_topic()), effects);
            }
        }
    }
}

impl LedPartition {
    fn written(
        &mut self,
        id: &TransactionalId,
        then: &Then,
        level: TransactionVersion,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let Some(to) = self.appending(id).map(|(_, to)| to) else {
            return respond(then, Err(ErrorCode::NotCoordinator), effects);
        };
        self.additions.written(id);
        // The response does not wait for the markers: the decision is durable.
        respond(then, Ok(()), effects);
        match to.state {
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
                markers::begin_completion(self, id, to, level, now, effects);
            }
            TransactionState::Empty
            | TransactionState::Ongoing
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort
            | TransactionState::Dead
            | TransactionState::PrepareEpochFence => self.settle(id, to),
        }
    }

    /// The state is rolled back, except that a completion is retried while this broker leads, and TV1 fencing keeps its
    /// bumped epoch, which no client has received (KAFKA-9666).
    fn not_written(
        &mut self,
        id: &TransactionalId,
        then: &Then,
        error: ErrorCode,
        protocol_fixes: ProtocolFixes,
    ) {
        let Some((mut from, to)) = self.appending(id) else {
            return;
        };
        match then {
            // Kafka also gives up after a storage or size error, which blocks the transactional ID until the next election.
            Then::Complete if error != ErrorCode::NotLeaderOrFollower => {
                self.retry_later(id);
                if let Some(pending) = self.pending_mut(id) {
                    pending.stage = Stage::CompletionQueued;
                }
                return;
            }
            Then::Complete if protocol_fixes.completion_stays_pending => {
                if let Some(pending) = self.pending_mut(id) {
                    pending.stage = Stage::Abandoned;
                }
                return;
            }
            Then::AnswerFencedInitProducerId(..) | Then::AbortTimedOut
                if !to.client_transaction_version.supports_epoch_bump() =>
            {
                std::sync::Arc::make_mut(&mut from).has_failed_epoch_fence = true;
            }
            Then::AnswerInitProducerId(..)
            | Then::AnswerFencedInitProducerId(..)
            | Then::AnswerAddPartitionsToTxn(..)
            | Then::AnswerAddOffsetsToTxn(..)
            | Then::AnswerEndTxn(..)
            | Then::AbortTimedOut
            | Then::Complete => {}
        }
        self.settle(id, from);
    }

    /// The states before and after the pending transition.
    fn appending(&self, id: &TransactionalId) -> Option<(Metadata, Metadata)> {
        let pending = self.get(id).and_then(Slot::pending)?;
        match pending.stage {
            Stage::Appending | Stage::AppendingCompletion => {
                Some((pending.from.clone(), pending.to.clone()))
            }
            Stage::WritingMarkers { .. } | Stage::CompletionQueued | Stage::Abandoned => None,
        }
    }
}

type Metadata = std::sync::Arc<TransactionMetadata>;

/// Responds to the request that awaits a completed or failed transition.
fn respond(then: &Then, done: Result<(), ErrorCode>, effects: &mut Effects) {
    let (to, response) = match then {
        Then::AnswerInitProducerId(to, form, producer) => (
            to,
            Response::InitProducerId(
                done.map(|()| *producer)
                    .map_err(|error| form.for_client(error)),
            ),
        ),
        // KIP-98: the client retries, and then gets its own epoch.
        Then::AnswerFencedInitProducerId(to, form) => {
            let error = done.err().unwrap_or(ErrorCode::ConcurrentTransactions);
            (to, Response::InitProducerId(Err(form.for_client(error))))
        }
        Then::AnswerAddPartitionsToTxn(to, form, partitions) => {
            let error = done.map_or_else(|error| form.for_client(error), |()| ErrorCode::None);
            let outcomes = partitions
                .iter()
                .map(|partition| (partition.clone(), error))
                .collect();
            (to, Response::AddPartitionsToTxn(Ok(outcomes)))
        }
        Then::AnswerAddOffsetsToTxn(to, form) => (
            to,
            Response::AddOffsetsToTxn(done.map_err(|error| form.for_client(error))),
        ),
        Then::AnswerEndTxn(to, form, producer) => (
            to,
            Response::EndTxn(
                done.map(|()| *producer)
                    .map_err(|error| form.for_client(error)),
            ),
        ),
        Then::AbortTimedOut | Then::Complete => return,
    };
    effects.push(Effect::Reply(*to, response));
}
