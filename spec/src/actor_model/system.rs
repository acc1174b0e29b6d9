//! The [`ActorModel`] of a scenario, with its properties, restricted to the steps that the environment allows.

use super::environment::{self, Actors, SystemAction};
use super::history::History;
use super::node::Node;
use super::state::{SystemState, compact};
use super::topology::Topology;
use crate::properties::{self, Id};
use crate::protocol::property_id::NAMES;
use crate::scenario::Granularity;
use crate::system::{Action, State, System};
use crate::trace::changes;
use itertools::Itertools;
use stateright::actor::{ActorModel, ActorModelAction, Network};
use stateright::{Expectation, Model, Path, Property};
use std::sync::Arc;

/// A scenario under rules as an [`ActorModel`], whose states, actions, properties and sequence diagram it has. An `ActorModel` alone
/// cannot make a step depend on the state of other actors, which the fault budgets and the assumptions require.
#[derive(Clone)]
pub struct ActorSystem {
    actors: Actors,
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
        let initial = topology.model.initial();
        let history = History {
            budgets: topology.model.scenario.budgets,
            violated_by_steps: initial.ghost_violated,
            of_invariants: initial.ghost_history,
            ..History::default()
        };
        let nodes = topology.addresses.iter().map(|address| Node {
            topology: topology.clone(),
            address: *address,
        });
        let mut actors = ActorModel::new(topology.clone(), history)
            .actors(nodes)
            .init_network(Network::new_unordered_nonduplicating([]));
        for (id, holds) in
            properties::invariants!(topology.model, |model, state, bit| !environment::violates(
                model, state, bit
            ))
        {
            actors = actors.property(Expectation::Always, id.name(), holds);
        }
        Self {
            actors,
            disabled_reductions: reductions
                .into_iter()
                .filter(|it| it.0)
                .map(|it| it.1)
                .collect(),
        }
    }

    /// Checks only the safety properties of this bit mask.
    #[doc(hidden)]
    pub fn checking(mut self, checked: u32) -> Self {
        let is_checked = |name| Id::parse(name).is_some_and(|id| id.bit() & checked != 0);
        self.actors.properties.retain(|it| is_checked(it.name));
        self
    }

    /// The reductions that the scenario specifies and this model does not apply.
    pub fn disabled_reductions(&self) -> &[&'static str] {
        &self.disabled_reductions
    }

    /// The scenario without reductions. It reaches exactly the [states](Self::system_state) of the actors.
    pub fn system(&self) -> &System {
        &self.actors.cfg.model
    }

    /// `state` as a state of [`system`](Self::system), with the paused threads in the order of their brokers; `None` while a
    /// synchronous message is in flight.
    pub fn system_state(&self, state: &SystemState) -> Option<State> {
        environment::next_signal(state)
            .is_none()
            .then(|| compact(state))
    }

    /// `None` for the delivery of a synchronous message. A resumed thread has its position among those of its own broker.
    #[doc(hidden)]
    pub fn model_action(action: &SystemAction) -> Option<Action> {
        environment::protocol_action(action)
    }

    /// Whether `state` violates a safety property of this bit mask.
    #[doc(hidden)]
    pub fn violates_any(&self, state: &SystemState, mask: u32) -> bool {
        environment::violates(&self.actors, state, mask)
    }

    /// The condition of the `ActorModel`'s property with this bit.
    fn holds(&self, state: &SystemState, bit: u32) -> bool {
        let name = NAMES[bit.trailing_zeros() as usize];
        let mut declared = self.actors.properties.iter().filter(|it| it.name == name);
        declared.all(|property| (property.condition)(&self.actors, state))
    }
}

impl Model for ActorSystem {
    type State = SystemState;
    type Action = SystemAction;

    fn init_states(&self) -> Vec<SystemState> {
        let mut states = self.actors.init_states();
        for state in &mut states {
            environment::evaluate(self.system(), state);
        }
        states
    }

    fn actions(&self, state: &SystemState, actions: &mut Vec<SystemAction>) {
        environment::actions(&self.actors, state, actions);
    }

    fn next_state(&self, last: &SystemState, action: SystemAction) -> Option<SystemState> {
        environment::step(&self.actors, last, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let is_declared = |id: &Id| self.actors.properties.iter().any(|it| it.name == id.name());
        let declared =
            properties::invariants!(self.system(), Self::holds).filter(|(id, _)| is_declared(id));
        declared
            .map(|(id, holds)| Property::always(id.name(), holds))
            .collect()
    }

    fn format_action(&self, action: &SystemAction) -> String {
        let topology = &self.actors.cfg;
        let name = |id: &stateright::actor::Id| topology.name(topology.address(*id));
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
        let next = self.next_state(last, action)?;
        let [before, after] = [last, &next].map(|it| compact(it).facts());
        let system = self.system();
        let violated = system
            .safety_properties()
            .filter(|id| self.violates_any(&next, id.bit()));
        let violated = violated.map(|id| {
            let invariant = system.scenario.invariant(id);
            format!(
                "violates {}: {}",
                id.name(),
                invariant.map_or(id.row().name, |it| it.name())
            )
        });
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
