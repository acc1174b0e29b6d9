//! Counts a model's states without production, so that a report can say what share of them was compared.

use std::hash::Hash;

use crate::deviations::implemented_model;
use crate::extended::ExtendedLockstep;
use crate::fingerprint_map::FingerprintSet;
use fencepost_search::Fingerprint;
use fencepost_spec::offsets::catalogue as offsets;
use fencepost_spec::scenario::{Entry, RuleSet};
use stateright::Model;

/// The number of reachable states of a protocol scenario under Fencepost's [rules](crate::deviations()).
/// [`Run::model_states`](crate::Run::model_states) is lower if an exclusion ends a path.
pub fn reachable_states(entry: &Entry, rules: RuleSet) -> u64 {
    // A scenario with changed rules is interned for the life of the process, and so must its base be.
    let entry = Box::leak(Box::new(*entry));
    count_protocol(&ExtendedLockstep::new(implemented_model(entry, rules)))
}

pub(crate) fn count_protocol(lockstep: &ExtendedLockstep) -> u64 {
    count_by(&lockstep.model, |state, action| {
        lockstep.successor(state, &action)
    })
}

/// As [`reachable_states`], for the offsets model.
pub fn reachable_offsets_states(entry: &offsets::Entry, rules: RuleSet) -> u64 {
    count(&entry.group(rules, None))
}

pub(crate) fn count<M: Model<State: Hash>>(model: &M) -> u64 {
    count_by(model, |state, action| model.next_state(state, action))
}

fn count_by<M: Model<State: Hash>>(
    model: &M,
    take: impl Fn(&M::State, M::Action) -> Option<M::State>,
) -> u64 {
    let mut actions = Vec::new();
    let mut seen = FingerprintSet::default();
    let mut unexpanded = model.init_states();
    while let Some(state) = unexpanded.pop() {
        if seen.insert(Fingerprint::of(&state)) {
            model.actions(&state, &mut actions);
            unexpanded.extend(actions.drain(..).filter_map(|it| take(&state, it)));
        }
    }
    seen.len() as u64
}
