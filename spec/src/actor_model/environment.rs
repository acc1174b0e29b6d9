//! The steps of the [`ActorModel`] that the environment allows, and what it adds to each.

use super::history::History;
use super::node::Node;
use super::packet::{Packet, Timer};
use super::state::{SystemState, compact, drop_copy, in_flight};
use super::topology::Topology;
use crate::actors::{Address, Input};
use crate::properties::terminal;
use crate::protocol::message::Message;
use crate::rules::precedence::Precedence;
use crate::system::{Action, Admission, System, World};
use itertools::Itertools;
use stateright::Model;
use stateright::actor::{ActorModel, ActorModelAction, Envelope, Id};
use std::sync::Arc;

/// stateright's model of a scenario's actors.
pub(super) type Actors = ActorModel<Node, Arc<Topology>, History>;

/// A delivery or a timeout.
pub type SystemAction = ActorModelAction<Packet, Timer, ()>;

/// The step of the protocol that an action is; `None` for the delivery of a signal.
pub(super) fn protocol_action(action: &SystemAction) -> Option<Action> {
    match action {
        ActorModelAction::Timeout(_, timer) => Some(timer.0),
        ActorModelAction::Deliver { msg, .. } => match msg.0 {
            Input::Action(action) => Some(action),
            _ => None,
        },
        _ => None,
    }
}

/// The deliveries and timeouts that the fault budgets and the assumptions allow.
pub(super) fn actions(model: &Actors, state: &SystemState, actions: &mut Vec<SystemAction>) {
    if let Some(delivery) = next_signal(state) {
        return actions.push(delivery);
    }
    let (topology, system) = (&model.cfg, &model.cfg.model);
    model.actions(state, actions);
    for action in system.candidates_in(state) {
        if let Some(actor) = topology.injected_into(&action) {
            actions.push(ActorModelAction::Timeout(topology.id(actor), Timer(action)));
        }
    }
    actions.retain(|it| protocol_action(it).is_some_and(|own| system.admit(state, &own).is_some()));
}

/// Takes a step, and evaluates the properties where that completes it.
pub(super) fn step(
    model: &Actors,
    last: &SystemState,
    action: &SystemAction,
) -> Option<SystemState> {
    let system = &model.cfg.model;
    let mut next = deliver(model, last, action)?;
    let signal = next_signal(&next);
    if let Some(own) = protocol_action(action) {
        // The step is enabled only if its signals are accepted.
        let completed = match &signal {
            Some(signal) => Some(after_signals(model, &next, signal)?),
            None => None,
        };
        // To an invariant, a step and its signals are one step. The history carries the result to the state after the last signal.
        if system.has_invariants() {
            let end = completed.as_ref().unwrap_or(&next);
            let mut after = compact(end);
            system.monitor_invariants(&compact(last), Some((&own, &sent(last, end))), &mut after);
            next.history.of_invariants = after.ghost_history;
            next.history.violated_by_steps |= after.ghost_violated;
        }
    }
    if signal.is_none() {
        evaluate(system, &mut next);
    }
    Some(next)
}

/// Runs an actor's handler, with the environment's part of the step around it.
fn deliver(model: &Actors, last: &SystemState, action: &SystemAction) -> Option<SystemState> {
    let (system, own) = (&model.cfg.model, protocol_action(action));
    let mut next = match &own {
        Some(own) => take(model, last, action, own)?,
        None => model.next_state(last, action.clone())?,
    };
    monitor_delivery(model, last, action, &mut next);
    // Only the check of a changed guard order reads the messages.
    let is_reordered = system.rules.precedence != Precedence::KAFKA;
    let messages = if is_reordered {
        sent(last, &next)
    } else {
        Vec::new()
    };
    system
        .finish_step(last, own.as_ref(), &messages, &mut next)
        .then_some(next)
}

/// The state once every signal is delivered; `None` if one is not accepted.
fn after_signals(
    model: &Actors,
    state: &SystemState,
    signal: &SystemAction,
) -> Option<SystemState> {
    let mut state = deliver(model, state, signal)?;
    while let Some(signal) = next_signal(&state) {
        state = deliver(model, &state, &signal)?;
    }
    Some(state)
}

