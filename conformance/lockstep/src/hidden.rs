//! Explains hidden state: how production states that pair with the same model state differ.

use super::report::HiddenRow;
use super::{Counters, Edge, Lockstep};
use crate::actors::{Production, differing_parts};
use fencepost_spec::world::Action;
use std::collections::BTreeMap;

/// The number of model states sampled.
const LOOKED_AT: usize = 100;

/// The reasons, each with the number of model states that it was found in.
pub(super) fn reasons(
    lockstep: &Lockstep,
    mut pairs: Vec<(u32, u32)>,
    path: impl Fn(u32) -> Vec<Action>,
) -> Vec<HiddenRow> {
    // The search has already compared these steps.
    let lockstep = &lockstep.clone().only_properties();
    pairs.sort_unstable();
    let mut found: BTreeMap<String, u64> = BTreeMap::new();
    // Sample evenly across the run, to include what only happens late.
    let every = pairs.len().div_ceil(LOOKED_AT).max(1);
    for (first, second) in pairs.into_iter().step_by(every) {
        let (Some(first), Some(second)) = (
            replay(lockstep, path(first)),
            replay(lockstep, path(second)),
        ) else {
            continue;
        };
        for part in differing_parts(&first, &second) {
            *found.entry(part.to_owned()).or_default() += 1;
        }
    }
    let rows = found.into_iter();
    rows.map(|(what, count)| HiddenRow { what, count })
        .collect()
}

/// The production state of a pair.
fn replay(lockstep: &Lockstep, path: Vec<Action>) -> Option<Production> {
    let mut tally = Counters::default();
    let (mut state, began) = lockstep.start(&mut tally).ok()?;
    let mut production = began.production;
    for action in path {
        let after = lockstep.successor(&state, &action)?;
        let edge = lockstep.step(&state, &action, &after, &production, &mut tally);
        let Ok(Edge::Taken(next)) = edge else {
            return None;
        };
        (state, production) = (after, next.production);
    }
    Some(production)
}
