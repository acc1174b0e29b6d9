//! The topic configs for rolling, indexing, compaction and flushing take effect.

use std::collections::BTreeSet;

use fencepost::types::{Offset, Timestamp};

use super::support::at;
use super::topic::{Topic, batch, config};
use crate::{Entry, Fsync, Metadata, Storage};

const COMPACT: (&str, &str) = ("cleanup.policy", "compact");

/// A checkpointed topic with one batch per millisecond.
fn filled(pairs: &[(&str, &str)], batches: i64) -> Topic {
    let mut topic = Topic::new(Fsync::Group, pairs);
    (0..batches).for_each(|time| topic.append(batch(time, "a=1")));
    topic.checkpoint(batches);
    topic
}

#[test]
fn max_compaction_lag_rolls_and_compacts_an_idle_log() {
    // A record's age counts from its append if its timestamp is missing or in the future.
    for timestamp in [1000, -1, 9000] {
        let pairs = [
            COMPACT,
            ("max.compaction.lag.ms", "100"),
            ("min.cleanable.dirty.ratio", "1"),
        ];
        let mut topic = Topic::new(Fsync::Group, &pairs);
        topic.append(batch(timestamp, "a=1 b=1 a"));
        topic.checkpoint(1000);
        assert_eq!(topic.compact(1100), "a=1 b=1 a");
        assert_eq!(topic.compact(1101), "b=1 a");
        topic.restart();
        assert_eq!(topic.compact(2000), "b=1 a");
        topic.append(batch(2000, "b=2"));
        assert_eq!(topic.compact(2000), "b=1 a b=2");
        assert_eq!(topic.compact(2101), "a b=2");
    }
}

#[test]
fn the_last_batch_of_a_rolled_log_keeps_its_header() {
    let mut topic = Topic::new(Fsync::Group, &[COMPACT, ("max.compaction.lag.ms", "1")]);
    let tombstone = batch(0, "a");
    topic.append(
        tombstone
            .with_delete_horizon(tombstone.header().max_timestamp)
            .unwrap(),
    );
    assert_eq!(topic.compact(10), "");
    assert_eq!(topic.batches().len(), 1);
}

#[test]
fn the_dirty_ratio_must_be_exceeded() {
    for (ratio, expected) in [("0.5", "a=1 a=1 a=2"), ("0.499", "a=1 a=2")] {
        let mut topic = filled(
            &[
                COMPACT,
                ("internal.segment.bytes", "1"),
                ("min.cleanable.dirty.ratio", ratio),
            ],
            2,
        );
        topic.compact(5);
        topic.append(batch(5, "a=2"));
        assert_eq!(topic.compact(5), expected);
    }
}

#[test]
fn records_without_timestamps_roll_by_the_clock() {
    let mut topic = Topic::new(Fsync::Group, &[("segment.ms", "100")]);
    for (now, segments) in [(1000, 1), (1060, 1), (1100, 1), (1101, 2)] {
        topic.append(batch(-1, "a=1"));
        topic.checkpoint(now);
        assert_eq!(topic.file_sizes(".log").len(), segments, "at {now}");
    }
    topic.restart();
    topic.append(batch(-1, "a=2"));
    topic.checkpoint(1202);
    assert_eq!(topic.file_sizes(".log").len(), 3);
    topic.configure(&[COMPACT, ("segment.ms", "100")]);
    assert_eq!(topic.compact(1303), "a=2");
}

#[test]
fn jitter_shortens_each_segment_by_less_than_its_bound() {
    let batches_per_segment = |jitter| -> BTreeSet<u64> {
        let mut sizes =
            filled(&[("segment.ms", "9"), ("segment.jitter.ms", jitter)], 300).file_sizes(".log");
        sizes.pop();
        sizes
            .iter()
            .map(|it| it / batch(0, "a=1").bytes().len() as u64)
            .collect()
    };
    assert_eq!(batches_per_segment("0"), [10].into());
    assert_eq!(batches_per_segment("3"), [8, 9, 10].into());
}

