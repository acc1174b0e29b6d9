//! The records that compaction must retain.

use bytes::Bytes;
use fencepost::batch::{
    BatchProducer, Compression, EndTxnMarker, NewBatch, NewRecord, RecordBatch,
};
use fencepost::types::{
    CoordinatorEpoch, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp,
    TransactionResult,
};

use super::support::{COMPACTED, open, plain, read_all, records, small, write};
use crate::compression::tests::with_payload;
use crate::segments::KEY_OVERHEAD;
use crate::{Config, Entry, Fsync, Metadata, Options, PartitionId, SimDisk, Storage};

const AT: PartitionId = PartitionId {
    topic: COMPACTED,
    partition: 0,
};

fn record(offset: i64, key: &'static str, value: Option<&'static str>) -> RecordBatch {
    let key = Some(Bytes::from(key));
    let record = NewRecord::new(Timestamp::from_millis(0), key, value.map(Bytes::from));
    plain(offset, vec![record]).write().unwrap()
}

const DAY: i64 = 86_400_000;

fn create(storage: &mut Storage, config: &[(&str, &str)]) {
    let config = config.iter();
    let created = Metadata::TopicCreated {
        id: COMPACTED,
        name: "t".into(),
        partitions: 1,
        config: Config::from_iter(config.map(|(key, value)| ((*key).into(), (*value).into()))),
    };
    storage.journal.append(Entry::Metadata(created));
}

/// The offsets that remain after each pass. Each batch has its own segment, and the passes run two days apart, long
/// after the writes. The offset map holds `keys` one-letter keys.
fn left_after(batches: &[RecordBatch], keys: usize, rounds: usize) -> Vec<Vec<i64>> {
    left_with(small(Fsync::Group), batches, keys, rounds)
}

fn left_with(
    options: Options,
    batches: &[RecordBatch],
    keys: usize,
    rounds: usize,
) -> Vec<Vec<i64>> {
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, options).unwrap();
    let config = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    create(&mut storage, &config);
    for batch in batches {
        let (at, batch) = (AT, batch.clone());
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    storage.checkpoint(0);
    drop(storage);
    let end = batches[batches.len() - 1].next_offset().get();
    let round = |number| {
        let (mut storage, _) = open(&disk, options).unwrap();
        storage.background.cleaner.key_bytes = keys * (1 + KEY_OVERHEAD);
        if number > 0 {
            // Nothing is compacted where nothing is new.
            storage.produce(AT, records(end + number, &[1], 1));
        }
        let late = Timestamp::from_millis((100 + 2 * number) * DAY);
        storage.background.compact(late).unwrap();
        drop(storage);
        let (storage, recovered) = open(&disk, options).unwrap();
        let left = read_all(&storage, &recovered).unwrap().remove(&AT);
        let left = left.unwrap().into_iter();
        let left = left.map(|batch| batch.base_offset().get());
        left.filter(|offset| *offset < end).collect()
    };
    (0..rounds as i64).map(round).collect()
}

/// The offsets that remain once tombstones and markers have expired.
fn left(batches: &[RecordBatch]) -> Vec<i64> {
    left_after(batches, 100, 2).remove(1)
}

#[test]
fn a_full_offset_map_ends_the_pass_and_the_next_pass_resumes_there() {
    let keys = ["a", "b", "c", "a", "b", "c", "d"];
    let batches: Vec<_> = (0..)
        .zip(keys)
        .map(|(offset, key)| record(offset, key, Some("1")))
        .collect();
    assert_eq!(left_after(&batches, 3, 1), [[3, 4, 5, 6]]);
    let rounds = left_after(&batches, 2, 3);
    // The first pass maps `a` and `b` and ends at 2; the second maps `c` and `a` and ends at 4.
    assert_eq!(rounds[0], [0, 1, 2, 3, 4, 5, 6]);
    assert_eq!(rounds[1], [1, 2, 3, 4, 5, 6]);
    assert_eq!(rounds[2], [3, 4, 5, 6]);
    // The offset map always holds at least one key.
    assert_eq!(left_after(&batches, 0, 6)[5], [3, 4, 5, 6]);
}

#[test]
fn a_tombstone_is_never_removed_before_the_value_it_deletes() {
    let batches = [
        record(0, "a", Some("1")),
        record(1, "b", Some("1")),
        record(2, "a", None),
        record(3, "c", Some("1")),
    ];
    let rounds = left_after(&batches, 1, 4);
    assert_eq!(rounds[..2], [[0, 1, 2, 3], [0, 1, 2, 3]]);
    assert_eq!(rounds[2..], [vec![1, 2, 3], vec![1, 3]]);
}

