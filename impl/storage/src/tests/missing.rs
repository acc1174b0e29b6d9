//! Files that were deleted, truncated or added externally.

use std::collections::BTreeMap;

use fencepost::batch::{BatchProducer, NewBatch, RecordBatch};
use fencepost::types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use super::support::{at, create_topic, open, read_all, records, small, write};
use crate::replica::drop_corrupt_records;
use crate::{Disk, Entry, Fsync, Metadata, Recovered, SimDisk, Storage};

pub(super) const NOW: Timestamp = Timestamp::from_millis(0);

/// A batch of two records by one of three producers, of which one is in a transaction.
pub(super) fn produced(number: i64) -> RecordBatch {
    let producer = BatchProducer {
        producer_id: ProducerId::new(number % 3),
        producer_epoch: ProducerEpoch::ZERO,
        base_sequence: Some(Sequence::ZERO.plus((number / 3 * 2) as i32)),
    };
    let plain = records(2 * number, &[400, 400], 1);
    let record = |it: Result<fencepost::batch::Record<'_>, _>| {
        let it = it.unwrap();
        let value = it.value.map(bytes::Bytes::copy_from_slice);
        fencepost::batch::NewRecord::new(it.timestamp, None, value)
    };
    NewBatch {
        base_offset: plain.base_offset(),
        leader_epoch: Some(LeaderEpoch::new(1)),
        producer: Some(producer),
        is_transactional: number % 3 == 0,
        is_control: false,
        records: plain.records().unwrap().map(record).collect(),
    }
    .write()
    .unwrap()
}

