//! Files derived from the records, which are rebuilt if they are missing or corrupt.

use fencepost::batch::{EndTxnMarker, NewBatch};
use fencepost::types::{
    CoordinatorEpoch, Offset, ProducerEpoch, ProducerId, Sequence, TransactionResult,
};

use super::cleaner;
use super::missing::{NOW, append, files, finding_texts, produced, stored};
use super::support::{at, create_topic, open, read_all, small, write};
use crate::{Disk, Entry, Fsync, Metadata, Options, Recovered, SimDisk, Storage};

fn bytes(disk: &SimDisk, path: &str) -> Vec<u8> {
    let file = disk.open(path).unwrap();
    let mut bytes = vec![0; file.len().unwrap() as usize];
    file.read_at(&mut bytes, 0).unwrap();
    bytes
}

#[test]
fn producer_snapshots_are_rebuilt_from_the_records() {
    let corruption: [fn(&SimDisk, &str); 3] = [
        |disk, path| disk.remove(path).unwrap(),
        |disk, path| disk.corrupt(path, 20),
        |disk, path| disk.open(path).unwrap().set_len(0).unwrap(),
    ];
    for (corruption, is_missing) in corruption.into_iter().zip([true, false, false]) {
        for which in [0..3, 0..1, 0..2, 1..3, 2..3] {
            let disk = SimDisk::new(1);
            let before = stored(&disk);
            let snapshots = files(&disk, ".snapshot");
            assert_eq!(snapshots.len(), 3);
            let corrupt = &snapshots[which.clone()];
            corrupt.iter().for_each(|path| corruption(&disk, path));
            let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
            // Replay recovers more than the last batch of each producer.
            let snapshot = |it: &Recovered| it.partitions[&at(0)].snapshot.to_bytes();
            assert_eq!(snapshot(&recovered), snapshot(&before));
            let findings = finding_texts(&storage);
            // Snapshots between segments are only checked for existence.
            let has_mended = is_missing && which.start < 2;
            let reads_last = which.contains(&2);
            let expected = usize::from(reads_last) + usize::from(has_mended);
            assert_eq!(findings.len(), expected, "{findings:?}");
            let last = findings.iter().filter(|it| it.starts_with(&snapshots[2]));
            assert_eq!(last.count(), usize::from(reads_last), "{findings:?}");
            assert_eq!(files(&disk, ".snapshot"), snapshots);
            // The next checkpoint needs the producers as well.
            append(&mut storage, 120..121);
            storage.background.checkpoint(NOW).unwrap();
            drop(storage);
            disk.lose_power();
            let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
            let producers = &recovered.partitions[&at(0)].snapshot.producers;
            let state = producers.get(ProducerId::new(0)).unwrap();
            assert_eq!(state.last_sequence(), Some(Sequence::ZERO.plus(81)));
            assert_eq!(state.current_txn_first_offset, Some(Offset::ZERO));
        }
    }
}

fn remove_snapshots(disk: &SimDisk) {
    let snapshots = files(disk, ".snapshot");
    assert!(!snapshots.is_empty());
    snapshots.iter().for_each(|it| disk.remove(it).unwrap());
}

#[test]
fn checkpoints_and_compaction_continue_without_snapshots() {
    let disk = SimDisk::new(1);
    stored(&disk);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    remove_snapshots(&disk);
    append(&mut storage, 120..121);
    storage.background.checkpoint(NOW).unwrap();
    drop(storage);
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    let producers = &recovered.partitions[&at(0)].snapshot.producers;
    let last = (0..3).map(|id| producers.get(ProducerId::new(id)).unwrap().last_sequence());
    let last: Vec<_> = last.map(|it| it.unwrap().get()).collect();
    assert_eq!(last, [81, 79, 79]);

    let disk = SimDisk::new(1);
    let mut storage = cleaner::stored(&disk, 1);
    remove_snapshots(&disk);
    storage.background.compact(cleaner::LATE).unwrap();
    drop(storage);
    assert!(cleaner::left(&disk).ends_with(&[16, 17, 18, 19]));
}

