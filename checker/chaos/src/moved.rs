//! Recognizes records that the application has sent to a dead-letter topic after an error.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use itertools::Itertools;

use crate::compare::{Difference, Output, key_and_value};
use crate::experiment::Comparison;
use crate::input::Input;

#[derive(Debug)]
pub(crate) struct Moved {
    pub(crate) description: String,
    /// False if the dead letters may not account for the missing records, or if other records have changed too.
    pub(crate) is_only_difference: bool,
}

impl Moved {
    /// `diverted` has the records of the topics that the fault has added to. `None` if records are lost all the same.
    pub(crate) fn find(
        difference: &Difference,
        expected: &[String],
        diverted: &[Output],
        input: &Input,
    ) -> Option<Self> {
        let targets = BTreeSet::from_iter(diverted.iter().map(|it| it.topic.as_str()));
        let is_elsewhere = |record: &&String| !targets.contains(topic(record));
        let lost = Vec::from_iter(difference.lost.iter().filter(is_elsewhere));
        let counts = lost.iter().map(|it| topic(it)).counts();
        let missing = *counts.values().max()?;
        if diverted.is_empty() || !difference.duplicated.is_empty() {
            return None;
        }
        let inputs_in = |text: &[u8]| {
            let values = input.records.iter().map(|it| it.1.value.as_deref());
            BTreeSet::from_iter(values.positions(|it| it.is_some_and(|it| contains(text, it))))
        };
        let (unknown, known): (Vec<_>, Vec<_>) = (diverted.iter())
            .map(|it| inputs_in(it.value.as_deref().unwrap_or_default()))
            .partition(BTreeSet::is_empty);
        let moved = BTreeSet::from_iter(known.iter().flatten().copied());
        // The average number of results per input record. Above 1, it may differ from record to record.
        let totals = expected.iter().map(|it| topic(it)).counts();
        let fan_out = |topic| totals[topic].div_ceil(input.records.len().max(1));
        let is_enough = counts
            .iter()
            .all(|(topic, count)| *count <= moved.len() * fan_out(topic));
        // An aggregation that skips a record has other results from then on.
        let has_changed = difference.unexpected.iter().any(|it| is_elsewhere(&it));
        if !is_enough
            && !has_changed
            && unknown.is_empty()
            && counts.keys().all(|it| fan_out(it) == 1)
        {
            return None;
        }
        // If every result shows its input, the dead letters must have those of the missing results.
        let sources = |record: &String| {
            let (_, value) = key_and_value(record, &Comparison::Record).unwrap_or_default();
            inputs_in(value.as_bytes())
        };
        let are_others = expected.iter().all(|it| !sources(it).is_empty())
            && lost.iter().any(|it| sources(it).is_disjoint(&moved));
        let from = format!("{:?} (-{missing})", counts.keys().sorted().format(", "));
        let to = format!("{:?} (+{})", targets.iter().format(", "), diverted.len());
        let is_exact = is_enough && !are_others && known.len() <= moved.len();
        Some(Self {
            description: match is_exact {
                true => format!(
                    "after an error, records moved from {from} to the dead-letter topic {to}"
                ),
                false => format!(
                    "after an error, {from} lacks records, and those in {to} do not contain exactly their input"
                ),
            },
            is_only_difference: is_exact && !has_changed,
        })
    }
}

fn topic(record: &str) -> &str {
    record.split_once(": ").map_or(record, |it| it.0)
}

/// Whether a dead letter holds this value: as it is, inside an envelope that may escape its punctuation, or in Base64.
pub(crate) fn contains(letter: &[u8], value: &[u8]) -> bool {
    fn words(bytes: &[u8]) -> Vec<&[u8]> {
        let words = bytes.split(|it| !it.is_ascii_alphanumeric());
        words.filter(|it| !it.is_empty()).collect()
    }
    let (all, encoded) = (words(letter), STANDARD.encode(value));
    let is_inside =
        |part: Vec<&[u8]>| !part.is_empty() && all.windows(part.len()).contains(&&part[..]);
    letter == value || is_inside(words(value)) || is_inside(words(encoded.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::InputRecord;

    #[test]
    fn every_missing_record_needs_a_dead_letter_with_its_input() {
        let input = Input::new(&InputRecord::sample(3), &["in".to_owned()], 1).unwrap();
        let records = |text: &str| {
            Vec::from_iter(
                text.chars()
                    .map(|it| format!("out: key null, value \"{it}\"")),
            )
        };
        let letter = |value: &str| Output {
            topic: "dead".to_owned(),
            key: None,
            value: Some(value.to_owned().into()),
        };
        for (expected, actual, letters, is_moved) in [
            ("123", "1", "2;3", Some(true)),
            ("123", "1", r#"["2", "3"]"#, Some(true)),
            ("123", "1", r#"{"value": "Mg=="};Mw=="#, Some(true)),
            ("aabbcc", "aabb", "3", Some(true)),
            ("aabbcc", "aa", "3", Some(false)),
            ("123", "1", "2", None),
            ("123", "1", "", None),
            ("123", "11", "2;3", None),
            ("123", "14", "2;3", Some(false)),
            ("123", "12", "failed", Some(false)),
            ("123", "12", "3;3", Some(false)),
            ("123", "12", "2", Some(false)),
            ("abc", "x", "1", Some(false)),
        ] {
            let difference = Difference::between(&records(expected), &records(actual));
            let diverted = Vec::from_iter(letters.split_terminator(';').map(letter));
            let moved = Moved::find(&difference, &records(expected), &diverted, &input);
            assert_eq!(
                moved.map(|it| it.is_only_difference),
                is_moved,
                "{actual} {letters}"
            );
        }
    }
}
