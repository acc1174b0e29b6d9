//! An in-memory disk that simulates power loss.
//!
//! It tracks written and durable data separately. On power loss, each unsynced sector reverts to its state before or after any of
//! the writes to it, and likewise for directory entries. Operations are numbered, so a test can inject power loss or an error at
//! each one. All random choices derive from the seed.

mod bulk;
mod content;
mod file;
mod names;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use content::{Content, SECTOR};
use names::{Names, Node, parent};

use crate::bulk_sync::BulkSync;
use crate::disk::{Disk, DiskFile, Lock};
use crate::random::Random;

/// A disk in memory. Clones are the same disk.
#[derive(Clone)]
pub struct SimDisk {
    state: Arc<Mutex<State>>,
}

/// Omits file contents, which would clutter the output of a failing test.
impl fmt::Debug for SimDisk {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("SimDisk").finish_non_exhaustive()
    }
}

struct State {
    random: Random,
    names: Names,
    files: Vec<Content>,
    /// Counts the processes that have used the disk: files that an earlier one has open are of no use.
    process: u64,
    locked: Vec<String>,
    operations: u64,
    syncs: u64,
    cut_at: Option<u64>,
    fail_at: Option<(u64, io::ErrorKind)>,
    is_off: bool,
    capacity: u64,
    max_buffer_bytes: usize,
    /// Files that a power cut has left in part.
    torn: u64,
    /// A file, and where the sector of it begins that cannot be read.
    bad_sector: Option<(usize, u64)>,
    /// Held by every open file.
    open: Arc<()>,
}

impl SimDisk {
    /// An empty disk.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let state = State {
            random: Random::new(seed),
            names: Names::default(),
            files: Vec::new(),
            process: 0,
            locked: Vec::new(),
            operations: 0,
            syncs: 0,
            cut_at: None,
            fail_at: None,
            is_off: false,
            capacity: u64::MAX,
            max_buffer_bytes: usize::MAX,
            torn: 0,
            bad_sector: None,
            open: Arc::default(),
        };
        Self {
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// An empty disk. For one seed in three, journal frames and other buffers fill after a few batches or a single one.
    #[doc(hidden)]
    #[must_use]
    pub fn with_varied_buffers(seed: u64) -> Self {
        let disk = Self::new(seed);
        if let Some(bytes) = [1, 300, 2000].get(Random::new(seed).below(9) as usize) {
            disk.state().max_buffer_bytes = *bytes;
        }
        disk
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How many operations have changed something or flushed.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.state().operations
    }

    /// How many of those operations were syncs of a file, a directory or a tree.
    #[must_use]
    pub fn syncs(&self) -> u64 {
        self.state().syncs
    }

    /// Cuts the power during the operation with this number.
    pub fn cut_power_at(&self, operation: u64) {
        self.state().cut_at = Some(operation);
    }

    /// Makes the operation with this number fail. As on Linux, the fsync after a failed one reports success although the data is
    /// not durable.
    pub fn fail_at(&self, operation: u64) {
        self.state().fail_at = Some((operation, io::ErrorKind::Other));
    }

    /// Makes the operation with this number fail with a disk-full error, whatever its kind.
    pub fn fill_at(&self, operation: u64) {
        self.state().fail_at = Some((operation, io::ErrorKind::StorageFull));
    }

    /// Bytes that all files may have together. Writes beyond fail as on a full disk.
    pub fn set_capacity(&self, bytes: u64) {
        self.state().capacity = bytes;
    }

    /// Ends the process that uses the disk, as `kill -9` does: nothing that was written is lost.
    pub fn kill(&self) {
        let mut state = self.state();
        state.process += 1;
        state.locked.clear();
    }

    /// Whether the power is cut.
    #[must_use]
    pub fn is_off(&self) -> bool {
        self.state().is_off
    }

    /// After [`Self::cut_power_at`], turns the power loss into a process kill, so that written data survives.
    pub fn kill_instead(&self) {
        self.kill();
        let mut state = self.state();
        (state.cut_at, state.is_off) = (None, false);
    }

    /// Cuts the power, if that has not happened yet, and turns it on again.
    pub fn lose_power(&self) {
        self.kill();
        let state = &mut *self.state();
        state.names.lose_power(&mut state.random);
        for file in &mut state.files {
            state.torn += u64::from(file.lose_power(&mut state.random));
        }
        (state.cut_at, state.fail_at, state.is_off) = (None, None, false);
    }

    /// Like [`Self::lose_power`], after the kernel has written back exactly the file contents up to this operation.
    #[doc(hidden)]
    pub fn lose_power_after_write_back(&self, operation: u64) {
        for file in &mut self.state().files {
            file.keep_through(operation);
        }
        self.lose_power();
    }

    /// How often a power cut has left some unflushed sectors of a file, and taken others.
    #[must_use]
    pub fn torn(&self) -> u64 {
        self.state().torn
    }

    /// The number of open files. Each holds a handle, and keeps its space even after it is unlinked.
    #[must_use]
    pub fn open_files(&self) -> usize {
        Arc::strong_count(&self.state().open) - 1
    }

    /// Corrupts a byte of a file in place.
    ///
    /// # Panics
    /// If the file does not exist.
    pub fn corrupt(&self, path: &str, offset: u64) {
        self.flip_bits(path, offset, 0x40);
    }

    /// Inverts the bits of `mask` in a byte of a file.
    ///
    /// # Panics
    /// If the file does not exist.
    pub fn flip_bits(&self, path: &str, offset: u64, mask: u8) {
        let state = &mut *self.state();
        let Some(Node::File(file)) = state.names.get(path) else {
            panic!("there is no file {path}");
        };
        state.files[file].corrupt(offset as usize, mask);
    }

    /// Makes the sector that contains this byte unreadable, replacing any previously unreadable sector.
    ///
    /// # Panics
    /// If the file does not exist.
    pub fn break_sector(&self, path: &str, offset: u64) {
        let state = &mut *self.state();
        let Some(Node::File(file)) = state.names.get(path) else {
            panic!("there is no file {path}");
        };
        state.bad_sector = Some((file, offset - offset % SECTOR as u64));
    }

    /// From now on every sector can be read.
    pub fn mend(&self) {
        self.state().bad_sector = None;
    }

    /// The files, with their lengths.
    #[must_use]
    pub fn files(&self) -> Vec<(String, u64)> {
        let state = self.state();
        let files = state.names.files();
        files
            .map(|(path, file)| (path.clone(), state.files[file].len() as u64))
            .collect()
    }
}

