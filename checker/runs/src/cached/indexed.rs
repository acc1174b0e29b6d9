//! A state as numbers.

use super::interner::{Id, Interner};
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Component};
use smallvec::SmallVec;
use std::hash::{Hash, Hasher};
use std::num::Wrapping;
use std::sync::Arc;

/// The numbers that a state holds without an allocation.
const INLINE: usize = 18;

/// What the numbers stand for.
#[derive(Default)]
pub(super) struct Tables {
    pub components: Arc<Interner<Arc<Component>>>,
    pub messages: Arc<Interner<Message>>,
    pub actions: Arc<Interner<Action>>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Indexed {
    /// The sum that the state itself hashes, so that both have the same fingerprint.
    pub hash: Wrapping<u128>,
    /// The numbers of the components, then those of the messages in the order of the network.
    pub ids: SmallVec<Id, INLINE>,
}

impl Hash for Indexed {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.hash.hash(hasher);
    }
}

impl Indexed {
    /// Sets the numbers to `ids`, followed by `spare` arbitrary ones.
    #[inline(always)]
    pub(super) fn overwrite(&mut self, ids: &[Id], spare: usize) -> &mut [Id] {
        let len = ids.len() + spare;
        if len <= INLINE {
            self.ids = SmallVec::from([0; INLINE]);
            self.ids.truncate(len);
        } else {
            self.ids.resize(len, 0);
        }
        let all = self.ids.as_mut_slice();
        all[..ids.len()].copy_from_slice(ids);
        all
    }

    /// For a frontier on disk, which lasts no longer than the tables.
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        let fields = (self.hash.0.to_le_bytes(), &self.ids);
        postcard::to_extend(&fields, bytes).expect("memory is writable");
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (hash, ids) = postcard::from_bytes(bytes).ok()?;
        let hash = Wrapping(u128::from_le_bytes(hash));
        Some(Self { hash, ids })
    }
}
