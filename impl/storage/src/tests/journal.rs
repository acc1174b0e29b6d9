//! The journal after errors, on real files and with `fsync=never`. [`super::simulation`] crashes it at random points.

use fencepost::types::Timestamp;

use super::support::{at, create_topic, open, read_all, records, small, write};
use crate::{Entry, Fsync, Metadata, OpenError, Random, RealDisk, SimDisk, Storage};

#[test]
fn after_an_error_the_writer_never_writes_again() {
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    disk.fail_at(disk.operations() + 2);
    let error = write(&mut storage).unwrap_err().to_string();
    assert!(
        error.contains("journal/0000000001-00000000000000000001.wal"),
        "{error}"
    );
    storage
        .journal
        .append(Entry::Metadata(Metadata::NextProducerId(1)));
    let operations = disk.operations();
    assert!(write(&mut storage).is_err());
    assert!(storage.writer.rest().is_err());
    assert_eq!(disk.operations(), operations);
}

#[test]
fn an_empty_directory_is_small() {
    let dir = tempfile::tempdir().unwrap();
    let disk = RealDisk::new(dir.path()).unwrap();
    let begun = std::time::Instant::now();
    let (mut storage, recovered) = open(&disk, Default::default()).unwrap();
    println!("an empty directory was open after {:?}", begun.elapsed());
    assert_eq!(recovered.leader_epoch.get(), 1);
    storage.journal.append(create_topic(1));
    write(&mut storage).unwrap();
    let now = Timestamp::from_millis(0);
    storage.background.checkpoint(now).unwrap();
    let files = std::fs::read_dir(dir.path().join("journal")).unwrap();
    let bytes: u64 = files.map(|it| it.unwrap().metadata().unwrap().len()).sum();
    assert!(bytes <= 2 << 20, "{bytes}");
}

#[test]
fn real_files_keep_what_was_written() {
    let dir = tempfile::tempdir().unwrap();
    let disk = RealDisk::new(dir.path()).unwrap();
    let mut written = Vec::new();
    for _ in 0..5 {
        let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let found = read_all(&storage, &recovered).unwrap().remove(&at(0));
        assert_eq!(found.unwrap_or_default(), written);
        if written.is_empty() {
            storage.journal.append(create_topic(1));
        }
        // The last is larger than a journal file.
        for size in [1, 100, 700, 3000, 9000, 27_000].repeat(2) {
            let batch = records(written.len() as i64, &[size], recovered.leader_epoch.get());
            written.push(batch.clone());
            storage.produce(at(0), batch);
        }
        let second = open(&disk, small(Fsync::Group)).unwrap_err();
        assert!(matches!(second, OpenError::Locked { .. }), "{second}");
    }
}

#[test]
fn recovery_rewrites_each_frame_that_was_not_fsynced_once() {
    let operations = |frames| {
        let disk = SimDisk::new(1);
        let (mut storage, _) = open(&disk, small(Fsync::Never)).unwrap();
        storage.journal.append(create_topic(1));
        write(&mut storage).unwrap();
        for base in 0..frames {
            storage.produce(at(0), records(base, &[10], 1));
        }
        drop(storage);
        disk.kill();
        let before = disk.operations();
        open(&disk, small(Fsync::Never)).unwrap();
        disk.operations() - before
    };
    // All frames are in one file. Each is rewritten once.
    assert_eq!(operations(21), operations(1) + 20);
}

/// Appends batches of 1,000 bytes, each written by itself.
fn append_batches(storage: &mut Storage, offsets: std::ops::Range<i64>) {
    for base in offsets {
        storage.produce(at(0), records(base, &[1000], 1));
    }
}

#[test]
fn with_fsync_never_checkpointed_journal_files_are_closed() {
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, small(Fsync::Never)).unwrap();
    storage.journal.append(create_topic(1));
    let mut most = 0;
    for round in 0..50 {
        // More than one journal file holds.
        append_batches(&mut storage, round * 20..(round + 1) * 20);
        most = most.max(disk.open_files());
        let now = Timestamp::from_millis(0);
        storage.background.checkpoint(now).unwrap();
    }
    assert!(most <= 4, "{most} files are open");
}

#[test]
fn with_fsync_never_metadata_and_all_earlier_entries_are_durable() {
    for seed in 0..200 {
        let mut random = Random::new(seed);
        let disk = SimDisk::new(seed);
        let (mut storage, _) = open(&disk, small(Fsync::Never)).unwrap();
        storage.journal.append(create_topic(1));
        let mut end = 0;
        for _ in 0..1 + random.below(6) {
            let more = random.below(40) as i64;
            append_batches(&mut storage, end..end + more);
            end += more;
            if random.chance(50) {
                let now = Timestamp::from_millis(0);
                storage.background.checkpoint(now).unwrap();
            }
        }
        let next = Entry::Metadata(Metadata::NextProducerId(7));
        let last = storage.journal.append(next);
        assert_eq!(write(&mut storage).unwrap(), last);
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Never)).unwrap();
        assert_eq!(storage.journal.last(), last, "seed {seed}");
        assert_eq!(recovered.metadata.next_producer_id, 7);
        let stored = read_all(&storage, &recovered).unwrap().remove(&at(0));
        assert_eq!(stored.unwrap_or_default().len() as i64, end, "seed {seed}");
    }
}
