//! A run without faults, which shows the application's requests, output and speed.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::time::Duration;

use fencepost::types::IsolationLevel;
use fencepost_conformance::recording::PartitionId;
use itertools::Itertools;
use tempfile::TempDir;

use crate::compare::{Difference, identify};
use crate::config::{Config, Setup};
use crate::error::{Error, Result};
use crate::fault::Step;
use crate::instances;
use crate::report::{Run, Status};
use crate::session::{Session, Timeouts};
use crate::trace::Trace;
use crate::violation::{ViolationKind, diagnose, usual_fix};

/// An application that exits this often without a commit is not going to make one.
const MAX_EXITS: u32 = 5;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Input {
    InWaves,
    /// Shifts the transaction boundaries, which exposes output that depends on them.
    AtOnce,
}

#[derive(Debug)]
pub(crate) struct Baseline {
    pub(crate) output: Vec<String>,
    pub(crate) trace: Trace,
    /// The longest wait for a commit.
    pub(crate) gap: Duration,
    /// Whether output may still arrive after the offsets of its input.
    pub(crate) output_may_trail: bool,
    lag: BTreeMap<PartitionId, usize>,
    output_before_restart: Vec<String>,
    directory: TempDir,
}

impl Baseline {
    pub(crate) fn run(setup: Setup<'_>, input: Input) -> Result<Self> {
        let (config, directory) = (setup.config, setup.directory()?);
        let timeouts = Timeouts {
            stall: config.stall_timeout,
            ..Timeouts::for_gap(Duration::ZERO)
        };
        let mut session = Session::new(setup, timeouts, directory.path())?;
        while input == Input::AtOnce && session.cluster.waves_left() > 0 {
            session.cluster.feed()?;
        }
        session.run_until(is_over)?;
        if !session.is_caught_up()
            && session.trace.last_output.is_some()
            && !ignores_partitions(&session)
        {
            // Shows whether the uncommitted input has been processed already.
            for instance in session.instances.running() {
                session.kill(instance, "is killed: it does not commit all input")?;
            }
            session.progress.reset_timer();
            session.run_until(is_over)?;
        }
        while session.is_caught_up() && !session.is_stalled() && awaits_output(&mut session)? {
            let quiet = session.progress.since.elapsed() + session.timeouts.idle;
            session.run_until(|it| it.is_settled(quiet) || it.is_stalled())?;
        }
        let output = identify(&session.finish()?, &config.comparison)?;
        let Session {
            trace,
            progress,
            output_before_restart,
            ..
        } = session;
        Ok(Self {
            output,
            gap: progress.longest_gap,
            output_may_trail: trace.has_plain_output
                || trace.steps.contains(&Step::OffsetCommit)
                || trace.last_output > Some(progress.since),
            trace,
            lag: progress.lag,
            output_before_restart: identify(&output_before_restart, &config.comparison)?,
            directory,
        })
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.lag.is_empty() && !self.output.is_empty()
    }

    pub(crate) fn consumes_only_partition_0(&self, config: &Config) -> bool {
        let fetched = self.trace.fetched.iter().filter(|it| it.0 == config.input);
        !self.lag.is_empty() && fetched.map(|it| it.1).eq([0])
    }

    /// Explains a baseline that is incomplete or differs from `other`: a violation if a mere restart repeated output.
    pub(crate) fn into_failure(self, other: Option<&Self>, config: &Config) -> Result<Run> {
        let before = &self.output_before_restart;
        let duplicated = Difference::between(before, &self.output).duplicated;
        // Equal records prove nothing if the application also writes them without a restart.
        let is_distinct = |records: &[String]| records.len() > 1 && records.iter().all_unique();
        let is_repeated = match other {
            Some(other) => {
                is_distinct(&other.output) && before.iter().all(|it| duplicated.contains(it))
            }
            None => {
                self.trace.consumed.len() == 1
                    && config.records.iter().map(|it| &it.value).all_unique()
            }
        };
        if duplicated.is_empty() || !is_distinct(before) || !is_repeated {
            let problem = other.map_or_else(
                || self.problem(config),
                |it| nondeterminism(&self.output, &it.output),
            );
            let log = instances::log(&self.directory.keep(), 1);
            return Err(Error::Setup(format!(
                "{problem}\nThe application's log is {}{}",
                log.display(),
                tail(&log)?
            )));
        }
        let difference = Difference {
            duplicated,
            ..Difference::default()
        };
        Ok(Run {
            violations: diagnose(difference, None, &self.trace, false),
            fix: Some(usual_fix(ViolationKind::DuplicateOutput, None, &self.trace)),
            events: self.trace.events,
            directory: Some(self.directory.keep()),
            ..Run::new(None, Status::Failed, None)
        })
    }

