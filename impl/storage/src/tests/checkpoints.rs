//! The results that checkpoints report.

use fencepost::types::{Offset, Timestamp};

use super::support::{TOPIC, at, create_topic, open, records, small, write};
use crate::{Disk, Entry, Fsync, Metadata, PartitionId, SimDisk, Storage};

const NOW: Timestamp = Timestamp::from_millis(0);

/// One batch that the journal alone has.
fn one_batch(disk: &SimDisk) -> Storage {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    storage.produce(at(0), records(0, &[10], 1));
    storage
}

#[test]
fn the_next_checkpoint_reports_batches_stored_during_compaction() {
    let mut storage = one_batch(&SimDisk::new(1));
    storage.background.compact(NOW).unwrap();
    let stored = storage.background.checkpoint(NOW).unwrap();
    assert_eq!(stored.below, [(at(0), Offset::new(1))].into());
    let stored = storage.background.checkpoint(NOW).unwrap();
    assert!(stored.below.is_empty(), "reported once");
}

#[test]
fn a_roll_removes_what_an_interrupted_checkpoint_has_appended() {
    let disk = SimDisk::new(1);
    let mut storage = one_batch(&disk);
    storage.background.checkpoint(NOW).unwrap();
    let (path, _) = disk
        .files()
        .into_iter()
        .find(|it| it.0.ends_with(".log"))
        .unwrap();
    let file = disk.open(&path).unwrap();
    let length = file.len().unwrap();
    let (at, batch) = (at(0), records(1, &[60_000], 1));
    file.write_at(batch.bytes(), length).unwrap();
    storage.journal.append(Entry::Batch { at, batch });
    write(&mut storage).unwrap();
    storage.background.checkpoint(NOW).unwrap();
    assert_eq!(file.len().unwrap(), length);
}

#[test]
fn a_topic_deletion_stays_pending_until_a_checkpoint_succeeds() {
    let disk = SimDisk::new(1);
    let mut storage = one_batch(&disk);
    storage.background.checkpoint(NOW).unwrap();
    assert!(!storage.background.is_waiting());
    storage.change(Metadata::TopicDeleted { id: TOPIC });
    assert_eq!(storage.background.waiting_bytes(), 0);
    assert!(storage.background.is_waiting());
    disk.fail_at(disk.operations() + 1);
    assert!(storage.background.checkpoint(NOW).is_err());
    assert!(storage.background.is_waiting());
    storage.background.checkpoint(NOW).unwrap();
    assert!(!storage.background.is_waiting());
}

#[test]
fn no_checkpoint_is_retried_after_a_failed_rename_or_directory_fsync() {
    let mut in_doubt = 0;
    for operation in 1.. {
        let disk = SimDisk::new(1);
        let mut storage = one_batch(&disk);
        let before = disk.operations();
        disk.fill_at(before + operation);
        let first = storage.background.checkpoint(NOW);
        let last = disk.operations();
        if last < before + operation {
            break;
        }
        if let Err(error) = first {
            assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
            assert_eq!(last, before + operation, "nothing comes after it");
            assert!(storage.background.is_in_doubt());
            assert!(storage.background.checkpoint(NOW).is_err());
            assert_eq!(disk.operations(), last);
            in_doubt += 1;
        }
    }
    // The checkpoint's rename, and the fsyncs of three directories: its own, that of all topics, and the partition's.
    assert_eq!(in_doubt, 4);
}

#[test]
fn a_failed_file_removal_blocks_no_others_and_is_retried() {
    let topics = [1, 2, 3].map(uuid::Uuid::from_u128);
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    for id in topics {
        storage
            .journal
            .append(Entry::Metadata(Metadata::TopicCreated {
                id,
                name: id.to_string(),
                partitions: 1,
                config: Default::default(),
            }));
        let at = PartitionId {
            topic: id,
            partition: 0,
        };
        let batch = records(0, &[10], 1);
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    storage.background.checkpoint(NOW).unwrap();
    for id in topics {
        let deleted = Metadata::TopicDeleted { id };
        storage.journal.append(Entry::Metadata(deleted));
    }
    write(&mut storage).unwrap();
    let logs = || {
        let files = disk.files().into_iter();
        files.filter(|(path, _)| path.ends_with(".log")).count()
    };
    // The checkpoint is written, fsynced and renamed, and its directory fsynced; then the first file is removed.
    disk.fail_at(disk.operations() + 6);
    let error = storage.background.checkpoint(NOW).unwrap_err().to_string();
    assert!(error.contains("-0 cannot be removed: "), "{error}");
    assert_eq!(logs(), 1);
    assert!(storage.background.is_waiting());
    storage.background.checkpoint(NOW).unwrap();
    assert_eq!(logs(), 0);
    assert!(!storage.background.is_waiting());
}
