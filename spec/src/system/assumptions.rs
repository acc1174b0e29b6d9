//! Assumptions about the environment: restrictions on the order of steps that no single actor can observe.

use super::{Action, State, World};
use crate::actors::coordinator::Role;
use crate::actors::producer::{Phase, Workload};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::{ExtendedBudgets, ExtendedFault, Fault};
use crate::protocol::message::{Correlation, Message, Produce};
use crate::protocol::types::*;
use crate::rules::ExtendedRules;
use crate::scenario::Granularity;

impl World {
    /// The assumptions and reductions that exclude some of Kafka's behaviour from this world, each as a sentence.
    #[doc(hidden)]
    pub fn stated_assumptions(&self) -> Vec<&'static str> {
        self.assumptions_with(ExtendedBudgets::default(), ExtendedRules::default())
    }

    /// The same where these faults and rules lift some of them.
    pub(crate) fn assumptions_with(
        &self,
        faults: ExtendedBudgets,
        rules: ExtendedRules,
    ) -> Vec<&'static str> {
        let absent = ExtendedFault::ALL
            .iter()
            .filter(|fault| !faults.has(**fault));
        let mut all = self.assumptions(true, rules);
        all.extend(absent.filter_map(|fault| self.assumed_without(*fault)));
        all.extend(faults.has(ExtendedFault::UnexpectedError).then_some(
            "An error does not recur beyond its fault's budget, so a retry succeeds in the end. A lasting one needs another replica \
             (KIP-112) or an operator.",
        ));
        all
    }

    /// What a scenario assumes by not having the fault; `None` if the fault could not occur in it.
    fn assumed_without(&self, fault: ExtendedFault) -> Option<&'static str> {
        let sentence = match fault {
            ExtendedFault::UnreplicatedTail => {
                "A new coordinator has only replicated records; `faults: unreplicated-tail 1` lifts this."
            }
            ExtendedFault::PausedHandler => {
                "A coordinator's handler or timer runs without interruption up to its append; `faults: paused-handler 1` lifts this."
            }
            ExtendedFault::LateCallback => {
                "No callback outlives its coordinator epoch, and only a restart re-elects a broker in place; `faults: late-callback 1` lifts this."
            }
            ExtendedFault::OffsetsFailOver => {
                "The group coordinator never moves; `faults: offsets-fail-over 1` lifts this."
            }
            ExtendedFault::UnexpectedError => {
                "A failed append is not in the log, appends and markers fail only with expected errors, and loads succeed; `faults: unexpected-error 1` lifts this."
            }
        };
        self.scenario.lacks_for(fault).is_none().then_some(sentence)
    }

    /// The same inside another model, whose scenarios have no lines that could lift an assumption.
    #[doc(hidden)]
    pub fn fixed_assumptions(&self) -> Vec<&'static str> {
        self.assumptions(false, ExtendedRules::default())
    }

    fn assumptions(&self, is_editable: bool, lifted: ExtendedRules) -> Vec<&'static str> {
        macro_rules! liftable {
            ($assumption:literal, $line:literal) => {
                match is_editable {
                    true => concat!($assumption, "; `", $line, "` lifts this."),
                    false => concat!($assumption, "."),
                }
            };
        }
        let scenario = &self.scenario;
        let has = |fault| scenario.budgets.left(fault) > 0;
        let assumptions = [
            (
                scenario.blocking,
                liftable!(
                    "A request waits instead of getting a retriable error",
                    "retriable: sent"
                ),
            ),
            (
                scenario.granularity == Granularity::E2,
                liftable!(
                    "Producers and coordinators receive responses the moment they are sent",
                    "answers: in steps"
                ),
            ),
            (
                !scenario.pace.replica_behind,
                liftable!(
                    "A write is replicated as it is appended",
                    "replication: in steps"
                ),
            ),
            (
                scenario.resend_only.is_some(),
                liftable!("Only one kind of request is resent", "resend: all"),
            ),
            (
                has(Fault::Election) && !lifted.older_coordinator,
                liftable!(
                    "No client or leader returns to a coordinator older than one that has responded to it",
                    "rule: allow.older_coordinator=on"
                ),
            ),
            (
                has(Fault::Election) && !scenario.stale_routing && !lifted.older_coordinator,
                liftable!(
                    "A producer and a leader share what they know of the coordinator",
                    "routing: stale"
                ),
            ),
            (
                scenario.workloads.iter().any(|it| it.max_in_flight > 1),
                "A producer's batches for one partition arrive in order, except for retries, because they share a connection, whose requests Kafka's `SocketServer` handles one at a time.",
            ),
            (
                has(Fault::Eviction) && self.rules.storage.evict_only_when_quiet,
                liftable!(
                    "Producer state expires only when none of its requests is in flight, because `producer.id.expiration.ms` is a day",
                    "rule: storage.evict_only_when_quiet=off"
                ),
            ),
            (
                has(Fault::TopicDeletion) && !lifted.early_topic_deletion,
                liftable!(
                    "A topic is deleted only while a decided transaction awaits its markers",
                    "rule: allow.early_topic_deletion=on"
                ),
            ),
            (
                has(Fault::FailOver) || has(Fault::Promotion),
                "A new partition leader has every replicated record, as after any clean election. The scenario `replicas-unclean` lifts this.",
            ),
            (
                self.rules.transaction_version == TransactionVersion::Tv2
                    && self.rules.client.end_waits_for_registration
                    && scenario
                        .workloads
                        .iter()
                        .any(Workload::may_race_with_sender),
                liftable!(
                    "EndTxn does not overtake the first batch of its transaction, as it can in kafka-clients 4.4.0",
                    "rule: client.end_waits_for_registration=off"
                ),
            ),
            (
                has(Fault::GiveUp) && !self.rules.repairs().abort_in_flight,
                liftable!(
                    "An application does not abort while its batches are in flight",
                    "rule: allow.abort_in_flight=on"
                ),
            ),
            (
                self.rules.two_phase && scenario.uses_two_phase_commit(),
                "The broker has `transaction.two.phase.commit.enable=true`, and goes beyond Kafka 4.4.0 by accepting keepPreparedTxn (KIP-939).",
            ),
            (
                scenario.workloads.iter().any(|it| it.two_phase),
                "The external transaction manager records one prepared transaction, and makes one decision, as KIP-939 requires.",
            ),
        ];
        let applicable = assumptions.into_iter().filter(|(applies, _)| *applies);
        applicable.map(|(_, sentence)| sentence).collect()
    }

    /// Whether the assumptions allow `action`, for a model that applies it by other means than [`World::take`]. The fault
    /// budgets and the actor's own conditions are not checked.
    pub(crate) fn assumptions_allow(&self, state: &State, action: &Action) -> bool {
        let coordinator = |b: BrokerId| &state.coordinators[usize::from(b.0)];
        match *action {
            Action::Deliver { message, broker } | Action::Stranger { message, broker } => {
                match (message, broker.map(coordinator)) {
                    (_, Some(to)) => {
                        (to.role != Role::Follower || !self.scenario.blocking)
                            && to.epoch >= known_coordinator(state, &message)
                    }
                    (Message::Produce(m), None) => !overtakes_first_copy(state, &m),
                    (_, None) => !overtakes_sequence_error(state, &message),
                }
            }
            Action::Start(p) => self.may_start(state, p),
            Action::Elect(b) => state.log.leader != b,
            Action::CrashCoordinator(b) | Action::StepClockBack(b) => {
                (state.log.leader, state.log.epoch) == (b, coordinator(b).epoch)
            }
            Action::Evict(p, id) => {
                !self.rules.storage.evict_only_when_quiet || is_quiet(state, p, id)
            }
            Action::DeleteTopic(p) => awaits_marker(state, p),
            _ => true,
        }
    }

    /// Whether the instance that `p` succeeds, if any, has crashed.
    pub(super) fn may_start(&self, state: &State, p: ProducerIndex) -> bool {
        let earlier = self.workload(p).starts_after_crash_of;
        earlier.is_none_or(|q| state.producers[usize::from(q.0)].phase == Phase::Crashed)
    }

    /// Gives the producer and the partition leader that exchange `message` the same view of the coordinator
    /// (docs/results/kafka-violations.md), unless the scenario allows stale routing.
    #[inline]
    pub(crate) fn share_routing(&self, state: &mut State, message: &Message) {
        if self.scenario.stale_routing {
            return;
        }
        let offsets = PartitionIndex(self.scenario.partitions);
        let (producer, partition) = match *message {
            Message::Produce(m) => (m.correlation.producer, m.partition),
            Message::ProduceAnswer {
                correlation,
                partition,
                ..
            } => (correlation.producer, partition),
            Message::TxnOffsetCommit(m) => (m.correlation.producer, offsets),
            Message::TxnOffsetCommitAnswer { correlation, .. } => (correlation.producer, offsets),
            _ => return,
        };
        let Some(producer) = state.producers.get_mut(usize::from(producer.0)) else {
            return;
        };
        let partition = &mut state.partitions[usize::from(partition.0)];
        let newest = producer.known_coordinator.max(partition.known_coordinator);
        // Write only on change, so that an unchanged part keeps its digest.
        if producer.known_coordinator != newest {
            producer.known_coordinator = newest;
        }
        if partition.known_coordinator != newest {
            partition.known_coordinator = newest;
        }
    }
}

