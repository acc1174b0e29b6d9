//! Which actions to try in a state. A candidate may turn out not to be enabled.
//!
//! Checkpoints number the candidates, so their order must stay.

use super::routing::is_to_coordinator_role;
use super::{Actors, State, System};
use crate::actors::coordinator::{Coordinator, Role};
use crate::actors::{coordinator, group, manager, partition, producer, transaction_log};
use crate::protocol::action::Action;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, Identity};
use crate::protocol::variation::{AppendError, LoadError, MarkerError, Pause, Variation};
use itertools::Itertools;

impl System {
    /// Every candidate action in `state`, in a fixed order.
    pub fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let start = actions.len();
        self.offer_ordinary(&state.world, &mut |action| actions.push(action));
        if !self.scenario.budgets.has_variations() {
            return;
        }
        let ordinary = actions[start..].to_vec();
        for (position, thread) in (0..).zip(&state.effects.paused) {
            actions.push(Action::Resume(thread.broker, position));
        }
        self.offer_variations(state, ordinary, |variation| {
            if variation
                .fault()
                .is_none_or(|fault| state.world.budgets.has(fault))
            {
                actions.push(Action::Varied(variation));
            }
        });
    }

    /// The deliveries, then each actor's timers.
    pub fn offer_ordinary(&self, world: &Actors, offer: &mut impl FnMut(Action)) {
        let budgets = &world.budgets;
        for message in world.network.iter().dedup() {
            self.offer_deliveries(world, *message, offer);
            self.message_faults(budgets, message, &mut *offer);
        }
        transaction_log::actor::timers(&world.log, &mut *offer);
        for producer in &world.producers {
            let ctx = self.client_context(world, producer.index);
            producer::actor::timers(producer, &ctx, budgets, &mut *offer);
        }
        for coordinator in &world.coordinators {
            offer_leadership(world, coordinator, offer);
            coordinator::actor::timers(coordinator, &self.rules, budgets, |timer| {
                if self.may_fire(world, &timer) {
                    offer(timer);
                }
            });
        }
        for partition in &world.partitions {
            partition::actor::timers(
                partition,
                self.is_offsets(partition.index),
                budgets,
                &mut *offer,
            );
        }
        if let Some(group) = &world.group {
            group::actor::timers(
                group,
                world.producers.len() as u8,
                &self.rules.group,
                budgets,
                &mut *offer,
            );
        }
        for consumer in 0..world.consumers.len() as u8 {
            offer(Action::TakeBound(consumer));
            offer(Action::TakeData(consumer));
            offer(Action::TakeAborted(consumer));
        }
        if budgets.has(Fault::Upgrade) {
            offer(Action::Upgrade);
        }
        if budgets.has(Fault::ArbitraryClient) {
            let mut requests = Vec::new();
            self.arbitrary_requests(world, &mut requests);
            requests.into_iter().for_each(&mut *offer);
        }
        manager::actor::timers(&world.manager, &mut *offer);
        if budgets.loses_only_unsent_markers() {
            for message in world.network.iter().dedup() {
                if let Message::WriteTxnMarkers(marker) = message
                    && self.may_be_unsent(world, marker)
                {
                    offer(Action::LoseMarker(*marker));
                }
            }
        }
    }

    #[inline]
    fn offer_deliveries(&self, world: &Actors, message: Message, offer: &mut impl FnMut(Action)) {
        if !is_to_coordinator_role(&message) {
            return offer(Action::Deliver {
                message,
                broker: None,
            });
        }
        for coordinator in &world.coordinators {
            if !self.holds_requests(coordinator) {
                let broker = Some(coordinator.broker);
                offer(Action::Deliver { message, broker });
            }
        }
    }

    /// The faults that may replace the delivery of `message`.
    #[inline]
    pub(crate) fn message_faults(
        &self,
        budgets: &Budgets,
        message: &Message,
        mut offer: impl FnMut(Action),
    ) {
        match message {
            Message::AppendTxnRecord(record) if budgets.has(Fault::FailedAppend) => {
                offer(Action::FailAppend(*record));
            }
            Message::VerifyResponse { .. } if budgets.has(Fault::FailedVerification) => {
                offer(Action::FailVerification(*message));
            }
            Message::WriteTxnMarkers(marker) => {
                if budgets.has(Fault::LoseMarker) {
                    offer(Action::LoseMarker(*marker));
                }
                if budgets.has(Fault::Leaderless) {
                    offer(Action::FindNoLeader(*marker));
                }
                if budgets.has(Fault::LoseMarkerResponse) {
                    offer(Action::LoseMarkerResponse(*marker));
                }
            }
            Message::WriteTxnMarkersResponse(response)
                if !self.rules.markers.test_after_every_ack && budgets.has(Fault::SkippedTest) =>
            {
                offer(Action::SkipTest(*response));
            }
            Message::AppendTxnRecord(_)
            | Message::VerifyResponse { .. }
            | Message::WriteTxnMarkersResponse(_)
            | Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::VerifyPartition(_)
            | Message::CoordinatorResponse(_)
            | Message::ProduceResponse { .. }
            | Message::TxnOffsetCommitResponse { .. }
            | Message::OffsetFetchResponse { .. }
            | Message::AppendTxnRecordResponse(_) => {}
        }
    }

    /// Whether a timer that a coordinator has armed is worth trying.
    #[inline]
    fn may_fire(&self, world: &Actors, timer: &Action) -> bool {
        match *timer {
            Action::Timeout(broker, id) => {
                world.budgets.has(Fault::Timer) || self.must_time_out(world, broker, id)
            }
            _ => self.assumptions_allow(world, timer),
        }
    }

    /// The ways in which a fault may change these steps, and two steps that exist only as variations.
    fn offer_variations(
        &self,
        state: &State,
        ordinary: Vec<Action>,
        mut offer: impl FnMut(Variation),
    ) {
        use Variation::*;
        let world = &state.world;
        let tails = 1..=world.log.appended.len() as u8;
        for action in ordinary {
            match action {
                Action::Elect(broker) => {
                    for records in tails.clone() {
                        offer(ElectWithTail(broker, records));
                    }
                }
                Action::CrashCoordinator(broker) => {
                    for records in tails.clone() {
                        offer(CrashWithTail(broker, records));
                    }
                }
                Action::Timeout(broker, id) => {
                    offer(PauseTimeout(broker, id, Pause::AfterScan));
                    offer(PauseTimeout(broker, id, Pause::AfterFence));
                }
                Action::Load(broker) => {
                    offer(PauseLoad(broker));
                    offer(LoadFails(broker, LoadError::CorruptMessage));
                    offer(LoadFails(broker, LoadError::KafkaStorageError));
                    for identity in self.fenced_identities(world) {
                        offer(LoadFailsAfter(broker, identity));
                    }
                }
                Action::Deliver { message, broker } => {
                    let has_deposed_group = state.effects.deposed_group.is_some();
                    delivery_variations(message, broker, has_deposed_group, &mut offer);
                }
                _ => {}
            }
        }
        if self.scenario.budgets.has(Fault::LateCallback) && world.budgets.has(Fault::Election) {
            offer(ElectInPlace(world.log.leader));
        }
        if self.scenario.offsets {
            offer(MoveGroup(self.offsets_index()));
        }
    }

    /// The first producer IDs and epochs of the fenced instances. The state keeps only the last record of the log, but these identify
    /// earlier ones. With several transactional IDs, their order is unknown.
    fn fenced_identities(&self, world: &Actors) -> impl Iterator<Item = Identity> {
        let newest = world.ghost_newest[0].filter(|_| self.scenario.ids == 1);
        let fenced = world.producers.iter().filter(move |producer| {
            let script = self.workload(producer.index);
            newest.is_some_and(|newest| newest != producer.index)
                && script.transactional_id.is_some()
                && !script.two_phase
        });
        fenced.filter_map(|producer| producer.first_identity)
    }
}

