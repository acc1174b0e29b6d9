//! The connections model: late TV1 requests, and the fence that stops them.

use super::catalogue::{Kind, Mutant, MutantPlan, Source};
use super::interface::{Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use fencepost_spec::connections::{self, Action, CATALOGUE, Connections, Entry, MUTANTS, State};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::trace::{Fact, Line};

impl Model for Connections {
    type Entry = Entry;

    fn scenarios() -> Vec<Source> {
        CATALOGUE.iter().map(Source::Connections).collect()
    }

    fn mutants() -> Vec<Mutant> {
        let describe = |mutant: &connections::Mutant| {
            let plans = MutantPlan::killing(mutant.scenario, [RuleSet::Tv1], mutant.violates);
            Mutant::new(Kind::Connections, mutant.id, mutant.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        Self::new(entry, mutant)
    }

    fn assumptions(&self) -> Vec<&'static str> {
        vec![
            "The broker has Fencepost's connection fence. The scenario `retry` lifts this.",
            "A connection delivers in order, and the broker accepts it before the client sends a transactional request, because ApiVersions comes first (KIP-35).",
            "A request takes effect in one step, a run ends at its first violation, and only S1, S2, S6 and S7 are checked. The scenario `offsets` lifts this, without connections.",
        ]
    }

    fn is_known_cause(&self, _: &State, action: &Action, _: &State) -> bool {
        matches!(action, Action::Abandon(_))
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_connections(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        state.violated()
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action, _: bool) -> String {
        action.sentence()
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        state.faults().map(|(_, budget)| u32::from(budget)).sum()
    }
}
