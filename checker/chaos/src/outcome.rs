//! The results of one run, and how those of two runs differ.

use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::process::ExitStatus;
use std::sync::OnceLock;

use itertools::Itertools;
use tempfile::TempDir;

use crate::compare::Difference;
use crate::error::{Error, Result};
use crate::files;
use crate::hook::Finished;
use crate::progress::Progress;
use crate::trace::Trace;
use crate::upstream::Stored;
use crate::violation::{Violation, ViolationKind};

#[derive(Debug)]
pub(crate) struct Outcome {
    /// The compared part of each committed record.
    pub(crate) output: Vec<String>,
    verification: Option<Verification>,
    /// The results of a run without faults on a longer input, once one is needed. `None` unless they include these.
    pub(crate) extended: OnceLock<Option<Box<Self>>>,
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
    pub(crate) input: Vec<Stored>,
    pub(crate) has_aborted_input: bool,
    /// Whether `{dir}` has any.
    pub(crate) has_files: bool,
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
    pub(crate) fn new(output: Vec<String>, verification: Option<Verification>) -> Self {
        Self {
            output,
            verification,
            extended: OnceLock::new(),
        }
    }

    pub(crate) fn lines(&self) -> &[String] {
        self.verification.as_ref().map_or(&[], |it| &it.stdout)
    }

    /// How the output and the lines of `--verify` together differ from the expected ones.
    pub(crate) fn difference(&self, expected: &Self) -> Difference {
        let all = |it: &Self| [&it.output, it.lines()].concat();
        Difference::between(&all(expected), &all(self))
    }

    /// Removes the results beyond the expected ones that a run on a longer input has too.
    pub(crate) fn remove_later_results(&mut self, expected: &Self, extended: &Self) {
        remove_later(&mut self.output, &expected.output, &extended.output);
        if let Some(verification) = &mut self.verification {
            remove_later(&mut verification.stdout, expected.lines(), extended.lines());
        }
    }

    /// Removes the lines of `--verify` that may be results of more input. A run without faults can end before it has them all.
    pub(crate) fn remove_unknown_lines(&mut self, expected: &Self) {
        if let Some(it) = self.verification.as_mut().filter(|it| it.status.success()) {
            it.stdout.retain(|line| expected.lines().contains(line));
        }
    }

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

fn remove_later(actual: &mut Vec<String>, expected: &[String], extended: &[String]) {
    let (expected, extended) = (expected.iter().counts(), extended.iter().counts());
    let mut seen = HashMap::new();
    actual.retain(|record| {
        let copy = *seen
            .entry(record.clone())
            .and_modify(|it| *it += 1)
            .or_insert(1);
        let is_within =
            |counts: &HashMap<&String, usize>| counts.get(record).is_some_and(|it| copy <= *it);
        is_within(&expected) || !is_within(&extended)
    });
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
        let outcome = |output| Outcome::new(output, None);
        let first = outcome(first.map(|it| it.to_string()).collect());
        let second = outcome(second.map(|it| it.to_string()).collect());
        for (earlier, later) in [(&first, &second), (&second, &first)] {
            let message = later.disagreement(earlier, 1).expect("the runs differ");
            assert!(message.contains(cause), "{message}");
        }
    }

    #[test]
    fn later_results_hide_neither_loss_nor_duplicates() {
        let records = |text: &str| text.chars().map(String::from).collect_vec();
        let mut actual = records("aabbdeex");
        remove_later(&mut actual, &records("abc"), &records("aaabcdef"));
        assert_eq!(actual, records("abbex"));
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
