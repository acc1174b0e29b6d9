//! The hash of a state: a sum with one term for each [`Component`] and each message. A search that knows what a step has changed
//! can therefore update the hash without reading the rest.
//!
//! Checkpoints store digests, so a release that changes the hash of unchanged states needs a new checkpoint format.

use super::{Actors, Component, State};
use crate::protocol::message::Message;
use fencepost_search::Fingerprint;
use std::hash::{Hash, Hasher};
use std::num::Wrapping;

/// The position makes the sum change when two actors swap their states.
#[inline]
fn term(position: usize, value: &impl Hash) -> Wrapping<u128> {
    Wrapping(Fingerprint::of(&(position as u8, value)).bits())
}

impl Component {
    /// What it adds to the hash of a state that has it at `position`.
    pub fn hash_term(&self, position: usize) -> Wrapping<u128> {
        match self {
            Self::Shared(shared) => term(position, shared),
            Self::Budgets(budgets) => term(position, budgets),
            Self::Producer(part) => term(position, part),
            Self::Coordinator(part) => term(position, part),
            Self::Log(part) => term(position, part),
            Self::Partition(part) => term(position, part),
            Self::Group(part) => term(position, part),
            Self::Consumer(part) => term(position, part),
        }
    }
}

impl Message {
    /// What each copy in flight adds to the hash of a state.
    #[inline]
    pub fn hash_term(&self) -> Wrapping<u128> {
        // No component has this position.
        term(u8::MAX.into(), self)
    }
}

impl Hash for State {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Actors {
            producers,
            coordinators,
            log,
            partitions,
            group,
            consumers,
            manager,
            network,
            version,
            budgets,
            ghost_newest,
            ghost_violated,
            ghost_history,
        } = &self.world;
        // The fields of `Shared`, in its order.
        let shared = (
            manager,
            version,
            ghost_newest,
            ghost_violated,
            ghost_history,
            &self.pause_order,
        );
        let mut sum = Sum::default();
        sum.add([shared]).add([budgets]);
        sum.add(producers).add(coordinators).add([log]);
        sum.add(partitions).add(group).add(consumers);
        let messages: Wrapping<u128> = network.iter().map(Message::hash_term).sum();
        (sum.total + messages).hash(hasher);
    }
}

/// The terms of the components before `position`.
#[derive(Default)]
struct Sum {
    total: Wrapping<u128>,
    position: usize,
}

impl Sum {
    #[inline]
    fn add(&mut self, components: impl IntoIterator<Item: Hash>) -> &mut Self {
        for component in components {
            self.total += term(self.position, &component);
            self.position += 1;
        }
        self
    }
}

impl Hash for Actors {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.without_budgets(), &self.budgets).hash(hasher);
    }
}

impl Actors {
    /// The digest of everything but the budgets: equal for states that differ only in which faults can still be
    /// injected.
    pub fn digest_without_budgets(&self) -> Fingerprint {
        Fingerprint::of(&self.without_budgets())
    }

    #[inline]
    fn without_budgets(&self) -> impl Hash {
        let Self {
            producers,
            coordinators,
            log,
            partitions,
            group,
            consumers,
            manager,
            network,
            version,
            budgets: _,
            ghost_newest,
            ghost_violated,
            ghost_history,
        } = self;
        let parts = (producers, coordinators, log, partitions, group, consumers);
        let shared = (
            manager,
            version,
            ghost_newest,
            ghost_violated,
            ghost_history,
        );
        (parts, network, shared)
    }
}

impl State {
    /// Equal for states that differ only in which faults can still be injected.
    #[doc(hidden)]
    pub fn digest_without_budgets(&self) -> Fingerprint {
        Fingerprint::of(&(self.world.without_budgets(), &self.pause_order))
    }
}