/// Whether a transaction on the partition is decided and not complete.
pub(super) fn awaits_marker(state: &State, partition: PartitionIndex) -> bool {
    let mut logged = state.log.committed.iter().flatten();
    logged.any(|m| m.state.prepared().is_some() && m.partitions.contains(partition))
}

/// Whether no stale request for this producer can still reach the partition. `producer.id.expiration.ms` is a day, and
/// no message or deposed coordinator lives that long.
pub(super) fn is_quiet(state: &State, partition: PartitionIndex, id: ProducerId) -> bool {
    let in_flight = state.network.iter().any(|m| match m {
        Message::Produce(m) => m.partition == partition && m.identity.producer_id == id,
        Message::WriteTxnMarkers(m) => {
            m.partition == partition
                && m.identity.producer_id == id
                && m.coordinator_epoch != state.log.epoch
        }
        _ => false,
    });
    let deposed = state
        .coordinators
        .iter()
        .any(|c| c.role != Role::Follower && c.epoch != state.log.epoch);
    let parked = state.partitions[usize::from(partition.0)]
        .parked
        .iter()
        .any(|p| p.request.identity().producer_id == id);
    // A producer awaiting a response may resend the batch.
    let awaited = state
        .producers
        .iter()
        .flat_map(|p| &p.in_flight)
        .any(|batch| batch.partition == partition && batch.identity.producer_id == id);
    !in_flight && !deposed && !parked && !awaited
}

