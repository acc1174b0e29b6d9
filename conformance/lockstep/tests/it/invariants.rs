//! A scenario's own invariants are checked on production, like the built-in properties.

use fencepost_lockstep::{Options, Run, run_case, run_case_uncached};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::named;

/// One that holds and one that is violated: of a state, of a step, and of the messages, which need every response.
const INVARIANTS: &str = "\
    invariant: a: p0 LSO <= HW;\
    invariant: b: p0 log end < 2;\
    invariant: c: p0 HW >= HW before;\
    invariant: d: id 0 epoch = epoch before;\
    invariant: e: every m in messages: m WriteTxnMarkers implies m epoch <= id 0 epoch;\
    invariant: f: no m in messages: m WriteTxnMarkers";

fn assert_violates_every_other(run: &Run) {
    assert_eq!(run.divergence, None);
    assert!(run.complete);
    assert_eq!(run.properties.violated, ["I2", "I4", "I6"]);
}

#[test]
fn a_violated_invariant_fails_a_run_unless_the_scenario_declares_it() {
    let text = format!("P: send p0;faults: timer 1, resent-request 1;{INVARIANTS}");
    let entry = named(&text).expect("a scenario");
    for search in [run_case, run_case_uncached] {
        let run = search(&entry, RuleSet::Tv2, Options::default());
        assert_violates_every_other(&run);
        assert!(!run.is_ok());
    }
    let declared = named(&format!("{text};breaks: tv2 b d f")).expect("a scenario");
    let run = run_case(&declared, RuleSet::Tv2, Options::default());
    assert_violates_every_other(&run);
    assert!(run.is_ok());
}

#[test]
fn the_history_of_an_invariant_is_no_difference_between_the_sides() {
    let text = "P: send p0;faults: timer 1;answers: at once;\
        invariant: a: id 0 CompleteCommit implies ever id 0 PrepareCommit and EndTxn returns NONE;\
        invariant: b: id 0 CompleteAbort implies timer happened";
    let run = run_case(
        &named(text).expect("a scenario"),
        RuleSet::Tv2,
        Options::default(),
    );
    assert_eq!(run.divergence, None);
    assert_eq!(run.properties.violated, ["I2"]);
}
