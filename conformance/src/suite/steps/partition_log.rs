//! A partition's whole log, as Fetch and ListOffsets show it at both isolation levels.

use std::collections::BTreeSet;

use fencepost_client::{BatchView, ErrorCode, IsolationLevel, TopicPartition, read_batches};
use kafka_protocol::ResponseError::OffsetOutOfRange;
use kafka_protocol::messages::fetch_response::PartitionData;

use super::observe::{MAX_FETCHES, delivered};
use crate::suite::context::{Stop, TestContext};

/// The first version of Fetch that returns the log start offset.
const FIRST_LOG_START_VERSION: i16 = 5;

pub(crate) struct PartitionLog {
    pub start: i64,
    /// The last stable offset, according to ListOffsets.
    pub stable: i64,
    pub end: i64,
    batches: Vec<BatchView>,
    committed: Fetched,
}

/// The Fetch responses of one isolation level, up to the end of the log.
pub(super) struct Fetched {
    high_watermark: i64,
    last_stable_offset: i64,
    /// Producer IDs and first offsets, in ascending order.
    pub aborted: Vec<(i64, i64)>,
    pub batches: Vec<BatchView>,
}

impl PartitionLog {
    /// Reads the active partition.
    pub(super) fn read(s: &mut TestContext) -> Result<Self, Stop> {
        let (partition, start) = (s.topics.partition(), s.topics.log_start());
        let (_, stable) = s.retry(|router| {
            let leader = router.leader(&partition)?;
            leader.latest_offset(&partition, IsolationLevel::ReadCommitted)
        })?;
        let all = fetch_all(s, &partition, start, IsolationLevel::ReadUncommitted)?;
        Ok(Self {
            start,
            stable,
            end: all.high_watermark,
            batches: all.batches,
            committed: fetch_all(s, &partition, start, IsolationLevel::ReadCommitted)?,
        })
    }

    /// The lower of the last stable offsets that Fetch and ListOffsets have returned.
    pub(super) fn lowest_stable(&self) -> i64 {
        self.stable.min(self.committed.last_stable_offset)
    }

    /// The log in a report. `name` gives the letter of a producer ID.
    pub(super) fn text(&self, name: impl Fn(i64) -> String) -> String {
        let batches = self.batches.iter().map(|batch| {
            let kind = match batch.control {
                Some(marker) if marker.committed => 'C',
                Some(_) => 'A',
                None if batch.transactional => 'd',
                None => 'n',
            };
            format!("{kind}{}{}", name(batch.producer.id), batch.producer.epoch)
        });
        let agreement = if self.committed.last_stable_offset == self.stable {
            "agreed"
        } else {
            "Fetch and ListOffsets differ"
        };
        // Brokers may list transactions after the last stable offset, which consumers never reach.
        let mut aborted = Vec::new();
        for (producer, first) in &self.committed.aborted {
            if *first < self.stable && self.start < self.stable {
                aborted.push(format!("{first} {}", name(*producer)));
            }
        }
        aborted.sort();
        let records = delivered(&self.committed.batches, &self.committed.aborted);
        format!(
            "[{}] hw {} lso {} {agreement} aborted [{}] delivered [{}]",
            Vec::from_iter(batches).join(" "),
            self.end,
            self.stable,
            aborted.join(", "),
            Vec::from_iter(records.iter().map(|(_, value)| value.to_string())).join(" ")
        )
    }

    /// Whether a fetch may begin at this offset.
    pub(crate) fn contains(&self, offset: i64) -> bool {
        (self.start..=self.end).contains(&offset)
    }

    pub(crate) const fn end_for(&self, level: IsolationLevel) -> i64 {
        match level {
            IsolationLevel::ReadUncommitted => self.end,
            IsolationLevel::ReadCommitted => self.stable,
        }
    }

    /// The batches that a fetch from this offset may return.
    pub(crate) fn readable(&self, from: i64, level: IsolationLevel) -> &[BatchView] {
        if !self.contains(from) {
            return &[];
        }
        let index = |offset| self.batches.partition_point(|it| it.last_offset < offset);
        let batches = self.batches.get(index(from)..index(self.end_for(level)));
        batches.unwrap_or_default()
    }

