//! A bare [`ActorModel`] for scenarios whose faults are local to one actor, with no properties. Its state counts equal
//! those of [`World`].

use super::fault::{Budgets, Fault};
use super::world::World;
use crate::actors::group::actor::GroupActor;
use crate::actors::partition::actor::PartitionActor;
use crate::actors::{Input, Outbox};
use crate::actors::{Out, Step};
use crate::actors::{coordinator, group, partition, producer as client};
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::system::{BaseAction, System};
use stateright::actor::{Actor, ActorModel, Id, Network, Out as ActorOut, model_timeout};
use std::borrow::Cow;
use std::sync::Arc;

/// One actor of the scenario.
#[derive(Clone, Debug)]
pub enum Role {
    /// A producer instance.
    Producer(Arc<World>, ProducerIndex),
    /// The only coordinator.
    Coordinator(Arc<World>),
    /// The transaction-state partition.
    Log(Arc<World>),
    /// A partition; the last one has the group where the scenario has offsets.
    Partition(Arc<World>, PartitionIndex),
}

/// An actor's state, with the budgets that it alone spends.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RoleState {
    /// Of a producer.
    Producer(client::Producer, Budgets),
    /// Of the coordinator.
    Coordinator(coordinator::Coordinator, Budgets),
    /// Of the log.
    Log(coordinator::TransactionLog),
    /// Of a partition.
    Partition(Box<partition::Partition>, Option<group::Group>),
}

/// An actor's spontaneous actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Tick {
    /// A producer starts.
    Start,
    /// The application ends its transaction.
    End(TransactionResult),
    /// A client sends its request again.
    ResendRequest,
    /// A coordinator sends a queued marker.
    SendMarker(TransactionalId, PartitionIndex),
    /// A coordinator sends a marker again.
    ResendMarker(TransactionalId, PartitionIndex),
    /// A transaction times out.
    Timeout(TransactionalId),
    /// The log's oldest record is replicated.
    CommitRecord,
    /// The group applies its oldest marker.
    Materialise,
}

/// The faults that the actor model supports.
const FAULTS: [Fault; 3] = [Fault::ResendRequest, Fault::ResendMarker, Fault::Timer];

/// The scenario of `world` as a bare [`ActorModel`]; `None` if it needs a feature that only
/// [`ActorSystem`](crate::actor_model::ActorSystem) supports.
#[inline]
pub fn actor_model(world: &World) -> Option<ActorModel<Role>> {
    let scenario = &world.scenario;
    let known = scenario
        .budgets
        .iter()
        .all(|(fault, _)| FAULTS.contains(&fault));
    let e0 = scenario.granularity == crate::scenario::Granularity::E0;
    if !known || !e0 || scenario.prune || scenario.brokers != 1 || !scenario.readers.is_empty() {
        return None;
    }
    let shared = Arc::new(world.clone());
    let mut model = ActorModel::new((), ());
    for i in 0..scenario.workloads.len() as u8 {
        model = model.actor(Role::Producer(shared.clone(), ProducerIndex(i)));
    }
    model = model
        .actor(Role::Coordinator(shared.clone()))
        .actor(Role::Log(shared.clone()));
    for p in 0..scenario.partitions + u8::from(scenario.offsets) {
        model = model.actor(Role::Partition(shared.clone(), PartitionIndex(p)));
    }
    // stateright's search stops early unless some property holds.
    Some(
        model
            .init_network(Network::new_unordered_nonduplicating([]))
            .property(
                stateright::Expectation::Always,
                "every state is visited",
                |_, _| true,
            ),
    )
}

