//! Finds the smallest fault budgets under which properties are violated.

use crate::instrumented::{Instrumented, search_unrecorded};
use fencepost_search::{Checks, Options, Reason, TooManyProperties};
use fencepost_spec::properties::Id;
use fencepost_spec::system::{Budgets, NAMES, State, System};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

type MinimalFaults = (Vec<(Id, Budgets)>, Option<Reason>);

/// Each property of the bit mask `wanted`, with every minimal combination of injected faults that violates it, fewest faults first;
/// and why the search stopped early, if it did.
///
/// # Errors
/// Never: the model has too few properties for [`TooManyProperties`].
#[doc(hidden)]
pub fn minimal_faults(
    world: &System,
    wanted: u32,
    options: &Options,
) -> Result<MinimalFaults, TooManyProperties> {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let recording = |violated: fn(&System, &State) -> u32| {
        let seen = Arc::clone(&seen);
        move |model: &Instrumented, state: &State| {
            let world = &model.world;
            for id in Id::in_mask(violated(world, state) & wanted) {
                let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
                seen.insert((id, world.scenario.budgets.spent(*state.world.budgets)));
            }
            0
        }
    };
    let checks = Checks::new(
        NAMES.iter().copied(),
        recording(System::violated),
        recording(System::violated_terminally),
    )?;
    let incomplete = search_unrecorded(world, checks, options).incomplete;
    let seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
    let is_minimal = |(id, faults): &(Id, Budgets)| {
        let is_within = |other: &Budgets| other.faults().all(|(fault, n)| n <= faults.left(fault));
        let mut others = seen.iter().filter(|it| it.0 == *id && it.1 != *faults);
        !others.any(|it| is_within(&it.1))
    };
    let mut minimal: Vec<(Id, Budgets)> = Vec::new();
    for (id, faults) in seen.iter().copied().filter(is_minimal) {
        let at = minimal.partition_point(|(_, other)| other.total() <= faults.total());
        minimal.insert(at, (id, faults));
    }
    Ok((minimal, incomplete))
}
