//! Decides which records survive compaction.
//!
//! - Each key keeps its latest record, at its original offset.
//! - Records of aborted transactions are removed, and so are records without a key, which predate `cleanup.policy=compact`.
//! - A tombstone outlives the values it deletes, and a transaction marker outlives its records, by `delete.retention.ms`
//!   (KIP-534), so that a consumer that saw one also sees the other.
//! - The last batch of each known producer and of the log keeps its header.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;

use bytes::Bytes;
use fencepost::batch::{RecordBatch, RecordSummary, Rewrite, StreamError};
use fencepost::partition::{AbortedIndex, ProducerStates};
use fencepost::types::{Offset, ProducerId, Timestamp};

use super::limits::CompactionLimits;
use crate::compression::KafkaCodecs;

/// Memory per key beyond its own bytes: a slot in a table that may be less than half full, and the allocation.
pub(crate) const KEY_OVERHEAD: usize = 128;

/// The latest offset of each dirty key, within a memory budget.
struct OffsetMap {
    last: HashMap<Bytes, Offset>,
    free_bytes: usize,
    /// Records from this offset on are not in the map, and are all retained.
    end: Offset,
}

impl OffsetMap {
    /// Ends the map at `offset` if the key does not fit. The first key always fits, so that every pass makes progress.
    fn insert(&mut self, key: &[u8], offset: Offset) {
        if let Some(last) = self.last.get_mut(key) {
            *last = offset;
            return;
        }
        let bytes = key.len() + KEY_OVERHEAD;
        if bytes > self.free_bytes && !self.last.is_empty() {
            self.end = offset;
            return;
        }
        self.free_bytes = self.free_bytes.saturating_sub(bytes);
        self.last.insert(Bytes::copy_from_slice(key), offset);
    }

    /// A key that is not in the map occurs once, in the clean section.
    fn is_latest(&self, key: &[u8], offset: Offset) -> bool {
        self.last.get(key).is_none_or(|last| *last == offset)
    }
}

/// The state of one compaction pass: first [`Self::index`] the dirty batches, then [`Self::apply`] to all, in log order.
pub(crate) struct Filter {
    offsets: OffsetMap,
    /// The first offset of each aborted transaction, by producer and marker offset.
    aborted: BTreeMap<(ProducerId, Offset), Offset>,
    /// Producer state at `log_end`.
    producers: ProducerStates,
    log_end: Offset,
    /// Producers whose current transaction has a retained batch.
    has_records: HashSet<ProducerId>,
    /// An undecodable batch may hold any key, so removing a later tombstone could resurrect a value.
    has_passed_undecodable: bool,
    now: Timestamp,
    /// For tombstones and markers that have none yet.
    delete_horizon: Timestamp,
}

impl Filter {
    /// A pass over the offsets below `end`.
    pub(crate) fn new(
        end: Offset,
        log_end: Offset,
        aborted: &AbortedIndex,
        producers: ProducerStates,
        limits: &CompactionLimits,
    ) -> Self {
        let aborted = aborted
            .iter()
            .map(|it| ((it.producer_id, it.last_offset), it.first_offset));
        Self {
            offsets: OffsetMap {
                last: HashMap::new(),
                free_bytes: limits.key_bytes,
                end,
            },
            aborted: aborted.collect(),
            producers,
            log_end,
            has_records: HashSet::new(),
            has_passed_undecodable: false,
            now: limits.now,
            delete_horizon: limits.now.plus_millis(limits.delete_retention_ms.max(0)),
        }
    }

    /// Where the pass ends. It moves down when the offset map fills up.
    pub(crate) fn end(&self) -> Offset {
        self.offsets.end
    }

    /// Whether the producer's current transaction has a retained batch.
    pub(crate) fn has_records(&self, producer: ProducerId) -> bool {
        self.has_records.contains(&producer)
    }

    /// Adds the batch's keys at or after `from` to the offset map.
    pub(crate) fn index(&mut self, batch: &RecordBatch, from: Offset) -> io::Result<()> {
        if batch.header().is_control || self.is_aborted(batch) || batch.base_offset() >= self.end()
        {
            return Ok(());
        }
        let visited = visit_keys(batch, |record, key| {
            if let Some((key, offset)) = key.zip(record.offset)
                && (from..self.end()).contains(&offset)
            {
                self.offsets.insert(key, offset);
            }
        });
        visited.map(drop)
    }