#[test]
fn the_index_interval_may_change_within_a_segment() {
    let mut topic = filled(&[("index.interval.bytes", "0")], 10);
    assert_eq!(topic.file_sizes(".index"), [9 * 8]);
    topic.configure(&[]);
    topic.end = Offset::new(5);
    topic.change(Metadata::Truncated {
        at: at(0),
        to: topic.end,
    });
    topic.configure(&[("index.interval.bytes", "100")]);
    (5..9).for_each(|time| topic.append(batch(time, "b=1")));
    topic.checkpoint(10);
    assert_eq!(topic.file_sizes(".index"), [(4 + 2) * 8]);
    assert_eq!(topic.file_sizes(".timeindex"), [(4 + 2) * 12]);
    assert_eq!(topic.batches().len(), 9);
}

#[test]
fn a_full_index_rolls_the_segment() {
    let topic = filled(
        &[("index.interval.bytes", "0"), ("segment.index.bytes", "48")],
        12,
    );
    assert_eq!(topic.file_sizes(".timeindex"), [36; 3]);
}

#[test]
fn a_static_flush_messages_applies_until_the_topic_overrides_it() {
    let mut topic = Topic::new(Fsync::Never, &[]);
    topic.defaults = config(&[("flush.messages", "1")]);
    topic.restart();
    for (own, fsyncs) in [(&[][..], 1), (&[("flush.messages", "2")], 0)] {
        topic.configure(own);
        let before = topic.storage.writer.flushes();
        topic.append(batch(0, "a=1"));
        assert_eq!(topic.storage.writer.flushes() - before, fsyncs);
    }
}

#[test]
fn deleted_segments_stay_until_the_delay_ends_or_the_broker_restarts() {
    let mut topic = filled(
        &[
            ("internal.segment.bytes", "1"),
            ("file.delete.delay.ms", "100"),
        ],
        4,
    );
    for (now, start, deleted) in [(10, 2, 2), (109, 3, 3), (110, 3, 1)] {
        topic.change(Metadata::LogStart {
            at: at(0),
            offset: Offset::new(start),
        });
        topic.checkpoint(now);
        assert_eq!(topic.file_sizes(".log.deleted").len(), deleted, "at {now}");
        assert_eq!(topic.file_sizes(".log").len(), 4 - start as usize);
        assert!(topic.storage.background.is_waiting());
    }
    topic.append(batch(110, "a=2"));
    topic.checkpoint(110);
    topic.restart();
    assert_eq!(topic.file_sizes(".log.deleted"), [0; 0]);
}

#[test]
fn the_delete_delay_covers_compacted_segments_and_deleted_topics() {
    let mut topic = filled(&[COMPACT, ("segment.ms", "1")], 5);
    topic.defaults = config(&[("file.delete.delay.ms", "100")]);
    topic.restart();
    let originals = topic.file_sizes(".log");
    assert_eq!(topic.compact(10), "a=1 a=1");
    topic.change(Metadata::TopicDeleted { id: at(0).topic });
    for (now, replaced, segments) in [(109, 2, 2), (110, 0, 2), (208, 0, 2), (209, 0, 0)] {
        topic.checkpoint(now);
        assert_eq!(
            topic.file_sizes(".log.deleted"),
            originals[..replaced],
            "at {now}"
        );
        assert_eq!(topic.file_sizes(".log").len(), segments, "at {now}");
    }
}

#[test]
fn a_nearly_full_disk_ends_the_delete_delay() {
    let mut topic = filled(
        &[
            COMPACT,
            ("segment.ms", "1"),
            ("file.delete.delay.ms", "100"),
        ],
        5,
    );
    topic.compact(10);
    assert_eq!(topic.file_sizes(".log.deleted").len(), 2);
    topic.disk.set_capacity(topic.file_sizes("").iter().sum());
    assert!(topic.storage.background.is_low_on_space().unwrap());
    topic.checkpoint(11);
    assert_eq!(topic.file_sizes(".log.deleted"), [0; 0]);
}

