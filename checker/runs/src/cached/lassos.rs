//! The search for fair cycles, with cached steps.

use super::Cached;
use super::indexed::Indexed;
use crate::cycles::fairness;
use crate::instrumented::Instrumented;
use fencepost_search::{Goal, LivenessOutcome, Options, run_liveness};
use fencepost_spec::properties::WITH_LASSOS;
use fencepost_spec::properties::fair::fair_class;
use fencepost_spec::system::{Action, State, System};

/// Looks for a fair run that violates each liveness property, or the liveness clause of S1.
pub(crate) fn lassos(world: &System, options: &Options) -> LivenessOutcome<State, Action> {
    let model = Instrumented::new(world.clone());
    let cached = Cached::new(&model);
    let mut liveness = fairness(|it: &Cached<'_>, action| fair_class(&it.thread().action(*action)))
        .stepping(|it, from, action, to| it.thread().step(it.model, from, action, to));
    // The search numbers the properties by their position.
    let mut stop_when = 0;
    for (at, id) in WITH_LASSOS.into_iter().enumerate() {
        let is_settled = move |it: &Cached<'_>, state: &Indexed| {
            it.thread().violated_terminally(&it.model.world, &state.ids) & id.bit() == 0
        };
        liveness = liveness.property(id.name(), Goal::AlwaysEventually(Box::new(is_settled)));
        if options.stop_when & u64::from(id.bit()) != 0 {
            stop_when |= 1 << at;
        }
    }
    let options = Options {
        stop_when,
        ..options.clone()
    };
    run_liveness(&cached, &liveness, &options).map_traces(|trace| cached.decode(trace))
}
