//! A suite that tests any broker's transactions, rule by rule.
//!
//! A [`Case`] has a stable ID, a level, a rule with its source, and steps. Each step is sent to the broker and to the
//! model, which is the oracle. [`run`] compares a broker with it, [`assess`] also judges each [`Guarantee`],
//! [`probe`] reports which levels it supports, and [`list`] lists the cases.
//!
//! Created resources have a random name prefix, and each case deletes its topics and aborts its open transactions. Every
//! wait has a timeout and every case its own thread, so no broker can hang the suite.

mod case;
mod error;
mod glob;
mod guarantees;
mod managed_broker;
#[doc(hidden)]
pub use fencepost_junit as junit;
mod cases;
mod context;
mod in_process;
mod known_failures;
mod leftovers;
mod listing;
pub mod loopback;
mod observation;
mod parallel;
mod prefix;
mod probe;
mod program;
mod report;
mod restart_command;
mod result;
mod run_case;
mod runner;
mod steps;
mod tour;
mod trace_replay;
mod versions;
mod walk;
mod watchdog;
mod workload;

pub use case::{Case, Level, Need, Requirement};
pub use context::Exchange;
pub use error::SuiteError;
pub use fencepost_client as wire;
pub use fencepost_harness::{Serve, kafka_server};
pub use guarantees::{Guarantee, GuaranteeResult, Status};
pub use in_process::{
    InProcessReport, InProcessRun, MUTATION, run_all_in_process, run_fencepost_only_cases,
    run_in_process,
};
pub use known_failures::{KnownFailures, UnreadableLine};
pub use listing::{CaseRow, Listing, UndrivenRow, list};
pub use managed_broker::{Configuration, ManagedBroker};
pub use probe::{
    LevelRow, Probe, Probed, lacks_transactions, no_transactions, probe, probe_on, probed,
};
pub use program::{assess_program, run_on_program};
pub use report::{Format, UnknownFormat};
pub use restart_command::RestartCommand;
pub use result::{Assessment, CaseResult, Report, Verdict};
pub use runner::{
    Options, assess, assessed_ids, other_levels, run, run_concurrently, run_on, selected_ids,
};
pub use tour::{Command, UNDRIVEN, Undriven, is_toured};
pub use trace_replay::{NotDrivable, plan, replay, replay_on};
pub use walk::Walks;
#[doc(hidden)]
pub use {leftovers::leftovers_at_exit, observation::Observation, trace_replay::observe_replay};

/// The fixed cases in order: handwritten ones, the tour, then those that pause or restart the broker.
#[must_use]
pub fn all() -> Vec<Case> {
    let mut cases = cases::all();
    cases.extend(tour::cases());
    cases.extend(cases::broker_faults::CASES);
    cases.extend(cases::restart::CASES);
    cases
}

/// The walk or workload that an ID names by its seed.
fn seeded(id: &str) -> Option<Case> {
    walk::named(id).or_else(|| workload::named(id))
}
