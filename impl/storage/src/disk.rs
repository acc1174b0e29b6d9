//! The file system interface of storage, and its real implementation.
//!
//! All operations block. Paths are relative to the data directory and use `/`.

use std::fmt::Debug;
use std::fs::{self, File, OpenOptions};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::bulk_sync::{self, BulkSync};
use crate::recent::FileWatch;
use crate::verified::FileVersion;

/// A directory tree, as far as storage needs one.
///
/// Data is durable once [`DiskFile::sync`] returns, and a directory entry once [`Disk::sync_dir`] returns for its
/// directory. Until then, power loss may preserve any part of it.
pub trait Disk: Debug + Send + Sync {
    /// Creates a directory and its parents, unless they exist.
    ///
    /// # Errors
    /// Those of the operating system.
    fn create_dir(&self, dir: &str) -> io::Result<()>;

    /// The sorted names in a directory; empty if it does not exist.
    ///
    /// # Errors
    /// Any I/O error.
    fn list(&self, dir: &str) -> io::Result<Vec<String>>;

    /// Opens a file that exists, to read and to write.
    ///
    /// # Errors
    /// Those of the operating system.
    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Creates or truncates a file.
    ///
    /// # Errors
    /// Those of the operating system.
    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Atomically renames a file within its directory, replacing any existing one.
    ///
    /// # Errors
    /// Those of the operating system.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file, if it exists.
    ///
    /// # Errors
    /// Those of the operating system.
    fn remove(&self, path: &str) -> io::Result<()>;

    /// Removes a directory recursively, if it exists.
    ///
    /// # Errors
    /// Those of the operating system.
    fn remove_dir(&self, dir: &str) -> io::Result<()>;

    /// Makes the names in a directory durable, as they are now.
    ///
    /// # Errors
    /// Those of the operating system.
    fn sync_dir(&self, dir: &str) -> io::Result<()>;

    /// A way to make everything below a directory durable in one call, if the disk has one.
    fn bulk_sync(&self, dir: &str) -> Option<Box<dyn BulkSync>> {
        Some(self.shared_bulk_sync(dir)?)
    }

    /// As [`Self::bulk_sync`], with a result that can move between threads.
    #[doc(hidden)]
    fn shared_bulk_sync(&self, _dir: &str) -> Option<Box<dyn BulkSync + Send>> {
        None
    }

    /// The current version of a file, if a socket can read this disk directly.
    #[doc(hidden)]
    fn version(&self, _path: &str) -> Option<FileVersion> {
        None
    }

    /// Watches a file's cached pages, if this disk can tell when they may differ from what was written.
    #[doc(hidden)]
    fn watch(&self, _path: &str) -> Option<FileWatch> {
        None
    }

    /// Creates a hard link, if the disk has them.
    #[doc(hidden)]
    fn link(&self, _from: &str, _to: &str) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Creates a file if necessary, and locks it until the result is dropped or the process ends.
    ///
    /// # Errors
    /// `WouldBlock` when another process has it, and those of the operating system.
    fn lock(&self, path: &str) -> io::Result<Lock>;

    /// Bytes that may still be written.
    ///
    /// # Errors
    /// Those of the operating system.
    fn available(&self) -> io::Result<u64>;

    /// The size of a buffer for reading or writing this disk. A simulated disk lowers it, because its small files would never fill one.
    #[doc(hidden)]
    fn buffer_bytes(&self, preferred: usize) -> usize {
        preferred
    }

    /// The size of the volume in bytes, if it is known.
    fn volume_bytes(&self) -> Option<u64> {
        None
    }

    /// An unpredictable number.
    fn random(&self) -> u64 {
        // Each `RandomState` has distinct keys, seeded by the operating system.
        RandomState::new().hash_one(())
    }

    /// The path under which a person finds this file.
    fn display(&self, path: &str) -> String;
}

/// Reads a whole file.
pub(crate) fn read_file(disk: &dyn Disk, path: &str) -> io::Result<bytes::Bytes> {
    let file = disk.open(path)?;
    let mut bytes = vec![0; file.len()? as usize];
    file.read_at(&mut bytes, 0)?;
    Ok(bytes.into())
}

