//! The shards model: every property holds, and every run ends. `fencepost mutants` checks its mutants.

use fencepost_search::Fingerprint;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet::{Tv1, Tv2};
use fencepost_spec_models::shards::{CATALOGUE, Shards, State};
use stateright::Model;
use std::collections::HashMap;

/// Returns the properties violated from `state` on. `visited` records whether a state is on the current path.
fn search(model: &Shards, state: &State, visited: &mut HashMap<Fingerprint, bool>) -> u32 {
    let key = Fingerprint::of(state);
    if let Some(is_on_path) = visited.get(&key) {
        // Liveness is checked only in terminal states, which would miss a livelock.
        assert!(!is_on_path, "a cycle through {:#?}", state.facts());
        return 0;
    }
    visited.insert(key, true);
    let successors = model.next_states(state);
    let mut violated = model.violated(state);
    if successors.is_empty() {
        violated |= model.violated_terminally(state);
    }
    for next in &successors {
        violated |= search(model, next, visited);
    }
    visited.insert(key, false);
    violated
}

#[test]
#[ignore = "long"]
fn every_property_holds_and_no_run_has_a_cycle() {
    let mut table = String::new();
    for entry in CATALOGUE {
        for rules in [Tv1, Tv2] {
            let (model, mut visited) = (Shards::new(entry, rules, None), HashMap::new());
            let violated = search(&model, &model.init_states()[0], &mut visited);
            let run = format!("{:<24}{}", entry.name, rules.name());
            assert_eq!(Vec::from_iter(Id::in_mask(violated)), [], "{run}");
            table += &format!("{run}{:>7} distinct\n", visited.len());
        }
    }
    insta::assert_snapshot!(table);
}
