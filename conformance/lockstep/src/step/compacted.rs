//! Compares compacted logs.
//!
//! Both cleaners remove an aborted transaction's records, and later its marker. They differ in what they leave for producer state.
//! The model always leaves the last batch, emptied, and never the marker. Production, like Kafka, leaves whichever of the two is
//! the producer's last entry. So production may lack an emptied batch and may have a marker that decides no record. Everything
//! else must be equal.

use fencepost_spec::actors::partition::{AbortedTxn, Partition, ProducerEntry, Record, RecordKind};
use fencepost_spec::types::*;

/// Whether the cleaner has changed the model's log.
pub(crate) fn is_compacted(model: &Partition) -> bool {
    let has_gap = model.log.len() != usize::from(model.log_end.0);
    has_gap
        || model
            .log
            .iter()
            .any(|record| record.kind == RecordKind::Emptied)
}

/// Replaces what production's cleaner has left, and the state recovered from that, by what the model's has left.
pub(crate) fn align(model: &Partition, found: &mut Partition) {
    if !is_compacted(model) {
        return;
    }
    let stored = found.log.clone();
    align_log(&model.log, &mut found.log);
    let has_records = |txn: &&AbortedTxn| {
        let mut records = data_of(&stored, txn.producer_id);
        records.any(|record| (txn.first..txn.last).contains(&record.offset))
    };
    let emptied = model.aborted.iter().filter(|txn| !has_records(txn));
    let aborted = found.aborted.iter().filter(has_records).chain(emptied);
    found.aborted = aborted.copied().collect();
    found.aborted.sort_by_key(|txn| txn.last);
    align_producers(model, &stored, &model.producers, &mut found.producers);
    if let (Some(expected), Some(found)) = (&model.snapshot, &mut found.snapshot) {
        let covered = stored.partition_point(|record| record.offset < found.offset);
        let stored = &stored[..covered];
        align_producers(model, stored, &expected.producers, &mut found.producers);
    }
}

/// Replaces the emptied batches and markers that production's cleaner has left by those that the model's has left.
pub(crate) fn align_log(model: &[Record], found: &mut List<Record, 6>) {
    let stored = std::mem::take(found);
    for (at, record) in stored.iter().enumerate() {
        let expected = model.iter().find(|other| other.offset == record.offset);
        let is_leftover = match (record.kind, expected) {
            (RecordKind::Marker(_), None) => {
                let id = record.identity.producer_id;
                let earlier = of_producer(&stored[..at], id).rev();
                let mut transaction = earlier.take_while(|previous| !is_marker(previous));
                transaction
                    .all(|previous| previous.kind == RecordKind::Emptied || !previous.transactional)
            }
            // An emptied batch has no payload.
            (RecordKind::Emptied, Some(expected)) => {
                let payload = expected.payload;
                *expected == Record { payload, ..*record }
            }
            (RecordKind::Data | RecordKind::Emptied | RecordKind::Marker(_), _) => false,
        };
        if !is_leftover {
            found.push(*record);
        }
    }
    found.extend(
        model
            .iter()
            .filter(|record| record.kind == RecordKind::Emptied)
            .copied(),
    );
    found.sort_by_key(|record| record.offset);
}

/// Replaces the producer state that depends on what the cleaner has left by the model's. `stored` is production's log.
/// Open transactions are always compared.
fn align_producers(
    model: &Partition,
    stored: &[Record],
    expected: &[ProducerEntry],
    found: &mut List<ProducerEntry, 2>,
) {
    for expected in expected {
        let id = expected.producer_id;
        let Some(entry) = found.iter_mut().find(|entry| entry.producer_id == id) else {
            // The model recovers this producer from an emptied batch, which production has removed.
            if of_producer(stored, id).next().is_none() && expected.open.is_none() {
                found.push(expected.clone());
            }
            continue;
        };
        let is_leftover =
            |record: &Record| is_marker(record) && model.record_at(record.offset).is_none();
        // A leftover marker carries a coordinator epoch that the model has lost with that marker.
        if of_producer(stored, id)
            .rfind(|record| is_marker(record))
            .is_some_and(is_leftover)
        {
            entry.coordinator_epoch = expected.coordinator_epoch;
        }
        let with_records =
            |entry: &ProducerEntry| {
                let batches = entry.batches.iter().copied();
                Vec::from_iter(batches.filter(|batch| {
                    data_of(stored, id).any(|record| record.offset == batch.offset)
                }))
            };
        // A leftover marker at the end may have bumped the epoch, which clears the cached batches. Otherwise only batches without
        // records may differ.
        if of_producer(stored, id).next_back().is_some_and(is_leftover) {
            entry.epoch = expected.epoch;
            entry.batches.clone_from(&expected.batches);
        } else if with_records(entry) == with_records(expected) {
            entry.batches.clone_from(&expected.batches);
        }
    }
    // State that only a leftover marker has restored.
    found.retain(|entry| {
        let id = entry.producer_id;
        let is_leftover =
            |record: &Record| is_marker(record) && model.record_at(record.offset).is_none();
        let mut records = of_producer(stored, id).peekable();
        let is_restored = records.peek().is_some() && records.all(is_leftover);
        !is_restored || entry.open.is_some() || expected.iter().any(|other| other.producer_id == id)
    });
    found.sort_by_key(|entry| entry.producer_id);
}

fn of_producer(log: &[Record], id: ProducerId) -> impl DoubleEndedIterator<Item = &Record> {
    log.iter()
        .filter(move |record| record.identity.producer_id == id)
}

fn data_of(log: &[Record], id: ProducerId) -> impl Iterator<Item = &Record> {
    of_producer(log, id).filter(|record| record.kind == RecordKind::Data)
}

fn is_marker(record: &Record) -> bool {
    matches!(record.kind, RecordKind::Marker(_))
}
