//! The consumer group, which members with other transactional IDs share. `partition` appends and applies offset commits.

use super::state::*;
use super::version::Version;
use crate::logic::{Action, TRUE};

pub(super) fn actions(version: Version) -> Vec<Action> {
    vec![
        fetch_offset(version),
        other_fetch(),
        other_append(),
        other_commit(),
    ]
}

fn fetch_offset(version: Version) -> Action {
    let description = "the member that owns the input fetches the committed offset";
    let is_stable = !is_pending_offset(ANY_R) & !other_pending();
    Action::new("fetch_offset", &[T], description)
        .require(begun(T))
        // A fetch during the commit would hide that the member has lost the input partition since it read.
        .assume(
            "rewind",
            continues(instance(T)).implies(!version.flushed(T)),
        )
        .assume("one-owner", !other_position())
        .assume("stable-offsets", is_stable)
        .set(position(T, group_offset()), TRUE)
}

fn other_fetch() -> Action {
    let description = "a member with another transactional ID fetches the committed offset";
    Action::new("other_fetch", &[], description)
        .assume("one-owner", !position(ANY_T, ANY_O))
        .assume("stable-offsets", !is_pending_offset(ANY_R))
        .set(other_position(), TRUE)
}

fn other_append() -> Action {
    Action::new("other_append", &[], "that member's offset becomes pending")
        .assume("generation", other_position())
        .set(other_pending(), TRUE)
}

fn other_commit() -> Action {
    let description = "the committed offset changes without a marker of this transactional ID";
    Action::new("other_commit", &[O], description)
        .assume("offset-retention", other_pending())
        .set(group_offset(), O)
}
