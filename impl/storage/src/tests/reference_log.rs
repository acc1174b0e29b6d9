//! A reference model of the appended data, and the checks of a recovered log against it.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::batch::{Compression, ControlRecord, RecordBatch};
use fencepost::partition::{AbortedTxn, ProducerState, ProducerStates, Snapshot};
use fencepost::types::{Offset, ProducerId, TransactionResult};

use super::support::COMPACTED;
use crate::compression::tests::recompressed;
use crate::{Entry, Metadata, PartitionId, RecoveredPartition};

/// An in-memory log that never discards anything.
#[derive(Clone, Debug, Default)]
pub(super) struct ReferenceLog {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) batches: Vec<RecordBatch>,
}

pub(super) type ReferenceLogs = BTreeMap<PartitionId, ReferenceLog>;

pub(super) fn reference_logs(entries: &[Entry]) -> ReferenceLogs {
    let mut references = ReferenceLogs::new();
    for entry in entries {
        match entry {
            Entry::Batch { at, batch } => {
                let log = references.entry(*at).or_default();
                log.end = batch.next_offset().get();
                log.batches.push(batch.clone());
            }
            Entry::Metadata(Metadata::LogStart { at, offset }) => {
                references.entry(*at).or_default().start = offset.get();
            }
            Entry::Metadata(Metadata::Truncated { at, to }) => {
                let log = references.entry(*at).or_default();
                log.batches.retain(|batch| batch.next_offset() <= *to);
                log.end = to.get();
            }
            Entry::Metadata(Metadata::TopicDeleted { id }) => {
                references.retain(|at, _| at.topic != *id);
            }
            Entry::Metadata(_) => {}
        }
    }
    references
}

impl ReferenceLog {
    pub(super) fn follow(&self) -> (ProducerStates, Vec<AbortedTxn>) {
        let mut producers = ProducerStates::default();
        let mut aborted = Vec::new();
        for batch in &self.batches {
            let completed = producers.apply(batch).unwrap();
            aborted.extend(completed.and_then(|it| AbortedTxn::of(it, &producers)));
        }
        (producers, aborted)
    }

    /// The batches that a read_committed consumer gets from the whole log.
    pub(super) fn committed(&self) -> Vec<&RecordBatch> {
        let (producers, aborted) = self.follow();
        let stable = producers.ongoing().next().map(|(first, _)| first);
        let is_decided = |it: &RecordBatch| stable.is_none_or(|stable| it.next_offset() <= stable);
        let decided = self.batches.partition_point(is_decided);
        let mut committed = passed_on(&self.batches[..decided], &aborted);
        committed.retain(|it| it.next_offset().get() > self.start);
        committed
    }

    pub(super) fn check(
        &self,
        at: PartitionId,
        log: &RecoveredPartition,
        found: &[RecordBatch],
    ) -> Result<(), String> {
        let ends = (log.log_start_offset.get(), log.log_end_offset.get());
        if ends != (self.start, self.end) {
            return Err(format!(
                "the log is {ends:?}, not {:?}",
                (self.start, self.end)
            ));
        }
        let (producers, aborted) = self.follow();
        let open = producers.ongoing().next();
        let stable = open.map_or(log.log_end_offset, |(first, _)| first);
        let offset = log.log_end_offset;
        let is_same = match at.topic == COMPACTED {
            // A lost snapshot is rebuilt from the compacted log.
            true => last_batches(&log.snapshot.producers) == last_batches(&producers),
            false => log.snapshot.to_bytes() == (Snapshot { offset, producers }).to_bytes(),
        };
        if !is_same {
            return Err(format!("other producers: {:?}", log.snapshot));
        }
        // An entry stays in the index as long as the segment that has it.
        let live = |all: Vec<AbortedTxn>| -> Vec<AbortedTxn> {
            let live = all.into_iter();
            live.filter(|it| it.last_offset.get() >= self.start)
                .collect()
        };
        let indexed = live(log.aborted.iter().copied().collect());
        let aborted = live(aborted);
        if at.topic == COMPACTED {
            let (all, left) = (&self.batches[..], found);
            let from = Offset::new(self.start);
            let is_live = |batch: &&RecordBatch| batch.next_offset() > from;
            let all: Vec<_> = all.iter().filter(is_live).cloned().collect();
            let is_same = loaded(&all, from) == loaded(left, from)
                && committed(&all, &aborted, (from, stable))
                    == committed(left, &indexed, (from, stable));
            return if is_same {
                Ok(())
            } else {
                Err("compaction has lost something".into())
            };
        }
        if indexed != aborted {
            return Err(format!("other aborted transactions, not {aborted:?}"));
        }
        let is_live = |batch: &&RecordBatch| batch.next_offset().get() > self.start;
        if !found.iter().eq(self.batches.iter().filter(is_live)) {
            let found: Vec<i64> = found.iter().map(|it| it.base_offset().get()).collect();
            return Err(format!("other batches: {found:?}"));
        }
        Ok(())
    }
}

