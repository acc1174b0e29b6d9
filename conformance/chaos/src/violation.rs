//! Violations of exactly-once processing.

use serde::Serialize;

use crate::compare::Difference;

/// What went wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ViolationKind {
    /// The input is committed, but expected output is missing.
    LostOutput,
    /// Output was committed more often than expected.
    DuplicateOutput,
    /// Output was committed that a run without faults does not have.
    UnexpectedOutput,
    /// The output depends on input of an aborted transaction.
    AbortedInput,
    /// The output is wrong, and the application uses OffsetCommit.
    OffsetsOutsideTransaction,
    /// Output is lost, and the application went on after an aborted transaction.
    OffsetsPastAbortedWork,
    /// The application does not commit its input.
    NoProgress,
    /// The verification command fails, or prints other lines than without faults.
    ExternalEffect,
}

/// A violation with its evidence.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Violation {
    /// What went wrong.
    pub kind: ViolationKind,
    /// The same for people.
    pub message: String,
    /// The compared part of each affected record.
    pub records: Vec<String>,
}

impl Violation {
    pub(crate) fn new(kind: ViolationKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            records: Vec::new(),
        }
    }

    /// One violation for each way in which the output differs.
    pub(crate) fn of_output(difference: Difference) -> Vec<Self> {
        Self::counted([
            (ViolationKind::LostOutput, "lost record", difference.lost),
            (
                ViolationKind::DuplicateOutput,
                "duplicated record",
                difference.duplicated,
            ),
            (
                ViolationKind::UnexpectedOutput,
                "unexpected record",
                difference.unexpected,
            ),
        ])
    }

    /// The same for the lines of the verification command.
    pub(crate) fn of_lines(difference: Difference) -> Vec<Self> {
        let mut violations = Self::counted([
            (
                ViolationKind::ExternalEffect,
                "missing line",
                difference.lost,
            ),
            (
                ViolationKind::ExternalEffect,
                "duplicated line",
                difference.duplicated,
            ),
            (
                ViolationKind::ExternalEffect,
                "unexpected line",
                difference.unexpected,
            ),
        ]);
        for violation in &mut violations {
            violation.message += " in the output of --verify";
        }
        violations
    }

    fn counted(lists: [(ViolationKind, &str, Vec<String>); 3]) -> Vec<Self> {
        let violation = |(kind, noun, records): (_, _, Vec<String>)| {
            let plural = if records.len() == 1 { "" } else { "s" };
            Self {
                kind,
                message: format!("{} {noun}{plural}", records.len()),
                records,
            }
        };
        lists
            .into_iter()
            .filter(|it| !it.2.is_empty())
            .map(violation)
            .collect()
    }
}
