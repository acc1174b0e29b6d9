//! Wire-level tests of our state machines, which `conform --profile mutation` runs beside lockstep.
//!
//! They cover what the model omits: request versions, response formats, names, sizes and group membership.

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use fencepost::coordinator::Config;
use fencepost::types::TransactionVersion;
use serde::Serialize;

use super::cases::fencepost_only;
use super::error::SuiteError;
use super::managed_broker::{Configuration, ManagedBroker};
use super::result::{CaseResult, Report};
use super::runner::{Options, chosen, matching, run_cases};
use super::walk::Walks;
use super::{Case, Level};
use crate::suite::loopback::{Loopback, LoopbackConfig, Tamper};

/// One broker configuration and its cases.
#[derive(Clone, Debug)]
pub struct InProcessRun {
    /// The cluster's transaction version.
    pub transaction_version: TransactionVersion,
    /// The topology to simulate.
    pub configuration: Configuration,
    /// Cases of this level.
    pub level: Level,
    /// Patterns of their IDs; empty for the whole level.
    pub globs: &'static [&'static str],
    /// Whether to run the Fencepost-specific cases instead.
    pub ours: bool,
    /// Exchanges of random walks, which restart the broker now and then.
    pub walked: usize,
}

impl InProcessRun {
    /// The cases that it selects.
    #[doc(hidden)]
    pub fn cases(&self) -> Result<Vec<Case>, SuiteError> {
        let options = Options {
            globs: self.globs.iter().map(|it| (*it).to_owned()).collect(),
            level: Some(self.level),
            ..Options::default()
        };
        match self.ours {
            true => Ok(matching(fencepost_only::all(), &options.globs)),
            false => chosen(&options),
        }
    }
}

/// Tombstone batch sizes that fit one of the cases' IDs, or several.
const FOR_ONE: usize = 100;
const FOR_SEVERAL: usize = 300;
/// The seed of the first walk.
const SEED: u64 = 1;

const fn whole(transaction_version: TransactionVersion, level: Level) -> InProcessRun {
    InProcessRun {
        transaction_version,
        configuration: Configuration::OneNode,
        level,
        globs: &[],
        ours: false,
        walked: 0,
    }
}

/// `conform --profile mutation`: every case that needs no paused broker and no wait, and walks.
pub const MUTATION: [InProcessRun; 13] = [
    InProcessRun {
        ours: true,
        ..whole(TransactionVersion::V2, Level::Fault)
    },
    whole(TransactionVersion::V2, Level::Full),
    whole(TransactionVersion::V2, Level::Admin),
    whole(TransactionVersion::V2, Level::TwoPhase),
    InProcessRun {
        walked: 1200,
        ..whole(TransactionVersion::V2, Level::Fault)
    },
    InProcessRun {
        configuration: Configuration::TwoBrokers,
        globs: &["end"],
        ..whole(TransactionVersion::V2, Level::Fault)
    },
    InProcessRun {
        ours: true,
        ..whole(TransactionVersion::V1, Level::Fault)
    },
    InProcessRun {
        ours: true,
        globs: &["rights", "load", "disk"],
        ..whole(TransactionVersion::V0, Level::Fault)
    },
    whole(TransactionVersion::V1, Level::Full),
    whole(TransactionVersion::V1, Level::Admin),
    whole(TransactionVersion::V1, Level::TwoPhase),
    InProcessRun {
        walked: 1200,
        ..whole(TransactionVersion::V1, Level::Fault)
    },
    InProcessRun {
        configuration: Configuration::TwoBrokers,
        globs: &["end"],
        ..whole(TransactionVersion::V1, Level::Fault)
    },
];

/// What was found.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct InProcessReport {
    /// Cases and walks that passed.
    pub passed: usize,
    /// Cases that need what our broker does not have.
    pub skipped: usize,
    /// The number of responses checked.
    pub exchanges: usize,
    /// Cases that did not pass.
    pub bad: Vec<CaseResult>,
}

/// The Fencepost-specific cases use small limits, so that they reach them.
fn config(run: &InProcessRun) -> LoopbackConfig {
    let plain = LoopbackConfig::new(run.transaction_version);
    if !run.ours {
        return plain;
    }
    LoopbackConfig {
        coordinator: Config {
            transaction_log_partitions: 2,
            tombstone_batch_bytes: match run.transaction_version {
                TransactionVersion::V0 | TransactionVersion::V1 => FOR_ONE,
                TransactionVersion::V2 => FOR_SEVERAL,
            },
            expired_id_bytes: 0,
            ..Config::default()
        },
        producer_id_block: 20,
        ..plain
    }
}

/// Runs the Fencepost-specific cases on another broker, to check their expectations against Kafka. Skips those that need control
/// of the clock, disk or log.
///
/// # Errors
/// [`SuiteError`] if no case matches or no broker responds.
pub fn run_fencepost_only_cases(broker: &ManagedBroker) -> Result<Report, SuiteError> {
    let options = Options {
        level: Some(Level::Fault),
        judge: Some(broker.clone()),
        ..Options::default()
    };
    run_cases(
        broker.bootstrap(),
        fencepost_only::all(),
        &options,
        None,
        1,
        |_| {},
    )
}

/// Tests two brokers at a time, stopping at the first failure.
///
/// # Errors
/// [`SuiteError`] if no case matches or no port can be bound.
pub fn run_all_in_process(runs: &[InProcessRun]) -> Result<InProcessReport, SuiteError> {
    let next = AtomicUsize::new(0);
    let run_all = || {
        let mut found = Vec::new();
        while let Some(run) = runs.get(next.fetch_add(1, Relaxed)) {
            let result = run_in_process(run, Tamper::NONE);
            let passed = result.as_ref().is_ok_and(|report| !has_bad(report));
            found.push(result);
            if !passed {
                next.store(runs.len(), Relaxed);
            }
        }
        found
    };
    let found = std::thread::scope(|scope| {
        let beside = scope.spawn(run_all);
        let mut found = run_all();
        found.extend(beside.join().unwrap_or_else(|panic| resume_unwind(panic)));
        found
    });
    let mut report = InProcessReport::default();
    for result in found {
        let result = result?;
        report.passed += result.passed;
        report.skipped += result.skipped;
        report.exchanges += result.steps;
        let bad = result.cases.into_iter().filter(|it| it.verdict.is_bad());
        report.bad.extend(bad);
    }
    Ok(report)
}

fn has_bad(report: &Report) -> bool {
    report.cases.iter().any(|case| case.verdict.is_bad())
}

/// Tests one broker, optionally with an injected fault, stopping at the first failure.
///
/// # Errors
/// [`SuiteError`] if no case matches or no port can be bound.
pub fn run_in_process(run: &InProcessRun, tamper: Tamper) -> Result<Report, SuiteError> {
    let loopback = Loopback::start(LoopbackConfig {
        tamper,
        ..config(run)
    });
    let loopback = loopback.map_err(|error| SuiteError::NoBroker(error.to_string()))?;
    let broker = ManagedBroker::of_our_own(run.configuration, loopback);
    let options = Options {
        judge: Some(broker.clone()),
        timeout: Duration::from_secs(5),
        walks: Walks {
            steps: run.walked,
            seed: SEED,
            parallel: 1,
        },
        to_the_first: true,
        ..Options::default()
    };
    run_cases(broker.bootstrap(), run.cases()?, &options, None, 1, |_| {})
}
