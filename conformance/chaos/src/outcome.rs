//! The results of one run, and how those of two runs differ.

use std::fs;
use std::path::Path;
use std::process::ExitStatus;

use itertools::Itertools;
use tempfile::TempDir;

use crate::compare::Difference;
use crate::error::{Error, Result};
use crate::files;
use crate::hook::Finished;
use crate::progress::Progress;
use crate::trace::Trace;
use crate::violation::{Violation, ViolationKind};

#[derive(Debug)]
pub(crate) struct Outcome {
    /// The compared part of each committed record.
    pub(crate) output: Vec<String>,
    pub(crate) verification: Option<Verification>,
}

/// The result of `--verify`.
#[derive(Debug)]
pub(crate) struct Verification {
    status: ExitStatus,
    stdout: Vec<String>,
    stderr: Vec<String>,
}

/// A run that has ended.
#[derive(Debug)]
pub(crate) struct Observation {
    pub(crate) outcome: Outcome,
    pub(crate) trace: Trace,
    pub(crate) progress: Progress,
    /// The committed output when an instance first ended with any.
    pub(crate) output_before_restart: Vec<String>,
    /// The output topics in which the comparison cannot tell records apart. Only the first run looks for them.
    pub(crate) uniform_topics: Vec<String>,
    /// The requests that the broker does not support.
    pub(crate) unsupported: Vec<String>,
    pub(crate) directory: TempDir,
}

impl Verification {
    pub(crate) fn of(command: Finished, state: &Path) -> Result<Self> {
        // The shell reports these for a command that it cannot run, or that a signal has ended.
        let command = match command.status.code() {
            None | Some(126 | 127 | 129..=159) => command.require_success()?,
            Some(_) => command,
        };
        let (stdout, state) = (fs::read(&command.stdout)?, state.display().to_string());
        let line = |bytes: &[u8]| match str::from_utf8(bytes) {
            Ok(text) => files::printable(&text.replace(&state, "{dir}")),
            Err(_) => bytes.escape_ascii().to_string(),
        };
        let lines = stdout.split(|it| *it == b'\n').filter(|it| !it.is_empty());
        Ok(Self {
            status: command.status,
            stdout: lines.map(line).collect(),
            stderr: files::tail(&command.stderr, 6)?,
        })
    }
}

impl Outcome {
    /// The failure of `--verify`, with what it printed.
    pub(crate) fn failure(&self) -> Option<Violation> {
        let failed = self
            .verification
            .as_ref()
            .filter(|it| !it.status.success())?;
        let message = format!("--verify failed ({})", failed.status);
        Some(Violation {
            records: [failed.stderr.as_slice(), &failed.stdout].concat(),
            ..Violation::new(ViolationKind::ExternalEffect, message)
        })
    }

    /// How the result of `--verify` differs from the expected one.
    pub(crate) fn wrong_effects(&self, expected: &Self) -> Vec<Violation> {
        match (self.failure(), &expected.verification, &self.verification) {
            (Some(failure), ..) => vec![failure],
            (None, Some(expected), Some(actual)) => {
                Violation::of_lines(Difference::between(&expected.stdout, &actual.stdout))
            }
            (None, ..) => Vec::new(),
        }
    }

    /// Explains how this run without faults differs from an earlier one.
    pub(crate) fn disagreement(&self, first: &Self, partitions: usize) -> Option<String> {
        let difference = Difference::between(&first.output, &self.output);
        let order = match partitions {
            ..=1 => "",
            _ => {
                "\nResults that depend on the order across partitions need --partitions 1. For a lookup table, put its records first."
            }
        };
        if difference.is_empty() {
            let wrong = self.wrong_effects(first);
            let evidence = wrong.iter().map(|it| {
                format!(
                    "\n  {}{}",
                    it.message,
                    files::quoted(&it.records[..it.records.len().min(6)])
                )
            });
            return (!wrong.is_empty()).then(|| format!(
                "two runs without faults have different results from --verify{}\n\
                 It must print no timestamps or generated IDs. Reset data outside {{dir}} with --setup, \
                 and raise --stall-timeout if the application writes late.{order}",
                evidence.format("")
            ));
        }
        let extra = difference
            .unexpected
            .first()
            .or(difference.duplicated.first());
        let examples = [("first", difference.lost.first()), ("second", extra)].into_iter();
        let examples =
            examples.filter_map(|(run, it)| Some(format!("\n  extra in the {run}: {:.200}", it?)));
        // Each run may lose other records. Timestamps would change most records, and not their number.
        let differ_in_few = first.output.len() != self.output.len()
            && difference.lost.len() * 2 < first.output.len();
        let cause = if first.output.iter().all_unique() != self.output.iter().all_unique() {
            "One run has duplicated records, although no fault was injected. Check the offsets that the application commits."
        } else if difference.lost.is_empty() || !difference.has_surplus() || differ_in_few {
            "One run has only some of the other's records. The runs have different batch boundaries, so the application may lose \
             records there. If it is an aggregation that skips intermediate results, pass --compare latest."
        } else {
            "Ignore timestamps and random IDs with --compare or --compare-with, and the intermediate results of an aggregation \
             with --compare latest. Keep local state under {dir}."
        };
        Some(format!(
            "two runs without faults have different output ({} and {} records){}\n{cause}{order}",
            first.output.len(),
            self.output.len(),
            examples.format("")
        ))
    }
}

impl Observation {
    /// An error that quotes the application's log, which is kept.
    pub(crate) fn into_error(self, problem: &str) -> Error {
        let log = files::log(&self.directory.keep(), 1);
        let tail = files::quoted(&files::tail(&log, 8).unwrap_or_default());
        Error::Setup(format!(
            "{problem}\nThe application's log is {}{tail}",
            log.display()
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOSS: &str = "One run has only some of the other's records";
    const NONDETERMINISM: &str = "Ignore timestamps and random IDs";

    fn assert_cause(
        first: impl Iterator<Item = u32>,
        second: impl Iterator<Item = u32>,
        cause: &str,
    ) {
        let outcome = |output| Outcome {
            output,
            verification: None,
        };
        let first = outcome(first.map(|it| it.to_string()).collect());
        let second = outcome(second.map(|it| it.to_string()).collect());
        for (earlier, later) in [(&first, &second), (&second, &first)] {
            let message = later.disagreement(earlier, 1).expect("the runs differ");
            assert!(message.contains(cause), "{message}");
        }
    }

    #[test]
    fn runs_that_each_lack_a_few_records_are_attributed_to_loss() {
        let without = |lost: &'static [u32]| (1..=40).filter(move |it| !lost.contains(it));
        assert_cause(without(&[10, 20]), without(&[7, 14, 21]), LOSS);
        assert_cause(1..=40, without(&[7]), LOSS);
    }

    #[test]
    fn changed_records_are_attributed_to_timestamps_or_random_ids() {
        // One record has changed, and the number of records has not.
        assert_cause(1..=40, 2..=41, NONDETERMINISM);
        // The numbers differ, but so do most records.
        assert_cause(1..=40, 31..=69, NONDETERMINISM);
    }
}
