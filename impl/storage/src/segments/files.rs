//! A partition's directory and the files in it.

use std::collections::{BTreeSet, HashSet};
use std::io;
use std::sync::Arc;

use super::layout::{DELETED, Kind, dir, is_broker_owned};
use super::stored_log::StoredLog;
use crate::bulk_sync::BulkSync;
use crate::disk::{Disk, DiskFile};
use crate::findings::{Finding, Findings};
use crate::metadata::PartitionId;
use crate::recent::Budget;
use crate::sync_failure::SyncFailure;

/// The directory of one partition.
#[derive(Clone, Debug)]
pub(crate) struct LogFiles<'a> {
    pub(super) disk: &'a dyn Disk,
    sync_failure: &'a SyncFailure,
    findings: &'a Findings,
    pub(super) at: PartitionId,
    dir: String,
    pub(super) producer_expiration_ms: i64,
    /// Whether a [`BulkSync`] before the next checkpoint replaces the fsyncs of appended and new files.
    pub(super) defers_sync: bool,
    /// Keeps the index of appended batches. `None` where nothing is appended.
    pub(super) recent: Option<&'a Budget>,
}

pub(super) fn invalid(path: &str, why: impl std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{path}: {why}"))
}

/// Whether a file is missing, truncated or corrupt, so that a retry cannot help.
pub(crate) fn is_unusable(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidData, NotFound, UnexpectedEof};
    matches!(error.kind(), NotFound | InvalidData | UnexpectedEof)
}

/// Ignores a full disk when writing a file that can be rebuilt, so that the broker still starts.
pub(super) fn unless_full(written: io::Result<()>) -> io::Result<()> {
    match written {
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(()),
        other => other,
    }
}

impl<'a> LogFiles<'a> {
    pub(crate) fn new(
        disk: &'a dyn Disk,
        sync_failure: &'a SyncFailure,
        findings: &'a Findings,
        at: PartitionId,
        producer_expiration_ms: i64,
    ) -> Self {
        Self {
            disk,
            sync_failure,
            findings,
            at,
            dir: dir(at),
            producer_expiration_ms,
            defers_sync: false,
            recent: None,
        }
    }

    /// Indexes appended batches as recent, within this budget.
    pub(crate) fn indexing_in(mut self, budget: &'a Budget) -> Self {
        self.recent = Some(budget);
        self
    }

    /// Leaves durability to `bulk`, if it covers this directory.
    pub(crate) fn deferring_to(mut self, bulk: Option<&dyn BulkSync>) -> Self {
        self.defers_sync = bulk.is_some_and(|it| it.covers(&self.dir));
        self
    }

    /// The full path, for messages.
    pub(crate) fn display(&self, name: &str) -> String {
        self.disk.display(&self.path(name))
    }

    /// Reports a problem to the operator, once.
    pub(super) fn found(&self, finding: Finding) {
        self.findings.add(finding);
    }

