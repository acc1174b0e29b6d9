//! A view of a disk that changes no file, so that the code which opens and repairs a directory can also just read it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, RwLock};

use crate::disk::{Disk, DiskFile, Lock};
use crate::logs::{read, write};

/// Keeps new files and renames in memory, and ignores other changes.
#[derive(Debug)]
pub struct DryRun {
    disk: Arc<dyn Disk>,
    /// `None` for a path whose file has been renamed.
    changed: RwLock<BTreeMap<String, Option<Source>>>,
    directories: RwLock<BTreeSet<String>>,
}

#[derive(Clone, Debug)]
enum Source {
    Existing(String),
    New(Arc<NewFile>),
}

impl DryRun {
    /// A view without changes.
    pub fn new(disk: Arc<dyn Disk>) -> Self {
        Self {
            disk,
            changed: RwLock::default(),
            directories: RwLock::default(),
        }
    }

    fn source(&self, path: &str) -> io::Result<Source> {
        match read(&self.changed).get(path) {
            None => Ok(Source::Existing(path.to_owned())),
            Some(source) => Ok(source.clone().ok_or(io::ErrorKind::NotFound)?),
        }
    }
}

#[derive(Debug)]
struct UnchangedFile(Arc<dyn DiskFile>);

#[derive(Debug, Default)]
struct NewFile(RwLock<Vec<u8>>);

impl Disk for DryRun {
    fn create_dir(&self, path: &str) -> io::Result<()> {
        write(&self.directories).insert(path.to_owned());
        Ok(())
    }

    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        let mut names = match self.disk.list(dir) {
            Err(error)
                if error.kind() == io::ErrorKind::NotFound
                    && read(&self.directories).contains(dir) =>
            {
                Vec::new()
            }
            names => names?,
        };
        let changed = read(&self.changed);
        for (path, source) in changed
            .range(dir.to_owned()..)
            .take_while(|(path, _)| path.starts_with(dir))
        {
            let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
            if parent == dir.trim_end_matches('/') {
                names.retain(|other| other != name);
                names.extend(source.as_ref().map(|_| name.to_owned()));
            }
        }
        names.sort();
        Ok(names)
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(match self.source(path)? {
            Source::Existing(path) => Arc::new(UnchangedFile(self.disk.open(&path)?)),
            Source::New(file) => file,
        })
    }

    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        write(&self.changed).insert(path.to_owned(), Some(Source::New(Arc::default())));
        self.open(path)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let source = self.source(from)?;
        write(&self.changed).extend([(from.to_owned(), None), (to.to_owned(), Some(source))]);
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
        self.0.read_at(into, offset)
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
        self.0.len()
    }
}

impl DiskFile for NewFile {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        let range = offset as usize..offset as usize + into.len();
        into.copy_from_slice(
            read(&self.0)
                .get(range)
                .ok_or(io::ErrorKind::UnexpectedEof)?,
        );
        Ok(())
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut contents = write(&self.0);
        let mut cursor = io::Cursor::new(&mut *contents);
        cursor.set_position(offset);
        io::Write::write_all(&mut cursor, bytes)
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        write(&self.0).resize(length as usize, 0);
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(read(&self.0).len() as u64)
    }
}
