//! Exports that the node requests from the maintenance thread, each as of an exact journal position.

use std::io;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::export::Export;
use crate::journal::Position;

/// Delivers the export once its position is committed and checkpointed.
pub type PendingExport = Receiver<io::Result<Export>>;

type Request = (Position, SyncSender<io::Result<Export>>);

#[derive(Debug, Default)]
pub(crate) struct ExportRequests(Mutex<Vec<Request>>);

impl ExportRequests {
    fn lock(&self) -> MutexGuard<'_, Vec<Request>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn add(&self, position: Position) -> PendingExport {
        let (sender, receiver) = sync_channel(1);
        self.lock().push((position, sender));
        receiver
    }

    /// The position beyond which no entry may be applied before a checkpoint.
    pub(crate) fn first_position(&self) -> Option<Position> {
        self.lock().iter().map(|(position, _)| *position).min()
    }

    pub(crate) fn take_due(&self, applied: Position) -> Vec<Request> {
        self.lock()
            .extract_if(.., |(position, _)| *position <= applied)
            .collect()
    }
}
