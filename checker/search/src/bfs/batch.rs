//! Batches fingerprint lookups, so that their cache misses overlap.

use stateright::Model;

use super::recent::Recent;
use super::state_buffer::StateBuffer;
use crate::fingerprint::Fingerprint;
use crate::links::Link;

/// Large enough to overlap cache misses, and small enough for the cache and a one-word bit mask.
const BATCH: usize = 32;

/// Successors that are not looked up yet, in the order of the search.
pub(super) struct Batch<M: Model> {
    /// One per link.
    pub(super) states: StateBuffer<M::State>,
    pub(super) links: Vec<Link>,
    /// One per link, or empty without an observer.
    pub(super) actions: Vec<M::Action>,
    lookups: Lookups,
}

/// The fingerprints to look up, with their indices in the batch.
struct Lookups {
    fingerprints: [Fingerprint; BATCH],
    positions: [u8; BATCH],
    len: usize,
}

impl<M: Model> Batch<M> {
    pub(super) fn new() -> Self {
        Self {
            states: StateBuffer::default(),
            links: Vec::with_capacity(BATCH),
            actions: Vec::new(),
            lookups: Lookups {
                fingerprints: [Fingerprint::of(&()); BATCH],
                positions: [0; BATCH],
                len: 0,
            },
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.links.len() == BATCH
    }

    /// A bit for each successor.
    pub(super) fn all(&self) -> u64 {
        (1 << self.links.len()) - 1
    }

    /// Queues the next successor for lookup, before it is stored.
    #[inline]
    pub(super) fn enqueue(&mut self, fingerprint: Fingerprint) {
        self.lookups.put(fingerprint, self.links.len(), true);
    }

    /// Queues all successors that miss the recent-duplicate cache.
    #[inline]
    pub(super) fn look_up_all(
        &mut self,
        recent: &mut Recent,
        all: bool,
        fingerprint: impl Fn(&M::State) -> Fingerprint,
        expect: impl Fn(Fingerprint),
    ) {
        // Hash all first, so that hashing does not stall on cache lookups.
        let mut prints = [self.lookups.fingerprints[0]; BATCH];
        for (print, state) in prints.iter_mut().zip(self.states.slots_mut()) {
            *print = fingerprint(state);
        }
        for (position, fingerprint) in prints[..self.links.len()].iter().enumerate() {
            expect(*fingerprint);
            let known = recent.knows(*fingerprint);
            self.lookups.put(*fingerprint, position, all || !known);
        }
    }

    /// The queued fingerprints.
    pub(super) fn queued(&self) -> &[Fingerprint] {
        &self.lookups.fingerprints[..self.lookups.len]
    }

    /// Which successor the fingerprint with this number belongs to.
    #[inline]
    pub(super) fn position(&self, lookup: usize) -> usize {
        usize::from(self.lookups.positions[lookup])
    }

    /// Clears everything but the actions.
    pub(super) fn clear(&mut self) {
        self.states.clear();
        self.links.clear();
        self.lookups.len = 0;
    }
}

impl Lookups {
    /// Always writes, and counts only if `wanted`, to avoid an unpredictable branch.
    #[inline]
    fn put(&mut self, fingerprint: Fingerprint, position: usize, wanted: bool) {
        self.fingerprints[self.len] = fingerprint;
        // Fewer than `BATCH`.
        self.positions[self.len] = position as u8;
        self.len += usize::from(wanted);
    }
}
