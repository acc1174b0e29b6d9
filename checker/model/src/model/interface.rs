//! The interface that the commands require of a model.

use super::catalogue::Mutant;
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{self, Harm, History};
use crate::notation::{Event, Row};
use fencepost_search::{Fingerprint, SearchModel};
use fencepost_spec::condition::Condition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::{Id, NAMES};
use fencepost_spec::scenario::{Granularity, Invariant};
use fencepost_spec::system::{Actors, System};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec_models::query::Observable;
use fencepost_spec_models::trace_file::Expect;
use std::fmt::Debug;

/// A model with a catalogue of scenarios and mutants.
pub trait Catalogued: Model {
    /// The type of its catalogue entries.
    type Entry;

    /// The names of the properties, in the order of their bits.
    const PROPERTIES: &[&str] = NAMES;

    fn mutants() -> Vec<Mutant>;

    fn build(entry: &Self::Entry, target: &Target) -> Self;
}

/// A model with one initial state, its properties and its text forms.
pub trait Model:
    SearchModel<Action: Copy + Debug + PartialEq + Sync> + Observable + Send + 'static
{
    /// What a reader who knows only Kafka's protocol needs in order to follow its steps.
    fn setting(&self) -> Option<String>;

    fn bounds(&self) -> Bounds;

    /// What limits the states that a search reaches or a condition sees, beyond the bounds; one sentence each.
    fn assumptions(&self) -> Vec<&'static str>;

    /// The properties that are not checked in some states, as a mask and in prose.
    fn omitted_properties(&self) -> Option<(u32, &'static str)> {
        None
    }

    /// The scenario's own invariants.
    fn invariants(&self) -> &[Invariant] {
        &[]
    }

    /// Why a condition may hold between two steps of the model, where no search can see it.
    fn blind_spot(&self, condition: &Condition) -> Option<&'static str> {
        let is_merged = self.system()?.scenario.granularity == Granularity::E2;
        if condition.names_abortable_error() {
            return Some(
                "an application aborts in the step in which it gets an abortable error, unless a request is in flight; \
                 search for the response or for `P0's abort is requested` instead",
            );
        }
        if is_merged && condition.may_need_response_in_flight() {
            return Some("a producer receives a response in the step that sends it");
        }
        None
    }

    /// Whether a step causes one of the known violations. The protocol model removes its causes by scenario lines instead.
    fn is_known_cause(&self, _from: &Self::State, _: &Self::Action, _to: &Self::State) -> bool {
        false
    }

    /// Whether this model lacks a step that another has.
    fn differs(&self, from: &Self::State, action: &Self::Action, to: &Self::State) -> bool {
        self.next_state(from, *action).as_ref() != Some(to)
    }

    /// The invariants that a state violates, as a mask of [`Id::bit`]s.
    fn violations(&self, state: &Self::State) -> u32;

    /// The properties that a state violates if it has no successor.
    fn terminal_violations(&self, _: &Self::State) -> u32 {
        0
    }

    /// An action as a line of a trace file.
    fn line(action: &Self::Action) -> Line;

    /// An action in prose, with all its fields, for JSON reports.
    fn sentence(action: &Self::Action) -> String;

    /// An action in the notation of the charts, as far as that does not depend on the state.
    fn headline(&self, action: &Self::Action) -> Row;

    /// A step in that notation, given the states before and after it.
    fn event(&self, action: &Self::Action, states: [&Self::State; 2]) -> Event;

    /// What an application would observe after a run that violates this property.
    fn harm(&self, property: Id, run: &History<'_, Self::State>) -> Option<Harm> {
        harm::of_protocol(property, &run.evidence(self.system()?, Self::actors)?)
    }

    /// The protocol model, if this model is it or wraps it.
    fn system(&self) -> Option<&System> {
        None
    }

    /// The state of the protocol's actors, if the model has them.
    fn actors(_: &Self::State) -> Option<&Actors> {
        None
    }

    fn facts(state: &Self::State) -> Vec<Fact>;

    /// The total of the remaining fault budgets. A step that lowers it is a fault.
    fn faults_left(state: &Self::State) -> u32;

    /// Tells apart the faults that a random walk should schedule independently, by the budgets that they leave.
    fn budgets_digest(state: &Self::State) -> Fingerprint {
        Fingerprint::of(&Self::faults_left(state))
    }

    /// The name under which a search groups counterexamples by their last action, if it does.
    fn action_name(_: &Self::Action) -> Option<String> {
        None
    }

    /// The result of the request that an action handles, if it handles one.
    fn result(&self, _: &Self::State, _: &Self::Action) -> Option<ErrorCode> {
        None
    }

    /// Whether a run is the witness or the lasso that a trace header claims.
    fn confirms(&self, _: &Expect, _: &[Self::Action], _: &[Self::State]) -> bool {
        false
    }

    /// The enabled actions with their successors. Explorer URLs are indexes into this list.
    fn successors(&self, state: &Self::State) -> Vec<(Self::Action, Self::State)> {
        let mut actions = Vec::new();
        self.actions(state, &mut actions);
        let take = |action| Some((action, self.next_state(state, action)?));
        actions.into_iter().filter_map(take).collect()
    }

    /// The properties that a run's last state violates, including terminal properties if it has no successor.
    fn final_violations(&self, state: &Self::State) -> u32 {
        let mut actions = Vec::new();
        self.actions(state, &mut actions);
        let is_disabled = |action| self.next_state(state, action).is_none();
        match actions.into_iter().all(is_disabled) {
            true => self.violations(state) | self.terminal_violations(state),
            false => self.violations(state),
        }
    }
}

/// Splits a printed action, `ACTOR VERB KEY=VALUE...`.
pub fn split_line(text: &str) -> Line {
    let mut words = text.split(' ');
    let field = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
    Line {
        actor: words.next().unwrap_or_default().to_owned(),
        verb: words.next().unwrap_or_default().to_owned(),
        fields: words
            .filter_map(|it| it.split_once('='))
            .map(field)
            .collect(),
    }
}
