//! The input of an experiment. Every run gets the same records, with the same partitions, offsets and timestamps.

mod json;
mod record;
mod waves;

use std::collections::HashMap;
use std::time::SystemTime;

use fencepost::batch::NewRecord;
use fencepost::types::Timestamp;
use fencepost_broker::node::timestamp;
use fencepost_conformance::recording::PartitionId;
use itertools::Itertools;

use crate::error::{Error, Result};
pub use record::InputRecord;
pub(crate) use waves::{Order, Waves};

/// The event time between two records without a timestamp.
const INTERVAL_MS: i64 = 10_000;
const HOUR_MS: i64 = 3_600_000;

#[derive(Debug)]
pub(crate) struct Input {
    pub(crate) records: Vec<(PartitionId, NewRecord)>,
    pub(crate) partitions: i32,
    /// The number of leading records whose topics do not occur again. They are usually a table that the others are joined with.
    pub(crate) table: usize,
    /// Whether the records are generated, so that more of their kind can be.
    pub(crate) is_sample: bool,
}

impl Input {
    pub(crate) fn used_partitions(&self) -> usize {
        self.records.iter().map(|it| &it.0).unique().count()
    }

    pub(crate) fn new(records: &[InputRecord], topics: &[String], partitions: i32) -> Result<Self> {
        let start = start_time(records.len());
        let (mut placed, mut turns) = (Vec::new(), Turns::default());
        let records = if topics.is_empty() { &[] } else { records };
        for (index, record) in (0..).zip(records) {
            if let Some(topic) = record.topic.as_ref().filter(|it| !topics.contains(it)) {
                return Err(Error::Setup(format!(
                    "the input has records for {topic:?}, which is not named by --input"
                )));
            }
            let partition = match (record.partition, &record.key) {
                (Some(partition), _) => partition % partitions,
                // A join may repartition one side, and then needs the other where the producer's default would put it.
                (None, Some(key)) if topics.len() > 1 => (murmur2(key) & i32::MAX) % partitions,
                (None, key) => turns.of(key.as_deref()) % partitions,
            };
            let new = NewRecord {
                timestamp: Timestamp::from_millis(
                    record.timestamp.unwrap_or(start + index * INTERVAL_MS),
                ),
                key: record.key.clone(),
                value: record.value.clone(),
                headers: record.headers.clone(),
            };
            let targets = record.topic.as_ref().map_or(topics, std::slice::from_ref);
            // Each copy is one record behind the previous, so that a join always has a record that waits for its partner.
            let copies = (index..).zip(targets);
            placed.extend(copies.map(|(turn, it)| (turn, ((it.clone(), partition), new.clone()))));
        }
        placed.sort_by_key(|it| it.0);
        let placed = placed.into_iter().map(|it| it.1).collect_vec();
        let last: HashMap<_, _> = placed.iter().map(|it| &it.0.0).zip(1..).collect();
        if let Some(topic) = topics.iter().find(|it| !last.contains_key(it)) {
            return Err(Error::Setup(format!(
                "the input has no records for {topic:?}"
            )));
        }
        let (mut table, mut reach) = (0, 0);
        for (count, (partition, _)) in (1..placed.len()).zip(&placed) {
            reach = last[&partition.0].max(reach);
            if reach == count {
                table = count;
            }
        }
        Ok(Self {
            records: placed,
            partitions,
            table,
            is_sample: records == InputRecord::sample(records.len() as u32),
        })
    }

    /// Records that can follow the input, for an application that waits for more. Each round is as long as the input.
    ///
    /// They should not change or imitate the input's results. So generated records get new keys and values, and of the user's
    /// records only the first of each partition is repeated.
    pub(crate) fn continuation(&self, rounds: usize) -> Vec<(PartitionId, NewRecord)> {
        let stream = &self.records[self.table..];
        let first: HashMap<_, _> = stream.iter().rev().map(|it| (&it.0, &it.1)).collect();
        let times = stream.iter().map(|it| it.1.timestamp.as_millis());
        let latest = times.max().unwrap_or(0);
        // The broker rejects timestamps that are an hour ahead.
        let interval = INTERVAL_MS.min(HOUR_MS / 4 / stream.len().max(1) as i64);
        let templates = (1..=rounds).cartesian_product(stream).zip(1..);
        let next = |((round, (partition, template)), index): ((usize, &(_, NewRecord)), i64)| {
            let mut record = first[partition].clone();
            record.timestamp = Timestamp::from_millis(latest.saturating_add(index * interval));
            let number = template.value.as_deref().filter(|_| self.is_sample);
            if let Some(number) =
                number.and_then(|it| str::from_utf8(it).ok()?.parse::<usize>().ok())
            {
                record.value = Some((number + round * stream.len()).to_string().into());
                record.key = record.value.clone();
            }
            (PartitionId::clone(partition), record)
        };
        templates.map(next).collect()
    }