/// Whether a batch would pass the only copy of an earlier batch of its producer: first copies
/// share a connection, and only resends may be overtaken.
pub(super) fn overtakes_first_copy(state: &State, request: &Produce) -> bool {
    let Some(producer) = state
        .producers
        .get(usize::from(request.correlation.producer.0))
    else {
        return false;
    };
    producer
        .in_flight
        .iter()
        .filter(|b| b.partition == request.partition && b.identity == request.identity)
        .take_while(|b| b.sequence != request.sequence)
        .filter(|b| !b.answered)
        .any(|b| {
            let waiting = state.network.iter().filter(|m| {
                matches!(m, Message::Produce(p) if p.partition == b.partition
                    && p.identity == b.identity && p.sequence == b.sequence)
            });
            waiting.count() >= usize::from(b.copies)
        })
}

/// The newest coordinator epoch that a request's sender has seen.
pub(super) fn known_coordinator(state: &State, message: &Message) -> CoordinatorEpoch {
    let of = |c: &crate::protocol::message::Correlation| {
        state
            .producers
            .get(usize::from(c.producer.0))
            .map_or(CoordinatorEpoch(0), |p| p.known_coordinator)
    };
    match message {
        Message::InitProducerId(m) => of(&m.correlation),
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => of(&m.correlation),
        Message::EndTxn(m) => of(&m.correlation),
        Message::VerifyPartition(m) => {
            state.partitions[usize::from(m.partition.0)].known_coordinator
        }
        _ => CoordinatorEpoch(0),
    }
}

/// Whether the acknowledgement of a transactional batch would pass an OUT_OF_ORDER_SEQUENCE_NUMBER for a later one.
///
/// Kafka handles one request of a connection at a time and responds in order, so an error for a sequence gap reaches the client
/// while the earlier batch is still unacknowledged, and the client retries. An error with another cause then recurs.
#[inline]
pub(crate) fn overtakes_sequence_error(state: &State, response: &Message) -> bool {
    let Message::ProduceAnswer {
        correlation,
        identity,
        partition,
        sequence,
        error: ErrorCode::None,
    } = *response
    else {
        return false;
    };
    let Some(producer) = state.producers.get(usize::from(correlation.producer.0)) else {
        return false;
    };
    let batches = producer
        .in_flight
        .iter()
        .filter(|b| b.transactional && b.partition == partition && b.identity == identity);
    batches
        .skip_while(|b| b.sequence != sequence)
        .skip(1)
        .any(|later| {
            state.network.contains(&Message::ProduceAnswer {
                correlation: Correlation {
                    attempt: later.attempt,
                    ..correlation
                },
                identity,
                partition,
                sequence: later.sequence,
                error: ErrorCode::OutOfOrderSequenceNumber,
            })
        })
}
