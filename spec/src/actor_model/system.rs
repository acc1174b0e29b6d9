//! The [`ActorModel`] in its environment: fault budgets, assumptions and properties.

use super::history::History;
use super::node::Node;
use super::packet::{Packet, Timer};
use super::snapshot::{copy_known_coordinators, in_flight, snapshot};
use super::topology::Topology;
use crate::actors::{Address, Input};
use crate::properties::{self, Kind};
use crate::protocol::message::Message;
use crate::protocol::property_id::PROPERTIES;
use crate::scenario::Granularity;
use crate::system::{Action, Actors, Admission, State, System};
use crate::trace::changes;
use itertools::Itertools;
use stateright::actor::{ActorModel, ActorModelAction, ActorModelState, Envelope, Network};
use stateright::{Model, Path, Property};
use std::sync::Arc;

/// The state of all actors and the network.
pub type SystemState = ActorModelState<Node, History>;

/// A delivery or a timeout.
pub type SystemAction = ActorModelAction<Packet, Timer, ()>;

/// A scenario under rules as stateright actors: a [`Model`] with the states, actions and sequence diagram of an [`ActorModel`].
#[derive(Clone)]
pub struct ActorSystem {
    actors: ActorModel<Node, (), History>,
    topology: Arc<Topology>,
    /// The properties to check, as a bit mask.
    checked: u32,
    disabled_reductions: Vec<&'static str>,
}

impl ActorSystem {
    /// The actors of a system, with every safety property and no reduction.
    pub fn from_system(model: &System) -> Self {
        let mut model = model.clone();
        let scenario = &mut model.scenario;
        let reductions = [
            (
                scenario.granularity == Granularity::E2,
                "immediate delivery of responses",
            ),
            (scenario.prune, "pruning of messages that no actor awaits"),
        ];
        (scenario.granularity, scenario.prune) = (Granularity::E0, false);
        let topology = Arc::new(Topology::new(model));
        let start = topology.model.initial();
        let mut history = History {
            budgets: *start.world.budgets,
            newest_instance: start.world.ghost_newest,
            violated_by_steps: 0,
            violated: 0,
            violated_if_terminal: 0,
        };
        history.evaluate(&topology.model, &start);
        let nodes = topology.addresses.iter().map(|address| Node {
            topology: topology.clone(),
            address: *address,
        });
        let actors = ActorModel::new((), history)
            .actors(nodes)
            .init_network(Network::new_unordered_nonduplicating([]));
        Self {
            actors,
            topology,
            checked: u32::MAX,
            disabled_reductions: reductions
                .into_iter()
                .filter(|it| it.0)
                .map(|it| it.1)
                .collect(),
        }
    }

    /// Checks only the safety properties of this bit mask.
    #[doc(hidden)]
    pub fn checking(self, checked: u32) -> Self {
        Self { checked, ..self }
    }

    /// The reductions that the scenario specifies and this model does not apply.
    pub fn disabled_reductions(&self) -> &[&'static str] {
        &self.disabled_reductions
    }

    /// The scenario without reductions. It reaches exactly the [snapshots](Self::system_state) of the actors.
    pub fn system(&self) -> &System {
        &self.topology.model
    }

    /// `state` as a state of [`system`](Self::system), with the paused threads in the order of their brokers; `None` while a
    /// synchronous message is in flight.
    pub fn system_state(&self, state: &SystemState) -> Option<State> {
        next_synchronous(state)
            .is_none()
            .then(|| snapshot(self.system(), state))
    }

