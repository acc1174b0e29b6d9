//! Compaction alongside other work: its effect on other logs, on free space and on the journal.

use std::io;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use fencepost::batch::{NewRecord, RecordBatch};
use fencepost::types::{Offset, Timestamp};

use super::support::{COMPACTED, open, plain, read_all, small, write};
use crate::{
    Background, Config, Disk, DiskFile, Entry, Fsync, Journal, Lock, Metadata, PartitionId,
    SimDisk, Storage, Writer,
};

pub(super) const LATE: Timestamp = Timestamp::from_millis(100 * 86_400_000);

fn at(partition: i32) -> PartitionId {
    let topic = COMPACTED;
    PartitionId { topic, partition }
}

fn create(partitions: i32) -> Entry {
    let config = [("cleanup.policy", "compact"), ("segment.bytes", "3000")];
    Entry::Metadata(Metadata::TopicCreated {
        id: COMPACTED,
        name: "t".into(),
        partitions,
        config: Config::from(config.map(|(key, value)| (key.into(), value.into()))),
    })
}

/// One record of 1,000 bytes.
fn record(offset: i64, key: String) -> RecordBatch {
    let value = Some(Bytes::from(vec![b'v'; 1000]));
    let record = NewRecord::new(Timestamp::from_millis(0), Some(Bytes::from(key)), value);
    plain(offset, vec![record]).write().unwrap()
}

/// Logs of several segments, in which each key occurs five times.
pub(super) fn stored(disk: &(impl Disk + Clone + 'static), partitions: i32) -> Storage {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create(partitions));
    for offset in 0..20 {
        for at in (0..partitions).map(at) {
            let batch = record(offset, format!("key {}", offset % 4));
            storage.journal.append(Entry::Batch { at, batch });
        }
    }
    write(&mut storage).unwrap();
    storage.background.checkpoint(LATE).unwrap();
    storage
}

fn log_files(disk: &SimDisk, at: PartitionId) -> Vec<String> {
    let dir = format!("topics/{}-{}/", at.topic, at.partition);
    let files = disk.files().into_iter().map(|(path, _)| path);
    files
        .filter(|path| path.starts_with(&dir) && path.ends_with(".log"))
        .collect()
}

/// The offsets that are left of the first log.
pub(super) fn left(disk: &SimDisk) -> Vec<i64> {
    let (storage, recovered) = open(disk, small(Fsync::Group)).unwrap();
    let left = read_all(&storage, &recovered).unwrap().remove(&at(0));
    let left = left.unwrap_or_default().into_iter();
    left.map(|batch| batch.base_offset().get()).collect()
}

fn has_swap_files(disk: &SimDisk) -> bool {
    let mut files = disk.files().into_iter();
    files.any(|(path, _)| path.ends_with(".swap"))
}

#[test]
fn an_unreadable_log_is_reported_once_and_blocks_no_other() {
    let disk = SimDisk::new(1);
    let mut storage = stored(&disk, 3);
    let before = log_files(&disk, at(2)).len();
    let corrupt = log_files(&disk, at(1)).swap_remove(0);
    disk.corrupt(&corrupt, 100);
    let error = storage.background.compact(LATE).unwrap_err();
    assert!(error.to_string().contains(&corrupt), "{error}");
    for at in [at(0), at(2)] {
        let left = log_files(&disk, at).len();
        assert!(left < before, "{at:?}: {left} files of {before}");
    }
    assert_eq!(log_files(&disk, at(1)).len(), before);
    storage.background.compact(LATE).unwrap();
}

#[test]
fn compaction_resumes_once_the_corrupt_data_is_deleted() {
    let disk = SimDisk::new(1);
    let mut storage = stored(&disk, 1);
    let files = log_files(&disk, at(0));
    disk.corrupt(&files[0], 100);
    storage.background.compact(LATE).unwrap_err();
    let (at, offset) = (at(0), Offset::new(1));
    storage.change(Metadata::LogStart { at, offset });
    storage.background.compact(LATE).unwrap();
    assert!(log_files(&disk, at).len() < files.len());
    drop(storage);
    assert!(left(&disk).ends_with(&[16, 17, 18, 19]));
}

#[test]
fn compaction_that_fails_leaves_no_files_behind() {
    let mut failed = 0;
    for operation in 1.. {
        let disk = SimDisk::new(1);
        let mut storage = stored(&disk, 1);
        let fails = disk.operations() + operation;
        disk.fill_at(fails);
        let compacted = storage.background.compact(LATE);
        if disk.operations() < fails {
            break;
        }
        // If the disk state is in doubt, the next startup cleans up.
        if compacted.is_err() && !storage.background.is_in_doubt() {
            assert!(!has_swap_files(&disk), "operation {operation}");
            failed += 1;
        }
        drop(storage);
        disk.kill();
        open(&disk, small(Fsync::Group)).unwrap();
        assert!(!has_swap_files(&disk), "a start after {operation}");
    }
    assert!(failed > 10, "{failed}");
}

#[test]
fn compaction_does_not_use_the_last_free_space() {
    let disk = SimDisk::new(1);
    let mut storage = stored(&disk, 1);
    let used: u64 = disk.files().iter().map(|(_, length)| length).sum();
    // Enough space for the journal, but not for another segment.
    disk.set_capacity(used + small(Fsync::Group).journal_file_bytes + 1000);
    let operations = disk.operations();
    let error = storage.background.compact(LATE).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    assert_eq!(disk.operations(), operations);
    storage.background.compact(LATE).unwrap();
    disk.set_capacity(u64::MAX);
    let before = log_files(&disk, at(0)).len();
    storage.background.compact(LATE).unwrap();
    assert!(log_files(&disk, at(0)).len() < before);
}

/// A disk that appends to the journal whenever compaction creates a file.
#[derive(Clone, Debug)]
struct BusyDisk {
    disk: SimDisk,
    clients: Arc<Mutex<Option<Clients>>>,
}

#[derive(Debug)]
struct Clients {
    journal: Journal,
    writer: Writer,
    end: i64,
    most_journal_files: usize,
}

impl Clients {
    fn write(&mut self, disk: &SimDisk) {
        for _ in 0..20 {
            let (at, batch) = (at(1), record(self.end, "busy".into()));
            self.end += 1;
            self.journal.append(Entry::Batch { at, batch });
            let group = self.journal.take_group().unwrap();
            self.writer.write(&[group]).unwrap();
        }
        let files = disk.list("journal").unwrap().len();
        self.most_journal_files = self.most_journal_files.max(files);
    }
}

impl Disk for BusyDisk {
    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        if path.ends_with(".log.swap")
            && let Some(clients) = &mut *self.clients.lock().unwrap()
        {
            clients.write(&self.disk);
        }
        self.disk.create(path)
    }

    fn create_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.create_dir(dir)
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        self.disk.list(dir)
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.open(path)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.disk.remove(path)
    }

    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.remove_dir(dir)
    }

    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.sync_dir(dir)
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.disk.lock(path)
    }

    fn available(&self) -> io::Result<u64> {
        self.disk.available()
    }

    fn display(&self, path: &str) -> String {
        self.disk.display(path)
    }
}

