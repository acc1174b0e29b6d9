//! Verification predicts whether a directory starts, and whether all its batches are served.

use std::collections::BTreeSet;
use std::sync::Arc;

use fencepost::types::Offset;

use super::missing::{NOW, files};
use super::support::{TOPIC, at, create_topic, open, read_all, small};
use super::topic::{Topic, batch};
use super::{cleaner, gaps, rebuilt_files};
use crate::replica::verification::corrupt_segments;
use crate::{Fsync, Metadata, Options, Random, SimDisk};

/// `None` if the directory would not start.
fn is_intact(disk: &SimDisk) -> Option<bool> {
    let before = disk.files();
    let topics = [TOPIC].into();
    let corrupt = corrupt_segments(Arc::new(disk.clone()), &Options::default(), &topics);
    assert_eq!(disk.files(), before);
    corrupt.ok().map(|segments| segments.is_empty())
}

#[test]
fn it_agrees_with_a_start_after_random_corruption() {
    let mut verdicts = BTreeSet::new();
    for seed in 0..200 {
        let (disk, mut random) = (SimDisk::new(seed), Random::new(seed));
        let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
        storage.journal.append(create_topic(1));
        rebuilt_files::aborted(&mut storage, 0);
        if seed % 4 == 0 {
            let (at, offset) = (at(0), Offset::new(3));
            storage.change(Metadata::LogStart { at, offset });
            storage.background.checkpoint(NOW).unwrap();
        }
        drop(storage);
        for (path, length) in disk.files() {
            if path.starts_with("topics/") && length > 0 && random.below(2) == 0 {
                disk.corrupt(&path, random.below(length));
            }
        }
        let verdict = is_intact(&disk);
        let started = open(&disk, small(Fsync::Group)).ok();
        let expected = started.map(|(storage, recovered)| read_all(&storage, &recovered).is_ok());
        assert_eq!(verdict, expected, "seed {seed}");
        verdicts.insert(verdict);
    }
    assert_eq!(verdicts.len(), 3);
}

#[test]
fn it_finds_a_batch_that_has_moved_within_a_gap() {
    let (topic, batches) = gaps::compacted();
    assert_eq!(is_intact(&topic.disk), Some(true));
    let base_offset = batches[0].bytes().len() as u64 + 7;
    topic
        .disk
        .flip_bits(&files(&topic.disk, ".log")[0], base_offset, 1);
    assert_eq!(is_intact(&topic.disk), Some(false));
}

#[test]
fn it_accepts_an_interrupted_compaction() {
    for operation in 1.. {
        let config = [("cleanup.policy", "compact"), ("segment.ms", "1000")];
        let mut topic = Topic::new(Fsync::Group, &config);
        // With equal sizes, the start of the old file would pass for the new one.
        for (time, record) in [(0, "a=replaced"), (0, "a=1"), (2000, "active=1")] {
            topic.append(batch(time, record));
        }
        topic.checkpoint(2000);
        let disk = topic.disk;
        disk.cut_power_at(disk.operations() + operation);
        let _ = topic.storage.background.compact(cleaner::LATE);
        let is_complete = !disk.is_off();
        disk.lose_power();
        assert_eq!(is_intact(&disk), Some(true), "operation {operation}");
        if is_complete {
            assert!(operation > 1, "no compaction was interrupted");
            break;
        }
    }
}