    /// `None` for the delivery of a synchronous message. A resumed thread has its position among those of its own broker.
    #[doc(hidden)]
    pub fn model_action(action: &SystemAction) -> Option<Action> {
        match action {
            ActorModelAction::Timeout(_, timer) => Some(timer.0),
            ActorModelAction::Deliver { msg, .. } => match msg.0 {
                Input::Action(action) => Some(action),
                Input::Fetch { consumer, .. } => Some(Action::TakeBound(consumer)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Whether `state` violates a safety property of this bit mask.
    #[doc(hidden)]
    pub fn violates_any(&self, state: &SystemState, mask: u32) -> bool {
        let is_terminal = || {
            let mut actions = Vec::new();
            self.actions(state, &mut actions);
            actions.iter().all(|it| self.step(state, it).is_none())
        };
        state.history.violated & mask != 0
            || state.history.violated_if_terminal & mask != 0 && is_terminal()
    }

    /// Runs an actor's handler, with the environment's part of the step around it.
    fn step(&self, last: &SystemState, action: &SystemAction) -> Option<SystemState> {
        let model = self.system();
        let before = snapshot(model, last);
        let own = Self::model_action(action);
        let admission = match &own {
            Some(own) => model.admit(&before.world, &before.effects, own)?,
            None => Admission::Allowed,
        };
        let mut next = match (action, admission) {
            (ActorModelAction::Deliver { src, .. }, Admission::Lost) => {
                self.withdraw(last.clone(), *src, own?.carried()?, None)
            }
            (_, _) => self.handle(last, &before.world, action),
        }?;
        for fault in own.iter().flat_map(Action::faults).flatten() {
            next.history.budgets.spend(fault);
        }
        let mut after = snapshot(model, &next);
        if model.wastes_producer_id(&before.world, &after.world) {
            return None;
        }
        self.monitor(&before.world, action, &mut after.world);
        next.history.newest_instance = after.world.ghost_newest;
        next.history.violated_by_steps = after.world.ghost_violated;
        if model.rules.allow.older_coordinator {
            System::forget_coordinators(&mut after.world);
            copy_known_coordinators(&after.world, &mut next.actor_states);
        }
        match next_synchronous(&next) {
            // The step is enabled only if its synchronous messages are accepted.
            Some(rest) => drop(self.step(&next, &rest)?),
            None => next.history.evaluate(model, &after),
        }
        Some(next)
    }

    /// Runs the handler, and withdraws the envelopes that the step rules out.
    fn handle(
        &self,
        last: &SystemState,
        before: &Actors,
        action: &SystemAction,
    ) -> Option<SystemState> {
        let own = Self::model_action(action);
        let shared = own.and_then(|own| self.with_shared_routing(last, before, &own));
        let next = self
            .actors
            .next_state(shared.as_ref().unwrap_or(last), action.clone())?;
        match (action, own) {
            (ActorModelAction::Deliver { src, msg, .. }, Some(own)) => match own.carried() {
                Some(message) => self.withdraw(next, *src, message, Some(&msg.0)),
                None => Some(next),
            },
            // A batch that its producer's EndTxn overtakes was never written to the connection.
            (ActorModelAction::Timeout(src, _), Some(Action::End(p, _))) => {
                let mut batches = self.system().unwritten_batches(before, p).into_iter();
                batches.try_fold(next, |next, batch| self.withdraw(next, *src, batch, None))
            }
            (_, _) => Some(next),
        }
    }

    /// `last` after the sender and the recipient of a delivery have shared their view of the coordinator; `None` if all
    /// views are equal.
    fn with_shared_routing(
        &self,
        last: &SystemState,
        before: &Actors,
        action: &Action,
    ) -> Option<SystemState> {
        let (Action::Deliver { message, .. } | Action::ArbitraryRequest { message, .. }) =
            &action.ordinary()
        else {
            return None;
        };
        let producers = before.producers.iter().map(|it| it.known_coordinator);
        let mut known = producers.chain(before.partitions.iter().map(|it| it.known_coordinator));
        (!known.all_equal()).then(|| {
            let (mut state, mut shared) = (before.clone(), last.clone());
            self.system().share_routing(&mut state, message);
            copy_known_coordinators(&state, &mut shared.actor_states);
            shared
        })
    }

    /// Drops the alternative deliveries of one copy of a message, except the one that has been `taken`.
    fn withdraw(
        &self,
        state: SystemState,
        src: stateright::actor::Id,
        message: Message,
        taken: Option<&Input>,
    ) -> Option<SystemState> {
        let deliveries = self.topology.deliveries(message).into_iter();
        let mut others = deliveries.filter(|(_, content)| Some(content) != taken);
        others.try_fold(state, |state, (to, content)| {
            let envelope = Envelope {
                src,
                dst: self.topology.id(to),
                msg: Packet(content),
            };
            in_flight(&state.network).find(|(sent, _)| **sent == envelope)?;
            self.actors
                .next_state(&state, ActorModelAction::Drop(envelope))
        })
    }

    /// Evaluates the properties that apply to steps.
    fn monitor(&self, before: &Actors, action: &SystemAction, after: &mut Actors) {
        let world = self.system();
        if let ActorModelAction::Deliver { dst, msg, .. } = action {
            match (self.topology.address(*dst), &msg.0) {
                (Address::Producer(p), Input::Action(Action::Deliver { message, .. })) => {
                    world.monitor_delivered_response(before, p, message, after);
                }
                (Address::Consumer(i), Input::FetchResponse { from, to, records }) => {
                    let isolation = after.consumers[usize::from(i)].isolation;
                    world.check_delivery(after, usize::from(i), isolation, (*from, *to), records);
                }
                (_, _) => {}
            }
        }
        after.ghost_violated |= match Self::model_action(action) {
            Some(own) => world.violated_by_step(before, &own, after),
            None => world.violated_by_thread(before, after),
        };
    }
}

/// The delivery of the first synchronous message in flight. They have different recipients, so their order is irrelevant.
fn next_synchronous(state: &SystemState) -> Option<SystemAction> {
    let envelopes = in_flight(&state.network).map(|(envelope, _)| envelope);
    let first = envelopes.filter(|it| it.msg.is_synchronous()).min()?;
    Some(ActorModelAction::Deliver {
        src: first.src,
        dst: first.dst,
        msg: first.msg.clone(),
    })
}

impl Model for ActorSystem {
    type State = SystemState;
    type Action = SystemAction;

    fn init_states(&self) -> Vec<SystemState> {
        self.actors.init_states()
    }

    fn actions(&self, state: &SystemState, actions: &mut Vec<SystemAction>) {
        if let Some(delivery) = next_synchronous(state) {
            actions.push(delivery);
            return;
        }
        self.actors.actions(state, actions);
        let (now, mut candidates) = (snapshot(self.system(), state), Vec::new());
        self.system().candidates(&now, &mut candidates);
        actions.extend(candidates.into_iter().filter_map(|action| {
            let actor = self.topology.id(self.topology.injected_into(&action)?);
            Some(ActorModelAction::Timeout(actor, Timer(action)))
        }));
        actions.retain(|it| {
            Self::model_action(it).is_some_and(|own| {
                self.system()
                    .admit(&now.world, &now.effects, &own)
                    .is_some()
            })
        });
    }

    fn next_state(&self, last: &SystemState, action: SystemAction) -> Option<SystemState> {
        self.step(last, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties::invariants!(Self, violates_any)
            .filter(|(id, _)| self.checked & id.bit() != 0)
            .map(|(_, property)| property)
            .collect()
    }

    fn format_action(&self, action: &SystemAction) -> String {
        let name = |id: &stateright::actor::Id| self.topology.name(self.topology.address(*id));
        match action {
            ActorModelAction::Deliver { src, dst, msg } => {
                format!("{} → {}: {msg:?}", name(src), name(dst))
            }
            ActorModelAction::Timeout(id, timer) => format!("{}: {timer:?}", name(id)),
            other => self.actors.format_action(other),
        }
    }

    #[inline]
    fn format_step(&self, last: &SystemState, action: SystemAction) -> Option<String> {
        let next = self.step(last, &action)?;
        let [before, after] = [last, &next].map(|it| snapshot(self.system(), it).facts());
        let violated = PROPERTIES
            .iter()
            .filter(|it| it.kind == Kind::Safety && self.violates_any(&next, it.id.bit()));
        let violated = violated.map(|it| format!("violates {}: {}", it.id.name(), it.name));
        let changes = changes(&before, &after);
        Some(
            changes
                .iter()
                .map(ToString::to_string)
                .chain(violated)
                .join("\n"),
        )
    }

    #[inline]
    fn as_svg(&self, path: Path<SystemState, SystemAction>) -> Option<String> {
        // stateright leaves room for labels of about 30 characters.
        let svg = self.actors.as_svg(path)?;
        Some(svg.replacen("<svg ", "<svg style='overflow: visible' ", 1))
    }
}
