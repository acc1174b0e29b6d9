//! The checkpointed state of one partition's files.

use fencepost::partition::{AppendTimes, ProducerStates};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};

use super::layout::{EPOCHS, Kind, PARTITION_METADATA};
use super::segment::Segment;
use crate::downtime::Downtime;

/// The valid part of one partition's files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredLog {
    /// The log start offset. The first segment may still hold earlier records.
    pub(crate) start: Offset,
    /// The offset after the last record, whether it is still there or not.
    pub(crate) end: Offset,
    /// In order; the last one is written to.
    pub(crate) segments: Vec<Segment>,
    /// The start offset of each leader epoch.
    pub(crate) epochs: Vec<(LeaderEpoch, Offset)>,
    /// The offset of the snapshot of the producer state at the log end; `None` if there are no producers.
    pub(crate) snapshot: Option<Offset>,
    /// Below it each key has one record.
    pub(crate) compacted_to: Offset,
    /// When checkpoints stored the records. Earlier releases have not recorded that.
    pub(crate) append_times: AppendTimes,
}

impl Default for StoredLog {
    fn default() -> Self {
        Self {
            start: Offset::ZERO,
            end: Offset::ZERO,
            segments: Vec::new(),
            epochs: Vec::new(),
            snapshot: None,
            compacted_to: Offset::ZERO,
            append_times: AppendTimes::default(),
        }
    }
}

impl StoredLog {
    /// The size of all batches.
    pub(crate) fn bytes(&self) -> u64 {
        self.segments.iter().map(|it| it.log_bytes).sum()
    }

    /// The leader epoch in which the record at this offset was appended.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        let begun = self.epochs.partition_point(|(_, start)| *start <= offset);
        self.epochs[..begun].last().map(|(epoch, _)| *epoch)
    }

    /// Drops segments that lie wholly below `to`.
    pub(crate) fn delete_below(&mut self, to: Offset) {
        self.start = self.start.max(to);
        self.end = self.end.max(to);
        self.segments.retain(|segment| segment.end > to);
    }

    /// The time from which a segment ages: its last append, or its latest timestamp if that is later.
    pub(super) fn aging_since(&self, segment: &Segment) -> Option<Timestamp> {
        let appended = self.append_times.latest(segment.base..segment.end);
        appended.max(segment.latest())
    }

    /// Records that the records from `from` on were appended at `time`.
    pub(super) fn date_from(&mut self, from: Offset, time: Timestamp) {
        let first = self.segments.partition_point(|segment| segment.end <= from);
        for segment in &self.segments[first..] {
            self.append_times
                .record(segment.base.max(from)..segment.end, time);
        }
    }

    /// Keeps only the append times that retention and the expiry of producers need.
    pub(super) fn merge_append_times(&mut self, now: Timestamp, producer_expiration_ms: i64) {
        let begins_segment = |offset| {
            let found = self
                .segments
                .binary_search_by_key(&offset, |segment| segment.base);
            found.is_ok()
        };
        self.append_times
            .merge(now, producer_expiration_ms, begins_segment);
    }

    /// Drops the producers that have no open transaction, and have written nothing to this log for `limit_ms`.
    pub(super) fn expire(&self, producers: &mut ProducerStates, now: Timestamp, limit_ms: i64) {
        let idle_ms = |state: &_| now.millis_since(self.append_times.idle_since(state));
        producers.expire_if(|state| idle_ms(state) >= limit_ms);
    }

    /// The new log start offset, if retention by time or size removes segments. It may remove the active one too.
    pub(crate) fn expired(
        &self,
        now: Timestamp,
        retention_ms: Option<i64>,
        retention_bytes: Option<u64>,
        downtime: &Downtime,
    ) -> Option<Offset> {
        let mut bytes = self.bytes();
        let mut start = self.start;
        for (number, segment) in self.segments.iter().enumerate() {
            bytes -= segment.log_bytes;
            // A segment without a time is at least as old as its successors.
            let mut successors = self.segments[number..].iter();
            let time = successors.find_map(|segment| self.aging_since(segment));
            let age = time.map(|time| now.millis_since(time).saturating_sub(downtime.since(time)));
            let is_old = age
                .zip(retention_ms)
                .is_some_and(|(age, limit)| age > limit);
            let is_too_much = retention_bytes.is_some_and(|limit| bytes >= limit);
            if !is_old && !is_too_much {
                break;
            }
            start = start.max(segment.end);
        }
        (start > self.start).then_some(start)
    }

    /// The names of all referenced files.
    pub(crate) fn names(&self) -> Vec<String> {
        let mut names = vec![EPOCHS.to_string(), PARTITION_METADATA.to_string()];
        for segment in &self.segments {
            names.push(Kind::Snapshot.name(segment.base));
            names.extend(Kind::OF_SEGMENT.map(|kind| kind.name(segment.base)));
        }
        names.extend(self.snapshot.map(|at| Kind::Snapshot.name(at)));
        names
    }

    /// An empty log with the same end offset.
    pub(crate) fn emptied(&self) -> Self {
        Self {
            start: self.end,
            end: self.end,
            segments: Vec::new(),
            epochs: self.epochs.clone(),
            snapshot: None,
            compacted_to: self.compacted_to,
            append_times: AppendTimes::default(),
        }
    }
}