/// Evaluates the invariants of a state once, for all properties.
pub(super) fn evaluate(system: &System, state: &mut SystemState) {
    state.history.violated = system.violated_by_world(state);
    if system.has_invariants() {
        state.history.violated |= system.violated_invariants(&compact(state));
    }
    state.history.violated_if_terminal = terminal::violated(system, state);
}

/// Whether `state` violates a safety property of this bit mask.
pub(super) fn violates(model: &Actors, state: &SystemState, mask: u32) -> bool {
    let is_terminal = || {
        let mut allowed = Vec::new();
        actions(model, state, &mut allowed);
        allowed.iter().all(|it| step(model, state, it).is_none())
    };
    state.history.violated & mask != 0
        || state.history.violated_if_terminal & mask != 0 && is_terminal()
}

/// Spends the step's faults, runs its handler, and withdraws the envelopes that it rules out.
fn take(
    model: &Actors,
    last: &SystemState,
    action: &SystemAction,
    own: &Action,
) -> Option<SystemState> {
    let system = &model.cfg.model;
    let mut next = match (action, system.admit(last, own)?, own.carried()) {
        (ActorModelAction::Deliver { src, .. }, Admission::Lost, message) => {
            withdraw(model, last.clone(), *src, message?, None)?
        }
        (ActorModelAction::Deliver { src, msg, .. }, Admission::Allowed, Some(message)) => {
            let next = handle(model, last, action, own)?;
            withdraw(model, next, *src, message, Some(&msg.0))?
        }
        (_, _, _) => handle(model, last, action, own)?,
    };
    // A batch that its producer's EndTxn overtakes was never written to the connection.
    if let (ActorModelAction::Timeout(src, _), Action::End(producer, _)) = (action, own) {
        for batch in system.unwritten_batches(last, *producer) {
            next = withdraw(model, next, *src, batch, None)?;
        }
    }
    System::spend_faults(&mut next, own);
    Some(next)
}

/// Lets stateright run the handler, after the sender and the recipient have shared their view of the coordinator.
fn handle(
    model: &Actors,
    last: &SystemState,
    action: &SystemAction,
    own: &Action,
) -> Option<SystemState> {
    let producers = last.producers().map(|it| it.known_coordinator);
    if producers
        .chain(last.partitions().map(|it| it.known_coordinator))
        .all_equal()
    {
        return model.next_state(last, action.clone());
    }
    let mut shared = last.clone();
    model.cfg.model.share_routing(&mut shared, own);
    model.next_state(&shared, action.clone())
}

/// Drops the alternative deliveries of one copy of a message, except the one that has been `taken`.
fn withdraw(
    model: &Actors,
    mut state: SystemState,
    src: Id,
    message: Message,
    taken: Option<&Input>,
) -> Option<SystemState> {
    for (to, content) in model.cfg.deliveries(message) {
        if Some(&content) == taken {
            continue;
        }
        let envelope = Envelope {
            src,
            dst: model.cfg.id(to),
            msg: Packet(content),
        };
        drop_copy(&mut state, &envelope)?;
    }
    Some(state)
}

/// Checks a response as its client receives it.
fn monitor_delivery(
    model: &Actors,
    last: &SystemState,
    action: &SystemAction,
    next: &mut SystemState,
) {
    let ActorModelAction::Deliver { dst, msg, .. } = action else {
        return;
    };
    if let Address::Producer(producer) = model.cfg.address(*dst)
        && let Input::Action(Action::Deliver { message, .. }) = &msg.0
    {
        let system = &model.cfg.model;
        system.monitor_delivered_response(last, producer, message, next);
    }
}

/// The messages that a step has sent.
fn sent(last: &SystemState, next: &SystemState) -> Vec<Message> {
    let copies = |state: &SystemState, message| state.network().filter(|it| *it == message).count();
    let new = next
        .network()
        .filter(|it| copies(next, *it) > copies(last, *it));
    new.copied().collect()
}

/// The delivery of the first signal in flight. They have different recipients, so their order is irrelevant.
pub(super) fn next_signal(state: &SystemState) -> Option<SystemAction> {
    let envelopes = in_flight(state).map(|(envelope, _)| envelope);
    let first = envelopes.filter(|it| it.msg.is_synchronous()).min()?;
    Some(ActorModelAction::Deliver {
        src: first.src,
        dst: first.dst,
        msg: first.msg.clone(),
    })
}
