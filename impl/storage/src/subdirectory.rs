//! A directory of a [`Disk`] as a disk of its own.

use std::io;
use std::sync::Arc;

use crate::bulk_sync::BulkSync;
use crate::disk::{Disk, DiskFile, Lock};
use crate::recent::FileWatch;
use crate::verified::FileVersion;

#[derive(Clone, Debug)]
pub(crate) struct Subdirectory {
    disk: Arc<dyn Disk>,
    name: String,
}

impl Subdirectory {
    pub(crate) fn open(disk: &Arc<dyn Disk>, name: &str) -> Arc<dyn Disk> {
        Arc::new(Self {
            disk: disk.clone(),
            name: name.to_owned(),
        })
    }

    /// Creates the directory durably, replacing any of that name.
    pub(crate) fn create(disk: &Arc<dyn Disk>, name: &str) -> io::Result<Arc<dyn Disk>> {
        disk.remove_dir(name)?;
        disk.create_dir(name)?;
        disk.sync_dir("")?;
        Ok(Self::open(disk, name))
    }

    fn path(&self, path: &str) -> String {
        join(&self.name, path)
    }
}

/// Either part may be empty.
pub(crate) fn join(dir: &str, path: &str) -> String {
    match (dir, path) {
        (only, "") | ("", only) => only.to_owned(),
        _ => format!("{dir}/{path}"),
    }
}

impl Disk for Subdirectory {
    fn create_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.create_dir(&self.path(dir))
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        self.disk.list(&self.path(dir))
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.open(&self.path(path))
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.create(&self.path(path))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(&self.path(from), &self.path(to))
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.disk.remove(&self.path(path))
    }

    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.remove_dir(&self.path(dir))
    }

    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.sync_dir(&self.path(dir))
    }

    fn version(&self, path: &str) -> Option<FileVersion> {
        self.disk.version(&self.path(path))
    }

    fn watch(&self, path: &str) -> Option<FileWatch> {
        self.disk.watch(&self.path(path))
    }

    fn link(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.link(&self.path(from), &self.path(to))
    }

    fn shared_bulk_sync(&self, dir: &str) -> Option<Box<dyn BulkSync + Send>> {
        Some(Box::new(Bulk(
            self.clone(),
            self.disk.shared_bulk_sync(&self.path(dir))?,
        )))
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.disk.lock(&self.path(path))
    }

    fn buffer_bytes(&self, preferred: usize) -> usize {
        self.disk.buffer_bytes(preferred)
    }

    fn available(&self) -> io::Result<u64> {
        self.disk.available()
    }

    fn volume_bytes(&self) -> Option<u64> {
        self.disk.volume_bytes()
    }

    fn random(&self) -> u64 {
        self.disk.random()
    }

    fn display(&self, path: &str) -> String {
        self.disk.display(&self.path(path))
    }
}

#[derive(Debug)]
struct Bulk(Subdirectory, Box<dyn BulkSync + Send>);

impl BulkSync for Bulk {
    fn covers(&self, dir: &str) -> bool {
        self.1.covers(&self.0.path(dir))
    }

    fn sync(&self) -> io::Result<()> {
        self.1.sync()
    }
}