#[test]
fn checkpoints_continue_while_one_large_segment_is_compacted() {
    // Deleting the first of the group's two segments ends the pass, and the next one starts again.
    for (log_start, expected) in [(0, "a=1 c=1 b=2 d=1 e=1"), (4, "d=1 e=1")] {
        let mut topic = Topic::new(Fsync::Group, &[COMPACT, ("segment.ms", "5")]);
        for (time, record) in [
            (0, "a=1"),
            (0, "b=1"),
            (0, "c=1"),
            (0, "b=2"),
            (10, "d=1"),
            (20, "e=1"),
        ] {
            topic.append(batch(time, record));
        }
        let Storage {
            background,
            journal,
            writer,
            ..
        } = &mut topic.storage;
        background.bounds.compacted_bytes = 1;
        let (now, mut steps) = (Timestamp::from_millis(30), 0);
        let compacted = background.compact_while(now, |background| {
            steps += 1;
            if steps == 7 {
                journal.append(Entry::Metadata(Metadata::LogStart {
                    at: at(0),
                    offset: Offset::new(log_start),
                }));
                writer.write(&[journal.take_group().unwrap()]).unwrap();
            }
            // As after an append to this log.
            background.leftovers.logs.insert(at(0));
            background.checkpoint(now).is_ok()
        });
        compacted.unwrap();
        assert_eq!(steps, if log_start == 0 { 10 } else { 7 });
        topic.checkpoint(30);
        assert_eq!(topic.file_sizes(".swap"), [0; 0]);
        topic.restart();
        assert_eq!(topic.records(), expected);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn preallocate_reserves_the_active_segment_and_trims_a_closed_one() {
    use std::os::unix::fs::MetadataExt;
    use std::sync::Arc;

    use super::support::{create_topic, records, write};
    use crate::{Options, RealDisk, segments};

    let root = tempfile::tempdir().unwrap();
    let disk = Arc::new(RealDisk::scratch(root.path()).unwrap());
    let defaults = config(&[
        ("preallocate", "true"),
        ("segment.bytes", "1048576"),
        ("segment.ms", "1"),
    ]);
    let (mut storage, _) = Storage::open_with_defaults(disk, Options::default(), defaults).unwrap();
    storage.journal.append(create_topic(1));
    for offset in 0..4 {
        storage.journal.append(Entry::Batch {
            at: at(0),
            batch: records(offset, &[10], 1),
        });
        write(&mut storage).unwrap();
        storage.checkpoint(0);
    }
    let reserved_mib = [0, 2].map(|base| {
        let path = format!("{}/{base:020}.log", segments::dir(at(0)));
        root.path().join(path).metadata().unwrap().blocks() / 2048
    });
    assert_eq!(reserved_mib, [0, 1]);
}

#[test]
fn compaction_leaves_no_segment_below_the_log_start_offset() {
    let pairs = |bytes| [COMPACT, ("segment.bytes", bytes)];
    for start in 1..4 {
        let mut topic = Topic::new(Fsync::Group, &pairs("10000"));
        for records in ["a=1", "b=1", "c=1", "d=1"] {
            topic.append(batch(0, records));
        }
        topic.checkpoint(0);
        topic.configure(&pairs("1"));
        topic.append(batch(0, "e=1"));
        topic.change(Metadata::LogStart {
            at: at(0),
            offset: Offset::new(start),
        });
        let expected = &"a=1 b=1 c=1 d=1 e=1"[4 * start as usize..];
        assert_eq!(topic.compact(1), expected);
        assert_eq!(topic.file_sizes(".log").len() as i64, 5 - start);
        topic.restart();
        assert_eq!(topic.records(), expected);
    }
}

#[test]
fn compaction_removes_the_records_without_a_key_that_predate_it() {
    let mut topic = Topic::new(Fsync::Group, &[("segment.bytes", "1")]);
    topic.append(super::support::with_value(b"keyless".to_vec()));
    topic.append(batch(0, "a=1"));
    topic.append(batch(0, "b=1"));
    assert_eq!(topic.compact(0), "keyless a=1 b=1");
    topic.configure(&[("cleanup.policy", "compact")]);
    assert_eq!(topic.compact(0), "a=1 b=1");
}
