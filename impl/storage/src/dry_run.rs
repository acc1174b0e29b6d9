//! A disk that ignores every change, so that the code which opens and repairs a directory can also just read it.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, RwLock};

use crate::disk::{Disk, DiskFile, Lock};
use crate::logs::{read, write};

#[derive(Debug)]
pub(crate) struct DryRun {
    disk: Arc<dyn Disk>,
    /// The paths that would exist by now, each with the existing file that was renamed to it.
    created: RwLock<BTreeMap<String, Option<String>>>,
}

impl DryRun {
    pub(crate) fn new(disk: Arc<dyn Disk>) -> Self {
        Self {
            disk,
            created: RwLock::default(),
        }
    }

    /// Where the contents of a path really are. `None` for a new file.
    fn source(&self, path: &str) -> Option<String> {
        let created = read(&self.created).get(path).cloned();
        created.unwrap_or_else(|| Some(path.to_owned()))
    }
}

/// An existing file, or an empty one in place of a new one.
#[derive(Debug)]
struct UnchangedFile(Option<Arc<dyn DiskFile>>);

impl Disk for DryRun {
    fn create_dir(&self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        self.disk.list(dir)
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        let existing = self.source(path).map(|source| self.disk.open(&source));
        Ok(Arc::new(UnchangedFile(existing.transpose()?)))
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        write(&self.created).insert(path.to_owned(), None);
        self.open(path)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let source = self.source(from);
        write(&self.created).insert(to.to_owned(), source);
        Ok(())
    }

    fn remove(&self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn remove_dir(&self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn sync_dir(&self, _: &str) -> io::Result<()> {
        Ok(())
    }

    /// Without the file no broker runs, and locking would create it.
    fn lock(&self, path: &str) -> io::Result<Lock> {
        match self.list("")?.iter().any(|name| name == path) {
            true => self.disk.lock(path),
            false => Ok(Box::new(())),
        }
    }

    fn available(&self) -> io::Result<u64> {
        Ok(u64::MAX)
    }

    fn display(&self, path: &str) -> String {
        self.disk.display(path)
    }
}

impl DiskFile for UnchangedFile {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        let file = self.0.as_ref().ok_or(io::ErrorKind::UnexpectedEof)?;
        file.read_at(into, offset)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        self.0.as_ref().map_or(Ok(0), |file| file.len())
    }
}
