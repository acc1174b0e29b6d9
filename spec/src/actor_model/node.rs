//! The one [`Actor`] type that stateright requires for all actors of a model.

use super::nodes::*;
use super::packet::{Packet, Timer};
use super::topology::Topology;
use crate::actors::manager::Manager;
use crate::actors::transaction_log::tail::TimedOut;
use crate::actors::{Address, Input, Outbox, Step};
use crate::system::{Action, Part};
use crate::trace::FactList;
use stateright::actor::{Actor, Id, Out, model_timeout};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// One actor of a scenario.
#[derive(Clone, Debug)]
pub struct Node {
    pub(super) topology: Arc<Topology>,
    pub(super) address: Address,
}

/// The state of a [`Node`]. Its `Debug` output lists the main fields, in the words of a trace.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct NodeState(pub(super) Kind);

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    Producer(ProducerNode),
    Coordinator(CoordinatorNode),
    Log(LogNode),
    Partition(Box<PartitionNode>),
    Consumer(ConsumerNode),
    Manager(ManagerNode),
    Controller(ControllerNode),
    ArbitraryClient(ArbitraryClientNode),
}

/// Evaluates `$body` with `$actor` bound to the state of whichever kind.
macro_rules! with_actor {
    ($kind:expr, $actor:ident => $body:expr) => {
        match $kind {
            Kind::Producer($actor) => $body,
            Kind::Coordinator($actor) => $body,
            Kind::Log($actor) => $body,
            Kind::Partition($actor) => $body,
            Kind::Consumer($actor) => $body,
            Kind::Manager($actor) => $body,
            Kind::Controller($actor) => $body,
            Kind::ArbitraryClient($actor) => $body,
        }
    };
}

impl Kind {
    /// Caches the digests, so that hashing a system state does not rehash the actors that a step left unchanged.
    fn seal(&mut self) {
        match self {
            Self::Producer(it) => it.producer.seal(),
            Self::Coordinator(it) => it.coordinator.seal(),
            Self::Log(it) => it.log.seal(),
            Self::Partition(it) => {
                it.partition.seal();
                it.group.iter_mut().for_each(Part::seal);
            }
            Self::Consumer(_)
            | Self::Manager(_)
            | Self::Controller(_)
            | Self::ArbitraryClient(_) => {}
        }
    }
}

impl Node {
    fn initial(&self) -> Kind {
        let system = &self.topology.model;
        let start = system.initial().world;
        let version = start.version;
        match self.address {
            Address::Producer(p) => Kind::Producer(ProducerNode {
                producer: start.producers[usize::from(p.0)].clone(),
                version,
                manager: Manager::default(),
            }),
            Address::Coordinator(b) => Kind::Coordinator(CoordinatorNode {
                coordinator: start.coordinators[usize::from(b.0)].clone(),
                paused: Vec::new(),
                stale_at: None,
                ghost_has_thrown: false,
                version,
            }),
            Address::Log => Kind::Log(LogNode {
                log: start.log,
                timed_out: TimedOut::NONE,
            }),
            Address::Partition(p) => Kind::Partition(Box::new(PartitionNode {
                partition: start.partitions[usize::from(p.0)].clone(),
                group: start.group.filter(|_| system.is_offsets(p)),
                deposed_group: None,
                fetches: BTreeMap::new(),
                version,
            })),
            Address::Consumer(index) => Kind::Consumer(ConsumerNode {
                index,
                consumer: (*start.consumers[usize::from(index)]).clone(),
            }),
            Address::Manager => Kind::Manager(ManagerNode(start.manager)),
            Address::Controller => Kind::Controller(ControllerNode { version }),
            Address::ArbitraryClient => Kind::ArbitraryClient(ArbitraryClientNode),
        }
    }

    fn timers(&self, state: &Kind) -> Vec<Action> {
        let mut timers = Vec::new();
        with_actor!(state, actor => actor.timers(&self.topology.model, &mut timers));
        timers
    }

    /// Runs a handler on a copy of the state, and keeps its effects only if it is enabled.
    fn step(&self, state: &mut Cow<'_, NodeState>, input: &Input, o: &mut Out<Self>) -> Step {
        let mut next = state.0.clone();
        let mut outbox = Outbox::default();
        let step =
            with_actor!(&mut next, actor => actor.step(&self.topology.model, input, &mut outbox));
        if step == Step::NotEnabled {
            return Step::NotEnabled;
        }
        self.broadcast(input, &next, o);
        for timer in self.timers(&state.0) {
            o.cancel_timer(Timer(timer));
        }
        // An owned state, even an equal one, tells stateright that the message is consumed.
        *state = Cow::Owned(self.enter(next, outbox, o));
        Step::Handled
    }

    /// Sends every actor its copy of a value that the compact system shares, after the step that changes it.
    fn broadcast(&self, input: &Input, state: &Kind, o: &mut Out<Self>) {
        let signal = match (input, state) {
            (Input::Action(Action::ManagerDecides(_)), Kind::Manager(manager)) => Input::Decision {
                prepared: manager.0.prepared,
                result: manager.0.decision,
            },
            (Input::Action(Action::Upgrade), Kind::Controller(controller)) => {
                Input::FinalizedVersion(controller.version)
            }
            (_, _) => return,
        };
        for address in &self.topology.addresses {
            let has_copy = match address {
                Address::Producer(_) => true,
                Address::Coordinator(_) | Address::Partition(_) => {
                    matches!(signal, Input::FinalizedVersion(_))
                }
                _ => false,
            };
            if has_copy {
                o.send(self.topology.id(*address), Packet(signal.clone()));
            }
        }
    }

    /// Sends the outbox and arms the timers of the new state.
    fn enter(&self, mut state: Kind, outbox: Outbox, o: &mut Out<Self>) -> NodeState {
        let topology = &self.topology;
        let protocol = outbox.out.messages.into_iter();
        let deliveries = protocol.flat_map(|it| topology.deliveries(it));
        for (to, content) in deliveries.chain(outbox.signal) {
            o.send(topology.id(to), Packet(content));
        }
        for timer in self.timers(&state) {
            o.set_timer(Timer(timer), model_timeout());
        }
        state.seal();
        NodeState(state)
    }
}

impl Actor for Node {
    type Msg = Packet;
    type Timer = Timer;
    type State = NodeState;
    type Storage = ();
    type Random = ();

    fn name(&self) -> String {
        self.topology.name(self.address)
    }

    fn on_start(&self, _: Id, _: &Option<()>, o: &mut Out<Self>) -> NodeState {
        let (state, mut outbox) = (self.initial(), Outbox::default());
        if let Kind::Consumer(consumer) = &state {
            consumer.fetch(&mut outbox);
        }
        self.enter(state, outbox, o)
    }

    fn on_msg(
        &self,
        _: Id,
        state: &mut Cow<'_, NodeState>,
        _: Id,
        packet: Packet,
        o: &mut Out<Self>,
    ) {
        self.step(state, &packet.0, o);
    }

    fn on_timeout(&self, _: Id, state: &mut Cow<'_, NodeState>, timer: &Timer, o: &mut Out<Self>) {
        if self.step(state, &Input::Action(timer.0), o) == Step::NotEnabled {
            // stateright ignores a timeout only if it does nothing but renew its timer.
            o.set_timer(*timer, model_timeout());
        }
    }
}

impl fmt::Debug for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut facts = FactList::default();
        with_actor!(&self.0, actor => actor.describe(&mut facts));
        let mut fields = f.debug_set();
        for fact in facts.facts {
            fields.entry(&format_args!("{fact}"));
        }
        fields.finish()
    }
}
