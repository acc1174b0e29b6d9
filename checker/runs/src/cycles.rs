//! Liveness checking by fair-cycle detection.

use fencepost_search::{Goal, Liveness, LivenessOutcome, Options, Strength, run_liveness};
use fencepost_spec::properties::fair::{FAIR_CLASSES, ON_CYCLES, fair_class, settled};
use fencepost_spec::world::{Action, State, World};

/// Looks for a fair run of the world that violates each liveness property.
#[inline(never)]
pub fn cycles(world: &World, options: &Options) -> LivenessOutcome<State, Action> {
    run_liveness(world, &liveness(), options)
}

/// Every liveness property under the protocol's fairness.
fn liveness() -> Liveness<World> {
    let mut liveness = Liveness::new();
    for (index, class) in FAIR_CLASSES.iter().enumerate() {
        let strength = if class.strong {
            Strength::Strong
        } else {
            Strength::Weak
        };
        liveness = liveness.fair(class.name, strength, move |_: &World, _, action| {
            fair_class(action) == Some(index)
        });
    }
    for id in ON_CYCLES {
        let goal = Goal::AlwaysEventually(Box::new(move |w: &World, s: &State| settled(w, s, id)));
        liveness = liveness.property(id.name(), goal);
    }
    liveness
}
