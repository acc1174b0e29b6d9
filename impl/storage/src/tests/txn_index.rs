//! No corruption of a derived file changes which transactions count as aborted.

use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord, RecordBatch};
use fencepost::types::{
    CoordinatorEpoch, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, TransactionResult,
};

use super::missing::{NOW, files, finding_texts};
use super::snapshots::{into_replica, receive_snapshot};
use super::support::{at, create_topic, open, small, write};
use crate::checkpoint::Checkpoint;
use crate::disk::read_file;
use crate::{Disk, Entry, Fsync, Random, Recovered, SimDisk};

/// The producer ID, first offset and marker offset of each aborted transaction.
type Aborted = Vec<(i64, i64, i64)>;

fn data(producer: usize, sequence: i32, offset: i64) -> NewBatch {
    NewBatch {
        base_offset: Offset::new(offset),
        leader_epoch: Some(LeaderEpoch::new(1)),
        producer: Some(BatchProducer {
            producer_id: ProducerId::new(producer as i64),
            producer_epoch: ProducerEpoch::ZERO,
            base_sequence: Some(Sequence::ZERO.plus(sequence)),
        }),
        is_transactional: true,
        is_control: false,
        records: vec![NewRecord::new(NOW, None, Some(vec![0; 5000].into()))],
    }
}

fn marker(producer: usize, result: TransactionResult, offset: i64) -> NewBatch {
    let marker = EndTxnMarker {
        result,
        coordinator_epoch: CoordinatorEpoch::new(1),
    };
    let id = ProducerId::new(producer as i64);
    NewBatch {
        base_offset: Offset::new(offset),
        ..NewBatch::end_txn_marker(id, ProducerEpoch::ZERO, marker, NOW)
    }
}

/// Interleaved transactions of three producers, and the aborted ones among them.
fn transactions(seed: u64) -> (Vec<RecordBatch>, Aborted) {
    let mut random = Random::new(seed);
    let (mut first_offsets, mut sequences) = ([None; 3], [0; 3]);
    let (mut batches, mut aborted) = (Vec::new(), Vec::new());
    for offset in 0..60 {
        let producer = random.below(3) as usize;
        let batch = match (first_offsets[producer].take(), random.below(4)) {
            (Some(first), 0) => {
                aborted.push((producer as i64, first, offset));
                marker(producer, TransactionResult::Abort, offset)
            }
            (Some(_), 1) => marker(producer, TransactionResult::Commit, offset),
            (first, _) => {
                first_offsets[producer] = first.or(Some(offset));
                sequences[producer] += 1;
                data(producer, sequences[producer] - 1, offset)
            }
        };
        batches.push(batch.write().unwrap());
    }
    (batches, aborted)
}

/// Stores the transactions in several segments, through several checkpoints.
fn store(disk: &SimDisk, seed: u64) -> Aborted {
    let (batches, aborted) = transactions(seed);
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    for batches in batches.chunks(7) {
        for batch in batches {
            let (at, batch) = (at(0), batch.clone());
            storage.journal.append(Entry::Batch { at, batch });
        }
        write(&mut storage).unwrap();
        storage.background.checkpoint(NOW).unwrap();
    }
    assert!(aborted.len() > 2 && files(disk, ".log").len() > 2);
    aborted
}

fn aborted(recovered: &Recovered) -> Aborted {
    let entries = recovered.partitions[&at(0)].aborted.iter();
    entries
        .map(|it| {
            (
                it.producer_id.get(),
                it.first_offset.get(),
                it.last_offset.get(),
            )
        })
        .collect()
}

/// Each byte of the files with this suffix.
fn every_byte(disk: &SimDisk, suffix: &str) -> Vec<(String, u64)> {
    let files = disk.files().into_iter().filter(|it| it.0.ends_with(suffix));
    files
        .flat_map(|(path, length)| (0..length).map(move |byte| (path.clone(), byte)))
        .collect()
}