    pub(crate) fn repeats_a_key(&self) -> bool {
        let keys = self.records.iter().filter_map(|it| it.1.key.as_ref());
        !keys.into_iter().all_unique()
    }
}

/// Assigns partitions in turn, so that every wave reaches every partition if the keys allow it.
#[derive(Default)]
struct Turns<'a> {
    keys: HashMap<&'a [u8], i32>,
    next: i32,
}

impl<'a> Turns<'a> {
    fn of(&mut self, key: Option<&'a [u8]>) -> i32 {
        let turn = key.map_or(self.next, |it| *self.keys.entry(it).or_insert(self.next));
        self.next = self.next.max(turn + 1);
        turn
    }
}

/// A full hour, so that a replay has the same windows, and early enough that no record is from the future.
fn start_time(records: usize) -> i64 {
    let latest = timestamp(SystemTime::now()).as_millis() - records as i64 * INTERVAL_MS;
    latest - latest % HOUR_MS
}

/// The hash of the Java producer's default partitioner.
fn murmur2(key: &[u8]) -> i32 {
    const M: u32 = 0x5bd1_e995;
    let word = |bytes: &[u8]| bytes.iter().rfold(0, |word, it| word << 8 | u32::from(*it));
    let mut hash = 0x9747_b28c ^ key.len() as u32;
    for chunk in key.chunks(4) {
        hash = if chunk.len() == 4 {
            let mixed = word(chunk).wrapping_mul(M);
            hash.wrapping_mul(M) ^ (mixed ^ mixed >> 24).wrapping_mul(M)
        } else {
            (hash ^ word(chunk)).wrapping_mul(M)
        };
    }
    hash = (hash ^ hash >> 13).wrapping_mul(M);
    (hash ^ hash >> 15).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn murmur2_has_the_values_of_kafkas_utils_test() {
        let keys = ["21", "foobar", "a-little-bit-long-string", "abc"];
        let hashes = [-973_932_308, -790_332_482, -985_981_536, 479_470_107];
        assert_eq!(keys.map(|it| murmur2(it.as_bytes())), hashes);
    }

    #[test]
    fn the_sample_repeats_keys_and_advances_event_time() {
        let topics = ["a", "b"].map(String::from);
        for topics in [&topics[..1], &topics] {
            let input = Input::new(&InputRecord::sample(40), topics, 2).unwrap();
            assert_eq!((input.records.len(), input.table), (40 * topics.len(), 0));
            let places = input.records.iter().map(|it| (&it.1.key, it.0.1)).unique();
            assert_eq!(places.count(), 12, "each key stays in one partition");
            let first = input.records.iter().filter(|it| it.0.0 == "a");
            let times = first.map(|it| it.1.timestamp.as_millis()).collect_vec();
            assert!(times.is_sorted_by(|a, b| a < b) && times[0] % HOUR_MS == 0);
        }
    }

    #[test]
    fn leading_topics_that_do_not_recur_are_a_table() {
        for (text, table) in [
            ("aaab", 3),
            ("ababcc", 4),
            ("abcc", 2),
            ("abab", 0),
            ("a", 0),
        ] {
            let topics = text.chars().map(String::from);
            let records = topics.clone().map(|it| InputRecord {
                topic: Some(it),
                ..InputRecord::new("", "")
            });
            let input = Input::new(&records.collect_vec(), &topics.unique().collect_vec(), 2);
            assert_eq!(input.unwrap().table, table, "{text}");
        }
    }
}
