//! The expired transactional IDs of one log partition that the coordinator still retains.

use std::sync::Arc;

use im::{OrdMap, OrdSet};

use super::transaction_metadata::{Slot, TransactionMetadata};
use crate::types::{Timestamp, TransactionalId};

/// The estimated memory of an ID, without its name.
const ID_BYTES: usize = 512;

/// No ID here has an open transaction or a pending transition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ExpiredIds {
    slots: OrdMap<TransactionalId, Slot>,
    by_last_update: OrdSet<(Timestamp, TransactionalId)>,
    bytes: usize,
}

impl ExpiredIds {
    pub(super) fn get(&self, id: &TransactionalId) -> Option<&Slot> {
        self.slots.get(id)
    }

    /// Adds an ID that is not here.
    pub(super) fn insert(&mut self, id: TransactionalId, metadata: Arc<TransactionMetadata>) {
        self.bytes += estimated_bytes(&id);
        self.by_last_update
            .insert((metadata.last_update_timestamp, id.clone()));
        self.slots.insert(id, Slot::Settled(metadata));
    }

    pub(super) fn remove(&mut self, id: &TransactionalId) {
        if let Some(slot) = self.slots.remove(id) {
            self.bytes -= estimated_bytes(id);
            self.by_last_update
                .remove(&(slot.current().last_update_timestamp, id.clone()));
        }
    }

    /// The ID that has been idle longest, if all together take more than `max_bytes`.
    pub(super) fn oldest_beyond(
        &self,
        max_bytes: usize,
    ) -> Option<(TransactionalId, Arc<TransactionMetadata>)> {
        if self.bytes <= max_bytes {
            return None;
        }
        let (_, id) = self.by_last_update.get_min()?;
        Some((id.clone(), self.slots.get(id)?.current().clone()))
    }
}

/// The index may hold a second copy of the name.
fn estimated_bytes(id: &TransactionalId) -> usize {
    ID_BYTES + 2 * id.as_str().len()
}
