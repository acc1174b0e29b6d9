//! Aborted transactions of which compaction has left no record, until the node knows.

use std::sync::{Mutex, PoisonError};

use fencepost::types::Offset;

use crate::metadata::PartitionId;

/// One partition's emptied transactions, identified by their marker offsets.
type Markers = (PartitionId, Vec<Offset>);

#[derive(Debug, Default)]
pub(crate) struct Emptied(Mutex<Vec<Markers>>);

impl Emptied {
    pub(crate) fn add(&self, at: PartitionId, markers: Vec<Offset>) {
        if !markers.is_empty() {
            let mut untold = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            untold.push((at, markers));
        }
    }

    pub(crate) fn take(&self) -> Vec<Markers> {
        let mut untold = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::take(&mut untold)
    }
}
