//! Presents one shard of a generation as the files of a data directory, so that the broker's own code can read it.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use super::index::{Index, Piece, Stored};
use crate::disk::{Disk, DiskFile, Lock};

#[derive(Debug)]
pub(super) struct View {
    pub(super) reader: Arc<PieceReader>,
    pub(super) index: Index,
    /// For messages: the path of each file's first missing or corrupt piece.
    pub(super) bad_pieces: BTreeMap<String, String>,
}

#[derive(Debug)]
pub(super) struct PieceReader {
    disk: Arc<dyn Disk>,
    /// A scan opens its segment for every read, and an object-store mount would download it each time.
    last_opened: Mutex<Option<(String, Arc<dyn DiskFile>)>>,
}

#[derive(Debug)]
struct File {
    reader: Arc<PieceReader>,
    path: String,
    stored: Stored,
}

impl PieceReader {
    pub(super) fn new(disk: &Arc<dyn Disk>) -> Self {
        Self {
            disk: disk.clone(),
            last_opened: Mutex::default(),
        }
    }

    /// Fills the buffer from an offset of the file that these pieces make up.
    pub(super) fn read_at(
        &self,
        file: &str,
        pieces: &[Piece],
        mut into: &mut [u8],
        mut offset: u64,
    ) -> io::Result<()> {
        for piece in pieces {
            let count = piece.length.saturating_sub(offset).min(into.len() as u64) as usize;
            if count > 0 {
                self.open(piece.object(file).path)?
                    .read_at(&mut into[..count], offset)?;
                into = &mut into[count..];
            }
            offset = offset.saturating_sub(piece.length);
        }
        if !into.is_empty() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(())
    }

    fn open(&self, path: String) -> io::Result<Arc<dyn DiskFile>> {
        let mut last_opened = self
            .last_opened
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let file = match last_opened.take() {
            Some((last, file)) if last == path => file,
            _ => self.disk.open(&path)?,
        };
        *last_opened = Some((path, file.clone()));
        Ok(file)
    }
}

fn read_only<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}

impl Disk for View {
    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        let names = self
            .index
            .below(dir)
            .filter_map(|(path, _)| path[dir.len() + 1..].split('/').next());
        let mut names = Vec::from_iter(names.map(str::to_owned));
        names.dedup();
        Ok(names)
    }

    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        let stored = self.index.0.get(path).ok_or(io::ErrorKind::NotFound)?;
        Ok(Arc::new(File {
            reader: self.reader.clone(),
            path: path.to_owned(),
            stored: stored.clone(),
        }))
    }

    fn display(&self, path: &str) -> String {
        let first = self
            .index
            .0
            .get(path)
            .and_then(|stored| stored.pieces().first());
        match (self.bad_pieces.get(path), first) {
            (Some(bad), _) => self.reader.disk.display(bad),
            (None, Some(first)) => self.reader.disk.display(&first.object(path).path),
            (None, None) => path.to_owned(),
        }
    }

    fn create_dir(&self, _: &str) -> io::Result<()> {
        read_only()
    }

    fn create(&self, _: &str) -> io::Result<Arc<dyn DiskFile>> {
        read_only()
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        read_only()
    }

    fn remove(&self, _: &str) -> io::Result<()> {
        read_only()
    }

    fn remove_dir(&self, _: &str) -> io::Result<()> {
        read_only()
    }

    fn sync_dir(&self, _: &str) -> io::Result<()> {
        read_only()
    }

    fn lock(&self, _: &str) -> io::Result<Lock> {
        read_only()
    }

    fn available(&self) -> io::Result<u64> {
        read_only()
    }
}

impl DiskFile for File {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        match &self.stored {
            Stored::Inline(bytes) => {
                io::Read::read_exact(&mut bytes.get(offset as usize..).unwrap_or_default(), into)
            }
            Stored::Pieces(pieces) => self.reader.read_at(&self.path, pieces, into, offset),
        }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.stored.length())
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync(&self) -> io::Result<()> {
        read_only()
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        read_only()
    }
}
