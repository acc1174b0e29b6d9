//! Reads a stopped replica's logs with the code of a start and of a fetch, without changing a file.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use fencepost::types::Offset;
use uuid::Uuid;

use crate::checkpoint::Checkpoint;
use crate::dry_run::DryRun;
use crate::findings::Findings;
use crate::metadata::PartitionId;
use crate::segments::{self, Kind, LogFiles, StoredLog};
use crate::sync_failure::SyncFailure;
use crate::{Disk, OpenError, Options};

/// A segment with a batch that cannot be served.
#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub struct CorruptSegment {
    pub at: PartitionId,
    pub path: String,
    /// From the end of the leading intact batches to the end of the segment.
    pub offsets: Range<Offset>,
}

/// Fails if a start could not load a partition of these topics.
pub(crate) fn corrupt_segments(
    disk: Arc<dyn Disk>,
    options: &Options,
    topics: &BTreeSet<Uuid>,
) -> Result<Vec<CorruptSegment>, OpenError> {
    let disk = DryRun::new(disk);
    let mut logs = Checkpoint::read_existing(&disk)?.partitions;
    logs.retain(|at, _| topics.contains(&at.topic));
    let (failure, findings) = (SyncFailure::default(), Findings::default());
    let mut corrupt = Vec::new();
    for (at, log) in logs {
        let files = LogFiles::new(
            &disk,
            &failure,
            &findings,
            at,
            options.producer_expiration_ms,
        );
        let found = verify(&files, at, &log);
        corrupt.extend(found.map_err(|error| OpenError::io(&disk, segments::DIR, error))?);
    }
    Ok(corrupt)
}

fn verify(
    files: &LogFiles<'_>,
    at: PartitionId,
    log: &StoredLog,
) -> io::Result<Vec<CorruptSegment>> {
    let log = files.swap(log)?;
    files.producers(&log)?;
    files.aborted(&log)?;
    let mut corrupt = Vec::new();
    for segment in &log.segments {
        let mut offsets = segment.base..segment.end;
        let scanned = files.scan(segment, |batch| {
            offsets.start = batch.next_offset();
            Ok(())
        });
        match scanned {
            Err(error) if segments::is_unusable(&error) => {
                let path = files.display(&Kind::Log.name(segment.base));
                corrupt.push(CorruptSegment { at, path, offsets });
            }
            other => other?,
        }
    }
    Ok(corrupt)
}
