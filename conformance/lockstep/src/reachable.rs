//! Counts a model's states without production, so that a report can say what share of them was compared.

use std::collections::HashSet;
use std::hash::Hash;

use crate::deviations::implemented_world;
use fencepost_search::Fingerprint;
use fencepost_spec::offsets::catalogue as offsets;
use fencepost_spec::scenario::{Entry, RuleSet};
use stateright::Model;

/// The number of reachable states of a protocol scenario under Fencepost's [rules](crate::deviations()).
/// [`Run::model_states`](crate::Run::model_states) is lower if an exclusion ends a path.
pub fn reachable_states(entry: &Entry, rules: RuleSet) -> u64 {
    count(&implemented_world(entry, rules))
}

/// As [`reachable_states`], for the offsets model.
pub fn reachable_offsets_states(entry: &offsets::Entry, rules: RuleSet) -> u64 {
    count(&entry.group(rules, None))
}

pub(crate) fn count<M: Model<State: Hash>>(model: &M) -> u64 {
    let mut seen = HashSet::new();
    let mut unexpanded = model.init_states();
    while let Some(state) = unexpanded.pop() {
        if seen.insert(Fingerprint::of(&state).bits()) {
            unexpanded.extend(model.next_states(&state));
        }
    }
    seen.len() as u64
}
