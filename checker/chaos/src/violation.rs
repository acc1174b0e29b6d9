//! Violations of exactly-once processing.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::compare::{Difference, key_and_value};
use crate::experiment::Comparison;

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

    /// Reports wrong values instead of lost and surplus records, for each key that has as many records as expected and at least one
    /// value that no run without faults has.
    pub(crate) fn with_wrong_values(
        mut violations: Vec<Self>,
        comparison: &Comparison,
    ) -> Vec<Self> {
        use ViolationKind::{DuplicateOutput, LostOutput, UnexpectedOutput};
        #[derive(Default)]
        struct Values<'a> {
            expected: Vec<&'a str>,
            actual: Vec<&'a str>,
            has_unexpected: bool,
        }
        let is_output =
            |it: &Self| matches!(it.kind, LostOutput | DuplicateOutput | UnexpectedOutput);
        let output = Vec::from_iter(violations.iter().filter(|it| is_output(it)).cloned());
        let mut keys = BTreeMap::<_, Values<'_>>::new();
        for violation in &output {
            for (key, value) in violation
                .records
                .iter()
                .filter_map(|it| key_and_value(it, comparison))
            {
                let values = keys.entry(key).or_default();
                values.has_unexpected |= violation.kind == UnexpectedOutput;
                match violation.kind == LostOutput {
                    true => values.expected.push(value),
                    false => values.actual.push(value),
                }
            }
        }
        keys.retain(|_, it| it.has_unexpected && it.expected.len() == it.actual.len());
        let is_paired = |record: &str| {
            key_and_value(record, comparison).is_some_and(|it| keys.contains_key(it.0))
        };
        violations.retain_mut(|it| !is_output(it) || it.remove_records(is_paired));
        let wrong = keys.iter().flat_map(|(key, values)| {
            let pairs = values.expected.iter().zip(&values.actual);
            pairs.map(move |(expected, actual)| format!("{key}: expected {expected}, got {actual}"))
        });
        let wrong = Self::counted([(UnexpectedOutput, "wrong value", wrong.collect())]);
        [wrong, violations].concat()
    }

    /// Removes records, and corrects the count in the message. Returns false if that has removed the last one.
    fn remove_records(&mut self, is_removed: impl Fn(&str) -> bool) -> bool {
        if !self.records.iter().any(|it| is_removed(it)) {
            return true;
        }
        self.records.retain(|it| !is_removed(it));
        let noun = self.message.split_once(' ').map_or("", |(_, noun)| noun);
        self.message = count(self.records.len(), noun.trim_end_matches('s'));
        !self.records.is_empty()
    }

    fn counted<const N: usize>(lists: [(ViolationKind, &str, Vec<String>); N]) -> Vec<Self> {
        let violation = |(kind, noun, records): (_, _, Vec<String>)| Self {
            kind,
            message: count(records.len(), noun),
            records,
        };
        lists
            .into_iter()
            .filter(|it| !it.2.is_empty())
            .map(violation)
            .collect()
    }
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(expected: &[(&str, &str)], actual: &[(&str, &str)]) -> Vec<String> {
        let records = |pairs: &[(&str, &str)]| {
            Vec::from_iter(
                pairs
                    .iter()
                    .map(|(key, value)| format!("t: key {key:?}, value {value:?}")),
            )
        };
        let violations =
            Violation::of_output(Difference::between(&records(expected), &records(actual)));
        let violations = Violation::with_wrong_values(violations, &Comparison::Record);
        let line = |it: &Violation| format!("{}: {}", it.message, it.records.join("; "));
        violations.iter().map(line).collect()
    }

    #[test]
    fn a_changed_last_value_is_one_record() {
        assert_eq!(
            report(
                &[(", value ", "8, value "), ("b", "1")],
                &[(", value ", "10"), ("c", "1")]
            ),
            [
                r#"1 wrong value: t: key ", value ": expected "8, value ", got "10""#,
                r#"1 lost record: t: key "b", value "1""#,
                r#"1 unexpected record: t: key "c", value "1""#,
            ],
        );
    }

    #[test]
    fn values_are_wrong_only_if_their_key_has_every_record() {
        let totals = [("a", "1"), ("a", "3"), ("a", "6")];
        assert_eq!(
            report(&totals, &[("a", "1"), ("a", "4"), ("a", "7")]),
            [
                r#"2 wrong values: t: key "a": expected "3", got "4"; t: key "a": expected "6", got "7""#
            ],
        );
        assert!(report(&totals, &[("a", "1"), ("a", "4")])[0].starts_with("2 lost records"));
        assert!(
            report(&totals, &[("a", "1"), ("a", "3"), ("a", "3")])[0].starts_with("1 lost record")
        );
    }
}