/// Copies the first `length` bytes.
pub(crate) fn copy_file(from: &dyn DiskFile, to: &dyn DiskFile, length: u64) -> io::Result<()> {
    const PIECE: u64 = 1 << 20;
    (0..length).step_by(PIECE as usize).try_for_each(|offset| {
        to.write_at(
            &from.read_vec(PIECE.min(length - offset) as usize, offset)?,
            offset,
        )
    })
}

/// Replaces a file of the root directory atomically and durably, by way of `NAME.tmp`.
pub(crate) fn replace_file(disk: &dyn Disk, name: &str, bytes: &[u8]) -> io::Result<()> {
    let unfinished = format!("{name}.tmp");
    let file = disk.create(&unfinished)?;
    file.write_at(bytes, 0)?;
    file.sync()?;
    disk.rename(&unfinished, name)?;
    disk.sync_dir("")
}

/// Holds a lock for as long as it lives.
pub type Lock = Box<dyn Debug + Send + Sync>;

/// An open file. Several threads may use it at once.
pub trait DiskFile: Debug + Send + Sync {
    /// Fills the buffer from `offset`.
    ///
    /// # Errors
    /// `UnexpectedEof` when the file ends before, and those of the operating system.
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()>;

    /// Reads `length` bytes from `offset` into a new buffer.
    ///
    /// # Errors
    /// As [`Self::read_at`].
    fn read_vec(&self, length: usize, offset: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.read_at(&mut bytes, offset).map(|()| bytes)
    }

    /// Reserves space for this length if the file system can, without extending the file. [`Self::set_len`] releases it.
    fn preallocate(&self, _length: u64) {}

    /// Asks the operating system to drop its cached pages, so that the next read reaches the medium.
    #[doc(hidden)]
    fn evict(&self) {}

    /// Writes all bytes at `offset`.
    ///
    /// # Errors
    /// Those of the operating system; some of it may have been written.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    /// Writes zeros to a range that small writes will overwrite.
    ///
    /// # Errors
    /// As [`Self::write_at`].
    fn write_zeros(&self, range: Range<u64>) -> io::Result<()> {
        self.write_at(&vec![0; (range.end - range.start) as usize], range.start)
    }

    /// Makes the data and any increased length durable. After an error the durable state is unknown, and a retry may
    /// falsely succeed.
    ///
    /// # Errors
    /// Those of the operating system.
    fn sync(&self) -> io::Result<()>;

    /// Cuts the file, or fills it up with zeros.
    ///
    /// # Errors
    /// Those of the operating system.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// The length.
    ///
    /// # Errors
    /// Those of the operating system.
    fn len(&self) -> io::Result<u64>;

    /// Whether it has no bytes.
    ///
    /// # Errors
    /// Those of the operating system.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
}

/// A directory of the operating system.
#[derive(Clone, Debug)]
pub struct RealDisk {
    root: PathBuf,
    is_kept: bool,
    access: Access,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    ReadWrite,
    /// Only the descriptor that creates a file writes to it.
    WriteOnce,
    ReadOnly,
}

impl RealDisk {
    /// The tree below `root`, which is made if need be. If it is empty, it becomes private to its owner.
    ///
    /// # Errors
    /// Those of the operating system.
    pub fn new(root: impl Into<PathBuf>) -> io::Result<Self> {
        let root = root.into();
        create_dirs(&root, &mut |dir| File::open(dir)?.sync_all())?;
        // A mounted volume may belong to another user, or have no modes.
        let _ = make_private_if_new(&root);
        Ok(Self {
            root,
            is_kept: true,
            access: Access::ReadWrite,
        })
    }

    /// As [`Self::new`], but existing files are opened without write access, which an object-store mount would reject.
    #[doc(hidden)]
    pub fn write_once(root: impl Into<PathBuf>) -> io::Result<Self> {
        let root = root.into();
        create_dirs(&root, &mut |dir| {
            unless_unsupported(File::open(dir)?.sync_all())
        })?;
        Ok(Self {
            root,
            is_kept: true,
            access: Access::WriteOnce,
        })
    }

