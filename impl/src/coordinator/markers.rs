//! Completes a prepared transaction: retries each partition's marker until it is written, then logs the completion.
//!
//! The coordinator sends WriteTxnMarkers to partition leaders. Source: KIP-98; KIP-1228 (marker epochs); KAFKA-10080 (only
//! the pending transition's stage triggers completion).

use std::sync::Arc;

use super::Coordinator;
use super::effect::{Effect, Effects, MarkerTicket, Then};
use super::input::MarkerOutcome;
use super::led_partition::{LedPartition, Write};
use super::ownership::Ownership;
use super::partition_set::PartitionSet;
use super::state_transitions::TransactionState;
use super::transaction_metadata::{Pending, Slot, Stage, TransactionMetadata};
use crate::error_code::ErrorCode;
use crate::types::{
    ProducerEpoch, Timestamp, TopicPartition, TransactionResult, TransactionVersion,
    TransactionalId,
};

/// The action for a marker outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MarkerRow {
    /// The partition needs no marker any more.
    Done,
    /// The marker is sent again.
    Resend,
    /// Fenced by a newer coordinator or producer epoch: abandon the transaction. Other partitions still get their markers.
    Abandon,
}

/// The table of the marker's outcomes.
pub(super) fn marker_row(outcome: MarkerOutcome) -> MarkerRow {
    match outcome {
        MarkerOutcome::Disconnected | MarkerOutcome::LeaderNotAvailable => MarkerRow::Resend,
        MarkerOutcome::NoSuchPartition => MarkerRow::Done,
        MarkerOutcome::Answered(response) => match response {
            ErrorCode::None => MarkerRow::Done,
            ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced => {
                MarkerRow::Abandon
            }
            // Kafka retries only some of these, and throws on the others, which leaves the transaction open. It drops the marker
            // after UNSUPPORTED_FOR_MESSAGE_FORMAT or UNSUPPORTED_VERSION, which loses the commit if the partition has its records.
            _any_other => MarkerRow::Resend,
        },
    }
}

/// The Complete* state. After an epoch overflow or a resumed prepared transaction (KIP-939), it has the producer ID and
/// epoch issued to the client.
pub(super) fn completed(prepared: &TransactionMetadata, now: Timestamp) -> TransactionMetadata {
    let state = match result_of(prepared.state) {
        TransactionResult::Commit => TransactionState::CompleteCommit,
        TransactionResult::Abort => TransactionState::CompleteAbort,
    };
    let (producer_id, producer_epoch) = match prepared.next_producer_id {
        Some(next) if prepared.client_transaction_version.supports_epoch_bump() => (
            next,
            Some(prepared.next_producer_epoch.unwrap_or(ProducerEpoch::ZERO)),
        ),
        Some(_) | None => (prepared.producer_id, prepared.producer_epoch),
    };
    TransactionMetadata {
        producer_id,
        // KIP-939: the producer ID in the client's EndTxn, which may differ from the transaction's.
        previous_producer_id: prepared.previous_producer_id.or(Some(prepared.producer_id)),
        next_producer_id: None,
        producer_epoch,
        next_producer_epoch: None,
        partitions: PartitionSet::default(),
        has_failed_epoch_fence: false,
        ..prepared.changed(state, now)
    }
}

fn result_of(prepared: TransactionState) -> TransactionResult {
    if prepared == TransactionState::PrepareCommit {
        TransactionResult::Commit
    } else {
        TransactionResult::Abort
    }
}

impl LedPartition {
    /// The marker that this transactional ID awaits.
    fn awaited_marker(&self, id: &TransactionalId) -> Option<MarkerTicket> {
        let pending = self.get(id).and_then(Slot::pending)?;
        match pending.stage {
            Stage::WritingMarkers { .. } | Stage::Abandoned => {
                Some(self.marker(id, &pending.from, result_of(pending.from.state)))
            }
            Stage::Appending | Stage::AppendingCompletion | Stage::CompletionQueued => None,
        }
    }
}

/// The decision is durable: send a marker to each partition, or complete at once when there is none.
pub(super) fn begin_completion(
    led: &mut LedPartition,
    id: &TransactionalId,
    prepared: Arc<TransactionMetadata>,
    level: TransactionVersion,
    now: Timestamp,
    effects: &mut Effects,
) {
    let partitions = prepared.partitions.as_slice().to_vec();
    let to = Arc::new(completed(&prepared, now));
    let stage = if partitions.is_empty() {
        led.append(
            id,
            &to,
            Write {
                now,
                level,
                then: Then::Complete,
            },
            effects,
        );
        Stage::AppendingCompletion
    } else {
        effects.push(Effect::SendMarkers {
            ticket: led.marker(id, &prepared, result_of(prepared.state)),
            partitions,
        });
        Stage::WritingMarkers {
            queued: PartitionSet::default(),
        }
    };
    led.pend(
        id,
        Pending {
            from: prepared,
            to,
            stage,
        },
    );
}

