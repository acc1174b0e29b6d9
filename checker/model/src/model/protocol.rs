//! The protocol model: producers, coordinators, partitions and the network.

use super::catalogue::{Expected, Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{self, Harm, History};
use crate::modes;
use crate::notation::{self, Event, Row};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::{Id, witness};
use fencepost_spec::scenario::{Entry, Invariant};
use fencepost_spec::system::{Action, Actors, NAMES, State, System};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec_models::mutants::{self, FAIR_PLANS, MUTANTS};
use fencepost_spec_models::trace_file::Expect;

impl Catalogued for System {
    type Entry = Entry;

    const PROPERTIES: &[&str] = NAMES;

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &mutants::Mutant| Mutant {
            id: it.id,
            kind: Kind::Protocol,
            description: it.description,
            bug: it.bug,
            references: it.reports(),
            plans: plans(it),
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = target.mutant_id().and_then(mutants::find);
        let mut model = Self::of(entry, target.rules);
        if let Some(mutant) = mutant {
            mutant.apply(&mut model.rules);
        }
        for plan in mutant.iter().flat_map(|it| it.plans) {
            if let mutants::Expect::Equivalent {
                masked_by,
                guard_off,
                ..
            } = plan.expect
                && target.disables(masked_by, plan.scenario, plan.rules)
            {
                guard_off(&mut model.rules);
            }
        }
        if target.fair {
            model.scenario = model.scenario.sending_retriable_errors();
        }
        model
    }
}

impl Model for System {
    fn setting(&self) -> Option<String> {
        if self.rules.verification {
            return None;
        }
        Some("Verification is off: under TV1, a leader appends a batch without asking the coordinator.".to_owned())
    }

    fn assumptions(&self) -> Vec<&'static str> {
        self.stated_assumptions()
    }

    fn invariants(&self) -> &[Invariant] {
        &self.scenario.invariants
    }

    fn bounds(&self) -> Bounds {
        Bounds::of(&self.scenario)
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

    fn sentence(action: &Action) -> String {
        action.sentence()
    }

    fn headline(&self, action: &Action) -> Row {
        notation::headline(self, action)
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let sent = self.output(before, action).messages;
        let states = [&before.world, &after.world];
        notation::event(self, self.headline(action), Some(action), states, &sent)
    }

    fn harm(&self, property: Id, run: &History<'_, State>) -> Option<Harm> {
        if let Some(invariant) = self.scenario.invariant(property) {
            return Some(harm::of_invariant(self, invariant, run));
        }
        harm::of_protocol(property, &run.evidence(self, Self::actors)?)
    }

    fn system(&self) -> Option<&System> {
        Some(self)
    }

    fn actors(state: &State) -> Option<&Actors> {
        Some(&state.world)
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        state.world.budgets.total()
    }

    fn action_name(action: &Action) -> Option<String> {
        Some(modes::verb_name(action.verb_number()))
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        Some(self.output(state, action).cell?.answer)
    }

    fn confirms(&self, claim: &Expect, actions: &[Action], states: &[State]) -> bool {
        match claim {
            Expect::Witness(id) => states
                .last()
                .is_some_and(|last| witness::witnessed(self, &last.world) & id.bit() != 0),
            Expect::Lasso(id, from) => self.check_lasso(states, actions, *id, *from).is_ok(),
            Expect::Holds | Expect::Violates(_) => false,
        }
    }
}

fn plans(mutant: &mutants::Mutant) -> Vec<MutantPlan> {
    use mutants::Expect;
    let on_states = mutant.plans.iter().map(|plan| MutantPlan {
        scenario: plan.scenario,
        rules: plan.rules,
        fair: false,
        expected: match plan.expect {
            Expect::Killed(id) => Expected::Killed(id),
            Expect::Equivalent {
                masked_by,
                pair_breaks,
                ..
            } => Expected::Equivalent(pair_breaks, masked_by),
            Expect::Expected { breaks, why } => Expected::KnownLimit(breaks, why),
            Expect::Pending { why } => Expected::Pending(why),
        },
    });
    let on_cycles = FAIR_PLANS.iter().filter(|plan| plan.mutant == mutant.id);
    let on_cycles = on_cycles.map(|plan| MutantPlan {
        scenario: plan.scenario,
        rules: plan.rules,
        fair: true,
        expected: Expected::Killed(plan.breaks),
    });
    on_states.chain(on_cycles).collect()
}
