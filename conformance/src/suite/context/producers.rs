//! The case's two transactional IDs and their clients.

use fencepost_spec::types::{Identity, ProducerEpoch, ProducerId, TransactionalId};

use super::outcome::{Outcome, Stop};

/// A producer ID of the model that no coordinator assigns.
pub(super) const UNASSIGNED: ProducerId = ProducerId(200);

/// Two transactional IDs. Requests name the active one.
#[derive(Debug)]
pub(crate) struct Producers {
    ids: [String; 2],
    /// Further IDs, which the model does not know.
    pub others: Vec<String>,
    /// What each ID's client holds, after its first InitProducerId.
    identities: [Option<Identity>; 2],
    active: usize,
    payload: u8,
}

impl Producers {
    pub(super) fn new(prefix: &str) -> Self {
        Self {
            ids: [format!("{prefix}-p"), format!("{prefix}-q")],
            others: Vec::new(),
            identities: [None; 2],
            active: 0,
            payload: 0,
        }
    }

    /// The active transactional ID.
    pub(crate) fn id(&self) -> String {
        self.ids[self.active].clone()
    }

    /// The active ID in the model.
    pub(crate) const fn model_id(&self) -> TransactionalId {
        TransactionalId(self.active as u8)
    }

    /// The producer ID and epoch that the active ID's client holds.
    pub(super) fn identity(&self) -> Identity {
        self.identities[self.active].unwrap_or(Identity::new(UNASSIGNED, ProducerEpoch::FIRST))
    }

    /// The transactional IDs that have been initialized.
    pub(crate) fn initialized(&self) -> Vec<String> {
        let ids = self.ids.iter().zip(self.identities);
        ids.filter_map(|(id, identity)| identity.map(|_| id.clone()))
            .collect()
    }

    /// Switches to the other transactional ID.
    pub(crate) const fn switch(&mut self) {
        self.active = 1 - self.active;
    }

    /// Sets the active client's producer ID and epoch.
    pub(crate) const fn adopt(&mut self, identity: Identity) {
        self.identities[self.active] = Some(identity);
    }

    /// Sets the epoch of both clients.
    pub(crate) fn set_epochs(&mut self, epoch: i16) {
        for identity in self.identities.iter_mut().flatten() {
            identity.producer_epoch.0 = epoch;
        }
    }

    /// A record value that differs from the previous ones.
    pub(crate) const fn next_payload(&mut self) -> u8 {
        self.payload = self.payload.wrapping_add(1);
        self.payload
    }

    pub(crate) const fn set_next_payload(&mut self, value: u8) {
        self.payload = value.wrapping_sub(1);
    }

    /// Replaces each transactional ID with what `rename` returns for it.
    pub(crate) fn rename(
        &mut self,
        mut rename: impl FnMut(&str) -> Result<String, Stop>,
    ) -> Outcome {
        for id in &mut self.ids {
            *id = rename(id)?;
        }
        Ok(())
    }
}
