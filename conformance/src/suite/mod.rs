//! A suite that tests any broker's transactions, rule by rule.
//!
//! A [`Case`] has a stable id, a level, the rule and its source, and steps. Each step goes to the
//! broker and to the spec's own actors; what they allow is the oracle. [`run`] judges a broker,
//! [`probe`] says which levels can run on it, [`list`] prints what there is.
//!
//! Every name that a run creates begins with a random prefix; topics are deleted and open
//! transactions aborted at the end of each case. Every wait has an end, and a case runs on a thread
//! of its own, so that no answer of a broker can stop the suite.

mod case;
mod error;
mod glob;
mod judge;
pub mod kafka_server;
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
mod route;
mod runner;
mod serve;
mod silence;
mod stage;
mod table;
mod together;
mod tour;
mod traced;
mod versions;
mod walk;
pub mod wire;

pub use case::{Case, Level, Need, Requirement};
pub use error::SuiteError;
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
pub use serve::Serve;
pub use stage::Exchange;
pub use tour::{Command, UNDRIVEN, Undriven, is_toured};
pub use traced::{NotDrivable, plan, replay, replay_on};
pub use walk::Walks;

/// Every case that has a fixed place: those written by hand, the tour, then those that restart the
/// broker.
#[must_use]
pub fn all() -> Vec<Case> {
    let mut cases = table::all();
    cases.extend(tour::cases());
    cases.extend(table::judged::CASES);
    cases
}
