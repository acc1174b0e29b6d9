use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::Timestamp;
use fencepost_storage::{Entry, Metadata, Options, SimDisk, Storage};
use uuid::Uuid;

use super::*;

const NOW: Timestamp = Timestamp::from_millis(0);

#[derive(Default)]
struct TestHost {
    elapsed: Duration,
    is_stopping: bool,
    checkpoints: usize,
}

impl Host for TestHost {
    fn clock(&self) -> Clock {
        Clock {
            now: NOW,
            elapsed: self.elapsed,
        }
    }

    fn report(&mut self, report: Report) {
        self.checkpoints += usize::from(matches!(report, Report::Stored(_)));
    }

    fn is_stopping(&self) -> bool {
        self.is_stopping
    }
}

fn scheduler() -> Scheduler {
    Scheduler::new(Schedule::default(), Duration::ZERO)
}

#[test]
fn only_a_failed_rename_or_directory_fsync_is_fatal() {
    let (mut fatal, mut retried) = (0, 0);
    for operation in 1.. {
        let disk = SimDisk::new(1);
        let (mut storage, _) = Storage::open(Arc::new(disk.clone()), Options::default()).unwrap();
        storage
            .journal
            .append(Entry::Metadata(Metadata::NextProducerId(1)));
        let group = storage.journal.take_group().unwrap();
        storage.writer.write(&[group]).unwrap();
        let failing = disk.operations() + operation;
        disk.fail_at(failing);
        let mut host = TestHost::default();
        match scheduler().checkpoint(&mut storage.background, &mut host) {
            Ok(()) if disk.operations() < failing => break,
            Ok(()) => {
                scheduler()
                    .checkpoint(&mut storage.background, &mut host)
                    .unwrap();
                assert_eq!(host.checkpoints, 1, "only the retry succeeds");
                retried += 1;
            }
            Err(error) => {
                assert!(error.to_string().starts_with("writing segments: "));
                fatal += 1;
            }
        }
    }
    assert_eq!(fatal, 2);
    assert!(retried >= 3, "{retried}");
}

/// Logs with one segment per batch, of which compaction leaves two.
fn with_logs(disk: &SimDisk, partitions: i32, batches: i64) -> Background {
    let opened = Storage::open(Arc::new(disk.clone()), Options::default());
    let (mut storage, _) = opened.unwrap();
    let id = Uuid::from_u128(1);
    let config = [("cleanup.policy", "compact"), ("segment.bytes", "1")];
    storage
        .journal
        .append(Entry::Metadata(Metadata::TopicCreated {
            id,
            name: "t".into(),
            partitions,
            config: config.map(|(key, value)| (key.into(), value.into())).into(),
        }));
    for (partition, offset) in itertools::iproduct!(0..partitions, 0..batches) {
        let value = Some(Bytes::from("v"));
        let batch = NewBatch {
            base_offset: Offset::new(offset),
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records: vec![NewRecord::new(NOW, Some(Bytes::from("k")), value)],
        };
        let topic = id;
        let at = PartitionId { topic, partition };
        let batch = batch.write().unwrap();
        storage.journal.append(Entry::Batch { at, batch });
    }
    let group = storage.journal.take_group().unwrap();
    storage.writer.write(&[group]).unwrap();
    storage.background
}

fn segments(disk: &SimDisk) -> usize {
    let files = disk.files().into_iter();
    files.filter(|(path, _)| path.ends_with(".log")).count()
}

#[test]
fn tasks_run_when_they_are_due_and_shutdown_abandons_compaction() {
    let disk = SimDisk::new(1);
    let mut storage = with_logs(&disk, 1, 11);
    let mut scheduler = scheduler();
    for (seconds, is_stopping, expected) in [
        (0, false, 0),
        (9, false, 0),
        (10, false, 11),
        (60, true, 11),
        (119, false, 11),
        (120, false, 2),
    ] {
        let mut host = TestHost {
            elapsed: Duration::from_secs(seconds),
            is_stopping,
            checkpoints: 0,
        };
        scheduler.tick(&mut storage, &mut host).unwrap();
        assert_eq!(segments(&disk), expected, "after {seconds} s");
    }
}

#[test]
fn shutdown_takes_one_checkpoint_step_and_a_tick_takes_all() {
    let disk = SimDisk::new(1);
    let mut storage = with_logs(&disk, 2100, 1);
    let mut host = TestHost::default();
    scheduler().shut_down(&mut storage, &mut host).unwrap();
    assert_eq!((host.checkpoints, segments(&disk)), (1, 1024));
    host.elapsed = Duration::from_secs(60);
    scheduler().tick(&mut storage, &mut host).unwrap();
    assert_eq!((host.checkpoints, segments(&disk)), (3, 2100));
}