/// The outcome of an operation.
enum Fate {
    Happens,
    /// The operation was in progress when power was lost.
    Interrupted,
    Fails(io::Error),
}

fn power_is_off() -> io::Error {
    io::Error::other("the power is off")
}

fn not_found(path: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("{path} is not there"))
}

impl State {
    fn sync_fate(&mut self) -> io::Result<Fate> {
        self.syncs += 1;
        self.fate()
    }

    fn fate(&mut self) -> io::Result<Fate> {
        if self.is_off {
            return Err(power_is_off());
        }
        self.operations += 1;
        if self.cut_at == Some(self.operations) {
            self.is_off = true;
            return Ok(Fate::Interrupted);
        }
        if let Some((at, kind)) = self.fail_at
            && at == self.operations
        {
            return Ok(Fate::Fails(io::Error::new(kind, "the disk has failed")));
        }
        Ok(Fate::Happens)
    }

    /// For operations that are on the disk as a whole or not at all.
    fn change_names(&mut self, change: Vec<(String, Option<Node>)>) -> io::Result<()> {
        match self.fate()? {
            Fate::Happens => {
                self.names.change(change);
                Ok(())
            }
            Fate::Interrupted => {
                self.names.change(change);
                Err(power_is_off())
            }
            Fate::Fails(error) => Err(error),
        }
    }

    fn used(&self) -> u64 {
        // A file can have several names.
        let files = BTreeSet::from_iter(self.names.files().map(|(_, file)| file));
        files
            .into_iter()
            .map(|file| self.files[file].len() as u64)
            .sum()
    }

