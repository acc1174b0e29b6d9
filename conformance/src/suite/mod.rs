//! A suite that tests any broker's transactions, rule by rule.
//!
//! A [`Case`] has a stable ID, a level, a rule with its source, and steps. Each step is sent to the broker and to the
//! model, which is the oracle. [`run`] tests a broker, [`probe`] reports which levels it supports, and [`list`] lists the
//! cases.
//!
//! Created resources have a random name prefix, and each case deletes its topics and aborts its open transactions. Every
//! wait has a timeout and every case its own thread, so no broker can hang the suite.

mod case;
mod error;
mod glob;
mod judge;
#[doc(hidden)]
pub use fencepost_junit as junit;
mod context;
mod known_failures;
mod listing;
pub mod loopback;
mod our_own;
mod played;
mod prefix;
mod probe;
mod program;
mod report;
mod result;
mod runner;
mod silence;
mod steps;
mod table;
mod together;
mod tour;
mod traced;
mod versions;
mod walk;

pub use case::{Case, Level, Need, Requirement};
pub use context::Exchange;
pub use error::SuiteError;
pub use fencepost_harness::{Serve, kafka_server};
pub use fencepost_wire as wire;
pub use judge::{Configuration, Judge};
pub use known_failures::{KnownFailures, UnreadableLine};
pub use listing::{CaseRow, Listing, UndrivenRow, list};
pub use our_own::{MUTATION, OwnReport, OwnRun, ask_our_own, judge_as_our_own, judge_our_own};
pub use probe::{
    LevelRow, Probe, Probed, lacks_transactions, no_transactions, probe, probe_on, probed,
};
pub use program::judge_program;
pub use report::{Format, UnknownFormat};
pub use result::{CaseResult, Report, Verdict};
pub use runner::{Options, other_levels, run, run_on, run_together, selected_ids};
pub use tour::{Command, UNDRIVEN, Undriven, is_toured};
pub use traced::{NotDrivable, plan, replay, replay_on};
pub use walk::Walks;

/// The fixed cases in order: handwritten ones, the tour, then those that restart the broker.
#[must_use]
pub fn all() -> Vec<Case> {
    let mut cases = table::all();
    cases.extend(tour::cases());
    cases.extend(table::judged::CASES);
    cases
}
