//! Data loss and corruption that recovery tolerates or rejects.

use fencepost::types::{Offset, Timestamp};

use super::support::{at, create_topic, open, read_all, records, small, with_value, write};
use crate::{Disk, Entry, Fsync, Metadata, OpenError, RealDisk, SimDisk};

/// A journal with a topic and three batches, each in a frame of its own, 4096 bytes apart.
fn three_batches(disk: &SimDisk, rests: bool) {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    write(&mut storage).unwrap();
    for base in 0..3 {
        storage.produce(at(0), records(base, &[10], 1));
    }
    if rests {
        storage.writer.rest().unwrap();
    }
}

const FIRST: &str = "journal/0000000001-00000000000000000001.wal";

#[test]
fn corruption_of_fsynced_data_prevents_startup() {
    for (frame, rests) in [(1, false), (2, false), (3, true)] {
        let disk = SimDisk::new(1);
        three_batches(&disk, rests);
        disk.kill();
        disk.corrupt(FIRST, frame * 4096 + 60);
        let error = open(&disk, small(Fsync::Group)).unwrap_err();
        let OpenError::Damaged { path, offset } = &error else {
            panic!("{error}");
        };
        assert_eq!((path.as_str(), *offset), (FIRST, frame * 4096));
        // The repair that the message suggests works.
        disk.kill();
        cut(&disk, path, *offset);
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let left = read_all(&storage, &recovered).unwrap().remove(&at(0));
        assert_eq!(left.unwrap_or_default().len() as u64, frame - 1);
    }
}

#[test]
fn the_loss_of_the_newest_journal_file_prevents_startup() {
    type Loss = fn(&SimDisk, &str);
    let losses: [Loss; 3] = [
        |disk, path| disk.remove(path).unwrap(),
        |disk, path| disk.open(path).unwrap().set_len(0).unwrap(),
        |disk, path| {
            let file = disk.open(path).unwrap();
            let zeros = vec![0; file.len().unwrap() as usize];
            file.write_at(&zeros, 0).unwrap();
        },
    ];
    let journal = |disk: &SimDisk| {
        let paths = disk.files().into_iter().map(|(path, _)| path);
        paths.filter(|it| it.ends_with(".wal")).max().unwrap()
    };
    // The newest file begins a term, or follows a full one.
    for (lose, restarts) in losses.into_iter().flat_map(|it| [(it, true), (it, false)]) {
        let disk = SimDisk::new(1);
        three_batches(&disk, true);
        disk.kill();
        let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
        let first_of_term = journal(&disk);
        for base in 3.. {
            storage.produce(at(0), records(base, &[10], 1));
            if restarts || journal(&disk) != first_of_term {
                break;
            }
        }
        drop(storage);
        disk.kill();
        lose(&disk, &journal(&disk));
        for _ in 0..2 {
            let error = open(&disk, small(Fsync::Group)).unwrap_err().to_string();
            assert!(error.contains("`truncate -s 40 issued`"), "{error}");
            disk.kill();
        }
        disk.open("issued").unwrap().set_len(40).unwrap();
        let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(recovered.leader_epoch.get(), 3);
    }
}

/// Applies the repair that the message suggests: discards the journal from this offset on.
fn cut(disk: &SimDisk, path: &str, offset: u64) {
    disk.open(path).unwrap().set_len(offset).unwrap();
    for (later, _) in disk.files() {
        if later.starts_with("journal/") && later.as_str() > path {
            disk.remove(&later).unwrap();
        }
    }
}

#[test]
fn truncating_a_corrupt_journal_reuses_no_producer_id_or_leader_epoch() {
    let disk = SimDisk::new(1);
    let mut next = 0;
    for term in 1..=3 {
        let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(recovered.leader_epoch.get(), term);
        assert_eq!(recovered.metadata.next_producer_id, next);
        for _ in 0..2 {
            next += 1000;
            storage.change(Metadata::NextProducerId(next));
        }
        drop(storage);
        disk.lose_power();
    }
    disk.corrupt(FIRST, 60);
    let error = open(&disk, small(Fsync::Group)).unwrap_err();
    let OpenError::Damaged { path, offset } = error else {
        panic!("{error}");
    };
    cut(&disk, &path, offset);
    disk.kill();
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(recovered.metadata.next_producer_id, next);
    assert!(recovered.leader_epoch.get() > 3);
}

#[test]
fn foreign_directories_are_not_modified() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("letter.txt"), "dear").unwrap();
    let disk = RealDisk::new(dir.path()).unwrap();
    let error = open(&disk, Default::default()).unwrap_err();
    assert!(matches!(error, OpenError::NotOurs { .. }), "{error}");
    std::fs::remove_file(dir.path().join("letter.txt")).unwrap();
    drop(open(&disk, Default::default()).unwrap());
    std::fs::write(dir.path().join("format"), "fencepost data 9\n").unwrap();
    let error = open(&disk, Default::default()).unwrap_err().to_string();
    assert!(
        error.contains("has version 9, and this release reads versions up to 4"),
        "{error}"
    );
}

