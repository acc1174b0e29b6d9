//! What an application would observe after a violation.
//!
//! The spec decides whether a property is violated. These functions only find the records and responses that show it, so each tests
//! what its sentence claims. Each also marks those parts of the state for the drawing.

mod brokers;
mod consumers;
mod fetches;
mod history;
mod input;
mod lost_commits;
mod producers;
mod progress;

pub(crate) use history::Evidence;
pub use history::{Harm, History};

use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Invariant;
use fencepost_spec::system::{State, System};
use itertools::Itertools;

/// The harm in the protocol model, or in one that wraps it.
pub(crate) fn of_protocol(property: Id, run: &Evidence<'_>) -> Option<Harm> {
    match property {
        Id::S1 => fetches::skipped_record(run).or_else(|| lost_commits::lost_commit(run)),
        Id::S2 => consumers::aborted_read(run),
        Id::S3 => consumers::split_transaction(run),
        Id::S4 => consumers::foreign_marker(run),
        Id::S5 => producers::zombie_write(run),
        Id::S6 => consumers::duplicate(run)
            .or_else(|| input::processed_twice(run))
            .or_else(|| input::skipped(run))
            .or_else(|| fetches::unwanted_record(run)),
        Id::S7 => producers::wrong_error(run),
        Id::S8 => producers::reused_epoch(run),
        Id::S9 => brokers::memory_differs(run),
        Id::S10 => brokers::retracted_records(run),
        Id::S11 => brokers::premature_stable_offset(run),
        Id::S12 => brokers::changed_decision(run),
        Id::S13 => Some(brokers::two_phase_timeout(run)),
        Id::S14 => producers::reserved_epoch(run),
        Id::S15 => brokers::exception(run),
        Id::S16 => producers::contradicts_database(run),
        Id::S17 => input::unstable_offset(run),
        Id::S18 => producers::shared_epoch(run),
        Id::L1 => progress::hanging_transaction(run),
        Id::L2 => progress::stuck_coordinator(run),
        Id::L3 => progress::stuck_offset(run),
        Id::L4 => progress::stuck_producer(run),
        Id::L5 => fetches::stalled_consumer(run),
        Id::I1 | Id::I2 | Id::I3 | Id::I4 | Id::I5 | Id::I6 | Id::I7 | Id::I8 => None,
    }
}

/// Only its author knows what harm the violation of an invariant does, so this gives the values that make it false.
pub(crate) fn of_invariant(
    system: &System,
    invariant: &Invariant,
    run: &History<'_, State>,
) -> Harm {
    let [before, after] = run.violating_step();
    let reasons = system.reasons(invariant, before, after).iter().join("; ");
    Harm::new(match run.since {
        0 => format!("The invariant is false in the initial state: {reasons}."),
        step => format!("The invariant is false after step {step}: {reasons}."),
    })
}
