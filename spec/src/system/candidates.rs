//! Which actions to try in a state. A candidate may turn out not to be enabled.
//!
//! Checkpoints number the candidates, so their order must stay.

use super::routing::is_to_coordinator_role;
use super::{Actors, PauseOrder, State, System, World};
use crate::actors::Actor;
use crate::actors::coordinator::{Coordinator, Role};
use crate::protocol::action::Action;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::fetch::ConsumerStep;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::protocol::variation::{AppendError, LoadError, MarkerError, Pause, Variation};
use crate::scenario::Granularity;
use itertools::Itertools;

/// What offers candidate actions. Each reads little of a state, so a search can cache its list.
#[derive(Clone, Copy, Debug)]
pub enum Source<M = Message, A = Action> {
    /// The deliveries of a message in flight, and the faults that may replace them.
    Message(M),
    /// The timers of the transaction log.
    Log,
    /// The timers of the producer at this position.
    Producer(usize),
    /// The timers of the coordinator at this position, and the changes of its leadership.
    Coordinator(usize),
    /// The timers of the partition at this position.
    Partition(usize),
    /// The group, the consumers, the controller, the arbitrary client and the external manager.
    Others,
    /// The loss of this message, if it is a marker that its coordinator has not sent yet.
    UnsentMarker(M),
    /// The coordinators' paused threads.
    PausedThreads,
    /// The ways in which a fault may change this step.
    VariationsOf(A),
    /// The two steps that exist only as variations.
    Variations,
}