#[test]
fn the_journal_does_not_grow_while_a_log_is_compacted() {
    let disk = BusyDisk {
        disk: SimDisk::new(1),
        clients: Arc::default(),
    };
    let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create(2));
    for offset in 0..100 {
        storage.produce(at(0), record(offset, format!("key {offset}")));
    }
    storage.background.checkpoint(LATE).unwrap();
    *disk.clients.lock().unwrap() = Some(Clients {
        journal: storage.journal,
        writer: storage.writer,
        end: 0,
        most_journal_files: 0,
    });
    storage.background.compact(LATE).unwrap();
    let clients = disk.clients.lock().unwrap().take().unwrap();
    assert!(clients.end >= 600, "{}", clients.end);
    let most = clients.most_journal_files;
    assert!(most <= 6, "{most} files of the journal");
    drop((clients, storage.background, storage.reader));
    disk.disk.lose_power();
    let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
    let stored = read_all(&storage, &recovered).unwrap();
    assert_eq!(stored[&at(0)].len(), 100);
    assert!(!stored[&at(1)].is_empty());
}

#[test]
fn truncation_discards_the_offset_map() {
    let disk = SimDisk::new(1);
    let Storage {
        mut journal,
        mut writer,
        mut background,
        ..
    } = stored(&disk, 1);
    // Each segment is indexed in its own step, and the last one is not compacted: the next step would write.
    let learned = log_files(&disk, at(0)).len() - 1;
    let mut steps = 0;
    let between = |disk: &mut Background| {
        steps += 1;
        if steps == learned {
            // The later records of the first four keys are truncated and replaced by others.
            let (at, to) = (at(0), Offset::new(4));
            journal.append(Entry::Metadata(Metadata::Truncated { at, to }));
            for offset in 4..20 {
                let batch = record(offset, format!("other {offset}"));
                journal.append(Entry::Batch { at, batch });
            }
            let group = journal.take_group().unwrap();
            writer.write(&[group]).unwrap();
            disk.checkpoint(LATE).unwrap();
        }
        true
    };
    background.compact_while(LATE, between).unwrap();
    assert_eq!(steps, learned);
    drop((journal, writer, background));
    disk.kill();
    assert_eq!(left(&disk).len(), 20);
}

