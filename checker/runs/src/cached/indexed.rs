//! A state as numbers.

use super::interner::{Id, Interner};
use fencepost_spec::message::Message;
use fencepost_spec::system::encoding::{put, take};
use fencepost_spec::system::{Action, Component};
use smallvec::SmallVec;
use std::sync::Arc;

/// What the numbers stand for.
#[derive(Default)]
pub(super) struct Tables {
    pub components: Arc<Interner<Arc<Component>>>,
    pub messages: Arc<Interner<Message>>,
    pub actions: Arc<Interner<Action>>,
}

/// The numbers of a state's components, then those of its messages in the order of the network.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Indexed(pub(super) SmallVec<[Id; 18]>);

impl Clone for Indexed {
    fn clone(&self) -> Self {
        Self(SmallVec::from_slice(&self.0))
    }

    #[inline]
    fn clone_from(&mut self, source: &Self) {
        self.0.clear();
        self.0.extend_from_slice(&source.0);
    }
}

impl Indexed {
    /// For a frontier on disk, which lasts no longer than the tables.
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        put(&self.0, bytes);
    }

    pub(super) fn decode(mut bytes: &[u8]) -> Option<Self> {
        take(&mut bytes).map(Self)
    }
}
