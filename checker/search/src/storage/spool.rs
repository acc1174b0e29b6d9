//! A file of spilled frontier states.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use super::{Spill, StorageError};
use crate::positioned::{read_at, write_at};

/// A file to which any thread appends segments of states, and from which any thread reads them back.
pub(crate) struct Spool<S> {
    path: PathBuf,
    file: File,
    keep: usize,
    codec: Spill<S>,
    end: AtomicU64,
}

/// The location of a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place {
    at: u64,
    bytes: usize,
    /// The number of encoded states.
    pub(crate) states: usize,
    /// A bit for each of them that turned out to be a duplicate.
    pub(crate) left_out: u64,
}

impl Place {
    /// The number of states, without the duplicates.
    pub(crate) fn len(&self) -> usize {
        self.states - self.left_out.count_ones() as usize
    }
}

impl<S> Spool<S> {
    /// Makes the file, empty.
    pub(crate) fn create(
        directory: &Path,
        name: &str,
        keep: usize,
        codec: Spill<S>,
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
                end: AtomicU64::new(0),
            }),
            Err(source) => Err(StorageError::Io { path, source }),
        }
    }

    /// States that may stay in memory.
    pub(crate) fn keep(&self) -> usize {
        self.keep
    }

    /// Discards all segments.
    pub(crate) fn clear(&mut self) -> Result<(), StorageError> {
        *self.end.get_mut() = 0;
        let done = self.file.set_len(0);
        done.map_err(|source| self.failed(source))
    }

    /// Appends a segment.
    pub(crate) fn append(&self, states: &[&S]) -> Result<Place, StorageError> {
        let bytes = self.codec.encode_segment(states);
        let at = self.end.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        write_at(&self.file, &bytes, at).map_err(|source| self.failed(source))?;
        Ok(Place {
            at,
            bytes: bytes.len(),
            states: states.len(),
            left_out: 0,
        })
    }

    /// Reads a segment's states, including the duplicates, over the start of `slots`.
    pub(crate) fn read(&self, place: Place, slots: &mut Vec<S>) -> Result<(), StorageError> {
        let mut bytes = vec![0; place.bytes];
        read_at(&self.file, &mut bytes, place.at).map_err(|source| self.failed(source))?;
        if self.codec.decode_segment(&bytes, slots) == Some(place.states)
            && slots.len() >= place.states
        {
            Ok(())
        } else {
            Err(StorageError::Undecodable)
        }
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
