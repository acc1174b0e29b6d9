//! Component checks: each drives one part of the implementation with random inputs, under an exact clock.
//!
//! A run with faults can only bound what a broker does. Here a reference model predicts it, so limits and deadlines are checked at
//! their boundaries. The checks are assertions, and the first that fails is the violation.

mod batches;
mod encodings;
mod group_rollback;
mod node;
mod producer;
mod quorum;
mod storage;

use fencepost_storage::Random;

use crate::cluster::Violation;
use crate::coverage::{Category, Coverage};
use crate::panics;

pub(crate) const PROPERTY: &str = "component-check";

type Check = fn(&mut Random);

const CHECKS: &[(&str, Check)] = &[
    ("admin responses", node::admin::check),
    ("authorization", node::authorization::check),
    ("classic group", node::classic_group::check),
    ("client state limit", node::limits::check_client_state),
    ("clock jumps", node::clock::check),
    ("cluster operations", quorum::check),
    ("compaction delays", storage::compaction::check),
    ("config changes", node::configs::check),
    ("config layers", node::layers::check),
    ("consumer group", node::consumer_group::check),
    ("counters at their limits", node::counters::check),
    ("damaged files", storage::corruption::check),
    ("damage after a crash", storage::damage::check),
    ("encodings", encodings::check),
    ("fetch limits", node::fetch::check),
    ("flush policy", storage::flush::check),
    ("group migration", node::migration::check),
    ("group rollback", group_rollback::check),
    ("log operations", storage::operations::check),
    ("maintenance schedule", storage::maintenance::check),
    ("mixed requests", node::mixed_requests::check),
    ("offset retention", node::offset_expiry::check),
    ("producer client", producer::check),
    ("record formats", node::records::check),
    ("request limits", node::limits::check_requests),
    ("snapshot transfer", storage::snapshot::check),
    ("timers in every state", node::timers::check),
    ("unequal disks", quorum::disks::check),
];

/// Consecutive seeds take the checks in turn.
pub(crate) fn check(seed: u64, coverage: &mut Coverage) -> Result<(), Violation> {
    let (name, check) = CHECKS[(seed % CHECKS.len() as u64) as usize];
    coverage.expect(
        Category::Behaviour,
        &Vec::from_iter(CHECKS.iter().map(|it| it.0)),
    );
    coverage.reach(Category::Behaviour, name);
    panics::caught(|| check(&mut Random::new(seed))).map_err(|message| Violation {
        property: PROPERTY,
        evidence: format!("{name}: {message}"),
    })
}