#[test]
fn indexes_are_rebuilt_and_then_appended_to() {
    let corruption: [fn(&SimDisk, &str); 2] = [
        |disk, path| disk.remove(path).unwrap(),
        |disk, path| disk.open(path).unwrap().set_len(4).unwrap(),
    ];
    for (corruption, is_short) in corruption.into_iter().zip([false, true]) {
        let disk = SimDisk::new(1);
        let before = stored(&disk);
        let mut indexes = Vec::new();
        for ending in [".index", ".timeindex", ".txnindex"] {
            // Indexes of closed segments are only checked for existence.
            let files = files(&disk, ending);
            let skipped = if is_short { files.len() - 1 } else { 0 };
            indexes.extend(files.into_iter().skip(skipped));
        }
        let whole: Vec<_> = indexes.iter().map(|path| bytes(&disk, path)).collect();
        indexes.iter().for_each(|path| corruption(&disk, path));
        let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(recovered.partitions, before.partitions);
        for (path, whole) in indexes
            .iter()
            .zip(whole)
            .filter(|(_, whole)| !whole.is_empty())
        {
            assert_eq!(bytes(&disk, path), whole, "{path}");
        }
        assert_eq!(finding_texts(&storage).len(), 1);
        append(&mut storage, 120..130);
        storage.background.checkpoint(NOW).unwrap();
        drop(storage);
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let read = read_all(&storage, &recovered).unwrap();
        assert_eq!(read[&at(0)].len(), 130);
        assert_eq!(finding_texts(&storage), [""; 0]);
    }
}

/// A transaction of one batch, and the marker that aborts it.
pub(super) fn aborted(storage: &mut Storage, base: i64) {
    let marker = EndTxnMarker {
        result: TransactionResult::Abort,
        coordinator_epoch: CoordinatorEpoch::new(1),
    };
    let (id, epoch) = (ProducerId::new(0), ProducerEpoch::ZERO);
    let mut marker = NewBatch::end_txn_marker(id, epoch, marker, NOW);
    marker.base_offset = Offset::new(base + 2);
    for batch in [produced(base / 2), marker.write().unwrap()] {
        let at = at(0);
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(storage).unwrap();
    storage.background.checkpoint(NOW).unwrap();
}

#[test]
fn the_transaction_index_is_rebuilt() {
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    aborted(&mut storage, 0);
    aborted(&mut storage, 6);
    drop(storage);
    let path = &files(&disk, ".txnindex")[0];
    for length in [0, 40] {
        disk.open(path).unwrap().set_len(length).unwrap();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let found = recovered.partitions[&at(0)].aborted.iter();
        let found: Vec<_> = found.map(|it| it.first_offset.get()).collect();
        assert_eq!(found, [0, 6]);
        assert_eq!(finding_texts(&storage).len(), 1);
    }
    disk.remove(path).unwrap();
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    aborted(&mut storage, 12);
    drop(storage);
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(recovered.partitions[&at(0)].aborted.iter().count(), 3);
    assert_eq!(finding_texts(&storage), [""; 0]);
}

/// Deletes the first segment, with all that went before it.
fn without_its_beginning(disk: &SimDisk) -> String {
    stored(disk);
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    let (at, offset) = (at(0), Offset::new(130));
    storage.change(Metadata::LogStart { at, offset });
    storage.background.checkpoint(NOW).unwrap();
    drop(storage);
    disk.kill();
    let snapshots = files(disk, ".snapshot");
    snapshots.iter().for_each(|it| disk.remove(it).unwrap());
    snapshots.last().unwrap().clone()
}

#[test]
fn a_snapshot_is_not_rebuilt_while_deleted_records_may_hold_unexpired_producers() {
    let disk = SimDisk::new(1);
    let last = without_its_beginning(&disk);
    let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
    let description = format!("{last} is missing, and there is no earlier snapshot");
    assert!(error.contains(&description), "{error}");
    assert!(error.contains("the partition t-0"), "{error}");
    disk.kill();
    // The records are a millisecond apart.
    let options = Options {
        producer_expiration_ms: 20,
        ..small(Fsync::Group)
    };
    let (storage, recovered) = open(&disk, options).unwrap();
    let producers = &recovered.partitions[&at(0)].snapshot.producers;
    assert_eq!(producers.iter().count(), 3);
    let findings = finding_texts(&storage);
    assert!(
        findings.iter().any(|it| it.starts_with(&last)),
        "{findings:?}"
    );
}

/// Otherwise a producer's retry would be appended again.
#[test]
fn the_corrupt_snapshot_of_an_empty_log_prevents_a_start_until_it_is_removed() {
    let disk = SimDisk::new(1);
    let offset = stored(&disk).partitions[&at(0)].log_end_offset;
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.change(Metadata::LogStart { at: at(0), offset });
    storage.background.checkpoint(NOW).unwrap();
    drop(storage);
    disk.kill();
    let snapshot = files(&disk, ".snapshot").pop().unwrap();
    disk.corrupt(&snapshot, 20);
    let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
    assert!(error.contains(&snapshot), "{error}");
    disk.kill();
    disk.remove(&snapshot).unwrap();
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(recovered.partitions[&at(0)].log_end_offset, offset);
    assert!(
        finding_texts(&storage)
            .concat()
            .contains("may create a duplicate")
    );
}