#[test]
fn the_offset_map_can_fill_up_in_the_middle_of_a_batch() {
    let mut second = plain(1, Vec::new());
    for (key, value) in [("b", Some("1".into())), ("a", None)] {
        let time = Timestamp::from_millis(0);
        second
            .records
            .push(NewRecord::new(time, Some(key.into()), value));
    }
    let second = second.write().unwrap();
    let batches = [record(0, "a", Some("1")), second, record(3, "c", Some("1"))];
    // The second pass maps `b`, and the third the tombstone of `a`.
    let rounds = left_after(&batches, 1, 3);
    assert_eq!(rounds, [vec![0, 1, 3], vec![0, 1, 3], vec![1, 3]]);
}

#[test]
fn the_last_batch_of_a_known_producer_stays_without_its_records() {
    let by = |offset: i64, id: i64, key: &'static str, is_transactional| {
        let record = NewRecord::new(Timestamp::from_millis(0), Some(key.into()), None);
        let producer = BatchProducer {
            producer_id: ProducerId::new(id),
            producer_epoch: ProducerEpoch::ZERO,
            base_sequence: Some(Sequence::new(offset as i32)),
        };
        NewBatch {
            base_offset: Offset::new(offset),
            leader_epoch: Some(LeaderEpoch::new(1)),
            producer: Some(producer),
            is_transactional,
            is_control: false,
            records: vec![record],
        }
    };
    let marker = EndTxnMarker {
        result: TransactionResult::Commit,
        coordinator_epoch: CoordinatorEpoch::new(1),
    };
    let (id, epoch, time) = (
        ProducerId::new(2),
        ProducerEpoch::ZERO,
        Timestamp::from_millis(0),
    );
    let mut marker = NewBatch::end_txn_marker(id, epoch, marker, time);
    marker.base_offset = Offset::new(4);
    marker.leader_epoch = Some(LeaderEpoch::new(1));
    let batches = [
        by(0, 1, "a", false),
        by(1, 1, "a", false),
        by(2, 2, "a", true),
        by(3, 2, "a", true),
        marker,
    ];
    let mut batches = batches.map(|batch| batch.write().unwrap()).to_vec();
    batches.push(record(5, "a", Some("1")));
    batches.push(record(6, "b", Some("1")));
    let known = Options {
        producer_expiration_ms: i64::MAX,
        ..small(Fsync::Group)
    };
    assert_eq!(left_with(known, &batches, 100, 1), [[1, 3, 4, 5, 6]]);
    // Expired producers, as after a day, need no batch.
    assert_eq!(left(&batches), [5, 6]);
}

#[test]
fn a_segment_without_records_does_not_block_retention_of_later_ones() {
    let disk = SimDisk::new(1);
    let known = Options {
        producer_expiration_ms: i64::MAX,
        ..small(Fsync::Group)
    };
    let (mut storage, _) = open(&disk, known).unwrap();
    let config = [
        ("cleanup.policy", "compact,delete"),
        ("segment.bytes", "1"),
        ("min.cleanable.dirty.ratio", "0"),
        ("retention.ms", "1000"),
    ];
    create(&mut storage, &config);
    // The batch is retained for its producer's state, but its record is not.
    let record_of = |offset, time, producer| {
        let time = Timestamp::from_millis(time);
        NewBatch {
            base_offset: Offset::new(offset),
            leader_epoch: Some(LeaderEpoch::new(1)),
            producer,
            is_transactional: false,
            is_control: false,
            records: vec![NewRecord::new(time, Some("a".into()), Some("1".into()))],
        }
    };
    let producer = BatchProducer {
        producer_id: ProducerId::new(1),
        producer_epoch: ProducerEpoch::ZERO,
        base_sequence: Some(Sequence::ZERO),
    };
    let log = [
        record_of(0, 10, Some(producer)),
        record_of(1, 20, None),
        record_of(2, 3000, None),
    ];
    for batch in log {
        let (at, batch) = (AT, batch.write().unwrap());
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    let disk = &mut storage.background;
    disk.compact(Timestamp::from_millis(20)).unwrap();
    let expired = |now| disk.expired(Timestamp::from_millis(now));
    assert_eq!(expired(1010), []);
    assert_eq!(expired(1021), [(AT, Offset::new(2))]);
}

#[test]
fn a_tombstone_stays_after_an_undecodable_batch_that_may_hold_its_key() {
    let batches = [
        record(0, "a", None),
        record(1, "b", Some("1")),
        record(2, "b", None),
        // The last segment is not compacted.
        record(3, "c", Some("1")),
    ];
    assert_eq!(left(&batches), [3]);
    let mut packed = batches;
    packed[1] = with_payload(&packed[1], Compression::Gzip, b"not gzip");
    assert_eq!(left(&packed), [1, 2, 3]);
    // It stays so where earlier rounds have passed the compressed batch.
    assert_eq!(left_after(&packed, 1, 4)[3], [1, 2, 3]);
}
