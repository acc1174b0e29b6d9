//! stateright's state of all actors and the network, as the [`World`] that assumptions and properties read in place.

use super::history::History;
use super::node::Node;
use super::node_state::{Kind, Leader, NodeState};
use super::packet::Packet;
use crate::actors::Input;
use crate::actors::consumer::Consumer;
use crate::actors::coordinator::{Coordinator, TransactionLog};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::Partition;
use crate::actors::producer::Producer;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::system::{Action, Actors, Budgets, Part, State, World, WorldMut};
use stateright::actor::{ActorModelState, Envelope, Network};
use std::sync::Arc;

/// The state of all actors and the network.
pub type SystemState = ActorModelState<Node, History>;

/// The envelopes in flight, each with its number of copies.
pub(super) fn in_flight(state: &SystemState) -> impl Iterator<Item = (&Envelope<Packet>, usize)> {
    let Network::UnorderedNonDuplicating(envelopes) = &state.network else {
        unreachable!("the model has no other network");
    };
    envelopes
        .iter()
        .map(|(envelope, copies)| (envelope, *copies))
}

/// stateright's action `Drop`, which would copy the whole state. `None` if the envelope is not in flight.
pub(super) fn drop_copy(state: &mut SystemState, envelope: &Envelope<Packet>) -> Option<()> {
    let Network::UnorderedNonDuplicating(envelopes) = &mut state.network else {
        unreachable!("the model has no other network");
    };
    let copies = envelopes.get_mut(envelope)?;
    *copies -= 1;
    if *copies == 0 {
        envelopes.remove(envelope);
    }
    Some(())
}

/// A copy of the state as the compact system stores it, for display, comparison and a scenario's invariants.
pub(super) fn compact(state: &SystemState) -> State {
    let mut network = List::from_iter(state.network().copied());
    network.sort_short();
    let threads = state
        .coordinators()
        .flat_map(|it| it.paused.iter().map(|_| it.broker));
    State {
        world: Actors {
            producers: state.producers().cloned().collect(),
            coordinators: state.coordinators().cloned().collect(),
            log: state.log().clone(),
            partitions: state.partitions().cloned().collect(),
            group: state.group().cloned(),
            consumers: state.consumers().cloned().collect(),
            manager: state.manager(),
            network: network.into(),
            version: state.version(),
            budgets: state.history.budgets.into(),
            ghost_newest: state.history.newest_instance,
            ghost_violated: state.history.violated_by_steps,
            ghost_history: state.history.of_invariants,
        },
        pause_order: threads.collect(),
    }
}

/// The states of the actors that match a pattern.
macro_rules! actors {
    ($state:expr, $kind:pat => $actor:expr) => {
        $state
            .actor_states
            .iter()
            .filter_map(|node| match &node.actor {
                $kind => Some($actor),
                _ => None,
            })
    };
}

/// The state of the one actor that matches a pattern, to be changed.
macro_rules! actor_mut {
    ($state:expr, $kind:pat if $is_wanted:expr => $actor:expr) => {{
        let mut nodes = $state.actor_states.iter_mut();
        let node = nodes.find(|node| matches!(&node.actor, $kind if $is_wanted));
        match node.map(|node| &mut Arc::<NodeState>::make_mut(node).actor) {
            Some($kind) => $actor,
            _ => unreachable!("the scenario has this actor"),
        }
    }};
}

fn leaders(state: &SystemState) -> impl Iterator<Item = &Leader> + Clone {
    actors!(state, Kind::Leader(leader) => &**leader)
}

impl World for SystemState {
    fn producers(&self) -> impl Iterator<Item = &Part<Producer>> + Clone {
        actors!(self, Kind::Producer(producer) => producer)
    }

    fn coordinators(&self) -> impl Iterator<Item = &Part<Coordinator>> {
        actors!(self, Kind::Coordinator(coordinator) => coordinator)
    }

    fn log(&self) -> &Part<TransactionLog> {
        let log = actors!(self, Kind::Log(log) => log).next();
        log.expect("every scenario has a transaction log")
    }

    fn partitions(&self) -> impl Iterator<Item = &Part<Partition>> + Clone {
        leaders(self).map(|leader| &leader.partition)
    }

    fn group(&self) -> Option<&Part<Group>> {
        leaders(self).find_map(|leader| leader.group.as_ref())
    }

    fn consumers(&self) -> impl Iterator<Item = &Part<Consumer>> {
        actors!(self, Kind::Consumer(_, consumer) => consumer)
    }

    fn manager(&self) -> Manager {
        let manager = self
            .actor_states
            .iter()
            .find(|node| matches!(node.actor, Kind::Manager));
        manager.map_or_else(Manager::default, |node| node.manager)
    }

    /// The others may not have learned of an upgrade yet.
    fn version(&self) -> TransactionVersion {
        let versions = self.actor_states.iter().map(|node| node.version);
        versions.max().expect("every scenario has actors")
    }

    fn network(&self) -> impl Iterator<Item = &Message> {
        let messages = in_flight(self).filter_map(|(envelope, copies)| match &envelope.msg.0 {
            // Exactly one of a message's alternative deliveries has this form.
            Input::Action(Action::Deliver {
                message,
                broker: None | Some(BrokerId(0)),
            }) => Some(std::iter::repeat_n(message, copies)),
            _ => None,
        });
        messages.flatten()
    }

    fn budgets(&self) -> &Budgets {
        &self.history.budgets
    }

    fn ghost_newest(&self, id: TransactionalId) -> Option<ProducerIndex> {
        self.history.newest_instance[usize::from(id.0)]
    }

    fn ghost_violated(&self) -> u32 {
        self.history.violated_by_steps
    }
}

impl WorldMut for SystemState {
    fn producer_mut(&mut self, index: ProducerIndex) -> &mut Producer {
        actor_mut!(self, Kind::Producer(it) if it.index == index => it)
    }

    fn coordinator_mut(&mut self, broker: BrokerId) -> &mut Coordinator {
        actor_mut!(self, Kind::Coordinator(it) if it.broker == broker => it)
    }

    fn partition_mut(&mut self, index: PartitionIndex) -> &mut Partition {
        actor_mut!(self, Kind::Leader(it) if it.partition.index == index => &mut it.partition)
    }

    fn budgets_mut(&mut self) -> &mut Budgets {
        &mut self.history.budgets
    }

    fn set_ghost_newest(&mut self, id: TransactionalId, instance: ProducerIndex) {
        self.history.newest_instance[usize::from(id.0)] = Some(instance);
    }

    fn violate(&mut self, properties: u32) {
        self.history.violated_by_steps |= properties;
    }
}
