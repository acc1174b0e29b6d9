//! A broker's state as the model's coordinator, in the form of [`crate::map::normal_coordinator`].

use super::broker::{continuation, slot};
use super::{Broker, Difference};
use crate::map::{self, CoordinatorToken, Unmapped, abstract_metadata};
use fencepost::coordinator as i;
use fencepost_spec::actors::coordinator::{Coordinator, Pending, Role, Slot, Stage, Then};
use fencepost_spec::message::RequestKind;
use fencepost_spec::types::*;

impl Broker {
    /// Abstracts this broker to the model's coordinator. `ids` is the number of transactional IDs in the scenario.
    ///
    /// # Errors
    /// [`Difference`] for a state that the model cannot represent.
    pub fn abstract_state(&self, ids: usize, blocking: bool) -> Result<Coordinator, Difference> {
        let role = match self.ownership() {
            Some(i::Ownership::Led(led)) if led.coordinator_epoch() == self.impl_epoch() => {
                Role::Leader
            }
            Some(i::Ownership::Led(led)) => {
                return Err(Unmapped::new("leadership", led.coordinator_epoch()).into());
            }
            Some(i::Ownership::Loading(_)) => Role::Loading,
            None => Role::Follower,
        };
        let slots = (0..ids)
            .map(|id| self.abstract_slot(TransactionalId(id as u8), blocking))
            .collect::<Result<_, _>>()?;
        Ok(Coordinator {
            broker: self.id,
            role,
            epoch: self.epoch,
            slots,
            next_producer_id: self.next_producer_id()?,
            clock_back: self.clock.back,
            paused: Vec::new(),
            ghost_has_thrown: false,
            ghost_timed_out: List::new(),
        })
    }

    fn abstract_slot(&self, id: TransactionalId, blocking: bool) -> Result<Slot, Difference> {
        let Some(slot) = slot(&self.core, id) else {
            return Ok(Slot::default());
        };
        let current = slot.current();
        let mut metadata = abstract_metadata(self.topics, current)?;
        let mut has_failed_epoch_fence = current.has_failed_epoch_fence;
        if let Some(metadata) = &mut metadata
            && metadata.state.prepared().is_some()
        {
            metadata.partitions = PartitionSet::EMPTY;
            has_failed_epoch_fence = false;
        }
        let created = match metadata {
            None => Some(map::spec_producer_id(current.producer_id)?),
            Some(_) => None,
        };
        let pending = slot.pending();
        let pending = pending.map(|pending| self.abstract_pending(id, pending, blocking));
        let pending = pending.transpose()?;
        Ok(Slot {
            metadata,
            created,
            pending,
            has_failed_epoch_fence,
            round: 0,
        })
    }

    fn abstract_pending(
        &self,
        id: TransactionalId,
        pending: &i::Pending,
        blocking: bool,
    ) -> Result<Pending, Difference> {
        if self.delayed.contains_key(&id) {
            return Ok(Pending {
                to: abstract_metadata(self.topics, &pending.from)?,
                stage: Stage::Abandoned,
            });
        }
        let missing =
            || Difference::Missing(format!("pending append for transactional ID {}", id.0));
        let stage = match &pending.stage {
            i::Stage::Appending | i::Stage::AppendingCompletion => {
                let ticket = self.appending.get(&id).ok_or_else(missing)?;
                Stage::Appending(then(ticket, blocking)?)
            }
            i::Stage::WritingMarkers { queued: again } if again.is_empty() => {
                let left = self.topics.spec_set(pending.from.partitions.as_slice())?;
                let sending = self.sending.get(&id).ok_or_else(missing)?;
                let queued = sending.queued.iter().filter(|p| left.contains(*p));
                let queued = queued.fold(PartitionSet::EMPTY, PartitionSet::with);
                let awaiting = queued.iter().fold(left, PartitionSet::without);
                Stage::WritingMarkers { queued, awaiting }
            }
            i::Stage::Abandoned => Stage::Abandoned,
            i::Stage::WritingMarkers { .. } | i::Stage::CompletionQueued => {
                return Err(Unmapped::new("stage", &pending.stage).into());
            }
        };
        let to = match pending.to.state {
            i::TransactionState::Dead => None,
            i::TransactionState::Empty
            | i::TransactionState::Ongoing
            | i::TransactionState::PrepareCommit
            | i::TransactionState::PrepareAbort
            | i::TransactionState::CompleteCommit
            | i::TransactionState::CompleteAbort
            | i::TransactionState::PrepareEpochFence => {
                abstract_metadata(self.topics, &pending.to)?
            }
        };
        Ok(Pending { to, stage })
    }
}

/// The continuation of an append, as the model represents it.
fn then(ticket: &i::AppendTicket, blocking: bool) -> Result<Then, Difference> {
    let Some(then) = continuation(ticket) else {
        return Ok(Then::Expire);
    };
    let unmapped = |token| Difference::from(Unmapped::new("pending request", token));
    match then {
        i::Then::AnswerInitProducerId(to, _, response) => match CoordinatorToken::unpack(*to)? {
            CoordinatorToken::Producer(RequestKind::InitProducerId, correlation) => {
                Ok(Then::RespondInit {
                    correlation,
                    ongoing: response.ongoing.map(map::spec_identity).transpose()?,
                })
            }
            token => Err(unmapped(token)),
        },
        i::Then::AnswerFencedInitProducerId(to, _) => match CoordinatorToken::unpack(*to)? {
            CoordinatorToken::Producer(RequestKind::InitProducerId, correlation) => {
                Ok(Then::Fence {
                    correlation: (!blocking).then_some(correlation),
                })
            }
            token => Err(unmapped(token)),
        },
        i::Then::AnswerAddPartitionsToTxn(to, ..) | i::Then::AnswerAddOffsetsToTxn(to, _) => {
            Ok(match CoordinatorToken::unpack(*to)? {
                CoordinatorToken::Producer(request, correlation) => Then::RespondAdd {
                    correlation,
                    request,
                },
                CoordinatorToken::Leader {
                    partition,
                    identity,
                    sequence,
                } => Then::RespondVerify {
                    partition,
                    identity,
                    sequence,
                },
            })
        }
        i::Then::AnswerEndTxn(to, _, producer) => match CoordinatorToken::unpack(*to)? {
            CoordinatorToken::Producer(RequestKind::EndTxn, correlation) => Ok(Then::RespondEnd {
                correlation,
                version: match producer {
                    None => TransactionVersion::Tv1,
                    Some(_) => TransactionVersion::Tv2,
                },
            }),
            token => Err(unmapped(token)),
        },
        i::Then::AbortTimedOut => Ok(Then::Timeout),
        i::Then::Complete => Ok(Then::Complete),
    }
}
