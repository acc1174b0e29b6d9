//! A full disk rejects client writes, and deletion frees space.

use fencepost::types::{Offset, Timestamp};

use super::support::{TOPIC, at, create_topic, open, read_all, records, small, write};
use crate::{Entry, Fsync, Metadata, Random, SimDisk};

const NOW: Timestamp = Timestamp::from_millis(0);

/// Appends until the node should reject writes, lets another process fill the disk, and restarts.
fn full(disk: &SimDisk) -> i64 {
    disk.set_capacity(400_000);
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    let mut end = 0;
    while !storage.background.is_low_on_space().unwrap() {
        let (at, batch) = (at(0), records(end, &[2000, 2000, 2000], 1));
        end = batch.next_offset().get();
        storage.journal.append(Entry::Batch { at, batch });
        write(&mut storage).unwrap();
        storage.background.checkpoint(NOW).unwrap();
    }
    assert!(end > 100);
    // The last batches are only in the journal, and exceed the reserve.
    storage.produce(at(0), records(end, &[40_000], 1));
    disk.set_capacity(disk.files().iter().map(|(_, length)| length).sum());
    let error = storage.background.checkpoint(NOW).unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
    drop(storage);
    disk.kill();
    end + 1
}

#[test]
fn a_topic_can_be_deleted_on_a_full_disk() {
    let disk = SimDisk::new(1);
    let end = full(&disk);
    let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    let stored = read_all(&storage, &recovered).unwrap();
    assert_eq!(stored[&at(0)].last().unwrap().next_offset().get(), end);
    storage.change(Metadata::TopicDeleted { id: TOPIC });
    storage.background.checkpoint(NOW).unwrap();
    assert!(!storage.background.is_low_on_space().unwrap());
    disk.lose_power();
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert!(recovered.metadata.topics.is_empty());
}

#[test]
fn records_can_be_deleted_on_a_full_disk() {
    let disk = SimDisk::new(2);
    let end = full(&disk);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    let (at, offset) = (at(0), Offset::new(end - 1));
    storage.change(Metadata::LogStart { at, offset });
    storage.background.checkpoint(NOW).unwrap();
    assert!(!storage.background.is_low_on_space().unwrap());
    disk.lose_power();
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(read_all(&storage, &recovered).unwrap()[&at].len(), 1);
}

/// Lets another process fill the disk while `waiting` bytes are only in the journal.
fn filled(disk: &SimDisk, waiting: usize) {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    for (offset, size) in [(0, 1000), (1, waiting)] {
        storage.produce(at(0), records(offset, &[size], 1));
        if offset == 0 {
            storage.background.checkpoint(NOW).unwrap();
        }
    }
    disk.set_capacity(disk.files().iter().map(|(_, length)| length).sum());
    drop(storage);
    disk.kill();
}

#[test]
fn a_full_disk_allows_repeated_restarts_until_space_is_freed() {
    // Without a checkpoint each start takes a page of the reserve, which is small here.
    for (waiting, has_time, starts) in [
        (1, true, 20),
        (1, false, 3),
        (40_000, true, 3),
        (40_000, false, 3),
    ] {
        let disk = SimDisk::new(1);
        filled(&disk, waiting);
        for start in 1..=starts {
            let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
            assert_eq!(read_all(&storage, &recovered).unwrap()[&at(0)].len(), 2);
            // Each startup allocates producer IDs.
            let ids = Entry::Metadata(Metadata::NextProducerId(start));
            storage.journal.append(ids);
            write(&mut storage).unwrap_or_else(|it| panic!("start {start}: {it}"));
            if has_time {
                let stored = storage.background.checkpoint(NOW);
                assert_eq!(stored.is_ok(), waiting == 1, "start {start}: {stored:?}");
            }
            drop(storage);
            disk.kill();
        }
        let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
        storage.change(Metadata::TopicDeleted { id: TOPIC });
        storage.background.checkpoint(NOW).unwrap();
        assert_eq!(storage.background.waiting_bytes(), 0);
    }
}

#[test]
fn low_space_is_detected_early_enough_to_write_a_checkpoint() {
    let disk = SimDisk::new(1);
    disk.set_capacity(200_000);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    // No background task checks the free space.
    let mut offset = 0;
    while !storage.reader.is_low_on_space() {
        storage.produce(at(0), records(offset, &[1000], 1));
        offset += 1;
    }
    storage.background.checkpoint(NOW).unwrap();
}

#[test]
fn a_checkpoint_that_runs_out_of_space_releases_what_it_wrote() {
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(2));
    for (offset, size) in [(0, 10), (1, 40_000)] {
        for partition in 0..2 {
            // The first partition's batches fit, and the others' do not.
            let size = if partition == 0 { 1000 } else { size };
            let (at, batch) = (at(partition), records(offset, &[size], 1));
            storage.journal.append(Entry::Batch { at, batch });
        }
        write(&mut storage).unwrap();
        if offset == 0 {
            storage.background.checkpoint(NOW).unwrap();
        }
    }
    let logs = || {
        let mut files = disk.files();
        files.retain(|(path, _)| path.starts_with("topics/"));
        files
    };
    let before = logs();
    let used: u64 = disk.files().iter().map(|(_, length)| length).sum();
    disk.set_capacity(used + 3000);
    storage.background.checkpoint(NOW).unwrap_err();
    assert_eq!(logs(), before);
}

#[test]
fn a_group_that_waits_for_space_is_written_exactly_once() {
    let mut waits = 0;
    for seed in 0..100 {
        let (disk, mut random) = (SimDisk::with_varied_buffers(seed), Random::new(seed));
        let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
        storage.journal.append(create_topic(1));
        let mut appended = Vec::new();
        for _ in 0..10 {
            for _ in 0..=random.below(5) {
                let batch = records(appended.len() as i64, &[random.below(6000) as usize], 1);
                appended.push(batch.clone());
                storage.journal.append(Entry::Batch { at: at(0), batch });
            }
            let groups = [storage.journal.take_group().unwrap()];
            let mut capacity = disk.files().iter().map(|(_, length)| length).sum();
            disk.set_capacity(capacity);
            while storage.writer.write_unless_full(&groups).unwrap().is_none() {
                waits += 1;
                capacity += random.below(8000);
                disk.set_capacity(capacity);
            }
            storage.writer.rest().unwrap();
            disk.set_capacity(u64::MAX);
            if random.chance(20) {
                storage.background.checkpoint(NOW).unwrap();
            }
        }
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert!(
            read_all(&storage, &recovered).unwrap()[&at(0)] == appended,
            "seed {seed}"
        );
    }
    assert!(waits > 100, "{waits}");
}
