//! A file of spilled frontier states.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use super::{Codec, Packed, StorageError};

/// A file to which segments of states are appended, and from which each is read back once.
pub(crate) struct Spool<S> {
    path: PathBuf,
    file: File,
    keep: usize,
    codec: Codec<S>,
    end: u64,
}

/// The location of a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place {
    at: u64,
    bytes: usize,
    pub(crate) states: usize,
}

impl<S> Spool<S> {
    /// Makes the file, empty.
    pub(crate) fn create(
        directory: &Path,
        name: &str,
        keep: usize,
        codec: Codec<S>,
    ) -> Result<Self, StorageError> {
        let path = directory.join(name);
        let open = || {
            OpenOptions::new()
                .read(true)
                .write(true)
                .create(true)
                .truncate(true)
                .open(&path)
        };
        match fs::create_dir_all(directory).and_then(|()| open()) {
            Ok(file) => Ok(Self {
                path,
                file,
                keep,
                codec,
                end: 0,
            }),
            Err(source) => Err(StorageError::Io { path, source }),
        }
    }

    /// States that may stay in memory.
    pub(crate) fn keep(&self) -> usize {
        self.keep
    }

    pub(crate) fn codec(&self) -> &Codec<S> {
        &self.codec
    }

    /// Discards all segments.
    pub(crate) fn clear(&mut self) -> Result<(), StorageError> {
        self.end = 0;
        let done = self.file.set_len(0);
        done.map_err(|source| self.failed(source))
    }

    /// Appends a segment.
    pub(crate) fn append(&mut self, packed: &Packed) -> Result<Place, StorageError> {
        let place = Place {
            at: self.end,
            bytes: packed.bytes.len(),
            states: packed.states,
        };
        self.at(place)
            .and_then(|file| file.write_all(&packed.bytes))
            .map_err(|source| self.failed(source))?;
        self.end += place.bytes as u64;
        Ok(place)
    }

    /// Reads a segment back.
    pub(crate) fn read(&mut self, place: Place) -> Result<Packed, StorageError> {
        let mut bytes = vec![0; place.bytes];
        self.at(place)
            .and_then(|file| file.read_exact(&mut bytes))
            .map_err(|source| self.failed(source))?;
        let states = place.states;
        Ok(Packed { bytes, states })
    }

    fn at(&mut self, place: Place) -> io::Result<&mut File> {
        self.file.seek(SeekFrom::Start(place.at))?;
        Ok(&mut self.file)
    }

    fn failed(&self, source: io::Error) -> StorageError {
        StorageError::Io {
            path: self.path.clone(),
            source,
        }
    }
}

impl<S> Drop for Spool<S> {
    fn drop(&mut self) {
        // Nothing depends on it: a file that is left is overwritten by the next search.
        let _ = fs::remove_file(&self.path);
    }
}
