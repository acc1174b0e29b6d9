//! What a start asks of a partition's files before it reads any.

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
    /// Whether nothing is left of what the log speaks of: whoever runs the broker has taken it away. What an earlier start has
    /// written since, and no checkpoint knows, lies behind the end of the log and does not count.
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

    /// Whether the batches from `start` on are there, as far as the lengths of files tell.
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

/// Lies beside the partitions' directories. Where the disk that holds them is not mounted there is a folder all the same, and
/// an empty one: that looks as if somebody had taken all logs away.
const MARKER: &str = "mounted";

/// Makes the directory of all partitions, unless it has held some that the journal has not deleted: then it is not there, or
/// empty, by mistake.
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
            return Err(nothing_there(&disk.display(DIR)));
        }
        disk.create_dir(DIR)?;
        disk.sync_dir("")?;
        // Where there is no room for a name, the next start has the partitions to go by.
        unless_full(disk.create(&format!("{DIR}/{MARKER}")).map(drop))?;
        disk.sync_dir(DIR)
    });
    claimed.map_err(|it| OpenError::io(disk, DIR, it))
}

fn nothing_there(dir: &str) -> io::Error {
    let why = format!(
        "all topic data is missing. If this directory is on a separate disk, mount it and restart the \
         broker. Otherwise restore the data directory from a backup. To start with empty topics, run \
         `mkdir -p {dir} && touch {dir}/{MARKER}` and restart the broker"
    );
    io::Error::new(io::ErrorKind::NotFound, why)
}
