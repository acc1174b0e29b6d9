//! The partition and the group coordinator agree with the model's, and the comparison fails if one rule of the model changes.
//!
//! These tests use reduced bounds. `fencepost conform` runs the full ones, and `tests/faults/actors.txt` has bugs of the implementation
//! for them.

use fencepost_refinement::equivalence::{Actor, Difference, Part, Summary, parts};
use fencepost_spec::rules::Setting;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn reduced(actor: Actor) -> impl Iterator<Item = Part> {
    let parts = parts().into_iter().filter(Part::is_bounded);
    parts
        .filter(move |part| part.actor() == actor)
        .map(Part::reduced)
}

fn difference_with(actor: Actor, rule: &str) -> Difference {
    let setting = Setting::read(rule).expect("a rule of the model");
    let mut changed = reduced(actor).map(|part| part.with_model_rule(&setting));
    let difference = changed.find_map(|part| part.check().difference);
    difference.unwrap_or_else(|| panic!("{rule} makes no difference"))
}

#[test]
fn every_actor_agrees_with_the_model() {
    for actor in Actor::ALL {
        let summary = Summary::from_iter(reduced(actor).map(|part| part.check()));
        assert!(summary.difference.is_none(), "{:#?}", summary.difference);
        assert!(
            summary.states > 0 && summary.steps > summary.states,
            "{summary:?}"
        );
    }
}

#[test]
fn a_reused_sequence_is_compared() {
    let found = difference_with(Actor::Partition, "repair.reused_sequence_is_rejected=off");
    assert_eq!(found.steps.len(), 4, "{found:#?}");
    assert_eq!(
        found.differences,
        [
            "the messages, in the model: Produce response NONE for 0/1 sequence 0",
            "the messages, in the implementation: Produce response OUT_OF_ORDER_SEQUENCE_NUMBER for 0/1 sequence 0"
        ]
    );
}

#[test]
fn a_random_sequence_shrinks_to_the_batches_that_a_snapshot_loses() {
    let found = difference_with(Actor::Partition, "repair.snapshot_keeps_batches=off");
    assert!(found.steps.len() <= 10, "{found:#?}");
    assert!(
        found
            .steps
            .iter()
            .any(|step| step == "a producer snapshot is written")
    );
    assert!(
        found.differences[0].starts_with("the producer state"),
        "{found:#?}"
    );
}

#[test]
fn the_bound_of_a_fetch_is_compared() {
    let found = difference_with(Actor::Partition, "fetch.bound_by_lso=off");
    assert_eq!(
        found.differences[0],
        "a read_committed consumer fetches from offset 0 with a limit of 0 bytes"
    );
}

#[test]
fn the_order_of_a_plain_and_a_transactional_commit_is_compared() {
    let found = difference_with(Actor::Group, "group.offsets_in_log_order=off");
    assert!(
        found
            .steps
            .iter()
            .any(|step| step.starts_with("OffsetCommit")),
        "{found:#?}"
    );
    assert!(
        found.differences[0].starts_with("the offsets"),
        "{found:#?}"
    );
}

#[test]
fn a_pending_offset_is_compared_in_offset_fetch() {
    let found = difference_with(Actor::Group, "group.fetch_waits_for_staged=off");
    assert_eq!(
        found.differences[0],
        "OffsetFetch for group [a-0] with require_stable"
    );
    assert!(found.differences[2].contains("a-0 UNSTABLE_OFFSET_COMMIT"));
}