    fn check_space(&self, file: usize, length: usize) -> io::Result<()> {
        let more = length.saturating_sub(self.files[file].len()) as u64;
        if more > 0 && self.capacity < u64::MAX && self.used() + more > self.capacity {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }
}

impl Disk for SimDisk {
    fn create_dir(&self, dir: &str) -> io::Result<()> {
        let mut state = self.state();
        let ends = dir.match_indices('/').map(|(at, _)| at).chain([dir.len()]);
        for end in ends {
            let path = &dir[..end];
            if !state.names.has_dir(path) {
                state.change_names(vec![(path.to_string(), Some(Node::Dir))])?;
            }
        }
        Ok(())
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        let state = self.state();
        if state.is_off {
            return Err(power_is_off());
        }
        Ok(state.names.list(dir))
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        let state = self.state();
        if state.is_off {
            return Err(power_is_off());
        }
        match state.names.get(path) {
            Some(Node::File(file)) => Ok(self.handle(file, &state)),
            Some(Node::Dir) => Err(io::ErrorKind::IsADirectory.into()),
            None => Err(not_found(path)),
        }
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        if let Ok(file) = self.open(path) {
            file.set_len(0)?;
            return Ok(file);
        }
        let mut state = self.state();
        if !state.names.has_dir(parent(path)) {
            return Err(not_found(parent(path)));
        }
        let file = state.files.len();
        state.files.push(Content::default());
        state.change_names(vec![(path.to_string(), Some(Node::File(file)))])?;
        Ok(self.handle(file, &state))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        assert_eq!(
            parent(from),
            parent(to),
            "a name moves inside its directory"
        );
        let mut state = self.state();
        let node = state.names.get(from).ok_or_else(|| not_found(from))?;
        state.change_names(vec![(from.to_string(), None), (to.to_string(), Some(node))])
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        let mut state = self.state();
        if state.names.get(path).is_none() {
            return if state.is_off {
                Err(power_is_off())
            } else {
                Ok(())
            };
        }
        state.change_names(vec![(path.to_string(), None)])
    }

    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        let inside = self.state().names.below(dir);
        for path in inside.iter().rev() {
            self.remove(path)?;
        }
        self.remove(dir)
    }

    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        let mut state = self.state();
        if !state.names.has_dir(dir) {
            return Err(not_found(dir));
        }
        match state.sync_fate()? {
            Fate::Happens => {
                state.names.sync(dir);
                Ok(())
            }
            Fate::Interrupted => Err(power_is_off()),
            Fate::Fails(error) => Err(error),
        }
    }

    fn link(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.state();
        let node = state.names.get(from).ok_or_else(|| not_found(from))?;
        state.change_names(vec![(to.to_string(), Some(node))])
    }

    fn shared_bulk_sync(&self, dir: &str) -> Option<Box<dyn BulkSync + Send>> {
        let (disk, dir) = (self.clone(), dir.to_owned());
        Some(Box::new(bulk::SimBulkSync { disk, dir }))
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        let mut state = self.state();
        if state.locked.iter().any(|locked| locked == path) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        state.locked.push(path.to_string());
        Ok(Box::new(SimLock {
            disk: self.clone(),
            path: path.to_string(),
            process: state.process,
        }))
    }

    fn buffer_bytes(&self, preferred: usize) -> usize {
        preferred.min(self.state().max_buffer_bytes)
    }

    fn available(&self) -> io::Result<u64> {
        let state = self.state();
        Ok(match state.capacity {
            u64::MAX => u64::MAX,
            capacity => capacity.saturating_sub(state.used()),
        })
    }

    fn random(&self) -> u64 {
        self.state().random.number()
    }

    fn display(&self, path: &str) -> String {
        path.to_string()
    }
}

#[derive(Debug)]
struct SimLock {
    disk: SimDisk,
    path: String,
    process: u64,
}

impl Drop for SimLock {
    fn drop(&mut self) {
        let mut state = self.disk.state();
        if state.process == self.process {
            state.locked.retain(|locked| *locked != self.path);
        }
    }
}