    /// The aborted transactions that overlap these offsets, both included.
    fn aborted_between(&self, from: i64, to: i64) -> Vec<(i64, i64)> {
        let overlaps = |(producer, first): &(i64, i64)| {
            let mut markers = self.batches.iter().filter(|it| it.control.is_some());
            let marker = markers.find(|it| it.producer.id == *producer && it.base_offset > *first);
            *first <= to && marker.is_some_and(|it| it.base_offset >= from)
        };
        let aborted = self.committed.aborted.iter().copied();
        aborted.filter(overlaps).collect()
    }

    /// Checks this partition's part of a Fetch response. Returns the number of complete batches, or describes what is wrong.
    pub(crate) fn check_fetch(
        &self,
        version: i16,
        level: IsolationLevel,
        from: i64,
        data: &PartitionData,
    ) -> Result<usize, String> {
        let error = ErrorCode(data.error_code);
        let mut expected = ErrorCode::NONE;
        if !self.contains(from) {
            expected = ErrorCode(OffsetOutOfRange.code());
        }
        if error != expected {
            return Err(format!("{error}, not {expected}"));
        }
        if error != ErrorCode::NONE {
            return Ok(0);
        }
        let is_committed = level == IsolationLevel::ReadCommitted;
        if version >= FIRST_LOG_START_VERSION && data.log_start_offset != self.start {
            return Err(format!("log start offset {}", data.log_start_offset));
        }
        if is_committed && data.last_stable_offset != self.stable {
            return Err(format!("last stable offset {}", data.last_stable_offset));
        }
        if data.high_watermark != self.end {
            return Err(format!("high watermark {}", data.high_watermark));
        }
        let batches = read_batches(&data.records.clone().unwrap_or_default());
        let batches = batches.map_err(|error| error.to_string())?;
        if !self.readable(from, level).starts_with(&batches) {
            let offsets = Vec::from_iter(batches.iter().map(|batch| batch.base_offset));
            return Err(format!(
                "other batches than the log, at offsets {offsets:?}"
            ));
        }
        let Some(last) = batches.last() else {
            return Ok(0);
        };
        let aborted = data.aborted_transactions.iter().flatten();
        let mut aborted = Vec::from_iter(aborted.map(|it| (it.producer_id.0, it.first_offset)));
        // Entries that begin after the last batch do not affect a consumer.
        aborted.retain(|(_, first)| *first <= last.last_offset);
        aborted.sort_unstable();
        // Some clients skip the listed transactions at either isolation level.
        let expected = match level {
            IsolationLevel::ReadCommitted => self.aborted_between(from, last.last_offset),
            IsolationLevel::ReadUncommitted => Vec::new(),
        };
        if aborted != expected {
            return Err(format!(
                "the aborted transactions {aborted:?}, not {expected:?}"
            ));
        }
        Ok(batches.len())
    }
}

/// Fetches a partition from `start` to its end: a broker may stop a response at any batch.
pub(super) fn fetch_all(
    s: &mut TestContext,
    partition: &TopicPartition,
    start: i64,
    level: IsolationLevel,
) -> Result<Fetched, Stop> {
    let mut batches: Vec<BatchView> = Vec::new();
    let mut aborted = BTreeSet::new();
    for _ in 0..MAX_FETCHES {
        let from = batches.last().map_or(start, |batch| batch.last_offset + 1);
        let mut response =
            s.retry(|router| router.leader(partition)?.fetch(partition, from, level))?;
        if response.error != ErrorCode::NONE {
            return Err(Stop::Wrong(format!("Fetch returns {}", response.error)));
        }
        aborted.extend(response.aborted.unwrap_or_default());
        response.batches.retain(|batch| batch.last_offset >= from);
        if response.batches.is_empty() {
            return Ok(Fetched {
                high_watermark: response.high_watermark,
                last_stable_offset: response.last_stable_offset,
                aborted: aborted.into_iter().collect(),
                batches,
            });
        }
        batches.append(&mut response.batches);
    }
    Err(Stop::Wrong("Fetch never reaches the log end".to_owned()))
}
