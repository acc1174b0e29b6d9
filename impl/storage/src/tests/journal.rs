//! Acknowledged writes survive any crash, in order and without gaps.

use fencepost::types::Timestamp;

use super::support::{Stored, at, create_topic, open, read_all, records, small, write};
use std::collections::BTreeMap;

use crate::{Entry, Fsync, Metadata, OpenError, PartitionId, Random, RealDisk, SimDisk, Storage};

/// All appended entries, and how many of them must survive.
#[derive(Default)]
struct History {
    /// Entries by position, from 1.
    entries: Vec<Entry>,
    acknowledged: usize,
    ends: BTreeMap<PartitionId, i64>,
}

impl History {
    fn append(&mut self, storage: &mut Storage, entry: Entry) {
        if let Entry::Batch { at, batch } = &entry {
            self.ends.insert(*at, batch.next_offset().get());
        }
        self.entries.push(entry.clone());
        let position = storage.journal.append(entry);
        assert_eq!(position.0, self.entries.len() as u64);
    }

    fn batches(&self) -> Stored {
        let mut stored = Stored::new();
        for entry in &self.entries {
            if let Entry::Batch { at, batch } = entry {
                stored.entry(*at).or_default().push(batch.clone());
            }
        }
        stored
    }

    /// The recovered entries must be a prefix of the appended ones that includes every acknowledged entry.
    fn check(&mut self, storage: &Storage, recovered: &crate::Recovered) {
        let last = storage.journal.last().0 as usize;
        assert!(
            last >= self.acknowledged,
            "{last} recovered, {} acknowledged",
            self.acknowledged
        );
        assert!(last <= self.entries.len());
        self.entries.truncate(last);
        let batches = self.batches();
        self.ends = batches
            .iter()
            .map(|(at, log)| (*at, log[log.len() - 1].next_offset().get()))
            .collect();
        assert_eq!(read_all(storage, recovered).unwrap(), batches);
        self.acknowledged = last;
    }
}

fn append_some(history: &mut History, storage: &mut Storage, epoch: i32, random: &mut Random) {
    if history.entries.is_empty() {
        history.append(storage, create_topic(3));
    }
    for _ in 0..random.below(4) {
        if random.chance(10) {
            let next = Metadata::NextProducerId(history.entries.len() as i64);
            history.append(storage, Entry::Metadata(next));
            continue;
        }
        let at = at(random.below(3) as i32);
        let end = history.ends.get(&at).copied().unwrap_or(0);
        let size = [1, 100, 100, 700, 700, 700, 3000, 9000][random.below(8) as usize];
        let batch = records(end, &vec![size; 1 + random.below(3) as usize], epoch);
        history.append(storage, Entry::Batch { at, batch });
    }
}

/// Runs until the disk fails or the steps are done.
fn run(disk: &SimDisk, history: &mut History, fsync: Fsync, random: &mut Random) {
    let Ok((mut storage, recovered)) = open(disk, small(fsync)) else {
        return;
    };
    history.check(&storage, &recovered);
    let mut groups = Vec::new();
    for _ in 0..random.below(12) {
        append_some(history, &mut storage, recovered.leader_epoch.get(), random);
        groups.extend(storage.journal.take_group());
        if random.chance(40) {
            continue;
        }
        let Ok(durable) = storage.writer.write(&groups) else {
            return;
        };
        groups.clear();
        history.acknowledged = durable.0 as usize;
        if random.chance(30) && storage.writer.rest().is_err() {
            return;
        }
    }
}

#[test]
fn acknowledged_writes_survive_power_loss_at_any_point() {
    let mut cuts = 0;
    for seed in 0..2000 {
        let mut random = Random::new(seed);
        let disk = SimDisk::new(seed);
        let mut history = History::default();
        for _ in 0..4 {
            disk.cut_power_at(disk.operations() + 1 + random.below(40));
            run(&disk, &mut history, Fsync::Group, &mut random);
            cuts += 1;
            if random.chance(30) {
                disk.kill();
                run(&disk, &mut history, Fsync::Group, &mut random);
            }
            disk.lose_power();
        }
        let (storage, recovered) = open(&disk, small(Fsync::Group)).expect("a torn tail at most");
        history.check(&storage, &recovered);
    }
    assert_eq!(cuts, 8000);
}

#[test]
fn with_fsync_never_acknowledged_writes_survive_a_kill() {
    for seed in 0..500 {
        let mut random = Random::new(seed);
        let disk = SimDisk::new(seed);
        let mut history = History::default();
        for _ in 0..4 {
            run(&disk, &mut history, Fsync::Never, &mut random);
            disk.kill();
        }
        let (storage, recovered) = open(&disk, small(Fsync::Never)).unwrap();
        history.check(&storage, &recovered);
    }
}

#[test]
fn a_failed_fsync_stops_the_journal_and_the_recovered_state_is_durable() {
    let mut failures = 0;
    for seed in 0..500 {
        let mut random = Random::new(seed);
        let disk = SimDisk::new(seed);
        let mut history = History::default();
        disk.fail_at(5 + random.below(40));
        run(&disk, &mut history, Fsync::Group, &mut random);
        disk.kill();
        // The restart sees data that is only in the page cache. From then on it must survive power loss.
        if let Ok((storage, recovered)) = open(&disk, small(Fsync::Group)) {
            history.check(&storage, &recovered);
            failures += 1;
        }
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        history.check(&storage, &recovered);
    }
    assert!(failures > 400, "{failures}");
}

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
    let mut history = History::default();
    let mut random = Random::new(1);
    for _ in 0..5 {
        let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        history.check(&storage, &recovered);
        for _ in 0..20 {
            append_some(
                &mut history,
                &mut storage,
                recovered.leader_epoch.get(),
                &mut random,
            );
            history.acknowledged = write(&mut storage).unwrap().0 as usize;
        }
        let second = open(&disk, small(Fsync::Group)).unwrap_err();
        assert!(matches!(second, OpenError::Locked { .. }), "{second}");
    }
    assert!(history.entries.len() > 50);
}

#[test]
fn recovery_rewrites_each_frame_that_was_not_fsynced_once() {
    let operations = |frames| {
        let disk = SimDisk::new(1);
        let (mut storage, _) = open(&disk, small(Fsync::Never)).unwrap();
        storage.journal.append(create_topic(1));
        write(&mut storage).unwrap();
        for base in 0..frames {
            let (at, batch) = (at(0), records(base, &[10], 1));
            storage.journal.append(Entry::Batch { at, batch });
            write(&mut storage).unwrap();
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
        let (at, batch) = (at(0), records(base, &[1000], 1));
        storage.journal.append(Entry::Batch { at, batch });
        write(storage).unwrap();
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
