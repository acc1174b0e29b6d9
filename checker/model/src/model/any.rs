//! [`Model`] for the type that stands for every model. The commands, reports and the Explorer use only this implementation.

use super::catalogue::Source;
use super::interface::{Catalogued, Model};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{Harm, History};
use crate::notation::{Event, Row};
use fencepost_runs::any_model::{AnyAction, AnyModel, AnyState, Variant};
use fencepost_runs::dispatch;
use fencepost_search::Fingerprint;
use fencepost_spec::condition::Condition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Invariant;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec_models::trace_file::Expect;

impl Model for AnyModel {
    fn setting(&self) -> Option<String> {
        dispatch!(Self, self, |model| model.setting())
    }

    fn bounds(&self) -> Bounds {
        dispatch!(Self, self, |model| model.bounds())
    }

    fn assumptions(&self) -> Vec<&'static str> {
        dispatch!(Self, self, |model, M| <M as Model>::assumptions(model))
    }

    fn omitted_properties(&self) -> Option<(u32, &'static str)> {
        dispatch!(Self, self, |model| model.omitted_properties())
    }

    fn invariants(&self) -> &[Invariant] {
        dispatch!(Self, self, |model| model.invariants())
    }

    fn blind_spot(&self, condition: &Condition) -> Option<&'static str> {
        dispatch!(Self, self, |model| model.blind_spot(condition))
    }

    fn is_known_cause(&self, from: &AnyState, action: &AnyAction, to: &AnyState) -> bool {
        dispatch!(Self, self, |model, M| {
            <M as Model>::is_known_cause(model, M::state(from), M::action(action), M::state(to))
        })
    }

    fn violations(&self, state: &AnyState) -> u32 {
        dispatch!(Self, self, |model, M| model.violations(M::state(state)))
    }

    fn terminal_violations(&self, state: &AnyState) -> u32 {
        dispatch!(Self, self, |model, M| {
            model.terminal_violations(M::state(state))
        })
    }

    fn line(action: &AnyAction) -> Line {
        dispatch!(AnyAction, action, |action, M| M::line(action))
    }

    fn sentence(action: &AnyAction) -> String {
        dispatch!(AnyAction, action, |action, M| M::sentence(action))
    }

    fn headline(&self, action: &AnyAction) -> Row {
        dispatch!(Self, self, |model, M| model.headline(M::action(action)))
    }

    fn event(&self, action: &AnyAction, [before, after]: [&AnyState; 2]) -> Event {
        dispatch!(Self, self, |model, M| {
            model.event(M::action(action), [M::state(before), M::state(after)])
        })
    }

    fn harm(&self, property: Id, run: &History<'_, AnyState>) -> Option<Harm> {
        dispatch!(Self, self, |model, M| {
            let run = History {
                states: &own_states::<M>(run.states),
                events: run.events.clone(),
                since: run.since,
            };
            model.harm(property, &run)
        })
    }

    fn actors(state: &AnyState) -> Option<&Actors> {
        dispatch!(AnyState, state, |state, M| M::actors(state))
    }

    fn facts(state: &AnyState) -> Vec<Fact> {
        dispatch!(AnyState, state, |state, M| M::facts(state))
    }

    fn faults_left(state: &AnyState) -> u32 {
        dispatch!(AnyState, state, |state, M| M::faults_left(state))
    }

    fn budgets_digest(state: &AnyState) -> Fingerprint {
        dispatch!(AnyState, state, |state, M| M::budgets_digest(state))
    }

    fn action_name(action: &AnyAction) -> Option<String> {
        dispatch!(AnyAction, action, |action, M| M::action_name(action))
    }

    fn result(&self, state: &AnyState, action: &AnyAction) -> Option<ErrorCode> {
        dispatch!(Self, self, |model, M| {
            model.result(M::state(state), M::action(action))
        })
    }

    fn system(&self) -> Option<&System> {
        dispatch!(Self, self, |model| model.system())
    }

    fn confirms(&self, claim: &Expect, actions: &[AnyAction], states: &[AnyState]) -> bool {
        dispatch!(Self, self, |model, M| {
            let actions = Vec::from_iter(actions.iter().map(M::action).copied());
            model.confirms(claim, &actions, &own_states::<M>(states))
        })
    }
}

fn own_states<M: Model + Variant>(states: &[AnyState]) -> Vec<M::State> {
    states.iter().map(M::state).cloned().collect()
}

impl Target {
    /// Builds the model to search.
    pub fn model(&self) -> AnyModel {
        dispatch!(Source, &self.scenario.source, |entry, M| {
            M::build(entry, self).into_any()
        })
    }

    /// The names of the model's properties, in the order of their bits.
    pub(crate) fn property_names(&self) -> &'static [&'static str] {
        dispatch!(Source, &self.scenario.source, |_, M| M::PROPERTIES)
    }
}