fn remove_checksums(disk: &SimDisk) {
    let bytes = Checkpoint::read_existing(disk)
        .unwrap()
        .encode_without_checksums();
    let file = disk.create("checkpoint").unwrap();
    file.write_at(&bytes, 0).unwrap();
}

#[test]
fn every_corrupt_byte_of_an_index_is_reported_and_repaired() {
    for seed in 0..3 {
        let disk = SimDisk::new(seed);
        let expected = store(&disk, seed);
        for (path, byte) in every_byte(&disk, ".txnindex") {
            let intact = read_file(&disk, &path).unwrap();
            disk.corrupt(&path, byte);
            let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
            assert_eq!(aborted(&recovered), expected, "{path} at {byte}");
            assert_eq!(finding_texts(&storage).len(), 1, "{path} at {byte}");
            assert_eq!(read_file(&disk, &path).unwrap(), intact);
            storage.background.checkpoint(NOW).unwrap();
        }
    }
}

#[test]
fn a_corrupt_producer_snapshot_does_not_change_a_rebuilt_index() {
    let disk = SimDisk::new(1);
    let expected = store(&disk, 1);
    let indexes = files(&disk, ".txnindex");
    for (path, byte) in every_byte(&disk, ".snapshot") {
        let intact = read_file(&disk, &path).unwrap();
        disk.corrupt(&path, byte);
        indexes.iter().for_each(|it| disk.remove(it).unwrap());
        let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(aborted(&recovered), expected, "{path} at {byte}");
        storage.background.checkpoint(NOW).unwrap();
        disk.create(&path).unwrap().write_at(&intact, 0).unwrap();
    }
}

#[test]
fn an_index_of_an_older_format_is_verified_before_it_gets_a_checksum() {
    let disk = SimDisk::new(1);
    let expected = store(&disk, 1);
    let checksummed = Checkpoint::read_existing(&disk).unwrap().partitions;
    for (path, byte) in every_byte(&disk, ".txnindex") {
        remove_checksums(&disk);
        disk.corrupt(&path, byte);
        let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(aborted(&recovered), expected, "{path} at {byte}");
        storage.background.checkpoint(NOW).unwrap();
        assert_eq!(
            Checkpoint::read_existing(&disk).unwrap().partitions,
            checksummed
        );
    }
}

#[test]
fn an_index_of_an_older_format_is_kept_if_its_segment_is_corrupt() {
    let disk = SimDisk::new(1);
    let expected = store(&disk, 1);
    remove_checksums(&disk);
    for path in files(&disk, ".log") {
        disk.corrupt(&path, 70);
    }
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(aborted(&recovered), expected);
}

#[test]
fn a_repair_survives_power_loss_at_any_point() {
    for operation in 1.. {
        let disk = SimDisk::new(operation);
        let expected = store(&disk, 1);
        let (path, _) = every_byte(&disk, ".txnindex").remove(0);
        disk.corrupt(&path, 9);
        disk.cut_power_at(disk.operations() + operation);
        let opened = open(&disk, small(Fsync::Group));
        let is_done = opened.is_ok_and(|(mut it, _)| it.background.checkpoint(NOW).is_ok());
        disk.lose_power();
        let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(aborted(&recovered), expected, "operation {operation}");
        if is_done {
            return assert!(operation > 10, "{operation}");
        }
    }
}

#[test]
fn a_snapshot_does_not_spread_a_corrupt_index() {
    let disk = SimDisk::new(1);
    let expected = store(&disk, 1);
    let mut sender = into_replica(&disk);
    for (path, byte) in every_byte(&disk, ".txnindex").into_iter().step_by(5) {
        disk.corrupt(&path, byte);
        let mut receiver = receive_snapshot(&mut sender);
        let state = receiver.lead(LeaderEpoch::new(2)).unwrap();
        assert_eq!(aborted(&state.recovered), expected, "{path} at {byte}");
        disk.corrupt(&path, byte);
    }
}
