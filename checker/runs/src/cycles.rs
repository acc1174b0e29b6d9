//! Liveness checking by fair-cycle detection.

use fencepost_search::{Goal, Liveness, LivenessOutcome, Options, Strength, run_liveness};
use fencepost_spec::properties::WITH_LASSOS;
use fencepost_spec::properties::fair::{FAIR_CLASSES, fair_class};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::query::{QueryModel, QueryState};
use stateright::Model;

/// Looks for a fair run that violates each liveness property, or the liveness clause of S1.
pub(crate) fn lassos(world: &System, options: &Options) -> LivenessOutcome<State, Action> {
    let mut liveness =
        fairness::<System>().stepping(|world, from, action, to| world.take_into(from, &action, to));
    for id in WITH_LASSOS {
        let is_settled =
            move |world: &System, state: &State| world.violated_terminally(state) & id.bit() == 0;
        let goal = Goal::AlwaysEventually(Box::new(is_settled));
        liveness = liveness.property(id.name(), goal);
    }
    run_liveness(world, &liveness, options)
}

/// Looks for a fair run that ends in a cycle throughout which the condition holds.
///
/// With `may_rest`, as for liveness properties, a run may also stay in a state in which only faults and consumers are enabled.
#[doc(hidden)]
#[inline(never)]
pub fn find_cycle(
    query: &QueryModel<System>,
    may_rest: bool,
    options: &Options,
) -> LivenessOutcome<QueryState<State>, Action> {
    let mut liveness = fairness::<QueryModel<System>>()
        .stepping(|query, from, action, to| query.step(from, &action, to));
    if !may_rest {
        let is_fetch = |action: &Action| matches!(action, Action::Consume(..));
        liveness = liveness
            .fair("any step", Strength::Weak, |_, _, _| true)
            .fair("a consumer fetches", Strength::Weak, move |_, _, action| {
                is_fetch(action)
            });
    }
    let is_false = |query: &QueryModel<System>, state: &QueryState<_>| !query.holds_on_cycle(state);
    let liveness = liveness.property("condition", Goal::AlwaysEventually(Box::new(is_false)));
    run_liveness(query, &liveness, options)
}

/// The protocol's fairness, without a property.
fn fairness<M: Model<Action = Action>>() -> Liveness<M> {
    let mut liveness = Liveness::new();
    for (index, class) in FAIR_CLASSES.iter().enumerate() {
        let strength = if class.strong {
            Strength::Strong
        } else {
            Strength::Weak
        };
        liveness = liveness.fair(class.name, strength, move |_: &M, _, action| {
            fair_class(action) == Some(index)
        });
    }
    liveness
}
