//! The protocol model: producers, coordinators, partitions and the network.
//!
//! Its searches are delegated to `fencepost_runs`, which is compiled with full optimisation.

use super::catalogue::{Expected, Kind, Mutant, MutantPlan, Source};
use super::interface::{Model, SearchResult};
use super::target::Target;
use crate::bounds::Bounds;
use crate::exit::Failure;
use crate::modes::{self, Method, Observed};
use crate::run;
use fencepost_runs::Answer;
use fencepost_search::Options;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::extended::{Expect, Id};
use fencepost_spec::message::Message;
use fencepost_spec::mutants::{self, FAIR_PLANS, MUTANTS};
use fencepost_spec::properties::{self, Place, witness};
use fencepost_spec::query::{Query, QueryModel};
use fencepost_spec::scenario::{CATALOGUE, Entry, Granularity};
use fencepost_spec::trace::{Fact, Line, Replayed, facts};
use fencepost_spec::world::{Action, State, World};

impl Model for World {
    type Entry = Entry;

    fn scenarios() -> Vec<Source> {
        CATALOGUE.iter().map(Source::Protocol).collect()
    }

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &mutants::Mutant| Mutant {
            id: it.id,
            kind: Kind::Protocol,
            description: it.says,
            bug: it.bug,
            references: it.reports(),
            plans: plans(it),
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &'static Entry, target: Target) -> Self {
        let mutant = target.mutant_id().and_then(mutants::find);
        let mut world = run::world((entry, target.rules), mutant);
        for plan in mutant.iter().flat_map(|it| it.plans) {
            if let mutants::Expect::Equivalent {
                masked_by,
                guard_off,
                ..
            } = plan.expect
                && target.disables(masked_by, plan.scenario, plan.rules)
            {
                guard_off(&mut world.rules);
            }
        }
        if target.fair {
            world.scenario = world.scenario.answering();
        }
        world
    }

    fn unmodified(entry: &'static Entry, target: Target) -> Self {
        Self::build(
            entry.without_settings(),
            Target {
                mutant: None,
                ..target
            },
        )
    }

    fn assumptions(&self) -> Vec<&'static str> {
        self.stated_assumptions()
    }

    fn blind_spot(&self, condition: &Query) -> Option<&'static str> {
        if condition.names_abortable_error() {
            return Some(
                "an application aborts in the step in which it gets an abortable error, unless a request is in flight; \
                 search for the response or for `P0's abort is requested` instead",
            );
        }
        let is_merged = self.scenario.granularity == Granularity::E2;
        (is_merged && condition.may_need_response_in_flight())
            .then_some("a producer receives a response in the step that sends it")
    }

    fn bounds(&self) -> Bounds {
        Bounds::of(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        properties::violated(self, state)
    }

    fn terminal_violations(&self, state: &State) -> u32 {
        properties::violated_terminally(self, state)
    }

    fn line(action: &Action) -> Line {
        action.into()
    }

    fn sentence(action: &Action, brief: bool) -> String {
        let line = Line::from(action);
        if brief {
            line.summary()
        } else {
            line.sentence()
        }
    }

    fn facts(state: &State) -> Vec<Fact> {
        facts(state)
    }

    fn faults_left(state: &State) -> u32 {
        state.budgets.iter().map(|(_, left)| u32::from(left)).sum()
    }

    fn action_name(action: &Action) -> Option<String> {
        Some(action.verb().name())
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        Some(self.cell(state, action, &mut state.clone())?.answer)
    }

    fn responses(&self, state: &State, action: &Action) -> Vec<Line> {
        response_lines(self.sent(state, action))
    }

    fn blamed(&self, state: &State, id: Id) -> Vec<Place> {
        id.released()
            .map_or_else(Vec::new, |id| properties::blamed(self, state, id))
    }

    fn confirms(&self, claim: &Expect, actions: &[Action], states: &[State]) -> bool {
        let run = Replayed {
            actions: actions.to_vec(),
            states: states.to_vec(),
            violated: 0,
        };
        match claim {
            Expect::Witness(id) => witness::reached(self, run.last()) & id.bit() != 0,
            Expect::Lasso(id, from) => id
                .released()
                .is_some_and(|id| run.lasso(self, id, *from).is_ok()),
            Expect::Holds | Expect::Violates(_) => false,
        }
    }

    fn search(
        &self,
        target: Target,
        method: Option<&Method>,
        options: &Options,
    ) -> SearchResult<State, Action> {
        if let Some((method, run)) = method.zip(target.protocol()) {
            return modes::search(method, run, &target.title(), self.clone(), options);
        }
        let outcome = fencepost_runs::search(self, &fencepost_runs::checks()?, options);
        Ok((outcome, Observed::default()))
    }

    fn find(query: &QueryModel, options: &Options) -> Result<Answer, Failure> {
        Ok(fencepost_runs::find(query, options)?)
    }
}

/// The responses among these messages, each as the line that delivers it.
pub(super) fn response_lines(sent: impl IntoIterator<Item = Message>) -> Vec<Line> {
    let lines = sent.into_iter().map(|message| {
        Line::from(&Action::Deliver {
            message,
            broker: None,
        })
    });
    lines
        .filter(|line| line.verb.ends_with("_answer"))
        .collect()
}

fn plans(mutant: &mutants::Mutant) -> Vec<MutantPlan> {
    use mutants::Expect;
    let on_states = mutant.plans.iter().map(|plan| MutantPlan {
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
            Expect::Expected { breaks, why } => Expected::KnownLimit(breaks.into(), why),
            Expect::Pending { why } => Expected::Pending(why),
        },
    });
    let on_cycles = FAIR_PLANS.iter().filter(|plan| plan.mutant == mutant.id);
    let on_cycles = on_cycles.map(|plan| MutantPlan {
        scenario: plan.scenario,
        rules: plan.rules,
        fair: true,
        expected: Expected::Killed(plan.breaks.into()),
    });
    on_states.chain(on_cycles).collect()
}
