//! Assumptions about the environment: restrictions on the order of steps that no single actor can observe.

use super::exemptions::spent;
use super::{System, World, WorldMut};
use crate::actors::coordinator::{Coordinator, Role};
use crate::actors::partition::ParkedRequest;
use crate::actors::producer::{Outcome, Phase, Producer};
use crate::protocol::action::Action::{self, *};
use crate::protocol::fault::Fault;
use crate::protocol::message::{AddPartitionsToTxn, EndTxn, Message, Produce, RequestKind};
use crate::protocol::types::*;
use crate::rules::Client;

impl System {
    /// Whether the assumptions allow `action`. The fault budgets and the actor's own conditions are not checked.
    #[inline]
    pub(super) fn assumptions_allow(&self, state: &impl World, action: &Action) -> bool {
        let coordinator = |broker: BrokerId| state.find_coordinator(broker);
        match *action {
            Deliver {
                ref message,
                broker,
            }
            | ArbitraryRequest {
                ref message,
                broker,
            } => match (message, broker) {
                (Message::Produce(request), _) => {
                    !overtakes_first_copy(state, request)
                        && !self.awaits_same_sequence(state, request)
                }
                (Message::EndTxn(request), _) if self.follows_registration(state, request) => false,
                (_, Some(broker)) => coordinator(broker).is_some_and(|recipient| {
                    !self.holds_requests(recipient)
                        && recipient.epoch >= known_coordinator(state, message)
                }),
                (_, None) => true,
            },
            Start(producer) => self.may_start(state, producer),
            // `assume.no_late_write` would lose the verification response, and the batch would block the next with its sequence number.
            GiveUp(producer, _) if self.rules.assume.no_late_write => {
                self.rules.clients.of(producer) == Client::Flushing
                    || !awaits_verification(state, producer)
            }
            // An earlier response would wait in the consumer's buffer, and a later one can be cut at the same offset.
            Consume(consumer, _) => {
                let subscription = self.scenario.consumers.get(usize::from(consumer));
                let member = subscription.and_then(|it| it.member);
                member.is_none_or(|it| state.producer(it).is_polling(self.workload(it)))
            }
            ManagerDecides((owner, _), TransactionResult::Commit) => {
                self.rules.allow.commit_after_recovery || !self.is_presumed_aborted(state, owner)
            }
            Elect(broker) => state.log().leader != broker,
            // A deposed coordinator's crash or clock changes nothing that its resignation does not.
            CrashCoordinator(broker) | StepClockBack(broker) => {
                state.log().leader == broker
                    && coordinator(broker).is_some_and(|own| own.epoch == state.log().epoch)
            }
            Evict(partition, id) => {
                !self.rules.storage.evict_only_when_quiet || is_quiet(state, partition, id)
            }
            DeleteTopic(partition) => {
                self.rules.allow.early_topic_deletion || awaits_marker(state, partition)
            }
            _ => true,
        }
    }

    /// Whether another transaction's batch with the same sequence number awaits verification. The model's verification responses
    /// name a batch by that number, so the second waits. The partition could append at most one of the two anyway.
    #[inline]
    fn awaits_same_sequence(&self, state: &impl World, request: &Produce) -> bool {
        if self.rules.clients.of(request.correlation.producer) == Client::Flushing {
            return false;
        }
        let mut parked = state.partition(request.partition).parked.iter();
        parked.any(|parked| {
            matches!(parked.request, ParkedRequest::Produce(other)
                if (other.identity, other.sequence) == (request.identity, request.sequence)
                    && other.ghost != request.ghost)
        })
    }

    /// Whether librdkafka's EndTxn is still behind the AddPartitionsToTxn whose response its abort did not wait for.
    fn follows_registration(&self, state: &impl World, end: &EndTxn) -> bool {
        self.rules.clients.include(Client::Librdkafka)
            && state.network().any(|message| {
                matches!(message, Message::AddPartitionsToTxn(add)
                    if add.ghost == end.ghost && self.precedes_end_txn(state, add))
            })
    }

    /// Whether this request reaches the coordinator before the EndTxn of its transaction, because the two share a connection.
    /// Only librdkafka has both in flight. A resent request means that a connection has broken, which allows any order.
    pub(super) fn precedes_end_txn(
        &self,
        state: &impl World,
        request: &AddPartitionsToTxn,
    ) -> bool {
        self.rules.clients.of(request.correlation.producer) == Client::Librdkafka
            && !spent(self, state, Fault::ResendRequest)
    }

    /// Whether requests for the coordinator wait instead of getting this broker's NOT_COORDINATOR.
    pub(super) fn holds_requests(&self, coordinator: &Coordinator) -> bool {
        self.scenario.blocking && coordinator.role == Role::Follower
    }

    /// Whether a later instance has found the transaction of `owner` without a decision, and is aborting it. KIP-939 needs the database
    /// to reject the old instance's commit from then on.
    fn is_presumed_aborted(&self, state: &impl World, owner: ProducerIndex) -> bool {
        let id = self.workload(owner).transactional_id;
        state.producers().any(|later| {
            later.index > owner
                && self.workload(later.index).transactional_id == id
                && matches!(
                    later.takeover,
                    Outcome::AbortRequested | Outcome::AbortAcknowledged
                )
        })
    }

    /// Whether the instance that `producer` succeeds, if any, has crashed.
    fn may_start(&self, state: &impl World, producer: ProducerIndex) -> bool {
        let earlier = self.workload(producer).starts_after_crash_of;
        earlier.is_none_or(|earlier| state.producer(earlier).phase == Phase::Crashed)
    }

