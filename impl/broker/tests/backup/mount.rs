//! A network mount, without hard links or a bulk sync, on which one chosen operation goes wrong. Reads count too.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use fencepost_storage::{Disk, DiskFile, Lock, SimDisk};
use rustix::io::Errno;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Error(Errno),
    /// This operation and all later ones fail.
    Disconnect,
    /// A write reaches only the client's cache, and only an fsync of the same descriptor reports that.
    DeferredError,
    /// A write is lost, and nothing reports it.
    LostWrite,
}

#[derive(Clone, Debug)]
pub(crate) struct Mount {
    disk: SimDisk,
    fault: Fault,
    at: u64,
    operations: Arc<AtomicU64>,
    /// The file and offset of the write that is only cached.
    cached: Arc<OnceLock<(Arc<dyn DiskFile>, u64)>>,
}

#[derive(Debug)]
struct File {
    mount: Mount,
    file: Arc<dyn DiskFile>,
    has_deferred_error: AtomicBool,
}

impl Mount {
    /// `at` counts from 0, among the operations that the fault applies to.
    pub(crate) fn new(disk: &SimDisk, fault: Fault, at: u64) -> Self {
        Self {
            disk: disk.clone(),
            fault,
            at,
            operations: Arc::default(),
            cached: Arc::default(),
        }
    }

    /// Drops the cache and cuts the power. Returns whether the fault has happened.
    pub(crate) fn unmount(self) -> bool {
        if let Some((file, offset)) = self.cached.get() {
            let byte = file.read_vec(1, *offset).unwrap()[0];
            file.write_at(&[!byte], *offset).unwrap();
            file.sync().unwrap();
        }
        self.disk.lose_power();
        self.operations.load(Relaxed) > self.at
    }

    fn count(&self) -> u64 {
        self.operations.fetch_add(1, Relaxed)
    }

    fn step(&self) -> io::Result<()> {
        match self.fault {
            Fault::Error(errno) if self.count() == self.at => Err(errno.into()),
            Fault::Disconnect if self.count() >= self.at => Err(Errno::STALE.into()),
            _ => Ok(()),
        }
    }

    fn wrap(&self, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        Arc::new(File {
            mount: self.clone(),
            file,
            has_deferred_error: AtomicBool::new(false),
        })
    }
}

impl Disk for Mount {
    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.step()?;
        Ok(self.wrap(self.disk.open(path)?))
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.step()?;
        Ok(self.wrap(self.disk.create(path)?))
    }

    fn create_dir(&self, path: &str) -> io::Result<()> {
        self.step()?;
        self.disk.create_dir(path)
    }

    fn list(&self, path: &str) -> io::Result<Vec<String>> {
        self.step()?;
        self.disk.list(path)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.step()?;
        self.disk.remove(path)
    }

    fn remove_dir(&self, path: &str) -> io::Result<()> {
        self.step()?;
        self.disk.remove_dir(path)
    }

    fn sync_dir(&self, path: &str) -> io::Result<()> {
        self.step()?;
        self.disk.sync_dir(path)
    }

    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.step()?;
        self.disk.lock(path)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.step()?;
        self.disk.rename(from, to)
    }

    fn available(&self) -> io::Result<u64> {
        self.step()?;
        self.disk.available()
    }

    fn random(&self) -> u64 {
        self.disk.random()
    }

    fn display(&self, path: &str) -> String {
        format!("/mnt/{path}")
    }
}

impl DiskFile for File {
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mount = &self.mount;
        mount.step()?;
        let is_chosen = || !bytes.is_empty() && mount.count() == mount.at;
        if mount.fault == Fault::LostWrite && is_chosen() {
            return self.file.write_zeros(offset..offset + bytes.len() as u64);
        }
        if mount.fault == Fault::DeferredError && is_chosen() {
            self.has_deferred_error.store(true, Relaxed);
            let last = offset + bytes.len() as u64 - 1;
            mount.cached.set((self.file.clone(), last)).unwrap();
        }
        self.file.write_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.mount.step()?;
        if self.has_deferred_error.swap(false, Relaxed) {
            return Err(Errno::IO.into());
        }
        self.file.sync()
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        self.mount.step()?;
        self.file.read_at(into, offset)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.mount.step()?;
        self.file.set_len(length)
    }

    fn len(&self) -> io::Result<u64> {
        self.mount.step()?;
        self.file.len()
    }
}
