//! Liveness checking by fair-cycle detection.

use fencepost_search::{Goal, Liveness, LivenessOutcome, Options, Strength, run_liveness};
use fencepost_spec::properties::fair::{FAIR_CLASSES, fair_class};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::query::{QueryModel, QueryState};
use stateright::Model;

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
    let mut liveness = fairness(|_: &QueryModel<System>, action| fair_class(action))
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
    let options = Options {
        stop_at_first: true,
        ..options.clone()
    };
    run_liveness(query, &liveness, &options)
}

/// The protocol's fairness, without a property. `class_of` gives the [`fair_class`] of an action.
pub(crate) fn fairness<M: Model>(
    class_of: impl Fn(&M, &M::Action) -> Option<usize> + Send + Sync + 'static,
) -> Liveness<M> {
    let classes = FAIR_CLASSES.iter().map(|class| {
        let strength = if class.strong {
            Strength::Strong
        } else {
            Strength::Weak
        };
        (class.name.to_owned(), strength)
    });
    Liveness::new().fair_each(classes, move |model, _, action| class_of(model, action))
}