/// The producers as they are known by their last batch alone.
fn last_batches(producers: &ProducerStates) -> Vec<(ProducerId, ProducerState)> {
    let with_last = |(id, state): (ProducerId, &ProducerState)| {
        let mut state = state.clone();
        let earlier = state.batches.len().saturating_sub(1);
        state.batches.drain(..earlier);
        for last in &mut state.batches {
            // A snapshot does not store it.
            last.timestamp = state.last_timestamp;
        }
        (id, state)
    };
    producers.iter().map(with_last).collect()
}

/// Each key's last value and its offset; none where it is deleted.
type Values = BTreeMap<Vec<u8>, (Offset, Vec<u8>)>;
type Change = (Vec<u8>, Offset, Option<Vec<u8>>);

/// Records below `from` are deleted, but may still be present.
fn changes(batch: &RecordBatch, from: Offset) -> Vec<Change> {
    let batch = recompressed(batch, Compression::None);
    let records = batch.records().unwrap().map(Result::unwrap);
    let records = records.filter(|it| it.offset >= from);
    let change = |it: fencepost::batch::Record<'_>| {
        (
            it.key.unwrap().to_vec(),
            it.offset,
            it.value.map(<[u8]>::to_vec),
        )
    };
    records.map(change).collect()
}

fn put(values: &mut BTreeMap<Vec<u8>, (Offset, Option<Vec<u8>>)>, changes: Vec<Change>) {
    for (key, offset, value) in changes {
        if values.get(&key).is_none_or(|(last, _)| *last < offset) {
            values.insert(key, (offset, value));
        }
    }
}

fn without_deleted(values: BTreeMap<Vec<u8>, (Offset, Option<Vec<u8>>)>) -> Values {
    let live = values.into_iter();
    live.filter_map(|(key, (offset, value))| Some((key, (offset, value?))))
        .collect()
}

fn result(batch: &RecordBatch) -> Option<TransactionResult> {
    match batch.control_record().unwrap()? {
        ControlRecord::EndTxn(marker) => Some(marker.result),
        ControlRecord::Other(_) => None,
    }
}

/// A coordinator's state after loading this log: the values, and the pending changes of open transactions.
fn loaded(batches: &[RecordBatch], from: Offset) -> (Values, BTreeMap<i64, Vec<Change>>) {
    let mut values = BTreeMap::new();
    let mut pending: BTreeMap<i64, Vec<Change>> = BTreeMap::new();
    for batch in batches {
        let id = batch.producer().map_or(-1, |it| it.producer_id.get());
        if batch.header().is_control {
            let decided = pending.remove(&id).unwrap_or_default();
            if result(batch) == Some(TransactionResult::Commit) {
                put(&mut values, decided);
            }
        } else if batch.header().is_transactional {
            pending.entry(id).or_default().extend(changes(batch, from));
        } else {
            put(&mut values, changes(batch, from));
        }
    }
    pending.retain(|_, changes| !changes.is_empty());
    (without_deleted(values), pending)
}

/// The batches that a client delivers. It knows each aborted producer and its first offset, and must read the marker to
/// find where the transaction ends.
pub(super) fn passed_on<'a>(
    batches: &'a [RecordBatch],
    aborted: &[AbortedTxn],
) -> Vec<&'a RecordBatch> {
    let mut begins: Vec<_> = aborted
        .iter()
        .map(|it| (it.first_offset, it.producer_id))
        .collect();
    begins.sort();
    let mut begins = begins.into_iter().peekable();
    let mut skipped = BTreeSet::new();
    let mut passed_on = Vec::new();
    for batch in batches {
        while let Some((_, id)) = begins.next_if(|(first, _)| *first <= batch.last_offset()) {
            skipped.insert(id);
        }
        let id = batch.producer().map(|it| it.producer_id);
        if batch.header().is_control {
            if result(batch) == Some(TransactionResult::Abort) {
                id.map(|id| skipped.remove(&id));
            }
        } else if !batch.header().is_transactional || !id.is_some_and(|id| skipped.contains(&id)) {
            passed_on.push(batch);
        }
    }
    passed_on
}

/// The last value of each key for a consumer of these batches, from this offset on.
fn last_seen<'a>(batches: impl IntoIterator<Item = &'a RecordBatch>, from: Offset) -> Values {
    let mut values = BTreeMap::new();
    for batch in batches {
        put(&mut values, changes(batch, from));
    }
    without_deleted(values)
}

fn committed(
    batches: &[RecordBatch],
    aborted: &[AbortedTxn],
    (from, stable): (Offset, Offset),
) -> Values {
    let decided = batches.partition_point(|it| it.next_offset() <= stable);
    last_seen(passed_on(&batches[..decided], aborted), from)
}
