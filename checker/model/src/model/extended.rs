//! The protocol model in a scenario with a fault or rule that `World` lacks.

use super::catalogue::{Mutant, Source};
use super::interface::Model;
use super::protocol::response_lines;
use super::target::Target;
use crate::bounds::Bounds;
use crate::modes::Codec;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::extended::{Action, CATALOGUE, ExtendedWorld, Id, NAMES, State};
use fencepost_spec::properties::Place;
use fencepost_spec::query::Query;
use fencepost_spec::scenario::Entry;
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec::world::World;

impl Model for ExtendedWorld {
    type Entry = Entry;

    const CODEC: Option<Codec<State>> = Some((State::encode, State::decode));
    const PROPERTIES: &[&str] = NAMES;

    fn scenarios() -> Vec<Source> {
        CATALOGUE.iter().map(Source::Extended).collect()
    }

    /// Those of `World` apply.
    fn mutants() -> Vec<Mutant> {
        Vec::new()
    }

    fn build(entry: &'static Entry, target: Target) -> Self {
        let mut model = Self::new(entry, target.rules);
        model.world = World::build(entry, target);
        model
    }

    fn unmodified(entry: &'static Entry, target: Target) -> Self {
        Self::new(entry.without_settings(), target.rules)
    }

    fn assumptions(&self) -> Vec<&'static str> {
        self.stated_assumptions()
    }

    fn blind_spot(&self, condition: &Query) -> Option<&'static str> {
        self.world.blind_spot(condition)
    }

    fn bounds(&self) -> Bounds {
        let faults = self.faults();
        let faults = faults.iter().map(|(fault, count)| (fault.name(), count));
        self.world.bounds().with_faults(faults)
    }

    fn violations(&self, state: &State) -> u32 {
        self.violated(state)
    }

    fn terminal_violations(&self, state: &State) -> u32 {
        self.violated_terminally(state)
    }

    fn line(action: &Action) -> Line {
        action.line()
    }

    fn sentence(action: &Action, brief: bool) -> String {
        action.sentence(brief)
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        let extended = state.budgets.iter().map(|(_, left)| u32::from(left));
        World::faults_left(&state.world) + extended.sum::<u32>()
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        Some(self.output(state, action).cell?.answer)
    }

    fn responses(&self, state: &State, action: &Action) -> Vec<Line> {
        response_lines(self.output(state, action).messages)
    }

    fn blamed(&self, state: &State, id: Id) -> Vec<Place> {
        self.world.blamed(&state.world, id)
    }
}
