//! The consumer group model: KIP-848 member epochs and transactional offset commits.

use super::catalogue::{Kind, Mutant, MutantPlan, Source};
use super::interface::{Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use fencepost_spec::consumer_group::{
    self, Action, CATALOGUE, ConsumerGroup, Entry, MUTANTS, State,
};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::trace::{Fact, Line};

impl Model for ConsumerGroup {
    type Entry = Entry;

    fn scenarios() -> Vec<Source> {
        CATALOGUE.iter().map(Source::ConsumerGroup).collect()
    }

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &consumer_group::Mutant| {
            let plans = MutantPlan::killing(it.scenario, [RuleSet::Tv2], it.violates);
            Mutant::new(Kind::ConsumerGroup, it.id, it.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        Self::new(entry, target.rules, mutant)
    }

    fn assumptions(&self) -> Vec<&'static str> {
        vec![
            "A transaction ends in one step, and only exactly once and in order (S6) and accurate responses (S7) are checked. The scenario `rebalance` lifts this for a classic group.",
            "`group committed offset` is the sum over both partitions.",
        ]
    }

    /// A commit that fix F8 would have rejected.
    fn is_known_cause(&self, from: &State, action: &Action, to: &State) -> bool {
        Self::clone(self).fixed().differs(from, action, to)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_consumer_group(&self.scenario, self.initial().faults().collect())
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