    pub(super) fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.dir)
    }

    pub(crate) fn create_dir(&self) -> io::Result<()> {
        self.disk.create_dir(&self.dir)
    }

    /// The names of all files, in order.
    pub(crate) fn names(&self) -> io::Result<BTreeSet<String>> {
        Ok(self.disk.list(&self.dir)?.into_iter().collect())
    }

    pub(super) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(&self.path(from), &self.path(to))
    }

    /// The broker's own files among `names` that the log does not reference.
    pub(crate) fn unreferenced<'n>(
        log: &StoredLog,
        names: &'n BTreeSet<String>,
    ) -> impl Iterator<Item = &'n String> + use<'n> {
        let referenced: HashSet<String> = log.names().into_iter().collect();
        names
            .iter()
            .filter(move |it| is_broker_owned(it) && !referenced.contains(*it))
    }

    /// Removes the unreferenced files, except those to `keep`.
    pub(crate) fn tidy(&self, log: &StoredLog, keep: &[String]) -> io::Result<()> {
        let keep: HashSet<&String> = keep.iter().collect();
        for name in Self::unreferenced(log, &self.names()?) {
            if !keep.contains(name) {
                self.disk.remove(&self.path(name))?;
            }
        }
        Ok(())
    }

    /// Renames the `.log` files of deleted or replaced segments, which [`Self::tidy`] then leaves alone. Returns their new
    /// paths. `log` must be checkpointed, and its swap not begun.
    pub(crate) fn mark_deleted(&self, log: &StoredLog, keep: &[String]) -> Vec<String> {
        let live = log.segments.iter().filter(|it| !it.is_swapping);
        let live: HashSet<String> = live
            .map(|it| Kind::Log.name(it.base))
            .chain(keep.iter().cloned())
            .collect();
        // After an error, `tidy` removes the file without a delay or reports why it cannot.
        let names = self.names().unwrap_or_default();
        let deleted = names
            .iter()
            .filter(|it| is_broker_owned(it) && it.ends_with(".log") && !live.contains(*it));
        let renamed = deleted.filter_map(|name| {
            let marked = format!("{name}{DELETED}");
            self.rename(name, &marked).ok().map(|()| self.path(&marked))
        });
        renamed.collect()
    }

    /// Truncates uncheckpointed bytes at the end of the log.
    pub(crate) fn cut_back(&self, log: &StoredLog) -> io::Result<()> {
        // Until the swap, these names belong to the original segment.
        let Some(last) = log.segments.last().filter(|it| !it.is_swapping) else {
            return Ok(());
        };
        for kind in Kind::OF_SEGMENT {
            let bytes = last.bytes(kind);
            // A missing file uses no space.
            if let Ok(file) = self.disk.open(&self.path(&kind.name(last.base)))
                && file.len()? > bytes
            {
                file.set_len(bytes)?;
            }
        }
        Ok(())
    }

    /// Opens a file to append at `bytes`, truncating anything left by an interrupted write.
    pub(super) fn open_end(&self, name: &str, bytes: u64) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.path(name);
        if bytes == 0 {
            return self.disk.create(&path);
        }
        let file = self.disk.open(&path)?;
        let length = file.len()?;
        if length < bytes {
            let path = self.disk.display(&path);
            return Err(invalid(
                &path,
                format_args!("expected {bytes} bytes, found {length}"),
            ));
        }
        if length > bytes {
            file.set_len(bytes)?;
        }
        Ok(file)
    }

    /// Atomically creates or replaces a small file.
    pub(super) fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let path = self.path(name);
        // A new file may be torn, because no checkpoint references it before the bulk sync.
        if self.defers_sync
            && self
                .disk
                .open(&path)
                .is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
        {
            return self.overwrite(name, bytes);
        }
        let unfinished = format!("{path}.tmp");
        let file = self.disk.create(&unfinished)?;
        file.write_at(bytes, 0)?;
        file.sync()?;
        self.disk.rename(&unfinished, &path)
    }

    /// Writes a small file in place, without fsync.
    pub(super) fn overwrite(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.disk.create(&self.path(name))?.write_at(bytes, 0)
    }

    /// Whether a small file has exactly these bytes.
    pub(super) fn holds(&self, name: &str, expected: &[u8]) -> bool {
        self.read_whole(name).is_ok_and(|bytes| bytes == expected)
    }

    /// Opens a file to read it. An error names it.
    pub(crate) fn open(&self, name: &str) -> io::Result<(Arc<dyn DiskFile>, u64)> {
        let opened = self.disk.open(&self.path(name));
        let opened = opened.and_then(|file| file.len().map(|length| (file, length)));
        opened.map_err(|error| {
            let name = self.display(name);
            match error.kind() {
                kind @ io::ErrorKind::NotFound => {
                    io::Error::new(kind, format!("{name} is missing"))
                }
                kind @ io::ErrorKind::PermissionDenied => {
                    io::Error::new(kind, format!("{name}: {error}"))
                }
                // The cleaner needs the raw OS error code.
                _ => error,
            }
        })
    }

    /// Reads a small file.
    pub(super) fn read_whole(&self, name: &str) -> io::Result<Vec<u8>> {
        let (file, length) = self.open(name)?;
        let mut bytes = vec![0; length as usize];
        file.read_at(&mut bytes, 0)?;
        Ok(bytes)
    }

    /// Reads the first `length` bytes of a file.
    pub(super) fn read_front(&self, name: &str, length: u64) -> io::Result<Vec<u8>> {
        let mut bytes = self.read_whole(name)?;
        let found = bytes.len();
        if (found as u64) < length {
            let why = format_args!("expected {length} bytes, found {found}");
            return Err(invalid(&self.display(name), why));
        }
        bytes.truncate(length as usize);
        Ok(bytes)
    }

    pub(super) fn sync_names(&self) -> io::Result<()> {
        if self.defers_sync {
            return Ok(());
        }
        self.sync_failure.record(self.disk.sync_dir(&self.dir))
    }
}