    /// An existing tree, whose files are opened and locked without write access.
    #[doc(hidden)]
    pub fn read_only(root: impl Into<PathBuf>) -> Self {
        Self {
            root: root.into(),
            is_kept: false,
            access: Access::ReadOnly,
        }
    }

    /// The same for temporary data, without fsync.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn scratch(root: impl Into<PathBuf>) -> io::Result<Self> {
        Ok(Self {
            is_kept: false,
            ..Self::new(root)?
        })
    }

    fn open_with(&self, options: &OpenOptions, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(RealFile {
            file: options.open(self.root.join(path)).map_err(quota_as_full)?,
            is_kept: self.is_kept,
        }))
    }
}

/// Creates a directory and its parents, and fsyncs each new entry so that power loss cannot remove the tree.
fn create_dirs(dir: &Path, sync: &mut impl FnMut(&Path) -> io::Result<()>) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    let above = dir
        .parent()
        .filter(|above| !above.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    create_dirs(above, sync)?;
    match fs::create_dir(dir) {
        // Another process created it first.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists && dir.is_dir() => {}
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            return Err(io::ErrorKind::NotADirectory.into());
        }
        other => other?,
    }
    sync(above)
}

/// Some SMB clients cannot fsync a directory. Their server completes each change of a name before it responds.
fn unless_unsupported(synced: io::Result<()>) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, Unsupported};
    match synced {
        Err(error) if matches!(error.kind(), InvalidInput | Unsupported) => Ok(()),
        other => other,
    }
}

/// Withdraws others' access to a directory that has no data yet. One that is in use keeps the mode that its operator has chosen.
fn make_private_if_new(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        if entry?.file_name() != "lost+found" {
            return Ok(());
        }
    }
    let mode = fs::metadata(dir)?.permissions().mode();
    fs::set_permissions(dir, fs::Permissions::from_mode(mode & !0o077))
}

fn missing_is_fine(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

/// An exhausted quota is a full disk to every caller, although the volume shows free space.
fn quota_as_full(error: io::Error) -> io::Error {
    match error.kind() {
        io::ErrorKind::QuotaExceeded => io::Error::new(io::ErrorKind::StorageFull, error),
        _ => error,
    }
}

impl Disk for RealDisk {
    fn create_dir(&self, dir: &str) -> io::Result<()> {
        fs::create_dir_all(self.root.join(dir)).map_err(quota_as_full)
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        let entries = match fs::read_dir(self.root.join(dir)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            other => other?,
        };
        let mut names = Vec::new();
        for entry in entries {
            // Our names are UTF-8, and a lossy name still reveals a foreign file.
            names.push(entry?.file_name().to_string_lossy().into_owned());
        }
        names.sort();
        Ok(names)
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.open_with(
            OpenOptions::new()
                .read(true)
                .write(self.access == Access::ReadWrite),
            path,
        )
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(true);
        self.open_with(&options, path)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.root.join(from), self.root.join(to)).map_err(quota_as_full)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        missing_is_fine(fs::remove_file(self.root.join(path)))
    }

    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        missing_is_fine(fs::remove_dir_all(self.root.join(dir)))
    }

    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        let dir = File::open(self.root.join(dir))?;
        match self.is_kept {
            true if self.access == Access::WriteOnce => unless_unsupported(dir.sync_all()),
            true => dir.sync_all(),
            false => Ok(()),
        }
    }

    fn version(&self, path: &str) -> Option<FileVersion> {
        FileVersion::of(self.root.join(path))
    }

    fn watch(&self, path: &str) -> Option<FileWatch> {
        FileWatch::begin(self.root.join(path))
    }

    fn link(&self, from: &str, to: &str) -> io::Result<()> {
        fs::hard_link(self.root.join(from), self.root.join(to))
    }

    fn shared_bulk_sync(&self, dir: &str) -> Option<Box<dyn BulkSync + Send>> {
        bulk_sync::open(&self.root, dir).filter(|_| self.is_kept)
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        let mut options = OpenOptions::new();
        options
            .read(true)
            .write(self.access != Access::ReadOnly)
            .create(self.access != Access::ReadOnly)
            .truncate(false);
        let file = options.open(self.root.join(path))?;
        match self.access {
            Access::ReadWrite | Access::WriteOnce => file.try_lock()?,
            // NFS grants an exclusive lock only on a descriptor that can write.
            Access::ReadOnly => file.try_lock_shared()?,
        }
        Ok(Box::new(file))
    }

    fn available(&self) -> io::Result<u64> {
        let found = rustix::fs::statvfs(&self.root)?;
        Ok(found.f_bavail.saturating_mul(found.f_frsize))
    }

    fn volume_bytes(&self) -> Option<u64> {
        let found = rustix::fs::statvfs(&self.root).ok()?;
        Some(found.f_blocks.saturating_mul(found.f_frsize))
    }

    fn display(&self, path: &str) -> String {
        self.root.join(path).display().to_string()
    }
}

