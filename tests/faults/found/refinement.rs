//! The single-step checks of `fencepost prove` and `fencepost conform` detect bugs that no scenario reaches.

use fencepost::fault::{self, Fault};
use fencepost_refinement::equivalence::{Actor, Part, parts};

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
    let mut wrong = Vec::new();
    for bug in Fault::INDUCTION.iter().copied().map(Some).chain([None]) {
        fault::set(bug);
        let mut parts = parts()
            .into_iter()
            .filter(|it| it.actor() == Actor::Coordinator);
        let difference = parts.find_map(|part| part.check().difference);
        println!("{bug:?}: {difference:#?}");
        if difference.is_some() != bug.is_some() {
            wrong.push(bug);
        }
    }
    // It changes no response: a decided transaction stays pending until its completion, so an earlier guard rejects the request.
    assert_eq!(wrong, [Some(Fault::DecidedTakeoverRejectsNextEpoch)]);
}

#[test]
fn bugs_that_need_wide_inputs_break_the_equivalence_of_an_actor() {
    // The induction and the sweep take longest, and the test above runs them.
    let parts = Vec::from_iter(parts().into_iter().filter(Part::is_bounded));
    let mut wrong = Vec::new();
    for bug in Fault::ACTORS.iter().copied().map(Some).chain([None]) {
        fault::set(bug);
        // The reduced parts are a subset of the default ones, and find most bugs sooner.
        let reduced = parts.iter().cloned().map(Part::reduced);
        let mut all = reduced.chain(parts.iter().cloned());
        let difference = all.find_map(|part| part.check().difference);
        println!("{bug:?}: {difference:#?}");
        if difference.is_some() != bug.is_some() {
            wrong.push(bug);
        }
    }
    assert_eq!(wrong, []);
}
