//! The [`ActorModel`] in its environment: fault budgets, assumptions and properties.

use super::address::{Address, Topology, carried, injected_into};
use super::history::History;
use super::node::Node;
use super::packet::{Content, Packet, Timer};
use super::snapshot::{copy_known_coordinators, in_flight, snapshot};
use crate::actors::coordinator::Role;
use crate::extended::{self, ExtendedWorld, PROPERTIES};
use crate::properties::{Id, Kind};
use crate::protocol::fault::AllBudgets;
use crate::protocol::message::Message;
use crate::protocol::types::BrokerId;
use crate::scenario::Granularity;
use crate::system::{Action, State, World};
use crate::trace::{Wording, changes};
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
    /// The actors of `world`, with every safety property that has an [`Id`], and no reduction.
    pub fn new(world: &World) -> Self {
        Self::of(&world.clone().into()).checking(Id::in_mask(u32::MAX).map(Id::bit).sum())
    }

    /// The actors of any scenario, with every safety property and no reduction.
    pub fn of(model: &ExtendedWorld) -> Self {
        let mut model = model.clone();
        let scenario = &mut model.world.scenario;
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
            budgets: start.faults_left(),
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

    /// The same with only these properties.
    ///
    /// # Errors
    /// If one of them is a liveness property.
    pub fn with_properties(self, ids: &[Id]) -> Result<Self, UnsupportedProperty> {
        if let Some(id) = ids.iter().find(|it| it.row().kind == Kind::Liveness) {
            return Err(UnsupportedProperty(*id));
        }
        let checked = ids.iter().fold(0, |mask, id| mask | id.bit());
        Ok(self.checking(checked))
    }

    /// The same with only the safety properties of this bit mask.
    #[doc(hidden)]
    pub fn checking(self, checked: u32) -> Self {
        Self { checked, ..self }
    }

    /// The reductions that the scenario specifies and this model does not apply.
    pub fn disabled_reductions(&self) -> &[&'static str] {
        &self.disabled_reductions
    }

    /// The scenario without reductions. It reaches exactly the [snapshots](Self::model_state) of the actors.
    pub fn model(&self) -> &ExtendedWorld {
        &self.topology.model
    }

    /// The inner layer of [`model`](Self::model).
    pub fn world(&self) -> &World {
        &self.model().world
    }

    /// `state` as a state of [`model`](Self::model), with the paused threads in the order of their brokers; `None` while a
    /// synchronous message is in flight.
    pub fn model_state(&self, state: &SystemState) -> Option<extended::State> {
        next_synchronous(state)
            .is_none()
            .then(|| snapshot(self.model(), state))
    }

    /// The same as a state of [`world`](Self::world).
    pub fn snapshot(&self, state: &SystemState) -> Option<State> {
        Some(self.model_state(state)?.world)
    }

    /// The action of [`world`](Self::world) that `action` takes or varies; `None` if it completes an earlier action.
    pub fn world_action(action: &SystemAction) -> Option<Action> {
        Self::model_action(action)?.base().copied()
    }

    /// `None` for the delivery of a synchronous message. A resumed thread has its position among those of its own broker.
    #[doc(hidden)]
    pub fn model_action(action: &SystemAction) -> Option<extended::Action> {
        use extended::Action::{Step, Varied};
        match action {
            ActorModelAction::Timeout(_, timer) => Some(timer.0),
            ActorModelAction::Deliver { msg, .. } => match msg.0 {
                Content::Delivery(action) => Some(Step(action)),
                Content::VariedDelivery(action, variation) => Some(Varied(action, variation)),
                Content::Fetch { consumer, .. } => Some(Step(Action::TakeBound(consumer))),
                _ => None,
            },
            _ => None,
        }
    }

    /// Whether `state` violates the safety property `id`.
    pub fn violates(&self, state: &SystemState, id: Id) -> bool {
        self.violates_any(state, id.bit())
    }

    /// The same for the properties of a bit mask.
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

    /// The budgets after `action`; `None` if the environment does not allow it.
    fn admit(&self, state: &extended::State, action: &extended::Action) -> Option<AllBudgets> {
        let (model, world) = (self.model(), self.world());
        let mut budgets = state.faults_left();
        let is_free = || matches!(action.base(), Some(Action::Timeout(b, id)) if world.must_time_out(&state.world, *b, *id));
        let is_paid = action
            .base_fault()
            .is_none_or(|fault| budgets.base.spend(fault) || is_free())
            && action
                .fault()
                .is_none_or(|fault| budgets.extended.spend(fault));
        let is_assumed_away = match action {
            extended::Action::Step(Action::DeleteTopic(_)) if model.rules.early_topic_deletion => {
                false
            }
            extended::Action::Step(base) => {
                !world.assumptions_allow(&state.world, base) && self.lost(state, action).is_none()
            }
            _ => false,
        };
        (is_paid && !is_assumed_away && model.allows(state, action)).then_some(budgets)
    }

    /// The message that an `assume` rule drops instead of this delivery.
    fn lost(&self, state: &extended::State, action: &extended::Action) -> Option<Message> {
        let extended::Action::Step(Action::Deliver { message, broker }) = *action else {
            return None;
        };
        let is_held = |broker: BrokerId| {
            self.world().scenario.blocking
                && state.world.coordinators[usize::from(broker.0)].role == Role::Follower
        };
        (self.model().is_lost(state, &message) && !broker.is_some_and(is_held)).then_some(message)
    }

    /// Runs an actor's handler, with the environment's part of the step around it.
    fn step(&self, last: &SystemState, action: &SystemAction) -> Option<SystemState> {
        let model = self.model();
        let before = snapshot(model, last);
        let own = Self::model_action(action);
        let budgets = match &own {
            Some(own) => self.admit(&before, own)?,
            None => before.faults_left(),
        };
        let mut next = match (action, own.and_then(|own| self.lost(&before, &own))) {
            (ActorModelAction::Deliver { src, .. }, Some(lost)) => {
                self.withdraw(last.clone(), *src, lost, None)
            }
            (_, _) => self.handle(last, &before.world, action),
        }?;
        next.history.budgets = budgets;
        let mut after = snapshot(model, &next);
        if model.world.wastes_producer_id(&before.world, &after.world) {
            return None;
        }
        self.monitor(&before.world, action, &mut after.world);
        next.history.newest_instance = after.world.ghost_newest;
        next.history.violated_by_steps = after.world.ghost_broken;
        if model.rules.older_coordinator {
            ExtendedWorld::forget_coordinators(&mut after);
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
        before: &State,
        action: &SystemAction,
    ) -> Option<SystemState> {
        let own = Self::world_action(action);
        let shared = own.and_then(|own| self.with_shared_routing(last, before, &own));
        let next = self
            .actors
            .next_state(shared.as_ref().unwrap_or(last), action.clone())?;
        match (action, own) {
            (ActorModelAction::Deliver { src, msg, .. }, Some(own)) => match carried(&own) {
                Some(message) => self.withdraw(next, *src, message, Some(&msg.0)),
                None => Some(next),
            },
            // A batch that its producer's EndTxn overtakes was never written to the connection.
            (ActorModelAction::Timeout(src, _), Some(Action::End(p, _))) => {
                let client = self.world().client_context(before, p);
                let mut batches = before.producers[usize::from(p.0)]
                    .unwritten(&client)
                    .into_iter();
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

    /// Drops the alternative deliveries of one copy of a message, except the one that has been `taken`.
    fn withdraw(
        &self,
        state: SystemState,
        src: stateright::actor::Id,
        message: Message,
        taken: Option<&Content>,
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
            None => world.broken_by_thread(before, after),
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
        let (now, mut candidates) = (snapshot(self.model(), state), Vec::new());
        self.model().candidates(&now, &mut candidates);
        actions.extend(candidates.into_iter().filter_map(|action| {
            let actor = self.topology.id(injected_into(&action)?);
            Some(ActorModelAction::Timeout(actor, Timer(action)))
        }));
        actions.retain(|it| {
            Self::model_action(it).is_some_and(|own| self.admit(&now, &own).is_some())
        });
    }

    fn next_state(&self, last: &SystemState, action: SystemAction) -> Option<SystemState> {
        self.step(last, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        extended::invariants!(Self, violates_any)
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

    fn format_step(&self, last: &SystemState, action: SystemAction) -> Option<String> {
        let next = self.step(last, &action)?;
        let [before, after] =
            [last, &next].map(|it| snapshot(self.model(), it).facts_in(Wording::Displayed));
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

    fn as_svg(&self, path: Path<SystemState, SystemAction>) -> Option<String> {
        // stateright leaves room for labels of about 30 characters.
        let svg = self.actors.as_svg(path)?;
        Some(svg.replacen("<svg ", "<svg style='overflow: visible' ", 1))
    }
}
