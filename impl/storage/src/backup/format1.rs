//! Reads a backup in format 1, in which each shard has a directory with the files of a data directory.

use std::io;
use std::sync::Arc;

use super::index::{Index, Location, MAX_INLINE_BYTES, Piece, Stored, format1_directory};
use super::object::{corrupt, length_of, scan};
use super::state::ShardState;
use crate::checkpoint;
use crate::disk::{Disk, read_file};
use crate::subdirectory::Subdirectory;
use crate::transfer::{files, verify};

/// Enough for a million segments.
const MAX_CHECKPOINT_BYTES: u64 = 256 << 20;

pub(super) fn open(root: &Arc<dyn Disk>, shard: u16, generation: u64) -> Arc<dyn Disk> {
    Subdirectory::open(root, &format1_directory(shard.into(), generation))
}

impl ShardState {
    pub fn of_format1(root: &Arc<dyn Disk>, shard: u16, generation: u64) -> io::Result<Self> {
        let disk = open(root, shard, generation);
        let invalid = || {
            corrupt(
                disk.as_ref(),
                checkpoint::NAME,
                "it is not a valid checkpoint",
            )
        };
        if disk.open(checkpoint::NAME)?.len()? > MAX_CHECKPOINT_BYTES {
            return Err(invalid());
        }
        Self::decode(disk.as_ref(), read_file(disk.as_ref(), checkpoint::NAME)?)
            .map_err(|_| invalid())
    }
}

impl Index {
    /// Lists the files where they are. It reads all of them, because format 1 has no checksums of files.
    pub fn of_format1(
        root: &Arc<dyn Disk>,
        shard: u16,
        generation: u64,
        state: &ShardState,
    ) -> io::Result<Self> {
        let directory = open(root, shard, generation);
        let disk = directory.as_ref();
        let mut index = Self::default();
        for file in files(&state.0) {
            let path = file.path();
            let Some(found) = length_of(disk, &path)? else {
                continue;
            };
            // An interrupted backup may have appended to it.
            let length = file.length().unwrap_or(found).min(found);
            // What is left of a corrupt segment can still be restored, but the next generation must copy it again.
            let is_intact = verify(disk, &file).is_ok();
            let stored = if is_intact && !file.is_log() && length <= MAX_INLINE_BYTES as u64 {
                Stored::Inline(disk.open(&path)?.read_vec(length as usize, 0)?.into())
            } else {
                Stored::Pieces(vec![Piece {
                    location: Location::Format1 {
                        generation,
                        shard: shard.into(),
                    },
                    length,
                    checksum: scan(disk, &path, length, |_| {})?,
                    fingerprint: is_intact.then_some(file.fingerprint(disk, length)?),
                }])
            };
            index.0.insert(path, stored);
        }
        Ok(index)
    }
}