impl System {
    /// Every candidate action in `state`, in a fixed order.
    pub fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        self.collect_candidates(&state.network, actions, |source, actions| {
            self.offer(state, source, actions);
        });
    }

    /// Lets each source add its actions, in order. A search may use its own names for messages and actions.
    #[inline]
    pub fn collect_candidates<M: Copy + PartialEq, A: Copy>(
        &self,
        network: &[M],
        actions: &mut Vec<A>,
        mut offer: impl FnMut(Source<M, A>, &mut Vec<A>),
    ) {
        let (scenario, start) = (&self.scenario, actions.len());
        for message in network.iter().dedup() {
            offer(Source::Message(*message), actions);
        }
        offer(Source::Log, actions);
        for position in 0..scenario.workloads.len() {
            offer(Source::Producer(position), actions);
        }
        for position in 0..scenario.brokers {
            offer(Source::Coordinator(position.into()), actions);
        }
        for position in 0..scenario.partitions + u8::from(scenario.offsets) {
            offer(Source::Partition(position.into()), actions);
        }
        offer(Source::Others, actions);
        if scenario.granularity == Granularity::E2 {
            for message in network.iter().dedup() {
                offer(Source::UnsentMarker(*message), actions);
            }
        }
        if !scenario.budgets.has_variations() {
            return;
        }
        let ordinary = start..actions.len();
        offer(Source::PausedThreads, actions);
        for position in ordinary {
            offer(Source::VariationsOf(actions[position]), actions);
        }
        offer(Source::Variations, actions);
    }

    /// Adds the candidates of one source.
    pub fn offer(&self, state: &State, source: Source, actions: &mut Vec<Action>) {
        self.offer_in(&state.world, &state.pause_order, source, actions);
    }

    /// The candidates of another model that has these actors, without the steps of paused threads.
    pub fn candidates_of_actors(&self, world: &Actors) -> Vec<Action> {
        self.candidates_in(world)
    }

    pub(crate) fn candidates_in(&self, world: &impl World) -> Vec<Action> {
        let (network, mut actions) = (Vec::from_iter(world.network().copied()), Vec::new());
        self.collect_candidates(&network, &mut actions, |source, actions| {
            self.offer_in(world, &PauseOrder::default(), source, actions);
        });
        actions
    }

    #[inline]
    fn offer_in(
        &self,
        world: &impl World,
        pause_order: &PauseOrder,
        source: Source,
        actions: &mut Vec<Action>,
    ) {
        let budgets = world.budgets();
        let offer = &mut |action| actions.push(action);
        match source {
            Source::Message(message) => {
                self.offer_deliveries(world, message, offer);
                self.message_faults(budgets, &message, offer);
            }
            Source::Log => world.log().timers(&self.rules, budgets, offer),
            Source::Producer(position) => {
                let producer = world.producer(ProducerIndex(position as u8));
                let ctx = self.client_context(world, producer.index);
                producer.timers(&ctx, budgets, offer);
            }
            Source::Coordinator(position) => {
                let coordinator = world.coordinator(BrokerId(position as u8));
                offer_leadership(world, coordinator, offer);
                coordinator.timers(&self.context(world.version()), budgets, |timer| {
                    if self.may_fire(world, &timer) {
                        offer(timer);
                    }
                });
            }
            Source::Partition(position) => {
                let index = PartitionIndex(position as u8);
                let ctx = self.leader_context(index, world.version());
                world.partition(index).timers(&ctx, budgets, offer);
            }
            Source::Others => self.offer_others(world, offer),
            Source::UnsentMarker(message) => {
                if let Message::WriteTxnMarkers(marker) = message
                    && budgets.loses_only_unsent_markers()
                    && self.may_be_unsent(world, &marker)
                {
                    offer(Action::LoseMarker(marker));
                }
            }
            Source::PausedThreads => {
                for (position, (broker, _)) in (0..).zip(pause_order.threads()) {
                    offer(Action::Resume(broker, position));
                }
            }
            Source::VariationsOf(action) => {
                self.offer_variations(world, action, affordable(budgets, offer));
            }
            Source::Variations => {
                let mut offer = affordable(budgets, offer);
                if self.scenario.budgets.has(Fault::LateCallback) && budgets.has(Fault::Election) {
                    offer(Variation::ElectInPlace(world.log().leader));
                }
                if self.scenario.offsets {
                    offer(Variation::MoveGroup(self.offsets_index()));
                }
            }
        }
    }

    fn offer_others(&self, world: &impl World, offer: &mut impl FnMut(Action)) {
        let budgets = world.budgets();
        if let Some(group) = world.group() {
            let ctx = self.leader_context(self.offsets_index(), world.version());
            group.timers(&ctx, budgets, &mut *offer);
        }
        for (index, consumer) in (0..).zip(world.consumers()) {
            consumer.timers(&self.consumer_context(index), budgets, &mut *offer);
            if consumer.seeks_left > 0 {
                for offset in 0..=world.partition(consumer.partition).high_watermark.0 {
                    offer(Action::Consume(index, ConsumerStep::Seek(Offset(offset))));
                }
            }
        }
        if budgets.has(Fault::Upgrade) {
            offer(Action::Upgrade);
        }
        if budgets.has(Fault::ArbitraryClient) {
            let mut requests = Vec::new();
            self.arbitrary_requests(world, &mut requests);
            requests.into_iter().for_each(&mut *offer);
        }
        world.manager().timers(&self.rules.assume, budgets, offer);
    }

    #[inline]
    fn offer_deliveries(
        &self,
        world: &impl World,
        message: Message,
        offer: &mut impl FnMut(Action),
    ) {
        if !is_to_coordinator_role(&message) {
            return offer(Action::Deliver {
                message,
                broker: None,
            });
        }
        for coordinator in world.coordinators() {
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
    fn may_fire(&self, world: &impl World, timer: &Action) -> bool {
        match *timer {
            Action::Timeout(broker, id) => {
                world.budgets().has(Fault::Timer) || self.must_time_out(world, broker, id)
            }
            // `Source::PausedThreads` offers it, with its number among the threads of all brokers.
            Action::Resume(..) => false,
            _ => self.assumptions_allow(world, timer),
        }
    }

    fn offer_variations(
        &self,
        world: &impl World,
        action: Action,
        mut offer: impl FnMut(Variation),
    ) {
        use Variation::*;
        let tails = || 1..=world.log().appended.len() as u8;
        match action {
            Action::Elect(broker) => {
                for records in tails() {
                    offer(ElectWithTail(broker, records));
                }
            }
            Action::CrashCoordinator(broker) => {
                for records in tails() {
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
                let has_deposed_group = matches!(message, Message::OffsetFetch(_))
                    && world.group().is_some_and(|group| group.deposed.is_some());
                delivery_variations(message, broker, has_deposed_group, &mut offer);
            }
            _ => {}
        }
    }

    /// The first producer IDs and epochs of the fenced instances. The state keeps only the last record of the log, but these identify
    /// earlier ones. With several transactional IDs, their order is unknown.
    fn fenced_identities(&self, world: &impl World) -> impl Iterator<Item = Identity> {
        let newest = world
            .ghost_newest(TransactionalId(0))
            .filter(|_| self.scenario.ids == 1);
        let fenced = world.producers().filter(move |producer| {
            let script = self.workload(producer.index);
            newest.is_some_and(|newest| newest != producer.index)
                && script.transactional_id.is_some()
                && !script.two_phase
        });
        fenced.filter_map(|producer| producer.first_identity)
    }
}

/// Offers the variations whose fault has a budget.
fn affordable(budgets: &Budgets, mut offer: impl FnMut(Action)) -> impl FnMut(Variation) {
    move |variation| {
        if variation.fault().is_none_or(|fault| budgets.has(fault)) {
            offer(Action::Varied(variation));
        }
    }
}

/// The election of a broker, and the step that brings its role closer to the truth.
#[inline]
fn offer_leadership(world: &impl World, coordinator: &Coordinator, offer: &mut impl FnMut(Action)) {
    let broker = coordinator.broker;
    let is_leader = world.log().leader == broker;
    if world.budgets().has(Fault::Election) && !is_leader {
        offer(Action::Elect(broker));
    }
    let is_current = is_leader && world.log().epoch == coordinator.epoch;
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
    if message.is_from_producer() {
        offer(RejectRequest { message, broker });
    }
}
