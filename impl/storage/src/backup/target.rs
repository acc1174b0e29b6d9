//! A disk that may be a network or object-store mount. Every error names its operation and file.

use std::io::{self, ErrorKind};
use std::sync::{Arc, OnceLock};

use rustix::io::Errno;

use crate::bulk_sync::BulkSync;
use crate::disk::{Disk, DiskFile, Lock};
use crate::segments::is_unusable;

/// Clones share the record of failures.
#[derive(Clone, Debug)]
pub struct Target {
    disk: Arc<dyn Disk>,
    failure: Arc<OnceLock<String>>,
    gives_up_bad_sectors: bool,
}

#[derive(Debug)]
struct File {
    target: Target,
    path: String,
    file: Arc<dyn DiskFile>,
}

impl Target {
    pub fn new(disk: &Arc<dyn Disk>) -> Self {
        Self {
            disk: disk.clone(),
            failure: Arc::default(),
            gives_up_bad_sectors: false,
        }
    }

    /// From now on, EIO from a read counts as lost data, and not as a failure.
    pub fn give_up_bad_sectors(&mut self) {
        self.gives_up_bad_sectors = true;
    }

    pub fn disk(&self) -> Arc<dyn Disk> {
        Arc::new(self.clone())
    }

    /// Fails if any operation has. A verification that has met such an error says nothing about the files' contents.
    pub fn check(&self) -> io::Result<()> {
        match self.failure.get() {
            Some(message) => Err(io::Error::other(message.clone())),
            None => Ok(()),
        }
    }

    /// Whether an error shows that a file is missing, truncated or corrupt.
    pub fn is_data_loss(error: &io::Error) -> bool {
        is_unusable(error)
    }

    fn explain<T>(&self, operation: &str, path: &str, result: io::Result<T>) -> io::Result<T> {
        result.map_err(|error| {
            let message = format!("cannot {operation} {}: {error}", self.display(path));
            if !is_unusable(&error) {
                self.failure.get_or_init(|| message.clone());
            }
            io::Error::new(error.kind(), message)
        })
    }

    fn wrap(&self, path: &str, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        Arc::new(File {
            target: self.clone(),
            path: path.to_owned(),
            file,
        })
    }
}

impl Disk for Target {
    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(self.wrap(path, self.explain("open", path, self.disk.open(path))?))
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(self.wrap(path, self.explain("create", path, self.disk.create(path))?))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.explain("rename", from, self.disk.rename(from, to))
    }

    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        self.explain("fsync", dir, self.disk.sync_dir(dir))
    }

    fn create_dir(&self, path: &str) -> io::Result<()> {
        self.explain("create", path, self.disk.create_dir(path))
    }

    fn list(&self, path: &str) -> io::Result<Vec<String>> {
        self.explain("list", path, self.disk.list(path))
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.explain("remove", path, self.disk.remove(path))
    }

    fn remove_dir(&self, path: &str) -> io::Result<()> {
        self.explain("remove", path, self.disk.remove_dir(path))
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.explain("lock", path, self.disk.lock(path))
    }

    fn shared_bulk_sync(&self, dir: &str) -> Option<Box<dyn BulkSync + Send>> {
        self.disk.shared_bulk_sync(dir)
    }

    fn buffer_bytes(&self, preferred: usize) -> usize {
        self.disk.buffer_bytes(preferred)
    }

    fn available(&self) -> io::Result<u64> {
        match self.disk.available() {
            // Some FUSE file systems report no sizes.
            Ok(0) if self.volume_bytes() == Some(0) => Ok(u64::MAX),
            Err(error) if error.kind() == ErrorKind::Unsupported => Ok(u64::MAX),
            result => self.explain("measure the free space of", "", result),
        }
    }

    fn volume_bytes(&self) -> Option<u64> {
        self.disk.volume_bytes()
    }

    fn random(&self) -> u64 {
        self.disk.random()
    }

    fn display(&self, path: &str) -> String {
        self.disk.display(path)
    }
}

impl DiskFile for File {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        let result = match self.file.read_at(into, offset) {
            Err(error)
                if self.target.gives_up_bad_sectors
                    && Errno::from_io_error(&error) == Some(Errno::IO) =>
            {
                Err(io::Error::new(ErrorKind::InvalidData, error))
            }
            result => result,
        };
        self.target.explain("read", &self.path, result)
    }

    fn evict(&self) {
        self.file.evict();
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.target
            .explain("write", &self.path, self.file.write_at(bytes, offset))
    }

    fn sync(&self) -> io::Result<()> {
        self.target.explain("fsync", &self.path, self.file.sync())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.target
            .explain("truncate", &self.path, self.file.set_len(length))
    }

    fn len(&self) -> io::Result<u64> {
        self.target.explain("stat", &self.path, self.file.len())
    }
}