/// Where a message goes.
fn destination(world: &World, message: &Message) -> Id {
    let producers = world.scenario.workloads.len();
    let at = match message {
        Message::InitProducerId(_)
        | Message::AddPartitionsToTxn(_)
        | Message::AddOffsetsToTxn(_)
        | Message::EndTxn(_)
        | Message::VerifyPartition(_)
        | Message::WriteTxnMarkersAnswer(_)
        | Message::AppendTxnRecordAnswer(_) => producers,
        Message::AppendTxnRecord(_) => producers + 1,
        Message::Produce(m) => producers + 2 + usize::from(m.partition.0),
        Message::WriteTxnMarkers(m) => producers + 2 + usize::from(m.partition.0),
        Message::VerifyAnswer { partition, .. } => producers + 2 + usize::from(partition.0),
        Message::TxnOffsetCommit(_) | Message::OffsetFetch(_) => {
            producers + 2 + usize::from(world.scenario.partitions)
        }
        Message::CoordinatorAnswer(m) => usize::from(m.correlation.producer.0),
        Message::ProduceAnswer { correlation, .. }
        | Message::TxnOffsetCommitAnswer { correlation, .. }
        | Message::OffsetFetchAnswer { correlation, .. } => usize::from(correlation.producer.0),
    };
    Id::from(at)
}

impl Role {
    fn start(&self) -> RoleState {
        match self {
            Self::Producer(world, p) => {
                let state = world.initial();
                let producer = &*state.producers[usize::from(p.0)];
                RoleState::Producer(producer.clone(), state.budgets)
            }
            Self::Coordinator(world) => {
                let state = world.initial();
                RoleState::Coordinator((*state.coordinators[0]).clone(), state.budgets)
            }
            Self::Log(world) => RoleState::Log((*world.initial().log).clone()),
            Self::Partition(world, p) => {
                let state = world.initial();
                let group = state
                    .group
                    .as_deref()
                    .filter(|_| p.0 == world.scenario.partitions);
                let partition = (*state.partitions[usize::from(p.0)]).clone();
                RoleState::Partition(Box::new(partition), group.cloned())
            }
        }
    }

    /// The scenario and rules, which also determine message routing.
    fn world(&self) -> &World {
        match self {
            Self::Producer(world, _)
            | Self::Coordinator(world)
            | Self::Log(world)
            | Self::Partition(world, _) => world,
        }
    }

    fn receive(
        &self,
        system: &System,
        state: &mut RoleState,
        message: Message,
        outbox: &mut Outbox,
    ) -> Step {
        let ctx = system.context(system.rules.transaction_version);
        let out = &mut outbox.out;
        match state {
            RoleState::Producer(producer, _) => {
                let ctx = system.client_context(&system.initial_actors(), producer.index);
                producer.on_response(&ctx, &message, out)
            }
            RoleState::Coordinator(coordinator, _) => coordinator.receive(&ctx, &message, out),
            RoleState::Log(log) => match &message {
                Message::AppendTxnRecord(record) => {
                    log.append(record, false, out);
                    Step::Handled
                }
                _ => Step::NotEnabled,
            },
            RoleState::Partition(partition, group) => {
                let input = Input::Base(BaseAction::Deliver {
                    message,
                    broker: None,
                });
                let mut leader = PartitionActor {
                    ctx,
                    has_stale_routing: system.scenario.stale_routing,
                    partition,
                };
                let deposed = &mut None;
                match group {
                    Some(group) => GroupActor {
                        leader,
                        group,
                        deposed,
                    }
                    .step(&input, outbox),
                    None => leader.step(&input, outbox),
                }
            }
        }
    }

    /// Every tick that the actor might take.
    #[inline]
    fn ticks(&self, state: &RoleState) -> Vec<Tick> {
        match state {
            RoleState::Producer(..) => vec![
                Tick::Start,
                Tick::End(TransactionResult::Abort),
                Tick::End(TransactionResult::Commit),
                Tick::ResendRequest,
            ],
            RoleState::Coordinator(coordinator, _) => {
                let ids = (0..coordinator.slots.len() as u8).map(TransactionalId);
                ids.flat_map(|id| {
                    let markers = (0..3)
                        .map(PartitionIndex)
                        .flat_map(move |p| [Tick::SendMarker(id, p), Tick::ResendMarker(id, p)]);
                    markers.chain([Tick::Timeout(id)])
                })
                .collect()
            }
            RoleState::Log(_) => vec![Tick::CommitRecord],
            RoleState::Partition(_, group) => group.iter().map(|_| Tick::Materialise).collect(),
        }
    }