#[test]
fn logs_without_a_checkpoint_are_rejected_and_not_modified() {
    for keeps_journal in [false, true] {
        let disk = SimDisk::new(1);
        three_batches(&disk, true);
        disk.kill();
        // The journal of an earlier term has been released.
        let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
        let now = Timestamp::from_millis(0);
        storage.background.checkpoint(now).unwrap();
        drop(storage);
        disk.remove("checkpoint").unwrap();
        for (path, _) in disk.files() {
            if path.starts_with("journal/") && !keeps_journal {
                disk.remove(&path).unwrap();
            }
        }
        let before = disk.files();
        assert!(before.iter().any(|(path, _)| path.ends_with(".log")));
        let error = open(&disk, small(Fsync::Group)).unwrap_err();
        assert!(
            matches!(error, OpenError::MissingCheckpoint { .. }),
            "{error}"
        );
        assert!(error.to_string().starts_with("checkpoint is missing"));
        assert_eq!(disk.files(), before);
    }
}

fn bytes(disk: &SimDisk, path: &str) -> Vec<u8> {
    let file = disk.open(path).unwrap();
    let mut bytes = vec![0; file.len().unwrap() as usize];
    file.read_at(&mut bytes, 0).unwrap();
    bytes
}

/// Writes a record with this value behind a topic's creation, each in a frame of its own.
fn one_record(disk: &SimDisk, value: Vec<u8>) {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    write(&mut storage).unwrap();
    storage.produce(at(0), with_value(value));
    drop(storage);
    disk.kill();
}

#[test]
fn a_record_that_looks_like_a_frame_is_not_replayed_as_one() {
    const FRAME: usize = 4096;
    // The frame that a broker would write at the position of the record below.
    let other = SimDisk::new(2);
    let (mut storage, _) = open(&other, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    write(&mut storage).unwrap();
    storage.change(Metadata::NextProducerId(666));
    let frame = bytes(&other, FIRST)[FRAME..2 * FRAME].to_vec();
    // The position of the record's value in the journal, to align the frame with a sector.
    let disk = SimDisk::new(1);
    one_record(&disk, vec![b'x'; 2 * FRAME]);
    let journal = bytes(&disk, FIRST);
    let begins = journal.iter().position(|it| *it == b'x').unwrap();
    let mut value = vec![b'x'; begins.next_multiple_of(512) - begins];
    value.extend(frame);
    value.resize(2 * FRAME, b'x');

    let disk = SimDisk::new(1);
    one_record(&disk, value);
    disk.corrupt(FIRST, FRAME as u64 + 60);
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert!(recovered.torn.is_some());
    assert_eq!(recovered.metadata.next_producer_id, 0);
}

#[test]
fn a_journal_from_another_data_directory_is_rejected() {
    let (disk, other) = (SimDisk::new(1), SimDisk::new(2));
    three_batches(&disk, true);
    three_batches(&other, true);
    disk.kill();
    let format = bytes(&other, "format");
    disk.open("format").unwrap().write_at(&format, 0).unwrap();
    let error = open(&disk, small(Fsync::Group)).unwrap_err();
    assert!(matches!(error, OpenError::Foreign { .. }), "{error}");
}

#[test]
fn a_lost_empty_frame_hides_no_partially_checkpointed_entries() {
    let disk = SimDisk::new(1);
    three_batches(&disk, false);
    disk.kill();
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    let now = Timestamp::from_millis(0);
    let second = "journal/0000000002-00000000000000000005.wal";
    storage.change(Metadata::NextProducerId(1));
    storage.background.checkpoint(now).unwrap();
    storage.writer.rest().unwrap();
    // Two batches that are already in segments are truncated, so the next startup first writes a checkpoint.
    let (at, to) = (at(0), Offset::new(1));
    let truncated = Entry::Metadata(Metadata::Truncated { at, to });
    storage.journal.append(truncated);
    for base in 1..3 {
        let batch = records(base, &[10], 2);
        storage.journal.append(Entry::Batch { at, batch });
    }
    let last = write(&mut storage).unwrap();
    drop(storage);
    // The empty frame was never fsynced.
    disk.corrupt(second, 4096);
    for _ in 0..3 {
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        assert_eq!(storage.journal.last(), last);
        assert_eq!(read_all(&storage, &recovered).unwrap()[&at].len(), 3);
    }
}

#[test]
fn a_bad_sector_after_the_end_of_the_journal_does_not_prevent_startup() {
    let disk = SimDisk::new(1);
    three_batches(&disk, false);
    disk.kill();
    // A topic and three batches take a page each; the rest of the file is stale or unwritten.
    disk.open(FIRST).unwrap().set_len(32 << 10).unwrap();
    disk.break_sector(FIRST, 20 << 10);
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(read_all(&storage, &recovered).unwrap()[&at(0)].len(), 3);
}

#[test]
fn a_bad_sector_after_a_corrupt_frame_is_not_treated_as_a_torn_tail() {
    let disk = SimDisk::new(1);
    three_batches(&disk, false);
    disk.kill();
    disk.corrupt(FIRST, 3 * 4096 + 60);
    disk.open(FIRST).unwrap().set_len(32 << 10).unwrap();
    disk.break_sector(FIRST, 20 << 10);
    let error = open(&disk, small(Fsync::Group)).unwrap_err();
    assert!(matches!(error, OpenError::Io { .. }), "{error}");
    disk.kill();
    disk.mend();
    let (_, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert!(recovered.torn.is_some());
}
