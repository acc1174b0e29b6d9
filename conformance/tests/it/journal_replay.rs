//! The real handlers agree with the connections model and the rules for admission, and differ from each of the model's mutants.
//! These are small samples of what `fencepost conform` runs.

use fencepost_conformance::journal_replay::{
    check_admission, replay_connections, replay_connections_model,
};
use fencepost_spec_models::connections::{CATALOGUE, Connections, Entry, MUTANTS};

#[test]
fn the_handlers_agree_with_every_connections_scenario() {
    for entry in CATALOGUE {
        let replay = replay_connections(entry, 5);
        assert_eq!(replay.divergence, None, "{}", entry.name);
        assert_eq!(replay.paths, 5, "{}", entry.name);
    }
}

#[test]
fn a_sample_takes_every_kind_of_step() {
    let entry = Entry::find("connections-overtake").expect("a built-in scenario");
    let replay = replay_connections(entry, 40);
    assert_eq!(replay.divergence, None);
    assert!(
        !replay.is_complete() && replay.step_kinds > 50,
        "{replay:?}"
    );
    assert_eq!(replay.step_kinds, replay.reachable_step_kinds);
}

#[test]
fn the_handlers_diverge_from_each_mutant_of_the_connections_model() {
    for mutant in MUTANTS {
        let entry = Entry::find(mutant.scenario).expect("a built-in scenario");
        let replay = replay_connections_model(&Connections::new(entry, Some(mutant)), 60);
        assert!(replay.divergence.is_some(), "{}", mutant.id);
    }
}

#[test]
fn the_handlers_admit_what_the_documented_rules_admit() {
    let result = check_admission(11);
    assert_eq!(result.divergence, None);
    assert!(result.rejected > 100 && result.retries > 100, "{result:?}");
}