    fn problem(
        &self,
        Config {
            input,
            outputs,
            group,
            ..
        }: &Config,
    ) -> String {
        let trace = &self.trace;
        let fetched = trace.fetched.iter().map(|it| &it.0).dedup().collect_vec();
        let groups = trace
            .consumed
            .keys()
            .filter(|it| *it != group)
            .collect_vec();
        let problem = if !trace.has_connected {
            "did not connect; it must use KAFKA_BOOTSTRAP_SERVERS or {bootstrap}, without TLS"
                .to_owned()
        } else if !fetched.contains(&input) {
            format!("did not consume {input:?}; it consumed {fetched:?}")
        } else if self.lag.is_empty() {
            format!(
                "committed no output to {outputs:?}; it produced to {:?}",
                Vec::from_iter(&trace.produced)
            )
        } else if !groups.is_empty() {
            format!("did not commit its input as group {group:?}; it used {groups:?}")
        } else {
            let lag = self
                .lag
                .iter()
                .map(|((topic, partition), count)| format!("{count} in {topic}-{partition}"));
            format!(
                "left records uncommitted: {}. It needs auto.offset.reset=earliest and input that it can parse (--records-from), \
                 and must also commit the records that it filters out",
                lag.format(", ")
            )
        };
        let exit = trace
            .exit_status
            .map(|it| format!(" It exited ({it})."))
            .unwrap_or_default();
        format!("without faults, the application {problem}.{exit}")
    }
}

fn is_over(session: &Session<'_>) -> bool {
    let progress = &session.progress;
    if session.is_caught_up() {
        return session.is_settled(progress.longest_gap.max(Duration::from_secs(1)))
            || session.is_stalled();
    }
    // Committing the last offset instead of the next is common, and not worth the full timeout.
    let is_off_by_one = progress.committed > 0
        && progress.lag.values().all(|it| *it == 1)
        && progress.since.elapsed() > Timeouts::for_gap(progress.longest_gap).stall;
    is_off_by_one
        || session.is_stalled()
        || progress.exits >= MAX_EXITS
        || ignores_partitions(session)
}

/// Whether the application has committed all input of the partitions that it assigns itself, and has not fetched the others.
fn ignores_partitions(session: &Session<'_>) -> bool {
    let (progress, trace) = (&session.progress, &session.trace);
    !trace.has_joined
        && progress.committed > 0
        && session.cluster.waves_left() == 0
        && progress.lag.keys().all(|it| !trace.fetched.contains(it))
}

fn awaits_output(session: &mut Session<'_>) -> Result<bool> {
    let is_early =
        session.progress.since.elapsed() < Timeouts::for_gap(session.progress.longest_gap).stall;
    let is_empty = session
        .cluster
        .output(IsolationLevel::ReadCommitted)?
        .is_empty();
    Ok(is_early && (is_empty || session.cluster.has_open_transaction()?))
}

pub(crate) fn nondeterminism(first: &[String], second: &[String]) -> String {
    let Difference {
        lost,
        duplicated,
        unexpected,
    } = Difference::between(first, second);
    let examples = [
        ("first", lost.first()),
        ("second", unexpected.first().or(duplicated.first())),
    ];
    let examples = examples
        .into_iter()
        .filter_map(|(run, record)| Some(format!("\n  extra in the {run}: {:.200}", record?)));
    format!(
        "two runs without faults have different output ({} and {} records){}\n\
         Ignore timestamps and random IDs with --compare or --compare-with, and keep local state under {{dir}}.\n\
         If the order across partitions matters, pass --partitions 1.",
        first.len(),
        second.len(),
        examples.format("")
    )
}

/// The last lines of a log, without control characters.
fn tail(log: &Path) -> io::Result<String> {
    let (mut file, mut bytes) = (File::open(log)?, Vec::new());
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(1000)))?;
    file.read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok(text
        .lines()
        .tail(8)
        .map(|it| format!("\n  | {}", it.replace(char::is_control, " ")))
        .collect())
}