impl Coordinator {
    /// Applies marker outcomes, ignoring those of an earlier coordinator epoch or another transaction.
    pub(super) fn on_markers_response(
        &mut self,
        ticket: &MarkerTicket,
        outcomes: Vec<(TopicPartition, MarkerOutcome)>,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let level = self.transaction_version;
        let Ok(led) = self.led_at(ticket.partition, ticket.coordinator_epoch) else {
            return;
        };
        let id = &ticket.transactional_id;
        if led.awaited_marker(id).as_ref() != Some(ticket) {
            return;
        }
        let mut abandoned = false;
        let (mut done, mut resend) = (Vec::new(), Vec::new());
        for (partition, outcome) in outcomes {
            match marker_row(outcome) {
                MarkerRow::Done => done.push(partition),
                MarkerRow::Resend => resend.push(partition),
                MarkerRow::Abandon => {
                    abandoned = true;
                    effects.push(report(ticket, partition, outcome));
                }
            }
        }
        let done: PartitionSet = done.into_iter().collect();
        let Some(Pending { from, to, stage }) = led.pending_mut(id) else {
            return;
        };
        let left = from.partitions.without(&done);
        resend.retain(|partition| left.contains(partition));
        let is_last = left.is_empty() && !from.partitions.is_empty();
        Arc::make_mut(from).partitions = left;
        let queued = match stage {
            Stage::WritingMarkers { queued } => queued.without(&done).with(&resend),
            // An earlier copy of the fenced marker was written after all.
            Stage::Abandoned if is_last => PartitionSet::default(),
            // Other partitions still get their markers, or their consumers would block until the next election.
            Stage::Abandoned => {
                let resend = resend.into_iter().collect();
                return led.resend_of_given_up(id, &resend);
            }
            Stage::Appending | Stage::AppendingCompletion | Stage::CompletionQueued => return,
        };
        if abandoned {
            *stage = Stage::Abandoned;
            led.resend_of_given_up(id, &queued);
        } else if from.partitions.is_empty() {
            *stage = Stage::AppendingCompletion;
            let to = to.clone();
            led.append(
                id,
                &to,
                Write {
                    now,
                    level,
                    then: Then::Complete,
                },
                effects,
            );
        } else {
            let waits = !queued.is_empty();
            *stage = Stage::WritingMarkers { queued };
            if waits {
                led.retry_later(id);
            }
        }
    }

    /// Retries queued markers and completion appends.
    pub(super) fn retry_completions(&mut self, now: Timestamp, effects: &mut Effects) {
        let level = self.transaction_version;
        for ownership in self.partitions.values_mut() {
            let Ownership::Led(led) = ownership else {
                continue;
            };
            for id in led.take_to_retry() {
                retry_completion(led, &id, level, now, effects);
            }
        }
    }
}

fn report(ticket: &MarkerTicket, partition: TopicPartition, outcome: MarkerOutcome) -> Effect {
    let error = match outcome {
        MarkerOutcome::Answered(error) => error,
        MarkerOutcome::Disconnected
        | MarkerOutcome::LeaderNotAvailable
        | MarkerOutcome::NoSuchPartition => ErrorCode::UnknownServerError,
    };
    Effect::MarkerAbandoned {
        ticket: ticket.clone(),
        partition,
        error,
    }
}

fn retry_completion(
    led: &mut LedPartition,
    id: &TransactionalId,
    level: TransactionVersion,
    now: Timestamp,
    effects: &mut Effects,
) {
    let Some(Pending { from, to, stage }) = led.pending_mut(id) else {
        return;
    };
    let (from, to) = (from.clone(), to.clone());
    let mut send_again = |led: &LedPartition, queued: PartitionSet| {
        if !queued.is_empty() {
            effects.push(Effect::SendMarkers {
                ticket: led.marker(id, &from, result_of(from.state)),
                partitions: queued.as_slice().to_vec(),
            });
        }
    };
    match stage {
        Stage::WritingMarkers { queued } => {
            let queued = std::mem::take(queued);
            send_again(led, queued);
        }
        Stage::Abandoned => {
            let queued = led.take_given_up(id);
            send_again(led, queued);
        }
        Stage::CompletionQueued => {
            *stage = Stage::AppendingCompletion;
            led.append(
                id,
                &to,
                Write {
                    now,
                    level,
                    then: Then::Complete,
                },
                effects,
            );
        }
        Stage::Appending | Stage::AppendingCompletion => {}
    }
}