#[derive(Debug)]
struct RealFile {
    file: File,
    is_kept: bool,
}

impl DiskFile for RealFile {
    #[cfg(target_os = "linux")]
    fn preallocate(&self, length: u64) {
        // Writes work without the reservation.
        let _ = rustix::fs::fallocate(&self.file, rustix::fs::FallocateFlags::KEEP_SIZE, 0, length);
    }

    #[cfg(target_os = "linux")]
    fn evict(&self) {
        // It is only advice.
        let _ = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed);
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(into, offset)
    }

    /// Does not zero the buffer first.
    fn read_vec(&self, length: usize, offset: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(length.max(1));
        let space = rustix::buffer::spare_capacity(&mut bytes);
        // After a short or failed read, `read_at` reads the rest or reports the error.
        let read = rustix::io::pread(&self.file, space, offset).map_or(0, |it| it.min(length));
        bytes.resize(length, 0);
        self.read_at(&mut bytes[read..], offset + read as u64)?;
        Ok(bytes)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset).map_err(quota_as_full)
    }

    /// Linux sizes a page cache folio after the write that creates it, and ext4 visits all of its blocks at each later write and
    /// fsync. Small pieces keep that cheap.
    fn write_zeros(&self, range: Range<u64>) -> io::Result<()> {
        const PIECE: usize = 64 << 10;
        let (zeros, end) = (vec![0; PIECE], range.end);
        range.step_by(PIECE).try_for_each(|offset| {
            self.write_at(&zeros[..PIECE.min((end - offset) as usize)], offset)
        })
    }

    fn sync(&self) -> io::Result<()> {
        match self.is_kept {
            true => self.file.sync_data(),
            false => Ok(()),
        }
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len).map_err(quota_as_full)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_buffer_holds_exactly_the_requested_bytes() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("file"), b"abcde").unwrap();
        let file = RealDisk::new(dir.path()).unwrap().open("file").unwrap();
        assert_eq!(file.read_vec(3, 1).unwrap(), b"bcd");
        assert_eq!(file.read_vec(0, 1).unwrap(), b"");
        for offset in [3, 9] {
            let error = file.read_vec(3, offset).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
        }
    }

    #[test]
    fn zeros_fill_exactly_their_range() {
        let dir = tempfile::tempdir().unwrap();
        let mut expected = vec![1; 200_000];
        std::fs::write(dir.path().join("file"), &expected).unwrap();
        let file = RealDisk::new(dir.path()).unwrap().open("file").unwrap();
        file.write_zeros(5..150_000).unwrap();
        expected[5..150_000].fill(0);
        assert!(std::fs::read(dir.path().join("file")).unwrap() == expected);
    }

    #[test]
    fn the_parent_of_each_new_directory_is_fsynced() {
        let there = tempfile::tempdir().unwrap();
        let dir = there.path().join("a/b");
        for expected in [
            vec![there.path().to_path_buf(), there.path().join("a")],
            vec![],
        ] {
            let mut flushed = Vec::new();
            let mut sync = |dir: &std::path::Path| {
                flushed.push(dir.to_path_buf());
                Ok(())
            };
            create_dirs(&dir, &mut sync).unwrap();
            assert!(dir.is_dir());
            assert_eq!(flushed, expected);
        }
    }
}
