//! Finds the smallest fault budgets under which properties are violated.

use crate::search;
use fencepost_search::{Checks, Options, Reason, TooManyProperties};
use fencepost_spec::fault::Budgets;
use fencepost_spec::properties::{self, Id};
use fencepost_spec::world::{State, World};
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
    world: &World,
    wanted: u32,
    options: &Options,
) -> Result<MinimalFaults, TooManyProperties> {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let recording = |violated: fn(&World, &State) -> u32| {
        let seen = Arc::clone(&seen);
        move |world: &World, state: &State| {
            for id in Id::in_mask(violated(world, state) & wanted) {
                let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
                seen.insert((id, injected(world, state)));
            }
            0
        }
    };
    let checks = Checks::new(
        properties::NAMES.iter().copied(),
        recording(properties::violated),
        recording(properties::violated_terminally),
    )?
    .packing(State::encode_all, State::decode_all)
    .stepping(|world, from, action, to| world.take_into(from, &action, to, |_| ()));
    let incomplete = search(world, &checks, options).incomplete;
    let seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
    let is_minimal = |(id, faults): &(Id, Budgets)| {
        let is_within = |other: &Budgets| other.iter().all(|(fault, n)| n <= faults.left(fault));
        let mut others = seen.iter().filter(|it| it.0 == *id && it.1 != *faults);
        !others.any(|it| is_within(&it.1))
    };
    let mut minimal = Vec::from_iter(seen.iter().copied().filter(is_minimal));
    minimal.sort_by_key(|(_, faults)| faults.iter().map(|(_, n)| u32::from(n)).sum::<u32>());
    Ok((minimal, incomplete))
}

fn injected(world: &World, state: &State) -> Budgets {
    let budgets = world.scenario.budgets.iter();
    budgets.fold(Budgets::default(), |all, (fault, budget)| {
        all.with(fault, budget - state.budgets.left(fault))
    })
}
