//! Storage bugs, injected between storage and the disk. The simulation must detect each.

use std::io;
use std::sync::Arc;

use super::simulation::Simulation;
use crate::{BulkSync, Disk, DiskFile, Fsync, Lock, SimDisk};

macro_rules! faults {
    ($($fault:ident $says:literal)+) => {
        /// An injected bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Fault { $($fault),+ }

        const ALL: &[(Fault, &str)] = &[$((Fault::$fault, $says)),+];
    };
}

faults! {
    JournalNotFlushed "the journal acknowledges before fsync"
    JournalNotFlushedAtStart "recovered data may be only in the page cache"
    FailedFlushTriedAgain "an fsync after a failed one is trusted"
    NotWrittenAgain "pages left by a failed fsync are treated as durable"
    JournalNameNotFlushed "a new journal file's directory entry is not fsynced"
    JournalFreedEarly "a journal file is released before the checkpoint exists"
    CheckpointRenamedUnflushed "the checkpoint is renamed before it is fsynced"
    CheckpointInPlace "the checkpoint is overwritten in place"
    CheckpointNameNotFlushed "the journal is released before the checkpoint's rename is durable"
    SegmentNotFlushed "a checkpoint references segments that are not durable"
    AbortedNotFlushed "the transaction index is not fsynced"
    SnapshotNotFlushed "the producer snapshot is renamed before it is fsynced"
    SegmentNameNotFlushed "a new segment's directory entry is not fsynced"
    PartitionNameNotFlushed "a new partition's directory entry is not fsynced"
    BulkSyncSkipped "a checkpoint references segments that no bulk sync has covered"
    SwapNotFinished "recovery does not finish an interrupted compaction"
    CompactedNotFlushed "compacted segments are swapped in before they are durable"
    OpenTransactionCompacted "compaction goes past the last stable offset"
}

/// A disk wrapper that injects a bug.
#[derive(Clone, Debug)]
pub(super) struct FaultyDisk {
    pub(super) disk: SimDisk,
    pub(super) fault: Option<Fault>,
}

#[derive(Debug)]
struct FaultyFile {
    file: Arc<dyn DiskFile>,
    path: String,
    /// Whether it was there before.
    is_old: bool,
    fault: Option<Fault>,
}

impl FaultyDisk {
    fn file(&self, path: &str, file: Arc<dyn DiskFile>, is_old: bool) -> Arc<dyn DiskFile> {
        Arc::new(FaultyFile {
            file,
            path: path.to_string(),
            is_old,
            fault: self.fault,
        })
    }

    fn has(&self, fault: Fault) -> bool {
        self.fault == Some(fault)
    }
}

impl Disk for FaultyDisk {
    fn create_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.create_dir(dir)
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        let mut names = self.disk.list(dir)?;
        if self.has(Fault::SwapNotFinished) {
            names.retain(|name| !name.ends_with(".swap"));
        }
        Ok(names)
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(self.file(path, self.disk.open(path)?, true))
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        if path == "checkpoint.tmp" {
            if self.has(Fault::CheckpointInPlace) {
                return self.create("checkpoint");
            }
            if self.has(Fault::JournalFreedEarly) {
                let names = self.disk.list("journal")?;
                if let [oldest, _, ..] = &names[..] {
                    self.disk.remove(&format!("journal/{oldest}"))?;
                }
            }
        }
        Ok(self.file(path, self.disk.create(path)?, false))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        if to == "checkpoint" && self.has(Fault::CheckpointInPlace) {
            return Ok(());
        }
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.disk.remove(path)
    }

    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.remove_dir(dir)
    }

    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        let is_skipped = match dir {
            "journal" => self.has(Fault::JournalNameNotFlushed),
            "" => self.has(Fault::CheckpointNameNotFlushed) && self.disk.open("checkpoint").is_ok(),
            "topics" => self.has(Fault::PartitionNameNotFlushed),
            _ => self.has(Fault::SegmentNameNotFlushed),
        };
        if is_skipped {
            Ok(())
        } else {
            self.disk.sync_dir(dir)
        }
    }

    fn bulk_sync(&self, dir: &str) -> Option<Box<dyn BulkSync>> {
        Some(Box::new(FaultyBulkSync {
            bulk: self.disk.bulk_sync(dir)?,
            is_skipped: self.has(Fault::BulkSyncSkipped),
        }))
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.disk.lock(path)
    }

    fn available(&self) -> io::Result<u64> {
        self.disk.available()
    }

    fn random(&self) -> u64 {
        self.disk.random()
    }

    fn display(&self, path: &str) -> String {
        self.disk.display(path)
    }
}

#[derive(Debug)]
struct FaultyBulkSync {
    bulk: Box<dyn BulkSync>,
    is_skipped: bool,
}

impl BulkSync for FaultyBulkSync {
    /// One partition acts as if it were on another file system.
    fn covers(&self, dir: &str) -> bool {
        self.bulk.covers(dir) && !dir.ends_with("-1")
    }

    fn sync(&self) -> io::Result<()> {
        if self.is_skipped {
            Ok(())
        } else {
            self.bulk.sync()
        }
    }
}

impl FaultyFile {
    fn is_skipped(&self) -> bool {
        let is_journal = self.path.starts_with("journal/");
        let is = |ending: &str| self.path.ends_with(ending);
        match self.fault {
            Some(Fault::JournalNotFlushed) => is_journal && !self.is_old,
            Some(Fault::JournalNotFlushedAtStart) => is_journal && self.is_old,
            Some(Fault::CheckpointRenamedUnflushed) => self.path == "checkpoint.tmp",
            Some(Fault::SegmentNotFlushed) => is(".log"),
            Some(Fault::AbortedNotFlushed) => is(".txnindex"),
            Some(Fault::SnapshotNotFlushed) => is(".snapshot.tmp"),
            Some(Fault::CompactedNotFlushed) => is(".swap"),
            _ => false,
        }
    }
}

impl DiskFile for FaultyFile {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_at(into, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let is_recovery = self.path.starts_with("journal/") && self.is_old;
        if self.fault == Some(Fault::NotWrittenAgain) && is_recovery {
            let mut there = vec![0; bytes.len()];
            if self.file.read_at(&mut there, offset).is_ok() && there == bytes {
                return Ok(());
            }
        }
        self.file.write_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        if self.is_skipped() {
            return Ok(());
        }
        let synced = self.file.sync();
        if synced.is_err() && self.fault == Some(Fault::FailedFlushTriedAgain) {
            return self.file.sync();
        }
        synced
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }
}

/// How many seeds it takes.
fn seeds_until_found(fault: Fault) -> Option<(u64, String)> {
    (0..20_000).find_map(|seed| {
        let mut life = Simulation::new(seed, Fsync::Group);
        life.disk.fault = Some(fault);
        life.with_power_cuts().err().map(|what| (seed + 1, what))
    })
}

#[test]
fn every_fault_is_found() {
    let mut missed = Vec::new();
    for (fault, says) in ALL {
        match seeds_until_found(*fault) {
            Some((seeds, what)) => {
                let what: String = what
                    .lines()
                    .next()
                    .unwrap_or_default()
                    .chars()
                    .take(90)
                    .collect();
                println!("{seeds:>6} seeds  {says}: {what}");
            }
            None => missed.push(says),
        }
    }
    assert!(missed.is_empty(), "not found: {missed:?}");
}
