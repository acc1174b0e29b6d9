//! The [`ActorModel`] in its environment: fault budgets, assumptions and properties.

use super::address::{Address, Topology, carried};
use super::history::History;
use super::node::Node;
use super::packet::{Content, Packet, Timer};
use super::snapshot::{copy_known_coordinators, in_flight, snapshot};
use crate::fault::{Budgets, Fault};
use crate::message::Message;
use crate::properties::{Id, Kind, PROPERTIES};
use crate::scenario::{Granularity, Scenario};
use crate::trace::{changes, facts};
use crate::world::{Action, State, World};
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

/// A property that stateright cannot check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{} ({}) is a liveness property, and the actor model checks only safety properties", .0.name(), .0.row().name)]
#[non_exhaustive]
pub struct UnsupportedProperty(pub Id);

impl ActorSystem {
    /// The actors of `world`, with every safety property and no reduction.
    pub fn new(world: &World) -> Self {
        let scenario = &world.scenario;
        let reductions = [
            (
                scenario.granularity == Granularity::E2,
                "immediate delivery of responses",
            ),
            (scenario.prune, "pruning of messages that no actor awaits"),
        ];
        let unreduced = Scenario {
            granularity: Granularity::E0,
            prune: false,
            ..scenario.clone()
        };
        let topology = Arc::new(Topology::new(World::new(unreduced, world.rules.clone())));
        let start = topology.world.initial();
        let mut history = History {
            budgets: start.budgets,
            newest_instance: start.ghost_newest,
            violated_by_steps: 0,
            violated: 0,
            violated_if_terminal: 0,
        };
        history.evaluate(&topology.world, &start);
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

    /// The same with only these properties.
    ///
    /// # Errors
    /// If one of them is a liveness property.
    pub fn with_properties(self, ids: &[Id]) -> Result<Self, UnsupportedProperty> {
        if let Some(id) = ids.iter().find(|it| it.row().kind == Kind::Liveness) {
            return Err(UnsupportedProperty(*id));
        }
        let checked = ids.iter().fold(0, |mask, id| mask | id.bit());
        Ok(Self { checked, ..self })
    }

    /// The reductions that the scenario specifies and this model does not apply.
    pub fn disabled_reductions(&self) -> &[&'static str] {
        &self.disabled_reductions
    }

    /// The scenario without reductions. It reaches exactly the [snapshots](Self::snapshot) of this model.
    pub fn world(&self) -> &World {
        &self.topology.world
    }

    /// `state` as a state of [`world`](Self::world); `None` while a synchronous message is in flight.
    pub fn snapshot(&self, state: &SystemState) -> Option<State> {
        next_synchronous(state)
            .is_none()
            .then(|| snapshot(self.world(), state))
    }

    /// `action` as an action of [`world`](Self::world); `None` for the delivery of a synchronous message, which completes
    /// the previous action.
    pub fn world_action(action: &SystemAction) -> Option<Action> {
        match action {
            ActorModelAction::Timeout(_, timer) => Some(timer.0),
            ActorModelAction::Deliver { msg, .. } => match msg.0 {
                Content::Delivery(action) => Some(action),
                Content::Fetch { consumer, .. } => Some(Action::TakeBound(consumer)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Whether `state` violates the safety property `id`.
    pub fn violates(&self, state: &SystemState, id: Id) -> bool {
        let is_terminal = || {
            let mut actions = Vec::new();
            self.actions(state, &mut actions);
            actions.iter().all(|it| self.step(state, it).is_none())
        };
        state.history.violated & id.bit() != 0
            || state.history.violated_if_terminal & id.bit() != 0 && is_terminal()
    }

    /// The budgets after `action`; `None` if the environment does not allow it.
    fn admit(&self, state: &State, action: &Action) -> Option<Budgets> {
        let world = self.world();
        let mut budgets = state.budgets;
        let is_paid = action.fault().is_none_or(|fault| budgets.spend(fault));
        let is_free =
            || matches!(*action, Action::Timeout(b, id) if world.must_time_out(state, b, id));
        ((is_paid || is_free()) && world.assumptions_allow(state, action)).then_some(budgets)
    }

    /// Runs an actor's handler, with the environment's part of the step around it.
    fn step(&self, last: &SystemState, action: &SystemAction) -> Option<SystemState> {
        let world = self.world();
        let before = snapshot(world, last);
        let own = Self::world_action(action);
        let budgets = match &own {
            Some(own) => self.admit(&before, own)?,
            None => before.budgets,
        };
        let mut next = match own.and_then(|it| self.with_shared_routing(last, &before, &it)) {
            Some(shared) => self.actors.next_state(&shared, action.clone()),
            None => self.actors.next_state(last, action.clone()),
        }?;
        match (action, own) {
            (ActorModelAction::Deliver { src, .. }, Some(own)) => {
                let others = carried(&own)
                    .into_iter()
                    .flat_map(|it| self.topology.deliveries(it));
                for other in others.filter(|it| *it != own) {
                    next = self.withdraw(&next, *src, other)?;
                }
            }
            // A batch that its producer's EndTxn overtakes was never written to the connection.
            (ActorModelAction::Timeout(src, _), Some(Action::End(p, _))) => {
                let client = world.client_context(&before, p);
                for batch in before.producers[usize::from(p.0)].unwritten(&client) {
                    next = self.withdraw_unsent(&next, *src, batch)?;
                }
            }
            (_, _) => {}
        }
        next.history.budgets = budgets;
        let mut after = snapshot(world, &next);
        if world.wastes_producer_id(&before, &after) {
            return None;
        }
        self.monitor(&before, action, &mut after);
        next.history.newest_instance = after.ghost_newest;
        next.history.violated_by_steps = after.ghost_broken;
        match next_synchronous(&next) {
            // The step is enabled only if its synchronous messages are accepted.
            Some(rest) => drop(self.step(&next, &rest)?),
            None => next.history.evaluate(world, &after),
        }
        Some(next)
    }

    /// `last` after the sender and the recipient of a delivery have shared their view of the coordinator; `None` if all
    /// views are equal.
    fn with_shared_routing(
        &self,
        last: &SystemState,
        before: &State,
        action: &Action,
    ) -> Option<SystemState> {
        let (Action::Deliver { message, .. } | Action::Stranger { message, .. }) = action else {
            return None;
        };
        let producers = before.producers.iter().map(|it| it.known_coordinator);
        let mut known = producers.chain(before.partitions.iter().map(|it| it.known_coordinator));
        (!known.all_equal()).then(|| {
            let (mut state, mut shared) = (before.clone(), last.clone());
            self.world().share_routing(&mut state, message);
            copy_known_coordinators(&state, &mut shared.actor_states);
            shared
        })
    }

    fn withdraw(
        &self,
        state: &SystemState,
        src: stateright::actor::Id,
        delivery: Action,
    ) -> Option<SystemState> {
        let envelope = Envelope {
            src,
            dst: self.topology.id(self.topology.recipient(&delivery)),
            msg: Packet(Content::Delivery(delivery)),
        };
        in_flight(&state.network).find(|(it, _)| **it == envelope)?;
        self.actors
            .next_state(state, ActorModelAction::Drop(envelope))
    }

    fn withdraw_unsent(
        &self,
        state: &SystemState,
        src: stateright::actor::Id,
        message: Message,
    ) -> Option<SystemState> {
        let mut deliveries = self.topology.deliveries(message).into_iter();
        deliveries.try_fold(state.clone(), |state, it| self.withdraw(&state, src, it))
    }

    /// Evaluates the properties that apply to steps.
    fn monitor(&self, before: &State, action: &SystemAction, after: &mut State) {
        let world = self.world();
        if let ActorModelAction::Deliver { dst, msg, .. } = action {
            match (self.topology.address(*dst), &msg.0) {
                (Address::Producer(p), Content::Delivery(Action::Deliver { message, .. })) => {
                    world.monitor_delivered_response(before, p, message, after);
                }
                (Address::Consumer(i), Content::FetchResponse { from, to, records }) => {
                    let isolation = after.readers[usize::from(i)].isolation;
                    world.check_delivery(after, usize::from(i), isolation, (*from, *to), records);
                }
                (_, _) => {}
            }
        }
        after.ghost_broken |= match Self::world_action(action) {
            Some(own) => world.broken_by(before, &own, after),
            None => world.broken_between(before, after),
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
        let now = snapshot(self.world(), state);
        if now.budgets.left(Fault::Stranger) > 0 {
            let (client, mut requests) = (self.topology.id(Address::ArbitraryClient), Vec::new());
            self.world().arbitrary_requests(&now, &mut requests);
            actions.extend(
                requests
                    .into_iter()
                    .map(|it| ActorModelAction::Timeout(client, Timer(it))),
            );
        }
        actions.retain(|it| {
            Self::world_action(it).is_some_and(|own| self.admit(&now, &own).is_some())
        });
    }

    fn next_state(&self, last: &SystemState, action: SystemAction) -> Option<SystemState> {
        self.step(last, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        // stateright takes a function pointer, which cannot capture the ID.
        macro_rules! invariants {
            ($($id:ident)+) => {
                [$((Id::$id, Property::always(Id::$id.name(), |system: &Self, state| !system.violates(state, Id::$id)))),+]
            };
        }
        let all = invariants!(S1 S2 S3 S4 S5 S6 S7 S8 S9 S10 S11 S12 S13 S14);
        let checked = all
            .into_iter()
            .filter(|(id, _)| self.checked & id.bit() != 0);
        checked.map(|(_, property)| property).collect()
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

    fn format_step(&self, last: &SystemState, action: SystemAction) -> Option<String> {
        let next = self.step(last, &action)?;
        let [before, after] = [last, &next].map(|it| facts(&snapshot(self.world(), it)));
        let violated = PROPERTIES
            .iter()
            .filter(|it| it.kind == Kind::Safety && self.violates(&next, it.id));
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

    fn as_svg(&self, path: Path<SystemState, SystemAction>) -> Option<String> {
        // stateright leaves room for labels of about 30 characters.
        let svg = self.actors.as_svg(path)?;
        Some(svg.replacen("<svg ", "<svg style='overflow: visible' ", 1))
    }
}
