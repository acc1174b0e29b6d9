//! Explains hidden state: how production states that pair with the same model state differ.

use super::step_cache::{MachineIds, StepCache};
use crate::actors::differing_parts;
use crate::report::run::HiddenRow;
use std::collections::BTreeMap;

/// The number of model states sampled.
const LOOKED_AT: usize = 100;

/// The reasons, each with the number of model states that it was found in.
pub(crate) fn reasons(cache: &StepCache<'_>, pairs: &[[MachineIds; 2]]) -> Vec<HiddenRow> {
    let mut found: BTreeMap<String, u64> = BTreeMap::new();
    // Sample evenly across the run, to include what only happens late.
    let every = pairs.len().div_ceil(LOOKED_AT).max(1);
    for [first, second] in pairs.iter().step_by(every) {
        for part in differing_parts(&cache.production(first), &cache.production(second)) {
            *found.entry(part.to_owned()).or_default() += 1;
        }
    }
    let rows = found.into_iter();
    rows.map(|(what, count)| HiddenRow { what, count })
        .collect()
}
