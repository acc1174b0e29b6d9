//! Reads a small log whole, from a directory that must not change, so without the repairs of a start.

use std::io;

use fencepost::batch::{RecordBatch, scan};

use super::StoredLog;
use super::files::invalid;
use super::layout::{Kind, SWAP, dir};
use crate::Disk;
use crate::metadata::PartitionId;

pub(crate) fn read_unopened(
    disk: &dyn Disk,
    at: PartitionId,
    log: &StoredLog,
) -> io::Result<Vec<RecordBatch>> {
    let mut batches = Vec::new();
    for segment in log.segments.iter() {
        let path = format!("{}/{}", dir(at), Kind::Log.name(segment.base));
        let file = match disk.open(&format!("{path}{SWAP}")) {
            Ok(compacted) if segment.is_swapping => compacted,
            _ => disk.open(&path)?,
        };
        let length = segment.bytes(Kind::Log) as usize;
        let found = scan(file.read_vec(length, 0)?.into());
        if found.valid_bytes < length {
            return Err(invalid(&path, "a batch is corrupt"));
        }
        batches.extend(found.batches);
    }
    Ok(batches)
}
