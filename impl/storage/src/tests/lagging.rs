//! A log whose files cannot be written, and the work that continues regardless.

use fencepost::types::{Offset, Timestamp};

use super::missing::{append, files, finding_texts, produced};
use super::support::{at, create_topic, open, read_all, records, small, write};
use crate::{Entry, Fsync, SimDisk, Storage};

const NOW: Timestamp = Timestamp::from_millis(0);

/// Another partition's log, a record of 1,000 bytes at a time, with a checkpoint behind each.
fn write_elsewhere(storage: &mut Storage, offsets: std::ops::Range<i64>) {
    for offset in offsets {
        let (at, batch) = (at(1), records(offset, &[1000], 1));
        storage.journal.append(Entry::Batch { at, batch });
        write(storage).unwrap();
        let stored = storage.background.checkpoint(NOW).unwrap();
        assert_eq!(stored.below[&at], Offset::new(offset + 1));
    }
}

/// A log of ten batches, with the first five in segments. A bad sector makes its producer snapshot unreadable.
fn stuck(disk: &SimDisk) -> Storage {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(2));
    append(&mut storage, 0..5);
    storage.background.checkpoint(NOW).unwrap();
    let [snapshot] = &files(disk, ".snapshot")[..] else {
        panic!("one log has producers");
    };
    disk.break_sector(snapshot, 0);
    append(&mut storage, 5..10);
    storage
}

fn journal_bytes(disk: &SimDisk) -> u64 {
    let files = disk.files().into_iter();
    let files = files.filter(|(path, _)| path.ends_with(".wal"));
    files.map(|(_, length)| length).sum()
}

#[test]
fn an_unwritable_log_does_not_block_segment_writes_of_others() {
    let disk = SimDisk::new(1);
    let mut storage = stuck(&disk);
    write_elsewhere(&mut storage, 0..100);
    let left: usize = (5..10).map(|it| produced(it).bytes().len()).sum();
    assert_eq!(storage.background.waiting_bytes(), left);
    assert!(storage.background.is_waiting());
    assert!(storage.reader.is_stuck(at(0)) && !storage.reader.is_stuck(at(1)));
    let findings = finding_texts(&storage);
    assert_eq!(findings.len(), 1, "{findings:?}");
    assert!(
        findings[0].contains("-0 cannot be written: "),
        "{findings:?}"
    );
    assert!(
        journal_bytes(&disk) > 100_000,
        "the journal retains the unwritten entries"
    );

    disk.mend();
    let stored = storage.background.checkpoint(NOW).unwrap();
    assert_eq!(stored.below, [(at(0), Offset::new(20))].into());
    assert_eq!(storage.background.waiting_bytes(), 0);
    assert!(!storage.background.is_waiting() && !storage.reader.is_stuck(at(0)));
    assert!(journal_bytes(&disk) <= 32 << 10);
}

#[test]
fn recovery_replays_only_the_entries_that_the_lagging_log_lacks() {
    let disk = SimDisk::new(1);
    let mut storage = stuck(&disk);
    write_elsewhere(&mut storage, 0..100);
    drop(storage);
    disk.mend();
    for _ in 0..2 {
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let stored = read_all(&storage, &recovered).unwrap();
        assert!(
            stored[&at(0)]
                .iter()
                .eq(&(0..10).map(produced).collect::<Vec<_>>())
        );
        let elsewhere = (0..100).map(|it| records(it, &[1000], 1));
        assert!(stored[&at(1)].iter().cloned().eq(elsewhere));
        let left: usize = (5..10).map(|it| produced(it).bytes().len()).sum();
        assert_eq!(storage.background.waiting_bytes(), left);
    }
}

#[test]
fn backpressure_applies_while_segment_writes_lag() {
    let disk = SimDisk::new(1);
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    let mut offset = 0;
    while !storage.reader.is_far_behind() {
        storage.produce(at(0), records(offset, &[1000], 1));
        offset += 1;
    }
    // Four journal files.
    assert!((60..70).contains(&offset), "{offset}");
    // A failed checkpoint does not reduce the backlog.
    disk.fail_at(disk.operations() + 1);
    disk.set_capacity(0);
    storage.background.checkpoint(NOW).unwrap_err();
    assert!(storage.reader.is_far_behind());
    disk.set_capacity(u64::MAX);
    storage.background.checkpoint(NOW).unwrap();
    assert!(!storage.reader.is_far_behind());
}
