//! The single-step check of `fencepost prove` detects bugs at boundaries that no scenario starts from.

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
