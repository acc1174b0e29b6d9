//! Reads logs from a directory that must not change, so without the repairs of a start.

use std::io;
use std::sync::Arc;

use fencepost::batch::{RecordBatch, scan};

use super::files::invalid;
use super::layout::{Kind, SWAP, dir};
use super::{Segment, StoredLog};
use crate::disk::{Disk, DiskFile};
use crate::metadata::PartitionId;

/// Fails if a segment is missing or truncated, as a start would.
pub(crate) fn check_unopened(disk: &dyn Disk, at: PartitionId, log: &StoredLog) -> io::Result<()> {
    let mut segments = log.segments.iter().filter(|segment| segment.end.get() > 0);
    segments.try_for_each(|segment| open(disk, &path(at, segment), segment).map(drop))
}

/// For a small log, which is read whole.
pub(crate) fn read_unopened(
    disk: &dyn Disk,
    at: PartitionId,
    log: &StoredLog,
) -> io::Result<Vec<RecordBatch>> {
    let mut batches = Vec::new();
    for segment in log.segments.iter() {
        let path = path(at, segment);
        let file = open(disk, &path, segment)?;
        let length = segment.bytes(Kind::Log) as usize;
        let found = scan(file.read_vec(length, 0)?.into());
        if found.valid_bytes < length {
            return Err(invalid(&path, "a batch is corrupt"));
        }
        batches.extend(found.batches);
    }
    Ok(batches)
}

fn path(at: PartitionId, segment: &Segment) -> String {
    format!("{}/{}", dir(at), Kind::Log.name(segment.base))
}

fn open(disk: &dyn Disk, path: &str, segment: &Segment) -> io::Result<Arc<dyn DiskFile>> {
    let file = match disk.open(&format!("{path}{SWAP}")) {
        Ok(compacted) if segment.is_swapping => compacted,
        _ => (disk.open(path))
            .map_err(|error| io::Error::new(error.kind(), format!("{path}: {error}")))?,
    };
    match file.len()? < segment.bytes(Kind::Log) {
        true => Err(invalid(path, "the segment is truncated")),
        false => Ok(file),
    }
}
