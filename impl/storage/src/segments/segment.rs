//! The metadata of one segment, and the index entries that appending to it produces.

use fencepost::batch::RecordBatch;
use fencepost::types::{Offset, Timestamp};

use super::layout::Kind;
use crate::recent::RecentBatches;

/// Bytes of an entry of `.index`: the last offset of a batch, and where the batch begins.
pub(super) const OFFSET_ENTRY: usize = 8;
/// Bytes of an entry of `.timeindex`: the latest time so far, and the last offset of the batch that has it.
pub(super) const TIME_ENTRY: usize = 12;

/// The valid part of one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    /// The first offset that it can hold, and its files' name.
    pub(crate) base: Offset,
    /// The offset after its last record.
    pub(crate) end: Offset,
    /// Bytes of each of its files.
    pub(crate) log_bytes: u64,
    pub(crate) offset_index_bytes: u64,
    pub(crate) time_index_bytes: u64,
    pub(crate) txn_index_bytes: u64,
    /// The CRC-32C of the transaction index. `None` for a segment from format 1 or 2, until its index has been verified.
    pub(crate) txn_index_crc: Option<u32>,
    /// Bytes of batches since the last index entry.
    pub(crate) unindexed_bytes: u64,
    /// The time of its first batch. Where no record has a time, that of the last write.
    pub(crate) first_timestamp: i64,
    /// The latest time, and the last offset of the batch that has it.
    pub(crate) max_timestamp: i64,
    pub(crate) max_timestamp_offset: Offset,
    /// The latest time in the time index.
    pub(crate) indexed_timestamp: i64,
    /// Whether its files may still have the `.swap` suffix.
    pub(crate) is_swapping: bool,
    /// The clock time of the first append. As in Kafka, it is not persisted.
    pub(crate) created: Option<Timestamp>,
    /// The batches that this process has appended lately.
    pub(crate) recent: RecentBatches,
}

/// The index entries for one batch.
#[derive(Debug, Default)]
pub(super) struct NewEntries {
    pub(super) offset: Option<[u8; OFFSET_ENTRY]>,
    pub(super) time: Option<[u8; TIME_ENTRY]>,
}

impl Segment {
    pub(super) fn new(base: Offset) -> Self {
        Self {
            base,
            end: base,
            log_bytes: 0,
            offset_index_bytes: 0,
            time_index_bytes: 0,
            txn_index_bytes: 0,
            txn_index_crc: Some(0),
            unindexed_bytes: 0,
            first_timestamp: -1,
            max_timestamp: -1,
            max_timestamp_offset: base,
            indexed_timestamp: -1,
            is_swapping: false,
            created: None,
            recent: RecentBatches::default(),
        }
    }

    pub(crate) fn bytes(&self, kind: Kind) -> u64 {
        match kind {
            Kind::Log => self.log_bytes,
            Kind::OffsetIndex => self.offset_index_bytes,
            Kind::TimeIndex => self.time_index_bytes,
            Kind::TxnIndex => self.txn_index_bytes,
            Kind::Snapshot => 0,
        }
    }

    /// Records the whole content of the transaction index.
    pub(super) fn set_txn_index(&mut self, bytes: &[u8]) {
        self.txn_index_bytes = bytes.len() as u64;
        self.txn_index_crc = Some(crc32c::crc32c(bytes));
    }

    /// Accounts for an entry appended to the transaction index.
    pub(super) fn push_txn_index(&mut self, entry: &[u8]) {
        self.txn_index_bytes += entry.len() as u64;
        self.txn_index_crc = self
            .txn_index_crc
            .map(|it| crc32c::crc32c_append(it, entry));
    }

    /// Records the time of a write, if no record has a timestamp.
    pub(super) fn written(&mut self, time: i64) {
        if self.max_timestamp < 0 {
            self.first_timestamp = self.first_timestamp.max(time);
        }
    }

    /// Its latest timestamp. Where no record has one, the time of the last write.
    pub(super) fn latest(&self) -> Option<Timestamp> {
        let mut times = [self.max_timestamp, self.first_timestamp].into_iter();
        times.find(|it| *it >= 0).map(Timestamp::from_millis)
    }

