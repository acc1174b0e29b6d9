//! Compares a run's output with the expected output.
//!
//! The two become a history in which one transaction writes the expected records and a consumer reads the actual ones. The
//! simulator's history checker then finds lost, duplicated and unexpected records as it does for a broker.

use std::collections::BTreeMap;
use std::io::{Seek, Write};
use std::process::Command;
use std::time::Duration;

use bytes::Bytes;
use fencepost_simulation::history::{self, Event, Kind, Property, Sent, Txn, What};
use itertools::Itertools;

use crate::error::{Error, Result};
use crate::experiment::{Comparison, Experiment};

/// A record of an output topic.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Output {
    pub(crate) topic: String,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
}

/// The compared part of each record, after the user's filter.
pub(crate) fn compared(mut output: Vec<Output>, experiment: &Experiment) -> Result<Vec<String>> {
    if let Some(command) = &experiment.value_filter {
        let lines = filter(command, &output)?;
        for (record, line) in output.iter_mut().zip(lines) {
            // A tombstone stays one.
            record.value = record.value.as_ref().map(|_| line);
        }
    }
    identify(&output, &experiment.comparison)
}

/// As [`compared`], with one text for every record.
pub(crate) fn labels(output: Vec<Output>, experiment: &Experiment) -> Result<Vec<String>> {
    let mut experiment = experiment.clone();
    if matches!(
        experiment.comparison,
        Comparison::Latest | Comparison::Distinct
    ) {
        experiment.comparison = Comparison::Record;
    }
    compared(output, &experiment)
}

/// The compared part of each record, as printable text that is equal only for equal parts.
fn identify(output: &[Output], comparison: &Comparison) -> Result<Vec<String>> {
    let whole = |it: &Output| {
        format!(
            "{}: key {}, value {}",
            it.topic,
            quote(it.key.as_deref()),
            quote(it.value.as_deref())
        )
    };
    let records = output.iter();
    Ok(match comparison {
        Comparison::Record => records.map(whole).collect(),
        Comparison::Key => records
            .map(|it| format!("{}: key {}", it.topic, quote(it.key.as_deref())))
            .collect(),
        Comparison::Value => records
            .map(|it| format!("{}: value {}", it.topic, quote(it.value.as_deref())))
            .collect(),
        Comparison::Latest => records
            .rev()
            .unique_by(|it| (&it.topic, &it.key))
            .filter(|it| it.value.is_some())
            .map(whole)
            .collect(),
        Comparison::Distinct => records.unique().map(whole).collect(),
        Comparison::Command(command) => records
            .zip(filter(command, output)?)
            .map(|(it, line)| format!("{}: {}", it.topic, quote(Some(&line))))
            .collect(),
    })
}

/// Splits the text of a compared record into its topic and key, if that is compared, and its value. `None` without a value.
pub(crate) fn key_and_value<'a>(
    record: &'a str,
    comparison: &Comparison,
) -> Option<(&'a str, &'a str)> {
    match comparison {
        Comparison::Key => None,
        Comparison::Value => record.split_once(": value "),
        Comparison::Command(_) => record.split_once(": "),
        Comparison::Record | Comparison::Latest | Comparison::Distinct => {
            let start = match record.strip_suffix('"') {
                // Between its first and last character, a value has only escaped quotation marks.
                Some(unclosed) => unclosed.rfind(", value \"")?,
                None => record.strip_suffix(", value null")?.len(),
            };
            Some((&record[..start], &record[start + ", value ".len()..]))
        }
    }
}

/// The topics whose records differ, but not in the part that the user has selected for comparison.
pub(crate) fn uniform_topics(output: &[Output], experiment: &Experiment) -> Result<Vec<String>> {
    let (command, is_by_key) = match &experiment.comparison {
        Comparison::Command(command) => (Some(command), false),
        other => (experiment.value_filter.as_ref(), *other == Comparison::Key),
    };
    let parts = match command {
        _ if is_by_key => output.iter().map(|it| it.key.clone()).collect_vec(),
        Some(command) => filter(command, output)?.into_iter().map(Some).collect(),
        None if experiment.comparison == Comparison::Value => {
            output.iter().map(|it| it.value.clone()).collect()
        }
        None => return Ok(Vec::new()),
    };
    let records = output.iter().zip(parts).filter(|it| it.0.value.is_some());
    let topics = records
        .into_group_map_by(|it| it.0.topic.clone())
        .into_iter();
    let uniform = topics.filter(|(_, records)| {
        // A filter is not to blame for values that were equal before.
        let originals = records
            .iter()
            .map(|(it, _)| (&it.value, command.is_none().then_some(&it.key)));
        records.iter().map(|it| &it.1).all_equal() && originals.unique().count() > 1
    });
    Ok(uniform.map(|it| it.0).sorted().collect())
}

fn quote(bytes: Option<&[u8]>) -> String {
    let Some(bytes) = bytes else {
        return "null".to_owned();
    };
    match str::from_utf8(bytes) {
        Ok(text) => format!("{text:?}"),
        Err(_) => format!("\"{}\"", bytes.escape_ascii()),
    }
}

