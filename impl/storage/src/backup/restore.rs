//! One shard's part of a backup: a checkpoint as of an exact journal position, with its files.

use std::io;
use std::sync::Arc;

use crate::checkpoint::Checkpoint;
use crate::issued::Issued;
use crate::journal::{self, FileName, Location, Start};
use crate::replica::{Contents, CorruptSegment, verification};
use crate::subdirectory::Subdirectory;
use crate::transfer::{Export, Import, PROGRESS, Seed};
use crate::{Disk, OpenError, Options, directory};

pub use crate::directory::is_ignorable;
pub use crate::disk::{read_file, replace_file};
pub use crate::downtime::Downtime;
pub use crate::dry_run::DryRun;

const CHUNK_BYTES: usize = 4 << 20;

/// Starts or continues a copy into `dir`, which shares the unchanged files of `previous`. That copy stays valid: its files only
/// grow, beyond the lengths in its checkpoint.
pub fn receive(root: &Arc<dyn Disk>, dir: &str, previous: Option<String>) -> io::Result<Import> {
    let mut import = Import::open(root, dir)?;
    if let Some(dir) = previous
        && let Ok(checkpoint) = Checkpoint::read_existing(Subdirectory::open(root, &dir).as_ref())
    {
        import.set_seed(Seed {
            dir,
            checkpoint,
            is_live: false,
        });
    }
    Ok(import)
}

/// Reads a copy's metadata, and checks the lengths of its segments.
pub fn contents(root: &Arc<dyn Disk>, dir: &str) -> io::Result<Contents> {
    let disk = Subdirectory::open(root, dir);
    Contents::new(disk.as_ref(), read_checkpoint(disk.as_ref())?)
}

/// Omits the advice for a data directory, which is to restore a backup.
fn read_checkpoint(disk: &dyn Disk) -> io::Result<Checkpoint> {
    Checkpoint::read_existing(disk).map_err(|error| match error {
        OpenError::DamagedWhole { path } => io::Error::other(format!("{path} is corrupt")),
        other => io::Error::other(other),
    })
}

/// Reads every batch of a copy, and whatever else a start needs.
pub fn corrupt_segments(
    root: &Arc<dyn Disk>,
    dir: &str,
    contents: &Contents,
) -> io::Result<Vec<CorruptSegment>> {
    let topics = contents.metadata.topics.keys().copied().collect();
    verification::corrupt_segments(Subdirectory::open(root, dir), &Options::default(), &topics)
        .map_err(io::Error::other)
}

/// Gives up the unreadable records. Returns the topic of each such segment too.
pub fn drop_corrupt_records(
    view: &Arc<DryRun>,
    dir: &str,
) -> io::Result<Vec<(String, CorruptSegment)>> {
    let view: Arc<dyn Disk> = view.clone();
    let disk = Subdirectory::open(&view, dir);
    read_checkpoint(disk.as_ref())?;
    verification::drop_corrupt_records(disk.as_ref(), Options::default())
}

/// Makes the empty directory `to` that of a single broker, which has stopped in `term` with the contents of a copy.
pub fn unpack(root: &Arc<dyn Disk>, dir: &str, to: &Arc<dyn Disk>, term: i32) -> io::Result<()> {
    let (_lock, _) = directory::claim(to.as_ref()).map_err(io::Error::other)?;
    let from = Subdirectory::open(root, dir);
    let mut checkpoint = Checkpoint::read_existing(from.as_ref()).map_err(io::Error::other)?;
    let applied = checkpoint.journal.applied;
    let file = FileName {
        term,
        first: applied.next(),
    };
    checkpoint.journal = Start {
        at: Location { file, offset: 0 },
        next: applied.next(),
        applied,
    };
    let mut export = Export::new(from, Arc::new(checkpoint), Arc::default(), usize::MAX);
    let mut import = Import::open(to, "")?;
    export.skip(import.begin_round(export.manifest())?)?;
    while !import.write(export.next_chunk(CHUNK_BYTES)?)? {}
    to.remove(PROGRESS)?;
    to.create(&file.path())?.sync()?;
    to.sync_dir(journal::DIR)?;
    Issued::default().begin(term).write(to.as_ref())
}