#[test]
fn a_topic_can_be_deleted_during_compaction() {
    let disk = SimDisk::new(1);
    let Storage {
        mut journal,
        mut writer,
        mut background,
        ..
    } = stored(&disk, 2);
    let between = |disk: &mut Background| {
        let deleted = Metadata::TopicDeleted { id: COMPACTED };
        journal.append(Entry::Metadata(deleted));
        let group = journal.take_group().unwrap();
        writer.write(&[group]).unwrap();
        disk.checkpoint(LATE).unwrap();
        true
    };
    background.compact_while(LATE, between).unwrap();
    let mut files = disk.files().into_iter();
    assert!(!files.any(|(path, _)| path.ends_with(".log")));
}

#[test]
fn a_failed_checkpoint_ends_the_compaction_pass_and_loses_nothing() {
    let mut failed = 0;
    for fails in 1..200 {
        let disk = SimDisk::new(1);
        let Storage {
            mut journal,
            mut writer,
            mut background,
            ..
        } = stored(&disk, 1);
        let mut end = 20;
        let between = |background: &mut Background| {
            let (at, batch) = (at(0), record(end, "later".into()));
            journal.append(Entry::Batch { at, batch });
            let group = journal.take_group().unwrap();
            if writer.write(&[group]).is_err() {
                return false;
            }
            end += 1;
            if end == 20 + fails / 10 {
                disk.fail_at(disk.operations() + 1 + fails as u64 % 10);
            }
            failed += usize::from(background.checkpoint(LATE).is_err());
            !background.is_in_doubt()
        };
        let _ = background.compact_while(LATE, between);
        drop((journal, writer, background));
        disk.lose_power();
        let left = left(&disk);
        let later = left.iter().filter(|offset| **offset >= 20);
        assert_eq!(later.count() as i64, end - 20, "{fails}: {left:?}");
    }
    assert!(failed > 20, "{failed}");
}

#[test]
fn interrupted_compaction_resumes_after_power_loss_at_any_point() {
    // The last segment is not compacted.
    let compacted = [14, 15, 16, 17, 18, 19];
    let mut steps = 0;
    // Compaction is stopped after `stop` steps; then power fails at each operation of the next pass.
    for stop in 1.. {
        for cut in 1.. {
            let disk = SimDisk::new(cut);
            let mut storage = stored(&disk, 1);
            steps = 0;
            let go_on = |_: &mut Background| {
                steps += 1;
                steps < stop
            };
            storage.background.compact_while(LATE, go_on).unwrap();
            let last = disk.operations() + cut;
            disk.cut_power_at(last);
            let is_done = storage.background.compact(LATE).is_ok();
            drop(storage);
            disk.lose_power();
            let left = left(&disk);
            assert!(left.ends_with(&compacted), "{stop}, {cut}: {left:?}");
            if is_done {
                assert_eq!(left, compacted, "{stop}");
                break;
            }
        }
        if steps < stop {
            break;
        }
    }
    assert!(steps > 10, "{steps}");
}

#[test]
fn small_logs_share_their_checkpoints() {
    let steps = |partitions| {
        let disk = SimDisk::new(1);
        let mut steps = 0;
        let count = |_: &mut Background| {
            steps += 1;
            true
        };
        stored(&disk, partitions)
            .background
            .compact_while(LATE, count)
            .unwrap();
        assert!((0..partitions).all(|it| log_files(&disk, at(it)).len() == 3));
        steps
    };
    assert_eq!(steps(40), steps(1));
}

#[test]
fn logs_that_are_compacted_together_survive_power_loss_at_any_point() {
    for cut in 1.. {
        let disk = SimDisk::new(cut);
        let mut storage = stored(&disk, 2);
        disk.cut_power_at(disk.operations() + cut);
        let is_done = storage.background.compact(LATE).is_ok();
        drop(storage);
        disk.lose_power();
        let (storage, recovered) = open(&disk, small(Fsync::Group)).unwrap();
        let logs = read_all(&storage, &recovered).unwrap();
        let live: Vec<_> = (14..20)
            .map(|it| record(it, format!("key {}", it % 4)))
            .collect();
        assert!((0..2).all(|it| logs[&at(it)].ends_with(&live)), "{cut}");
        if is_done {
            break;
        }
    }
}

#[test]
fn a_throttled_pass_continues_in_later_runs() {
    let disk = SimDisk::new(1);
    let mut storage = stored(&disk, 1);
    storage.background.set_cleaner_io_limit(1000.0);
    let seconds = (0..100).find(|second| {
        storage
            .background
            .compact(LATE.plus_millis(second * 1000))
            .unwrap();
        storage.background.cleaner.paused.is_none()
    });
    // Closed segments of 19.3 kB are indexed, read again and rewritten.
    assert!(matches!(seconds, Some(57..=59)), "{seconds:?}");
    drop(storage);
    assert_eq!(left(&disk), [14, 15, 16, 17, 18, 19]);
}
