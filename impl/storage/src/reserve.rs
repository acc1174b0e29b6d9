//! Space reserved for a full disk: freeing the journal needs a checkpoint, and startup needs a new journal file.

use std::io;

use crate::disk::Disk;

const NAME: &str = "reserve";
/// The bytes reserved in addition to the size of one checkpoint.
const BYTES: u64 = 1 << 20;
/// The growth increment, so that a nearly full disk still gets a partial reserve.
const PIECE: u64 = 64 << 10;

/// Grows the reserve to its target size, as far as free space allows. `most` lowers the target if journal files are small.
pub(crate) fn keep(disk: &dyn Disk, most: u64) -> io::Result<()> {
    let checkpoint = length(disk, "checkpoint")?.unwrap_or(0);
    let wanted = BYTES.min(most) + checkpoint;
    let found = length(disk, NAME)?;
    if found.is_some_and(|found| found >= wanted) {
        return Ok(());
    }
    let grow = || -> io::Result<()> {
        let file = match found {
            Some(_) => disk.open(NAME)?,
            None => disk.create(NAME)?,
        };
        let mut end = found.unwrap_or(0);
        while end < wanted {
            let piece = PIECE.min(wanted - end);
            file.write_at(&vec![0; piece as usize], end)?;
            end += piece;
        }
        Ok(())
    };
    match grow() {
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(()),
        other => other,
    }
}

/// Deletes the reserve to free its space.
pub(crate) fn give(disk: &dyn Disk) -> io::Result<()> {
    disk.remove(NAME)
}

fn length(disk: &dyn Disk, name: &str) -> io::Result<Option<u64>> {
    match disk.open(name) {
        Ok(file) => file.len().map(Some),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}
