//! The parts of a chunk, as a receiver decodes them.

use std::io;

use bytes::Bytes;

use super::manifest::DIVERGED;
use crate::codec::{take_bytes, take_text};
use crate::{checkpoint, segments};

#[derive(Debug)]
pub(crate) enum Part {
    /// The next bytes of the file with this path.
    Append(String, Bytes),
    /// The receiver's copy of this partition directory differs from the sender's, which follows in full.
    Diverged(String),
    /// The last part of a round, with the checkpoint in format 2.
    End(Bytes),
}

impl Part {
    pub(crate) fn take(chunk: &mut Bytes) -> io::Result<Self> {
        let path = take_text(chunk).map_err(io::Error::other)?;
        let bytes = take_bytes(chunk).map_err(io::Error::other)?;
        match path.as_str() {
            checkpoint::NAME => Ok(Self::End(bytes)),
            DIVERGED => {
                let dir = String::from_utf8_lossy(&bytes).into_owned();
                if !is_partition_dir(&dir) {
                    return Err(unexpected(&dir));
                }
                Ok(Self::Diverged(dir))
            }
            _ => {
                partition_dir(&path)?;
                Ok(Self::Append(path, bytes))
            }
        }
    }
}

/// Rejects a path that is not a file in a partition's directory.
pub(crate) fn partition_dir(path: &str) -> io::Result<&str> {
    match path.rsplit_once('/') {
        Some((dir, name)) if is_partition_dir(dir) && is_plain(name) => Ok(dir),
        _ => Err(unexpected(path)),
    }
}

fn is_partition_dir(path: &str) -> bool {
    matches!(path.rsplit_once('/'), Some((segments::DIR, name)) if is_plain(name))
}

fn is_plain(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_alphanumeric())
}

fn unexpected(path: &str) -> io::Error {
    io::Error::other(format!("unexpected file {path:?} in a transfer"))
}
