//! Retention by time and size.

use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};

use super::support::{TOPIC, at, open, read_all, records, small, write};
use super::topic::{Topic, batch};
use crate::{Config, Entry, Fsync, Metadata, Random, SimDisk, Storage};

/// An empty log.
fn created(disk: &SimDisk, config: &[(&str, &str)]) -> Storage {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    let mut all = Config::from([("segment.bytes".into(), "2500".into())]);
    all.extend(
        config
            .iter()
            .map(|(key, value)| ((*key).into(), (*value).into())),
    );
    storage
        .journal
        .append(Entry::Metadata(Metadata::TopicCreated {
            id: TOPIC,
            name: "t".into(),
            partitions: 1,
            config: all,
        }));
    storage
}

/// Five segments of two batches; a batch has one record, whose time is its offset.
fn stored(disk: &SimDisk, config: &[(&str, &str)]) -> Storage {
    let mut storage = created(disk, config);
    for base in 0..10 {
        let (at, batch) = (at(0), records(base, &[1000], 1));
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    storage.checkpoint(0);
    storage
}

fn expired(config: &[(&str, &str)], now: i64) -> Option<i64> {
    let storage = stored(&SimDisk::new(1), config);
    let expired = storage.background.expired(Timestamp::from_millis(now));
    assert!(expired.len() < 2);
    expired.first().map(|(_, start)| start.get())
}

#[test]
fn retention_deletes_segments_by_time_and_by_size() {
    let by_time = [("retention.ms", "100")];
    assert_eq!(expired(&by_time, 101), None);
    assert_eq!(expired(&by_time, 102), Some(2));
    assert_eq!(expired(&by_time, 106), Some(6));
    assert_eq!(expired(&by_time, 1000), Some(10));
    assert_eq!(expired(&[("retention.ms", "-1")], i64::MAX), None);
    // Each batch has 1,070 bytes.
    assert_eq!(expired(&[("retention.bytes", "4000")], 0), Some(6));
    assert_eq!(expired(&[("retention.bytes", "10000")], 0), None);
    let compacts = [("retention.ms", "100"), ("cleanup.policy", "compact")];
    assert_eq!(expired(&compacts, 1000), None);
}

#[test]
fn retention_obeys_a_config_that_no_checkpoint_has_applied_yet() {
    let mut storage = stored(&SimDisk::new(1), &[("retention.ms", "100")]);
    let now = Timestamp::from_millis(1000);
    for (name, value, logs) in [
        ("retention.ms", "5000", 0),
        ("retention.ms", "200", 1),
        ("cleanup.policy", "compact", 0),
    ] {
        let (id, config) = (TOPIC, [(name.into(), value.into())].into());
        storage.change(Metadata::TopicConfigured { id, config });
        assert_eq!(
            storage.background.expired(now).len(),
            logs,
            "{name}={value}"
        );
    }
}

#[test]
fn retention_obeys_a_config_that_waits_behind_a_truncation() {
    let mut storage = stored(&SimDisk::new(1), &[("retention.ms", "100")]);
    let now = Timestamp::from_millis(1000);
    assert_eq!(storage.background.expired(now).len(), 1);
    let (id, config) = (TOPIC, [("retention.ms".into(), "5000".into())].into());
    let (at, to) = (at(0), Offset::new(9));
    for change in [
        Metadata::Truncated { at, to },
        Metadata::TopicConfigured { id, config },
    ] {
        storage.journal.append(Entry::Metadata(change));
    }
    write(&mut storage).unwrap();
    assert!(
        !storage.background.follow().unwrap(),
        "the truncation needs a checkpoint first"
    );
    assert_eq!(storage.background.expired(now), []);
}

/// The log start offset after retention. Each record has its own segment and one of `times`, and was written at
/// `stored`.
fn expired_of(times: &[i64], stored: i64, now: i64) -> Option<i64> {
    let disk = SimDisk::new(1);
    let config = [("retention.ms", "100"), ("segment.bytes", "1")];
    let mut storage = created(&disk, &config);
    for (offset, time) in (0..).zip(times) {
        let record = NewRecord::new(Timestamp::from_millis(*time), None, Some("v".into()));
        let batch = NewBatch {
            base_offset: Offset::new(offset),
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records: vec![record],
        };
        let (at, batch) = (at(0), batch.write().unwrap());
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    let disk = &mut storage.background;
    disk.checkpoint(Timestamp::from_millis(stored)).unwrap();
    let expired = disk.expired(Timestamp::from_millis(now));
    expired.first().map(|(_, start)| start.get())
}

#[test]
fn records_without_timestamps_expire_by_their_last_write_time() {
    assert_eq!(expired_of(&[-1, -1], 15, 115), None);
    assert_eq!(expired_of(&[-1, -1], 15, 116), Some(2));
    assert_eq!(expired_of(&[-1, 10, 20], 15, 116), Some(2));
}

#[test]
fn records_that_recovery_has_stored_age_from_the_next_checkpoint() {
    let mut topic = Topic::new(Fsync::Group, &[("retention.ms", "100")]);
    topic.append(batch(0, "a=1"));
    topic.checkpoint(i64::MIN);
    topic.restart();
    assert_eq!(expired_at(&topic, 5000), None);
    topic.checkpoint(5000);
    assert_eq!(expired_at(&topic, 5100), None);
    assert_eq!(expired_at(&topic, 5101), Some(1));
}

fn expired_at(topic: &Topic, now: i64) -> Option<i64> {
    let expired = topic
        .storage
        .background
        .expired(Timestamp::from_millis(now));
    expired.first().map(|(_, start)| start.get())
}

/// Against the exact time of every append, for clients whose timestamps are current, late, constant or absent.
#[test]
fn records_outlive_their_append_by_the_retention_time_and_restarts_do_not_prolong_that() {
    const RETENTION_MS: i64 = 100;
    for seed in 0..16 {
        let mut random = Random::new(seed);
        let mut topic = Topic::new(
            Fsync::Group,
            &[("retention.ms", "100"), ("segment.ms", "100")],
        );
        let (mut now, mut start, mut appended) = (10_000, 0, Vec::new());
        for _ in 0..40 {
            now += random.below(40) as i64;
            let timestamp = [now, now - 5000, 7, -1][seed as usize % 4];
            topic.append(batch(timestamp, "a=1"));
            topic.checkpoint(now);
            appended.push(now);
            // A segment without timestamps rolls by the time since the start.
            if timestamp >= 0 && random.chance(50) {
                topic.restart();
            }
            if let Some(offset) = expired_at(&topic, now) {
                start = offset as usize;
                let (at, offset) = (at(0), Offset::new(offset));
                topic.change(Metadata::LogStart { at, offset });
            }
            let (deleted, kept) = appended.split_at(start);
            assert!(
                deleted.iter().all(|time| now - time > RETENTION_MS),
                "seed {seed}"
            );
            assert!(
                kept.iter().all(|time| now - time <= 2 * RETENTION_MS),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn the_minimum_compaction_lag_counts_from_the_append() {
    let config = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1"),
        ("min.compaction.lag.ms", "100"),
    ];
    let mut topic = Topic::new(Fsync::Group, &config);
    for records in ["a=1", "a=2", "b=1"] {
        topic.append(batch(0, records));
    }
    topic.checkpoint(5000);
    topic.restart();
    assert_eq!(topic.compact(5099), "a=1 a=2 b=1");
    assert_eq!(topic.compact(5100), "a=2 b=1");
}

#[test]
fn compaction_neither_restarts_nor_shortens_retention() {
    let config = [
        ("cleanup.policy", "compact,delete"),
        ("segment.bytes", "1"),
        ("retention.ms", "100"),
    ];
    let mut topic = Topic::new(Fsync::Group, &config);
    for records in ["a=1", "a=2", "b=1"] {
        topic.append(batch(0, records));
    }
    topic.checkpoint(5000);
    assert_eq!(topic.compact(5050), "a=2 b=1");
    topic.restart();
    assert_eq!(expired_at(&topic, 5100), None);
    assert_eq!(expired_at(&topic, 5101), Some(3));
}

#[test]
fn an_emptied_log_keeps_its_log_end_offset() {
    let disk = SimDisk::new(1);
    let mut storage = stored(&disk, &[]);
    let (at, offset) = (at(0), Offset::new(10));
    storage.change(Metadata::LogStart { at, offset });
    storage.checkpoint(0);
    let is_log = |(path, _): &(String, u64)| path.ends_with(".log");
    assert!(!disk.files().iter().any(is_log), "{:?}", disk.files());
    disk.lose_power();
    let (mut storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    let log = &recovered.partitions[&at];
    assert_eq!((log.log_start_offset, log.log_end_offset), (offset, offset));
    let batch = records(10, &[5], 1);
    let entry = Entry::Batch {
        at,
        batch: batch.clone(),
    };
    storage.journal.append(entry);
    write(&mut storage).unwrap();
    storage.checkpoint(0);
    disk.lose_power();
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    assert_eq!(read_all(&storage, &recovered).unwrap()[&at], [batch]);
}

#[test]
fn timestamp_lookup_finds_the_first_matching_batch() {
    let disk = SimDisk::new(1);
    let mut storage = stored(&disk, &[]);
    // One more that is in no segment yet.
    storage.produce(at(0), records(10, &[1000], 1));
    drop(storage);
    disk.kill();
    let (storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    let find = |time| {
        storage
            .reader
            .find_time(at(0), Timestamp::from_millis(time))
            .unwrap()
    };
    for time in 0..=10 {
        assert_eq!(find(time).unwrap().base_offset().get(), time);
    }
    assert_eq!(find(-5).unwrap().base_offset().get(), 0);
    assert_eq!(find(11), None);
}

#[test]
fn segments_whose_removal_a_crash_prevented_are_removed_without_another_write() {
    let (disk, now) = (SimDisk::new(1), Timestamp::from_millis(0));
    let mut storage = stored(&disk, &[]);
    let before = disk.files();
    let (at, offset) = (at(0), Offset::new(4));
    storage.change(Metadata::LogStart { at, offset });
    storage.background.checkpoint(now).unwrap();
    drop(storage);
    let exists = |path: &String| disk.files().iter().any(|it| it.0 == *path);
    let segments = before.into_iter().map(|it| it.0);
    let removed = Vec::from_iter(segments.filter(|it| it.starts_with("topics/") && !exists(it)));
    assert!(removed.iter().any(|it| it.ends_with(".log")));
    for path in &removed {
        crate::Disk::create(&disk, path).unwrap();
    }
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.background.checkpoint(now).unwrap();
    assert_eq!(removed.iter().find(|it| exists(it)), None);
}
