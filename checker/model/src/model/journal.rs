//! The journal model: one broker with a write-ahead journal, under power failures and kills.

use super::catalogue::{Expected, Kind, Mutant, MutantPlan, Source};
use super::interface::{Model, split_line};
use super::target::Target;
use super::world::Inner;
use crate::bounds::Bounds;
use crate::modes::Codec;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::extended::Id;
use fencepost_spec::journal::catalogue::{CATALOGUE, Entry};
use fencepost_spec::journal::mutants::{self, Expect, MUTANTS};
use fencepost_spec::journal::{Action, Node, State, facts};
use fencepost_spec::properties::Place;
use fencepost_spec::query::Query;
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec::world::World;

impl Model for Node {
    type Entry = Entry;

    const CODEC: Option<Codec<State>> = Some((State::encode, State::decode));

    fn scenarios() -> Vec<Source> {
        CATALOGUE.iter().map(Source::Journal).collect()
    }

    fn mutants() -> Vec<Mutant> {
        let plan = |plan: &mutants::Plan| MutantPlan {
            scenario: plan.scenario,
            rules: plan.rules,
            fair: false,
            expected: match plan.expect {
                Expect::Killed(id) => Expected::Killed(id.into()),
                Expect::Equivalent {
                    masked_by,
                    pair_breaks,
                    ..
                } => Expected::Equivalent(pair_breaks.into(), masked_by),
            },
        };
        let describe = |it: &mutants::Mutant| {
            Mutant::new(Kind::Journal, it.id, it.says, it.plans.iter().map(plan))
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: Target) -> Self {
        let mutant = target.mutant_id().and_then(mutants::find);
        let mut node = entry.node(target.rules, mutant);
        for plan in mutant.iter().flat_map(|it| it.plans) {
            if let Expect::Equivalent {
                masked_by,
                guard_off,
                ..
            } = plan.expect
                && target.disables(masked_by, plan.scenario, plan.rules)
            {
                guard_off(&mut node.rules);
            }
        }
        Self::new(node.scenario, node.rules)
    }

    fn assumptions(&self) -> Vec<&'static str> {
        let mut all = self.world.fixed_assumptions();
        all.push(match self.scenario.stepwise {
            true => "A transaction log append completes in the step that starts it, as in Fencepost's `Router::apply`; conditions see no state \
                     in between. The scenario `election` lifts this.",
            false => "A request completes in one step with its verification, log appends and markers, as in Fencepost's \
                      `Router::run`; conditions see no state in between, such as PrepareCommit. The scenario `power-cut` lifts this.",
        });
        all.push("Conditions on a log see records before they are durable; consumers do not. A crash that loses them violates monotonic last stable offset (S10) only if a consumer of the scenario \
                  has read them, no lost commit (S1) only if they were acknowledged, and never the durability of a decision (S12).");
        all
    }

    fn blind_spot(&self, condition: &Query) -> Option<&'static str> {
        let is_merged = !self.scenario.stepwise && condition.names_prepare_state();
        let merged = is_merged.then_some("a transaction is prepared and completed in one step");
        let hidden = condition
            .names_protocol_step()
            .then_some("a node takes several protocol steps as one");
        merged.or(hidden).or(self.world.blind_spot(condition))
    }

    fn is_known_cause(&self, from: &State, action: &Action, _: &State) -> bool {
        self.is_known_cause(from, action)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_node(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        self.violated(state)
    }

    fn terminal_violations(&self, state: &State) -> u32 {
        self.violated_terminally(state)
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action, brief: bool) -> String {
        match action {
            Action::Step(step) => World::sentence(step, brief),
            _ => action.sentence(),
        }
    }

    fn facts(state: &State) -> Vec<Fact> {
        facts(state)
    }

    fn faults_left(state: &State) -> u32 {
        World::faults_left(&state.world) + u32::from(state.power_cuts + state.kills)
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        match action {
            Action::Step(step) => self.world.result(&state.world, step),
            _ => None,
        }
    }

    fn blamed(&self, state: &State, id: Id) -> Vec<Place> {
        self.world.blamed(&state.world, id)
    }
}
