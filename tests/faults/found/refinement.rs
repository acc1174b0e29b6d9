//! The single-step checks of `fencepost prove` and `fencepost conform` detect bugs that no scenario reaches.

use fencepost::fault::{self, Fault};

#[test]
fn boundary_bugs_do_not_refine_the_proved_protocol() {
    for bug in Fault::BOUNDARIES.iter().copied().map(Some).chain([None]) {
        fault::set(bug);
        let mut results = fencepost_refinement::check().into_iter();
        let failure = results.find_map(|it| it.failure);
        println!("{bug:?}: {failure:?}");
        assert_eq!(failure.is_some(), bug.is_some(), "{bug:?}");
    }
}

#[test]
fn coordinator_bugs_outside_every_scenario_break_the_equivalence() {
    for bug in Fault::INDUCTION.iter().copied().map(Some).chain([None]) {
        fault::set(bug);
        let parts = fencepost_refinement::equivalence::parts();
        let difference = parts.iter().find_map(|part| part.check().difference);
        println!("{bug:?}: {difference:#?}");
        assert_eq!(difference.is_some(), bug.is_some(), "{bug:?}");
    }
}