/// Pipes the values through the user's command. Line breaks within a value become spaces, which keeps JSON valid.
fn filter(command: &str, output: &[Output]) -> Result<Vec<Bytes>> {
    if output.is_empty() {
        return Ok(Vec::new());
    }
    let mut lines = Vec::new();
    for record in output {
        let value = record.value.as_deref().unwrap_or(b"null");
        lines.extend(
            value
                .iter()
                .map(|it| if b"\r\n".contains(it) { b' ' } else { *it }),
        );
        lines.push(b'\n');
    }
    let mut input = tempfile::tempfile()?;
    input.write_all(&lines)?;
    input.rewind()?;
    let result = Command::new("/bin/sh")
        .args(["-c", command])
        .stdin(input)
        .output()?;
    let lines = result.stdout.split_inclusive(|it| *it == b'\n');
    let lines = lines
        .map(|it| Bytes::copy_from_slice(it.strip_suffix(b"\n").unwrap_or(it)))
        .collect_vec();
    if !result.status.success() || lines.len() != output.len() {
        return Err(Error::Setup(format!(
            "--compare-with must succeed and print one line per value; it printed {} for {} ({}) {}",
            lines.len(),
            output.len(),
            result.status,
            String::from_utf8_lossy(&result.stderr).trim()
        )));
    }
    Ok(lines)
}

/// Each list has one entry per missing or surplus record.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Difference {
    pub(crate) lost: Vec<String>,
    pub(crate) duplicated: Vec<String>,
    pub(crate) unexpected: Vec<String>,
}

impl Difference {
    pub(crate) fn between(expected: &[String], actual: &[String]) -> Self {
        let (written, read) = (expected.iter().counts(), actual.iter().counts());
        let mut difference = Self::default();
        // Equal records are interchangeable and order is not compared, so each distinct record is a history of its own.
        for record in expected.iter().chain(actual).unique() {
            let [written, read] =
                [&written, &read].map(|it| it.get(record).copied().unwrap_or(0) as u64);
            for violation in history::check(&history(written, read)) {
                let list = match violation.property {
                    Property::LostWrite | Property::UnseenMessage => &mut difference.lost,
                    Property::Duplicate => &mut difference.duplicated,
                    _ => &mut difference.unexpected,
                };
                list.push(record.clone());
            }
        }
        difference
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn has_surplus(&self) -> bool {
        !self.duplicated.is_empty() || !self.unexpected.is_empty()
    }
}

/// Copies beyond those that were written repeat their values.
fn history(written: u64, read: u64) -> [Event; 3] {
    let sent = (0..written).map(|value| Sent {
        key: String::new(),
        value,
        offset: Some(value.cast_signed()),
    });
    let txn = What::Txn(Txn {
        sent: sent.collect(),
        ..Txn::default()
    });
    let polled = (0..read).map(|it| (it.cast_signed(), it.checked_rem(written).unwrap_or(it)));
    let poll = What::Poll(BTreeMap::from([(String::new(), polled.collect())]));
    [
        (Kind::Invoke, txn.clone()),
        (Kind::Ok, txn),
        (Kind::Ok, poll),
    ]
    .map(|(kind, what)| Event {
        time: Duration::ZERO,
        process: Some(0),
        kind,
        what,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_compared_as_a_multiset() {
        let records = |text: &str| text.chars().map(String::from).collect_vec();
        let difference = Difference::between(&records("aabbbcde"), &records("exaabcccx"));
        assert_eq!(
            difference,
            Difference {
                lost: records("bbd"),
                duplicated: records("cc"),
                unexpected: records("xx")
            }
        );
    }

    #[test]
    fn a_comparison_that_erases_all_differences_is_noticed() {
        let output = [
            ("no-keys", "", "1"),
            ("no-keys", "", "2"),
            ("flags", "a", "x"),
            ("flags", "b", "x"),
        ];
        let output = output.map(|(topic, key, value)| Output {
            topic: topic.to_owned(),
            key: (!key.is_empty()).then(|| key.into()),
            value: Some(value.into()),
        });
        let constant = "sed s/.*/null/";
        for (comparison, filter, expected) in [
            (Comparison::Record, None, ""),
            (Comparison::Key, None, "no-keys"),
            (Comparison::Value, None, "flags"),
            (Comparison::Command(constant.to_owned()), None, "no-keys"),
            (Comparison::Latest, Some(constant), "no-keys"),
            (Comparison::Latest, Some("cat"), ""),
        ] {
            let mut experiment = Experiment::new([""]);
            experiment.comparison = comparison;
            experiment.value_filter = filter.map(str::to_owned);
            let topics = uniform_topics(&output, &experiment).unwrap();
            assert_eq!(topics.concat(), expected, "{experiment:?}");
        }
    }

    #[test]
    fn each_comparison_ignores_only_its_part() {
        let output = [("a", "1\nx"), ("a", "2 y")].map(|(key, value)| Output {
            topic: "t".to_owned(),
            key: Some(key.into()),
            value: Some(value.into()),
        });
        let command = |text: &str| Comparison::Command(text.to_owned());
        for (comparison, expected) in [
            (Comparison::Key, r#"t: key "a"; t: key "a""#),
            (Comparison::Value, r#"t: value "1\nx"; t: value "2 y""#),
            (Comparison::Latest, r#"t: key "a", value "2 y""#),
            (command("cut -c1"), r#"t: "1"; t: "2""#),
        ] {
            assert_eq!(identify(&output, &comparison).unwrap().join("; "), expected);
        }
        let mut experiment = Experiment::new([""]);
        experiment.comparison = Comparison::Distinct;
        experiment.value_filter = Some("tr -cd 'x\\n'".to_owned());
        let twice = [output.clone(), output.clone()].concat();
        assert_eq!(
            compared(twice, &experiment).unwrap(),
            [r#"t: key "a", value "x""#, r#"t: key "a", value """#]
        );
        for broken in ["true", "cat; false"] {
            assert!(identify(&output, &command(broken)).is_err());
        }
    }
}