    /// Returns what remains of a batch, or `None` if it is removed entirely.
    pub(crate) fn apply(&mut self, batch: &RecordBatch) -> io::Result<Option<RecordBatch>> {
        let id = batch.producer().map(|it| it.producer_id);
        // Without the log's last batch, a consumer's position would never reach the log end offset.
        let is_last = self.is_last_of_producer(batch) || batch.next_offset() == self.log_end;
        if batch.header().is_control {
            if id.is_some_and(|id| self.has_records.remove(&id)) {
                return Ok(Some(batch.clone()));
            }
            return match batch.delete_horizon() {
                Some(horizon) => Ok((is_last || horizon > self.now).then(|| batch.clone())),
                None => write(Rewrite::of(batch).delete_horizon(self.delete_horizon)).map(Some),
            };
        }
        let left = match self.is_aborted(batch) {
            true => write(Rewrite::of(batch).retain(&[]))?,
            false => self.filter_records(batch)?,
        };
        if left.header().record_count == 0 && !is_last {
            return Ok(None);
        }
        if batch.header().is_transactional {
            self.has_records.extend(id);
        }
        Ok(Some(left))
    }

    /// A batch is recompressed, with its own codec, only if it changes.
    fn filter_records(&mut self, batch: &RecordBatch) -> io::Result<RecordBatch> {
        let horizon = batch.delete_horizon();
        let drops_tombstones =
            horizon.is_some_and(|it| it <= self.now) && !self.has_passed_undecodable;
        let (mut retained, mut has_tombstones) = (Vec::new(), false);
        let is_decodable = visit_keys(batch, |record, key| {
            let cleaned = record.offset.filter(|offset| *offset < self.end());
            let stays = cleaned.is_none_or(|offset| {
                key.is_some_and(|key| self.offsets.is_latest(key, offset))
                    && (record.has_value || !drops_tombstones)
            });
            has_tombstones |= stays && record.has_key && !record.has_value;
            retained.push(stays);
        })?;
        if !is_decodable {
            self.has_passed_undecodable = true;
            return Ok(batch.clone());
        }
        let rewrite = Rewrite::of(batch).retain(&retained);
        // A tombstone past the end of this pass has not deleted anything yet, so its retention must not start.
        if has_tombstones && horizon.is_none() && batch.last_offset() < self.end() {
            return write(rewrite.delete_horizon(self.delete_horizon));
        }
        match retained.contains(&false) {
            true => write(rewrite),
            false => Ok(batch.clone()),
        }
    }

    fn is_aborted(&self, batch: &RecordBatch) -> bool {
        let (true, Some(producer)) = (batch.header().is_transactional, batch.producer()) else {
            return false;
        };
        let (id, base) = (producer.producer_id, batch.base_offset());
        let mut markers = self.aborted.range((id, base)..=(id, Offset::MAX));
        markers.next().is_some_and(|(_, first)| *first <= base)
    }

    /// Whether rebuilding producer state needs this batch for the last sequence, or at least the epoch.
    fn is_last_of_producer(&self, batch: &RecordBatch) -> bool {
        let Some(producer) = batch.producer() else {
            return false;
        };
        let Some(state) = self.producers.get(producer.producer_id) else {
            return false;
        };
        match state.batches.last() {
            Some(last) => last.last_offset == batch.last_offset(),
            None => batch.header().is_control && state.epoch == producer.producer_epoch,
        }
    }
}

/// Returns whether the whole batch is decodable. Lack of memory is an error instead, because both phases of a pass must
/// see the same records.
fn visit_keys(
    batch: &RecordBatch,
    visit: impl FnMut(RecordSummary, Option<&[u8]>),
) -> io::Result<bool> {
    match batch.visit_keys(&KafkaCodecs::for_log(), visit) {
        Err(StreamError::Codec(error)) if error.kind() == io::ErrorKind::OutOfMemory => Err(error),
        result => Ok(result.is_ok()),
    }
}

fn write(rewrite: Rewrite<'_>) -> io::Result<RecordBatch> {
    match rewrite.write(&KafkaCodecs::for_log()) {
        Err(StreamError::Codec(error)) => Err(error),
        result => result.map_err(io::Error::other),
    }
}
