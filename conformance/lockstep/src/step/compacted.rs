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
    has_gap || model.log.iter().any(|it| it.kind == RecordKind::Emptied)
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
        records.any(|it| (txn.first..txn.last).contains(&it.offset))
    };
    let emptied = model.aborted.iter().filter(|it| !has_records(it));
    let aborted = found.aborted.iter().filter(has_records).chain(emptied);
    found.aborted = aborted.copied().collect();
    found.aborted.sort_by_key(|it| it.last);
    align_producers(model, &stored, &model.producers, &mut found.producers);
    if let (Some(expected), Some(found)) = (&model.snapshot, &mut found.snapshot) {
        let covered = stored.partition_point(|it| it.offset < found.offset);
        let stored = &stored[..covered];
        align_producers(model, stored, &expected.producers, &mut found.producers);
    }
}

/// The same for the records alone.
pub(crate) fn align_log(model: &[Record], found: &mut List<Record, 6>) {
    let stored = std::mem::take(found);
    for (at, record) in stored.iter().enumerate() {
        let expected = model.iter().find(|it| it.offset == record.offset);
        let is_leftover = match (record.kind, expected) {
            (RecordKind::Marker(_), None) => {
                let id = record.identity.producer_id;
                let earlier = of_producer(&stored[..at], id).rev();
                let mut transaction = earlier.take_while(|it| !is_marker(it));
                transaction.all(|it| it.kind == RecordKind::Emptied || !it.transactional)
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
            .filter(|it| it.kind == RecordKind::Emptied)
            .copied(),
    );
    found.sort_by_key(|it| it.offset);
}

/// `stored` is production's log. Open transactions are always compared.
fn align_producers(
    model: &Partition,
    stored: &[Record],
    expected: &[ProducerEntry],
    found: &mut List<ProducerEntry, 2>,
) {
    for expected in expected {
        let id = expected.producer_id;
        let Some(entry) = found.iter_mut().find(|it| it.producer_id == id) else {
            if of_producer(stored, id).next().is_none() && expected.open.is_none() {
                found.push(expected.clone());
            }
            continue;
        };
        let is_leftover = |it: &Record| is_marker(it) && model.record_at(it.offset).is_none();
        if of_producer(stored, id)
            .rfind(|it| is_marker(it))
            .is_some_and(is_leftover)
        {
            entry.coordinator_epoch = expected.coordinator_epoch;
        }
        let with_records = |entry: &ProducerEntry| {
            let batches = entry.batches.iter().copied();
            Vec::from_iter(
                batches.filter(|batch| data_of(stored, id).any(|it| it.offset == batch.offset)),
            )
        };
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
        let is_leftover = |it: &Record| is_marker(it) && model.record_at(it.offset).is_none();
        let mut records = of_producer(stored, id).peekable();
        let is_restored = records.peek().is_some() && records.all(is_leftover);
        !is_restored || entry.open.is_some() || expected.iter().any(|it| it.producer_id == id)
    });
    found.sort_by_key(|it| it.producer_id);
}

fn of_producer(log: &[Record], id: ProducerId) -> impl DoubleEndedIterator<Item = &Record> {
    log.iter().filter(move |it| it.identity.producer_id == id)
}

fn data_of(log: &[Record], id: ProducerId) -> impl Iterator<Item = &Record> {
    of_producer(log, id).filter(|it| it.kind == RecordKind::Data)
}

fn is_marker(record: &Record) -> bool {
    matches!(record.kind, RecordKind::Marker(_))
}