    /// Whether both its first batch and its latest record have a timestamp.
    pub(super) fn has_timestamps(&self) -> bool {
        self.first_timestamp >= 0 && self.max_timestamp >= 0
    }

    /// Milliseconds since its first record, by that record's timestamp or by the clock, whichever is more.
    pub(super) fn age(&self, now: Timestamp) -> i64 {
        let first =
            (self.first_timestamp >= 0).then(|| Timestamp::from_millis(self.first_timestamp));
        let earliest = first
            .into_iter()
            .chain(self.created)
            .chain(self.latest())
            .min();
        earliest.map_or(0, |time| now.millis_since(time))
    }

    /// Whether an index has reached `segment.index.bytes`. The time index reserves an entry for closing the segment.
    pub(super) fn has_full_index(&self, limit: u64) -> bool {
        self.offset_index_bytes + OFFSET_ENTRY as u64 > limit
            || self.time_index_bytes + 2 * TIME_ENTRY as u64 > limit
    }

    /// Whether the batch's offsets are within this segment.
    pub(super) fn has(&self, batch: &RecordBatch) -> bool {
        batch.base_offset() >= self.base && batch.next_offset() <= self.end
    }

    /// Accounts for an appended batch and returns its index entries.
    pub(super) fn push(&mut self, batch: &RecordBatch, index_interval: u64) -> NewEntries {
        let timestamp = batch.header().max_timestamp.as_millis();
        if self.log_bytes == 0 {
            self.first_timestamp = timestamp;
        }
        // The timestamp of a batch that compaction emptied belongs to no record.
        if timestamp > self.max_timestamp && batch.header().record_count > 0 {
            self.max_timestamp = timestamp;
            self.max_timestamp_offset = batch.last_offset();
        }
        let mut entries = NewEntries::default();
        if self.unindexed_bytes > index_interval {
            entries.offset = Some(offset_entry(self.base, batch.last_offset(), self.log_bytes));
            self.offset_index_bytes += OFFSET_ENTRY as u64;
            entries.time = self.index_time();
            self.unindexed_bytes = 0;
        }
        let bytes = batch.bytes().len() as u64;
        self.unindexed_bytes += bytes;
        self.log_bytes += bytes;
        self.end = batch.next_offset();
        entries
    }

    /// Like [`Self::push`], but the offset index gets an entry whatever the interval, which pins the batch within a gap.
    pub(super) fn push_indexed(&mut self, batch: &RecordBatch, index_interval: u64) -> NewEntries {
        let entry = offset_entry(self.base, batch.last_offset(), self.log_bytes);
        let mut entries = self.push(batch, index_interval);
        if entries.offset.replace(entry).is_none() {
            self.offset_index_bytes += OFFSET_ENTRY as u64;
        }
        entries
    }

    /// The next time index entry, if the maximum timestamp has grown.
    pub(super) fn index_time(&mut self) -> Option<[u8; TIME_ENTRY]> {
        if self.max_timestamp <= self.indexed_timestamp {
            return None;
        }
        self.indexed_timestamp = self.max_timestamp;
        self.time_index_bytes += TIME_ENTRY as u64;
        Some(time_entry(
            self.base,
            self.max_timestamp,
            self.max_timestamp_offset,
        ))
    }
}

fn relative(base: Offset, offset: Offset) -> [u8; 4] {
    // A segment is closed before its offsets or its bytes outgrow 31 bits.
    ((offset.get() - base.get()) as i32).to_be_bytes()
}

fn offset_entry(base: Offset, last: Offset, position: u64) -> [u8; OFFSET_ENTRY] {
    let mut entry = [0; OFFSET_ENTRY];
    entry[..4].copy_from_slice(&relative(base, last));
    entry[4..].copy_from_slice(&(position as u32).to_be_bytes());
    entry
}

fn time_entry(base: Offset, timestamp: i64, last: Offset) -> [u8; TIME_ENTRY] {
    let mut entry = [0; TIME_ENTRY];
    entry[..8].copy_from_slice(&timestamp.to_be_bytes());
    entry[8..].copy_from_slice(&relative(base, last));
    entry
}
