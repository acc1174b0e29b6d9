//! Decides which searches a request needs, and which reductions are sound for it. Every command and the Explorer use these plans,
//! so that one question has one verdict. A plan lists what it cannot search, and its result must say so.

pub mod condition;
pub mod properties;

use crate::model::Target;
use fencepost_spec::properties::fair::FAIR_SCENARIOS;

/// Whether retriable errors are sent, so that a lack of progress is a cycle instead of a terminal state.
fn may_retry_for_ever(target: &Target) -> bool {
    target
        .entry()
        .is_some_and(|(entry, rules)| !entry.scenario(rules).blocking)
}

/// Whether it is one of the small scenarios that are always searched with retriable errors too.
fn is_small(target: &Target) -> bool {
    target.entry().is_some() && FAIR_SCENARIOS.contains(&target.scenario.name.as_str())
}

/// Whether the liveness properties are checked on fair cycles, besides in terminal states.
fn has_cycle_search(target: &Target) -> bool {
    is_small(target) || may_retry_for_ever(target)
}