pub(super) fn append(storage: &mut Storage, numbers: std::ops::Range<i64>) {
    for number in numbers {
        let (at, batch) = (at(0), produced(number));
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(storage).unwrap();
}

/// A topic with 240 records in three segments, after a clean shutdown.
pub(super) fn stored(disk: &SimDisk) -> Recovered {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    append(&mut storage, 0..120);
    storage.background.checkpoint(NOW).unwrap();
    drop(storage);
    disk.kill();
    let (_, recovered) = open(disk, small(Fsync::Group)).unwrap();
    disk.kill();
    recovered
}

pub(super) fn files(disk: &SimDisk, ending: &str) -> Vec<String> {
    let paths = disk.files().into_iter().map(|(path, _)| path);
    paths.filter(|path| path.ends_with(ending)).collect()
}

pub(super) fn finding_texts(storage: &Storage) -> Vec<String> {
    let findings = storage.reader.take_findings();
    findings.iter().map(ToString::to_string).collect()
}

#[test]
fn foreign_files_beside_the_logs_are_kept() {
    let disk = SimDisk::new(1);
    let before = stored(&disk);
    let aside = format!("topics/{}-0.bad", at(0).topic);
    disk.create("topics/x").unwrap();
    disk.create_dir(&aside).unwrap();
    disk.create(&format!("{aside}/00000000000000000000.log"))
        .unwrap();
    // An operator has moved a directory onto an existing one.
    let dir = format!("topics/{}-0", at(0).topic);
    let inside = format!("{dir}/{}-0", at(0).topic);
    disk.create_dir(&inside).unwrap();
    let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(recovered.partitions, before.partitions);
    append(&mut storage, 120..121);
    storage.background.checkpoint(NOW).unwrap();
    assert!(
        disk.list(&dir)
            .unwrap()
            .contains(&format!("{}-0", at(0).topic))
    );
    let id = at(0).topic;
    storage.change(Metadata::TopicDeleted { id });
    storage.background.checkpoint(NOW).unwrap();
    let left = [
        "topics/mounted".to_owned(),
        "topics/x".to_owned(),
        format!("{aside}/00000000000000000000.log"),
    ];
    let mut found = disk.files();
    found.retain(|(path, _)| path.starts_with("topics/"));
    let found: Vec<String> = found.into_iter().map(|(path, _)| path).collect();
    assert_eq!(found.len(), 3, "{found:?}");
    assert!(left.iter().all(|it| found.contains(it)), "{found:?}");
}

#[test]
fn a_log_with_missing_records_fails_recovery_with_its_partition_name() {
    let removed: fn(&SimDisk, &str) = |disk, path| disk.remove(path).unwrap();
    let cut: fn(&SimDisk, &str) = |disk, path| disk.open(path).unwrap().set_len(900).unwrap();
    for corruption in [removed, cut] {
        for which in 0..3 {
            let disk = SimDisk::new(1);
            stored(&disk);
            let path = files(&disk, ".log")[which].clone();
            corruption(&disk, &path);
            let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
            let dir = format!("topics/{}-0", at(0).topic);
            for description in [
                format!("{dir}: the partition t-0"),
                path,
                format!("discard all records of t-0, first move {dir} out of"),
            ] {
                assert!(error.contains(&description), "{error}");
            }
            disk.kill();
            // The repair that the message suggests works.
            disk.remove_dir(&dir).unwrap();
            drop_corrupt_records(&disk).unwrap();
            let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
            assert_eq!(
                recovered.partitions[&at(0)].log_end_offset,
                Offset::new(240)
            );
        }
    }
}

/// Removes the directory of a log with 240 records in segments and 20 only in the journal.
fn taken_away(disk: &SimDisk) -> Vec<RecordBatch> {
    stored(disk);
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    append(&mut storage, 120..130);
    drop(storage);
    disk.kill();
    let dir = format!("topics/{}-0", at(0).topic);
    for name in disk.list(&dir).unwrap() {
        disk.remove(&format!("{dir}/{name}")).unwrap();
    }
    disk.sync_dir(&dir).unwrap();
    disk.remove_dir(&dir).unwrap();
    disk.sync_dir("topics").unwrap();
    (120..130).map(produced).collect()
}

#[test]
fn a_start_without_a_partitions_directory_fails_and_loses_nothing() {
    let disk = SimDisk::new(1);
    let before = stored(&disk);
    let dir = format!("topics/{}-0", at(0).topic);
    let names = disk.list(&dir).unwrap();
    let move_files = |from: &str, to: &str| {
        disk.create_dir(to).unwrap();
        for name in &names {
            let bytes = crate::disk::read_file(&disk, &format!("{from}/{name}")).unwrap();
            let file = disk.create(&format!("{to}/{name}")).unwrap();
            file.write_at(&bytes, 0).unwrap();
        }
        disk.remove_dir(from).unwrap();
    };
    move_files(&dir, "topics/aside");
    let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
    for part in ["the partition t-0", "are missing", "--drop-corrupt-records"] {
        assert!(error.contains(part), "{error}");
    }
    disk.kill();
    move_files("topics/aside", &dir);
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(recovered.partitions, before.partitions);
}

#[test]
fn a_partition_whose_directory_is_given_up_resumes_at_its_log_end_offset() {
    let disk = SimDisk::new(1);
    let left = taken_away(&disk);
    let dropped = drop_corrupt_records(&disk).unwrap();
    assert_eq!(dropped.len(), 1);
    assert_eq!(dropped[0].1.offsets, Offset::ZERO..Offset::new(240));
    for _ in 0..2 {
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let log = &recovered.partitions[&at(0)];
        assert_eq!(
            (log.log_start_offset.get(), log.log_end_offset.get()),
            (240, 260)
        );
        assert_eq!(
            read_all(&storage, &recovered).unwrap(),
            BTreeMap::from([(at(0), left.clone())])
        );
        disk.kill();
    }
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.background.checkpoint(NOW).unwrap();
    drop(storage);
    disk.lose_power();
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(read_all(&storage, &recovered).unwrap()[&at(0)], left);
    assert_eq!(finding_texts(&storage), [""; 0]);
}

#[test]
fn offsets_are_not_reused_if_that_recovery_is_interrupted() {
    for kills in [false, true] {
        let mut operation = 1;
        loop {
            let disk = SimDisk::new(operation);
            let mut expected = taken_away(&disk);
            disk.cut_power_at(disk.operations() + operation);
            let worked = open_and_append(&disk);
            let is_through = !disk.is_off();
            if kills {
                disk.kill_instead();
            } else {
                disk.lose_power();
            }
            // The operator repeats the command, which may not have finished.
            drop_corrupt_records(&disk).unwrap();
            let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
            let found = read_all(&storage, &recovered)
                .unwrap()
                .remove(&at(0))
                .unwrap();
            if worked.is_ok() || found.len() > expected.len() {
                expected.push(produced(130));
            }
            assert_eq!(found, expected, "operation {operation}");
            let start = recovered.partitions[&at(0)].log_start_offset;
            assert_eq!(start, Offset::new(240));
            if is_through {
                break;
            }
            operation += 1;
        }
        assert!(operation > 20);
    }
}

/// Gives up the missing records, opens the directory, appends a batch and makes checkpoints. An error where the batch may not be durable.
fn open_and_append(disk: &SimDisk) -> Result<(), String> {
    drop_corrupt_records(disk).map_err(|it| it.to_string())?;
    let (mut storage, _) = open(disk, small(Fsync::Group)).map_err(|it| it.to_string())?;
    let _ = storage.background.checkpoint(NOW);
    let (at, batch) = (at(0), produced(130));
    storage.journal.append(Entry::Batch { at, batch });
    write(&mut storage).map_err(|it| it.to_string())?;
    let _ = storage.background.checkpoint(NOW);
    Ok(())
}

/// Simulates an unmounted volume, which leaves an empty mount point.
fn unmount(disk: &SimDisk) {
    disk.remove_dir("topics").unwrap();
    disk.create_dir("topics").unwrap();
    disk.sync_dir("").unwrap();
}

#[test]
fn an_unmounted_topics_volume_is_not_treated_as_deleted_data() {
    let unmounted: [fn(&SimDisk); 2] = [unmount, |disk| disk.remove_dir("topics").unwrap()];
    for unmount in unmounted {
        let disk = SimDisk::new(1);
        stored(&disk);
        unmount(&disk);
        for _ in 0..2 {
            let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
            for description in [
                "topics: all topic data is missing",
                "mount it",
                "--drop-corrupt-records",
            ] {
                assert!(error.contains(description), "{error}");
            }
            disk.kill();
        }
        // The repair that the message suggests works.
        drop_corrupt_records(&disk).unwrap();
        let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let log = &recovered.partitions[&at(0)];
        assert_eq!(
            (log.log_start_offset, log.log_end_offset),
            (Offset::new(240), Offset::new(240))
        );
    }
}

#[test]
fn startup_creates_a_missing_mount_marker_if_it_finds_partitions() {
    let disk = SimDisk::new(1);
    let before = stored(&disk);
    disk.remove("topics/mounted").unwrap();
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(recovered.partitions, before.partitions);
    disk.lose_power();
    // From now on a missing partition is not taken for an unmounted disk.
    disk.remove_dir(&format!("topics/{}-0", at(0).topic))
        .unwrap();
    let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
    assert!(error.contains("the partition t-0"), "{error}");
}

#[test]
fn without_the_mount_marker_topics_deleted_in_the_journal_may_be_missing() {
    let disk = SimDisk::new(1);
    stored(&disk);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    let id = at(0).topic;
    storage.change(Metadata::TopicDeleted { id });
    drop(storage);
    disk.kill();
    // On a full disk the files are removed before a checkpoint records the deletion.
    unmount(&disk);
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert!(recovered.partitions.is_empty());
}

#[test]
fn an_unremovable_directory_of_a_deleted_topic_does_not_prevent_startup() {
    let dir = format!("{}-0", uuid::Uuid::from_u128(0xde));
    let mut stayed = 0;
    for operation in 1..20 {
        let disk = SimDisk::new(1);
        stored(&disk);
        disk.create_dir(&format!("topics/{dir}")).unwrap();
        let is_there = || disk.list("topics").unwrap().contains(&dir);
        disk.fail_at(disk.operations() + operation);
        if let Ok((mut storage, _)) = open(&disk, small(Fsync::Group))
            && is_there()
        {
            stayed += 1;
            storage.background.checkpoint(NOW).unwrap();
            assert!(!is_there(), "operation {operation}");
        }
    }
    assert_eq!(stayed, 1);
}
