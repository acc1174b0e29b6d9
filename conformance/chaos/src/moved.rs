//! Recognizes records that the application has sent to a dead-letter topic after an error.

use std::collections::{BTreeSet, HashMap};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use itertools::Itertools;

use crate::compare::{Difference, Output, key_and_value};
use crate::input::Input;

#[derive(Debug)]
pub(crate) struct Moved {
    pub(crate) description: String,
    /// False if the dead letters may not account for the missing records, or if other records have changed too.
    pub(crate) is_only_difference: bool,
}

impl Moved {
    /// `diverted` has the records of the topics that no run without faults writes. `None` if records are lost all the same.
    pub(crate) fn find(
        difference: &Difference,
        expected: &[String],
        diverted: &[Output],
        input: &Input,
    ) -> Option<Self> {
        let lost = per_topic(&difference.lost);
        let (changed, gained): (Vec<_>, Vec<_>) = (difference.unexpected.iter())
            .filter_map(|it| it.split_once(": "))
            .partition(|it| lost.contains_key(it.0));
        let gained = (gained.into_iter())
            .filter(|it| diverted.iter().all(|record| record.topic != it.0))
            .map(|(topic, record)| (topic, key_and_value(record).1.as_bytes()));
        let letters = (diverted.iter())
            .map(|it| (it.topic.as_str(), it.value.as_deref().unwrap_or_default()))
            .chain(gained)
            .collect_vec();
        let missing = *lost.values().max()?;
        if letters.is_empty() || !difference.duplicated.is_empty() {
            return None;
        }
        let values = input.records.iter().map(|it| it.1.value.as_deref());
        let contents = letters.iter().map(|(_, letter)| {
            let is_inside = |value: Option<&[u8]>| value.is_some_and(|it| contains(letter, it));
            BTreeSet::from_iter(values.clone().positions(is_inside))
        });
        let (unknown, known): (Vec<_>, Vec<_>) = contents.partition(BTreeSet::is_empty);
        let moved = known.iter().flatten().unique().count();
        // The average number of results per input record. Above 1, it may differ from record to record.
        let expected = per_topic(expected);
        let fan_out = |topic| expected[topic].div_ceil(input.records.len().max(1));
        let is_covered = lost
            .iter()
            .all(|(topic, count)| *count <= moved * fan_out(topic));
        if !is_covered && unknown.is_empty() && lost.keys().all(|it| fan_out(it) == 1) {
            return None;
        }
        let from = format!("{:?} (-{missing})", lost.keys().sorted().format(", "));
        let to = letters.iter().map(|it| it.0).sorted().dedup().format(", ");
        let to = format!("{to:?} (+{})", letters.len());
        let is_exact = is_covered && known.len() <= moved;
        Some(Self {
            description: match is_exact {
                true => format!(
                    "after an error, records moved from {from} to the dead-letter topic {to}"
                ),
                false => format!(
                    "after an error, {from} lacks records, and {to} has the values of {moved} input records"
                ),
            },
            is_only_difference: is_exact && changed.is_empty(),
        })
    }
}

fn per_topic(records: &[String]) -> HashMap<&str, usize> {
    let topics = records.iter().filter_map(|it| it.split_once(": "));
    topics.map(|it| it.0).counts()
}

/// Whether a dead letter holds this value: as it is, inside an envelope that may escape its punctuation, or in Base64.
fn contains(letter: &[u8], value: &[u8]) -> bool {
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
        let records = |text: &str| Vec::from_iter(text.chars().map(|it| format!("out: {it}")));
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