    /// Whether this broker's timer fires even without a budget. Timing out a live producer is a fault, but timing out a
    /// crashed one is a protocol step, which each new coordinator repeats until it succeeds.
    pub(crate) fn must_time_out(
        &self,
        state: &impl World,
        b: BrokerId,
        id: TransactionalId,
    ) -> bool {
        self.is_abandoned(state, id) && state.leader().is_some_and(|it| it.broker == b)
    }

    /// Whether an instance of `id` has crashed, and no other is left to end its transaction.
    pub(crate) fn is_abandoned(&self, state: &impl World, id: TransactionalId) -> bool {
        let producers = state.producers();
        let mut instances =
            producers.filter(|it| self.workload(it.index).transactional_id == Some(id));
        instances.clone().any(|it| it.phase == Phase::Crashed)
            && instances.all(|it| it.is_finished() || awaits_successor(state, id, it))
    }

    /// Gives the producer and the partition leader that exchange a message the same view of the coordinator
    /// (docs/results/kafka-violations.md), unless the scenario allows stale routing.
    #[inline]
    pub(crate) fn share_routing(&self, state: &mut impl WorldMut, action: &Action) {
        let (Deliver { message, .. } | ArbitraryRequest { message, .. }) = action else {
            return;
        };
        if self.scenario.stale_routing {
            return;
        }
        let offsets = PartitionIndex(self.scenario.partitions);
        let (producer, partition) = match *message {
            Message::Produce(m) => (m.correlation.producer, m.partition),
            Message::ProduceResponse {
                correlation,
                partition,
                ..
            } => (correlation.producer, partition),
            Message::TxnOffsetCommit(m) => (m.correlation.producer, offsets),
            Message::TxnOffsetCommitResponse { correlation, .. } => (correlation.producer, offsets),
            _ => return,
        };
        let Some(of_producer) = state.find_producer(producer).map(|it| it.known_coordinator) else {
            return;
        };
        let of_leader = state.partition(partition).known_coordinator;
        // Write only on change, so that an unchanged part keeps its digest.
        if of_producer < of_leader {
            state.producer_mut(producer).known_coordinator = of_leader;
        } else if of_leader < of_producer {
            state.partition_mut(partition).known_coordinator = of_producer;
        }
    }
}

/// Whether a batch of this producer awaits verification.
fn awaits_verification(state: &impl World, producer: ProducerIndex) -> bool {
    let mut parked = state.partitions().flat_map(|partition| &partition.parked);
    parked.any(|parked| {
        matches!(parked.request, ParkedRequest::Produce(batch) if batch.correlation.producer == producer)
    })
}

/// Whether a transaction on the partition is decided and not complete.
fn awaits_marker(state: &impl World, partition: PartitionIndex) -> bool {
    let mut logged = state.log().committed.iter().flatten();
    logged.any(|m| m.state.prepared().is_some() && m.partitions.contains(partition))
}

/// Whether no stale request for this producer can still reach the partition. `producer.id.expiration.ms` is a day, and
/// no message or deposed coordinator lives that long.
fn is_quiet(state: &impl World, partition: PartitionIndex, id: ProducerId) -> bool {
    let in_flight = state.network().any(|m| match m {
        Message::Produce(m) => m.partition == partition && m.identity.producer_id == id,
        Message::WriteTxnMarkers(m) => {
            m.partition == partition
                && m.identity.producer_id == id
                && m.coordinator_epoch != state.log().epoch
        }
        _ => false,
    });
    let deposed = state
        .coordinators()
        .any(|c| c.role != Role::Follower && c.epoch != state.log().epoch);
    let parked = state
        .partition(partition)
        .parked
        .iter()
        .any(|p| p.request.identity().producer_id == id);
    // A producer awaiting a response may resend the batch.
    let awaited = state
        .producers()
        .flat_map(|p| &p.in_flight)
        .any(|batch| batch.partition == partition && batch.identity.producer_id == id);
    !in_flight && !deposed && !parked && !awaited
}

/// Whether a batch would pass the only copy of an earlier batch of its producer: first copies
/// share a connection, and only resends may be overtaken.
fn overtakes_first_copy(state: &impl World, request: &Produce) -> bool {
    let Some(producer) = state.find_producer(request.correlation.producer) else {
        return false;
    };
    producer
        .in_flight
        .iter()
        .filter(|b| b.partition == request.partition && b.identity == request.identity)
        .take_while(|b| b.sequence != request.sequence)
        .filter(|b| !b.answered)
        .any(|b| {
            let waiting = state.network().filter(|m| {
                matches!(m, Message::Produce(p) if p.partition == b.partition
                    && p.identity == b.identity && p.sequence == b.sequence)
            });
            waiting.count() >= usize::from(b.copies)
        })
}

/// The newest coordinator epoch that a request's sender has seen.
fn known_coordinator(state: &impl World, message: &Message) -> CoordinatorEpoch {
    let of = |c: &crate::protocol::message::Correlation| {
        state
            .find_producer(c.producer)
            .map_or(CoordinatorEpoch(0), |p| p.known_coordinator)
    };
    match message {
        Message::InitProducerId(m) => of(&m.correlation),
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => of(&m.correlation),
        Message::EndTxn(m) => of(&m.correlation),
        Message::VerifyPartition(m) => state.partition(m.partition).known_coordinator,
        _ => CoordinatorEpoch(0),
    }
}

/// Whether a fenced instance waits in OffsetFetch for the pending offsets of the instance that has fenced it.
fn awaits_successor(state: &impl World, id: TransactionalId, producer: &Producer) -> bool {
    let current = state.logged(id).map(|metadata| metadata.identity());
    producer.request == Some(RequestKind::OffsetFetch)
        && producer.identity != current
        && state.group().is_some_and(|group| {
            let mut pending = group.staged.iter();
            group.member == producer.index && pending.any(|offset| Some(offset.identity) == current)
        })
}
