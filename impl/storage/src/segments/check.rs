//! Startup checks of a partition's files.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io;
use std::sync::Arc;

use fencepost::types::Offset;
use uuid::Uuid;

use super::files::{LogFiles, invalid, unless_full};
use super::layout::{DIR, Kind, SWAP, partitions};
use super::stored_log::StoredLog;
use crate::disk::Disk;
use crate::error::OpenError;

use crate::metadata::PartitionId;

impl LogFiles<'_> {
    /// Whether all of the log's files are missing. Uncheckpointed files beyond the log end are ignored.
    pub(crate) fn are_gone(log: &StoredLog, names: &BTreeSet<String>) -> bool {
        if log.segments.is_empty() {
            return log.snapshot.is_some() && names.is_empty();
        }
        let is_left = |name: &String| {
            let name = name.strip_suffix(SWAP).unwrap_or(name);
            let base = name.split('.').next().and_then(|it| it.parse().ok());
            base.is_some_and(|base| {
                let number = log.segments.binary_search_by_key(&base, |it| it.base.get());
                let base = number.map(|number| log.segments[number].base);
                base.is_ok_and(|base| Kind::OF_SEGMENT.iter().any(|it| it.name(base) == name))
            })
        };
        !names.iter().any(is_left)
    }

    /// Checks that the segments from `start` on exist and are long enough.
    pub(crate) fn check(&self, log: &StoredLog, start: Offset) -> io::Result<()> {
        for segment in log.segments.iter().filter(|it| it.end > start) {
            let name = Kind::Log.name(segment.base);
            let (_, length) = self.open(&name)?;
            if length < segment.log_bytes {
                let stored = segment.log_bytes;
                let why = format_args!("expected {stored} bytes, found {length}");
                return Err(invalid(&self.display(&name), why));
            }
        }
        Ok(())
    }
}

/// A file beside the partition directories. It distinguishes an empty mount point from logs that the operator removed.
const MARKER: &str = "mounted";

/// Creates the root of the partition directories. Fails if it is missing or empty although the checkpoint lists live
/// partitions.
pub(crate) fn claim_root(
    disk: &dyn Disk,
    stored: &BTreeMap<PartitionId, Arc<StoredLog>>,
    deleted: &HashSet<Uuid>,
) -> Result<(), OpenError> {
    let claimed = disk.list(DIR).and_then(|names| {
        if names.iter().any(|name| name == MARKER) {
            return Ok(());
        }
        let is_left = |(at, log): &(&PartitionId, &Arc<StoredLog>)| {
            !log.segments.is_empty() && !deleted.contains(&at.topic)
        };
        let mut expected = stored.iter().filter(is_left).map(|(at, _)| at).peekable();
        // A directory that an earlier release has written has no marker, but some of its partitions.
        let found = partitions(disk)?;
        if expected.peek().is_some() && !expected.any(|at| found.contains(at)) {
            return Err(nothing_there());
        }
        disk.create_dir(DIR)?;
        disk.sync_dir("")?;
        // On a full disk, the next start relies on the partition directories instead.
        unless_full(disk.create(&format!("{DIR}/{MARKER}")).map(drop))?;
        disk.sync_dir(DIR)
    });
    claimed.map_err(|it| OpenError::io(disk, DIR, it))
}

fn nothing_there() -> io::Error {
    let why = "all topic data is missing. If this directory is on a separate disk, mount it and restart the \
         broker. Otherwise restore the data directory from a backup. To start with empty topics, run \
         `fencepost cluster recover --drop-corrupt-records`";
    io::Error::new(io::ErrorKind::NotFound, why)
}