    #[inline]
    fn tick(&self, system: &System, state: &mut RoleState, tick: Tick, out: &mut Out) -> Step {
        match (self, state, tick) {
            (Self::Producer(_, p), RoleState::Producer(producer, budgets), tick) => {
                let start = system.initial_actors();
                let ctx = system.client_context(&start, *p);
                match tick {
                    Tick::Start => producer.on_start(&ctx, out),
                    Tick::End(result) => producer.end_transaction(&ctx, result, out),
                    Tick::ResendRequest => {
                        let may = producer.request.is_some_and(|k| system.scenario.resends(k));
                        if !may || !producer.is_started() || !budgets.spend(Fault::ResendRequest) {
                            return Step::NotEnabled;
                        }
                        producer.retry_request(&ctx, out)
                    }
                    _ => Step::NotEnabled,
                }
            }
            (Self::Coordinator(_), RoleState::Coordinator(coordinator, budgets), tick) => {
                let ctx = system.context(system.rules.transaction_version);
                match tick {
                    Tick::SendMarker(id, p) => coordinator.send_marker(id, p, out),
                    Tick::ResendMarker(id, p) => {
                        if !budgets.spend(Fault::ResendMarker) {
                            return Step::NotEnabled;
                        }
                        coordinator.resend_marker(id, p, out)
                    }
                    Tick::Timeout(id) => {
                        if !budgets.spend(Fault::Timer) {
                            return Step::NotEnabled;
                        }
                        coordinator.time_out(&ctx, id, out)
                    }
                    _ => Step::NotEnabled,
                }
            }
            (Self::Log(_), RoleState::Log(log), Tick::CommitRecord) => log.commit(out),
            (
                Self::Partition(..),
                RoleState::Partition(partition, Some(group)),
                Tick::Materialise,
            ) => group.apply_marker(
                partition,
                &system.context(system.rules.transaction_version),
                out,
            ),
            (_, _, _) => Step::NotEnabled,
        }
    }

    /// Sends what a step has sent, and keeps the timers equal to the ticks that are enabled.
    #[inline]
    fn finish(&self, system: &System, state: &RoleState, sent: Out, o: &mut ActorOut<Self>) {
        let world = self.world();
        for message in sent.messages {
            o.send(destination(world, &message), message);
        }
        for tick in self.ticks(state) {
            let enabled =
                self.tick(system, &mut state.clone(), tick, &mut Out::default()) == Step::Handled;
            if enabled {
                o.set_timer(tick, model_timeout());
            } else {
                o.cancel_timer(tick);
            }
        }
    }
}

impl Actor for Role {
    type Msg = Message;
    type Timer = Tick;
    type State = RoleState;
    type Storage = ();
    type Random = ();

    #[inline]
    fn on_start(&self, _id: Id, _storage: &Option<()>, o: &mut ActorOut<Self>) -> RoleState {
        let system = System::from(self.world());
        let state = self.start();
        for tick in self.ticks(&state) {
            if self.tick(&system, &mut state.clone(), tick, &mut Out::default()) == Step::Handled {
                o.set_timer(tick, model_timeout());
            }
        }
        state
    }

    #[inline]
    fn on_msg(
        &self,
        _id: Id,
        state: &mut Cow<'_, RoleState>,
        _src: Id,
        message: Message,
        o: &mut ActorOut<Self>,
    ) {
        let system = System::from(self.world());
        let mut next = state.as_ref().clone();
        let mut outbox = Outbox::default();
        if self.receive(&system, &mut next, message, &mut outbox) == Step::Handled {
            self.finish(&system, &next, outbox.out, o);
            // Write the state even if it is unchanged, so that the message counts as consumed.
            *state.to_mut() = next;
        }
    }

    #[inline]
    fn on_timeout(
        &self,
        _id: Id,
        state: &mut Cow<'_, RoleState>,
        tick: &Tick,
        o: &mut ActorOut<Self>,
    ) {
        let system = System::from(self.world());
        let mut next = state.as_ref().clone();
        let mut sent = Out::default();
        if self.tick(&system, &mut next, *tick, &mut sent) == Step::Handled {
            self.finish(&system, &next, sent, o);
            *state.to_mut() = next;
        }
    }
}
