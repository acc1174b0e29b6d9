//! The on-disk storage of a search.

use super::method::{How, Method};
use crate::exit::Failure;
use fencepost_search::{Spill, Storage, StorageError};
use tempfile::TempDir;

/// The on-disk storage of a search.
pub(crate) struct Checkpoint<S> {
    /// The storage configuration for the engine.
    pub storage: Storage<S>,
    /// The budget of the visited set, in bytes.
    pub visited_memory: Option<usize>,
    /// Without checkpoints, a temporary directory that is deleted after the search.
    _temporary: Option<TempDir>,
}

impl<S> Checkpoint<S> {
    /// The storage for the named run; `None` if everything stays in memory. `label` identifies what is searched. A run without a
    /// checkpoint starts from scratch.
    pub(crate) fn of(
        method: &Method,
        name: &str,
        label: String,
        spill: Option<Spill<S>>,
    ) -> Result<Option<Self>, Failure> {
        let (directory, resume, temporary) = match &method.how {
            How::Bfs(Some(store)) => {
                let directory = store.folder(name);
                let resume = store.resume && directory.is_dir();
                (directory, resume, None)
            }
            How::Bfs(None) if method.spill.is_some() || method.visited_memory.is_some() => {
                let folder = tempfile::tempdir()
                    .map_err(|source| Failure::writing(&std::env::temp_dir(), source))?;
                (folder.path().to_owned(), false, Some(folder))
            }
            How::Bfs(None) | How::Dfs | How::Simulate(_) => return Ok(None),
        };
        Ok(Some(Self {
            storage: Storage {
                directory,
                label,
                resume,
                spill,
            },
            visited_memory: method.visited_memory,
            _temporary: temporary,
        }))
    }

    /// Converts a storage error to a command failure.
    pub(crate) fn failed(&self, source: StorageError) -> Failure {
        match source {
            StorageError::Io { path, source } if !self.storage.resume => {
                Failure::writing(&path, source)
            }
            source => Failure::Checkpoint {
                run: self.storage.label.clone(),
                source,
            },
        }
    }
}
