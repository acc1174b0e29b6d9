//! Checkpoints, and frontiers that spill to disk.

mod journal;
mod record;
mod spill;
mod spool;

pub(crate) use journal::Journal;
pub(crate) use record::LevelRecord;
pub use spill::Spill;
pub(crate) use spool::{Place, Spool};

use std::io;
use std::path::PathBuf;

use thiserror::Error;

/// The configuration of checkpoints and spilling.
#[derive(Clone, Debug)]
pub struct Storage<S> {
    /// A directory for this search alone. It is made if it does not exist.
    pub directory: PathBuf,
    /// Identifies the search. Resuming requires the same label.
    pub label: String,
    /// Whether to resume the directory's checkpoint instead of overwriting it.
    pub resume: bool,
    /// How the frontier spills to disk; `None` to keep all of it in memory.
    pub spill: Option<Spill<S>>,
}

/// Why a search cannot be stored or resumed.
#[derive(Debug, Error)]
pub enum StorageError {
    /// A file could not be made, read or written.
    #[error("{path}: {source}")]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file is not a checkpoint in a supported format.
    #[error("{path} is not a checkpoint in a supported format")]
    NotACheckpoint {
        /// The file.
        path: PathBuf,
    },
    /// The checkpoint belongs to another search.
    #[error("the checkpoint belongs to {found:?}, not {expected:?}")]
    OtherLabel {
        /// The label in the checkpoint.
        found: String,
        /// The expected label.
        expected: String,
    },
    /// The checkpoint's steps do not lead to the checkpoint's states: the model, its bounds or its symmetry changed.
    #[error("level {level} of the checkpoint does not match this model")]
    OtherModel {
        /// The first level that differs; the initial states are level 1.
        level: usize,
    },
    /// A spilled state could not be decoded.
    #[error("a state spilled to disk cannot be read back")]
    Undecodable,
}
