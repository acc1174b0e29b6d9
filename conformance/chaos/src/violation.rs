//! Violations of exactly-once processing.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::compare::{Difference, key_and_value};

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

    /// Reports a lost and an unexpected record with the same key as one wrong value. Each key must occur once per list.
    pub(crate) fn paired_by_key(violations: Vec<Self>) -> Vec<Self> {
        use ViolationKind::{LostOutput, UnexpectedOutput};
        let (output, others): (Vec<_>, Vec<_>) = violations
            .into_iter()
            .partition(|it| matches!(it.kind, LostOutput | UnexpectedOutput));
        let records = |kind| {
            let violations = output.iter().filter(move |it| it.kind == kind);
            violations.flat_map(|it| &it.records)
        };
        let values = |kind| BTreeMap::from_iter(records(kind).map(|it| key_and_value(it)));
        let (expected, actual) = (values(LostOutput), values(UnexpectedOutput));
        let wrong = expected.iter().filter_map(|(key, value)| {
            Some(format!("{key}: expected {value}, got {}", actual.get(key)?))
        });
        let unpaired = |kind, other: &BTreeMap<&str, &str>| {
            let records = records(kind).filter(|it| !other.contains_key(key_and_value(it).0));
            records.cloned().collect()
        };
        let paired = Self::counted([
            (UnexpectedOutput, "wrong value", wrong.collect()),
            (LostOutput, "lost record", unpaired(LostOutput, &actual)),
            (
                UnexpectedOutput,
                "unexpected record",
                unpaired(UnexpectedOutput, &expected),
            ),
        ]);
        [paired, others].concat()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_last_value_is_one_record() {
        let records = |pairs: [(&str, &str); 2]| {
            pairs.map(|(key, value)| format!("t: key {key:?}, value {value:?}"))
        };
        let difference = Difference::between(
            &records([(", value ", "8, value "), ("b", "1")]),
            &records([(", value ", "10"), ("c", "1")]),
        );
        let violations = Violation::paired_by_key(Violation::of_output(difference));
        let lines = violations
            .iter()
            .map(|it| format!("{}: {}", it.message, it.records.concat()));
        itertools::assert_equal(
            lines,
            [
                r#"1 wrong value: t: key ", value ": expected "8, value ", got "10""#,
                r#"1 lost record: t: key "b", value "1""#,
                r#"1 unexpected record: t: key "c", value "1""#,
            ],
        );
    }
}