/// The election of a broker, and the step that brings its role closer to the truth.
#[inline]
fn offer_leadership(world: &Actors, coordinator: &Coordinator, offer: &mut impl FnMut(Action)) {
    let broker = coordinator.broker;
    let is_leader = world.log.leader == broker;
    if world.budgets.has(Fault::Election) && !is_leader {
        offer(Action::Elect(broker));
    }
    let is_current = is_leader && world.log.epoch == coordinator.epoch;
    match coordinator.role {
        Role::Leader | Role::Loading if !is_current => offer(Action::Resign(broker)),
        Role::Follower if is_leader => offer(Action::LearnElected(broker)),
        Role::Loading => offer(Action::Load(broker)),
        Role::Leader | Role::Follower => {}
    }
}

/// The variations that the delivery of a message may have.
pub(crate) fn delivery_variations(
    message: Message,
    broker: Option<BrokerId>,
    has_deposed_group: bool,
    mut offer: impl FnMut(Variation),
) {
    use Variation::*;
    let pause = |point| PauseHandler {
        message,
        broker,
        point,
    };
    match message {
        Message::InitProducerId(_) => offer(pause(Pause::AfterFence)),
        Message::AppendTxnRecordResponse(_) => {
            for point in [
                Pause::AfterPrepare,
                Pause::BeforeMarkers,
                Pause::BeforeRemoval,
            ] {
                offer(pause(point));
            }
        }
        Message::AppendTxnRecord(record) => {
            use AppendError::*;
            for error in [RequestTimedOut, KafkaStorageError, MessageTooLarge] {
                offer(AppendFails(record, error));
            }
        }
        Message::WriteTxnMarkers(marker) => {
            use MarkerError::*;
            for error in [KafkaStorageError, InvalidProducerEpoch, UnknownTopicId] {
                offer(MarkerFails(marker, error));
            }
        }
        Message::OffsetFetch(request) if has_deposed_group => offer(FetchFromDeposedGroup(request)),
        _ => {}
    }
}
