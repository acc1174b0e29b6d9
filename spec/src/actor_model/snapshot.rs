//! A global snapshot of the actors and the network, on which properties and assumptions are evaluated.

use super::history::History;
use super::node::{Kind, Node, NodeState};
use super::packet::Packet;
use crate::actors::Input;
use crate::actors::manager::Manager;
use crate::protocol::action::Action;
use crate::protocol::short_list::ShortList;
use crate::protocol::types::{BrokerId, List};
use crate::system::{Actors, State, System};
use stateright::actor::{ActorModelState, Envelope, Network};
use std::sync::Arc;

/// The envelopes in flight, each with its number of copies.
pub(super) fn in_flight(
    network: &Network<Packet>,
) -> impl Iterator<Item = (&Envelope<Packet>, usize)> {
    let Network::UnorderedNonDuplicating(envelopes) = network else {
        unreachable!("the model has no other network");
    };
    envelopes
        .iter()
        .map(|(envelope, copies)| (envelope, *copies))
}

/// No actor knows in which order the threads of different brokers have paused, so they are listed by broker.
pub(super) fn snapshot(model: &System, system: &ActorModelState<Node, History>) -> State {
    let mut state = model.state_of(world_state(model, system));
    for actor in &system.actor_states {
        match &actor.0 {
            Kind::Coordinator(actor) => {
                state.effects.paused.extend_from_slice(&actor.paused);
                state.effects.has_stale_cache |= actor.stale_at == Some(state.world.log.epoch);
                state.effects.ghost_has_thrown |= actor.ghost_has_thrown;
            }
            Kind::Log(actor) => state.effects.timed_out = actor.timed_out,
            Kind::Partition(actor) => state.effects.deposed_group.clone_from(&actor.deposed_group),
            _ => {}
        }
    }
    state
}

fn world_state(model: &System, system: &ActorModelState<Node, History>) -> Actors {
    let actors = || system.actor_states.iter().map(|it| &it.0);
    let log = actors().find_map(|it| match it {
        Kind::Log(actor) => Some(actor.log.clone()),
        _ => None,
    });
    let mut state = Actors {
        producers: List::new(),
        coordinators: List::new(),
        log: log.expect("every scenario has a transaction log"),
        partitions: List::new(),
        group: None,
        consumers: List::new(),
        manager: Manager::default(),
        network: List::new().into(),
        version: model.rules.transaction_version,
        budgets: system.history.budgets.into(),
        ghost_newest: system.history.newest_instance,
        ghost_violated: system.history.violated_by_steps,
    };
    let mut fetches = Vec::new();
    for actor in actors() {
        match actor {
            Kind::Producer(it) => state.producers.push(it.producer.clone()),
            Kind::Coordinator(it) => state.coordinators.push(it.coordinator.clone()),
            Kind::Partition(it) => {
                state.partitions.push(it.partition.clone());
                // The offsets partition is the last.
                state.group.clone_from(&it.group);
                fetches.extend(&it.fetches);
            }
            Kind::Consumer(it) => state.consumers.push(it.consumer.clone().into()),
            Kind::Manager(it) => state.manager = it.0,
            Kind::Controller(it) => state.version = it.version,
            Kind::Log(_) | Kind::ArbitraryClient(_) => {}
        }
    }
    for (consumer, fetch) in fetches {
        state.consumers[usize::from(*consumer)] = fetch.clone().into();
    }
    for (envelope, copies) in in_flight(&system.network) {
        // Exactly one of a message's alternative deliveries has this form.
        if let Input::Action(Action::Deliver {
            message,
            broker: None | Some(BrokerId(0)),
        }) = envelope.msg.0
        {
            state.network.extend(std::iter::repeat_n(message, copies));
        }
    }
    state.network.sort_short();
    state
}

/// Gives each producer and partition leader the coordinator epoch that it knows in `state`.
pub(super) fn copy_known_coordinators(state: &Actors, actors: &mut [Arc<NodeState>]) {
    for actor in actors {
        let (known, epoch) = match &actor.0 {
            Kind::Producer(it) => (
                it.producer.known_coordinator,
                state.producers[usize::from(it.producer.index.0)].known_coordinator,
            ),
            Kind::Partition(it) => (
                it.partition.known_coordinator,
                state.partitions[usize::from(it.partition.index.0)].known_coordinator,
            ),
            _ => continue,
        };
        if known != epoch {
            match &mut Arc::make_mut(actor).0 {
                Kind::Producer(it) => it.producer.known_coordinator = epoch,
                Kind::Partition(it) => it.partition.known_coordinator = epoch,
                _ => {}
            }
        }
    }
}
