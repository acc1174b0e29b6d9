//! Counts a model's states without production, so that a report can say what share of them was compared.

use std::hash::Hash;

use super::fingerprint_map::FingerprintSet;
use crate::deviations::implemented_model;
use fencepost_search::Fingerprint;
use fencepost_spec::scenario::{Entry, RuleSet};

use stateright::Model;

/// The number of reachable states of a protocol scenario under Fencepost's [rules](crate::deviations()).
/// [`Run::model_states`](crate::Run::model_states) is lower if an exclusion ends a path.
pub fn reachable_states(entry: &Entry, rules: RuleSet) -> u64 {
    count(&implemented_model(entry, rules))
}

pub(crate) fn count<M: Model<State: Hash>>(model: &M) -> u64 {
    let mut actions = Vec::new();
    let mut seen = FingerprintSet::default();
    let mut unexpanded = model.init_states();
    while let Some(state) = unexpanded.pop() {
        if seen.insert(Fingerprint::of(&state)) {
            model.actions(&state, &mut actions);
            unexpanded.extend(
                actions
                    .drain(..)
                    .filter_map(|action| model.next_state(&state, action)),
            );
        }
    }
    seen.len() as u64
}
