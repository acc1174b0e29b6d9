//! What the digest of a state covers. Checkpoints store digests, so the digest of a state that an earlier release could reach must
//! not change: hash a new field only where it differs from its initial value.

use super::components::{Component, Shared};
use super::{Actors, State, System};
use crate::actors::consumer::Consumer;
use crate::protocol::fault::Budgets;
use crate::protocol::message::Message;
use crate::protocol::types::{ProducerIndex, TransactionVersion};
use fencepost_search::{Fingerprint, StateHasher};
use std::hash::{Hash, Hasher};

impl Hash for Actors {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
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
            budgets,
            ghost_newest,
            ghost_violated,
        } = self;
        (producers, coordinators, log, partitions, group).hash(hasher);
        hash_list(consumers.iter().map(|it| &**it), hasher);
        (manager, network).hash(hasher);
        hash_end(version, budgets, ghost_newest, ghost_violated, hasher);
    }
}

impl Hash for State {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.world.hash(hasher);
        (self.world.budgets.split().1, &self.pause_order).hash(hasher);
    }
}

impl System {
    /// The fingerprint of the state that has these components and messages, without building that state.
    #[inline]
    pub fn fingerprint_of<'a>(
        &self,
        mut components: impl Iterator<Item = &'a Component>,
        network: impl ExactSizeIterator<Item = &'a Message>,
    ) -> Fingerprint {
        let (hasher, scenario) = (&mut StateHasher::new(), &self.scenario);
        let first = (components.next(), components.next());
        let (Some(Component::Shared(shared)), Some(Component::Budgets(budgets))) = first else {
            unreachable!("these components come first");
        };
        let offsets = usize::from(scenario.offsets);
        let lengths = [
            Some(scenario.workloads.len()),
            Some(scenario.brokers.into()),
            // The transaction log is in no list.
            None,
            Some(usize::from(scenario.partitions) + offsets),
            Some(offsets),
            Some(scenario.consumers.len()),
        ];
        for length in lengths {
            length.inspect(|length| length.hash(hasher));
            for component in components.by_ref().take(length.unwrap_or(1)) {
                match component {
                    Component::Producer(it) => it.hash(hasher),
                    Component::Coordinator(it) => it.hash(hasher),
                    Component::Log(it) => it.hash(hasher),
                    Component::Partition(it) => it.hash(hasher),
                    Component::Group(it) => it.hash(hasher),
                    Component::Consumer(it) => Consumer::hash(it, hasher),
                    Component::Shared(_) | Component::Budgets(_) => unreachable!("they came first"),
                }
            }
        }
        let Shared {
            manager,
            version,
            ghost_newest,
            ghost_violated,
            pause_order,
        } = shared;
        manager.hash(hasher);
        hash_list(network, hasher);
        hash_end(version, budgets, ghost_newest, ghost_violated, hasher);
        (budgets.split().1, pause_order).hash(hasher);
        hasher.fingerprint()
    }
}

/// As a slice of the items.
#[inline]
fn hash_list(items: impl ExactSizeIterator<Item: Hash>, hasher: &mut impl Hasher) {
    items.len().hash(hasher);
    items.for_each(|item| item.hash(hasher));
}

#[inline]
fn hash_end(
    version: &TransactionVersion,
    budgets: &Budgets,
    ghost_newest: &[Option<ProducerIndex>; 2],
    ghost_violated: &u32,
    hasher: &mut impl Hasher,
) {
    // The effects of faults add the budgets of the variations.
    let (budgets, _) = budgets.split();
    (version, budgets, ghost_newest, ghost_violated).hash(hasher);
}

impl Actors {
    /// The digest of everything but the budgets: equal for states that differ only in which faults can still be
    /// injected.
    pub fn digest_without_budgets(&self) -> Fingerprint {
        let actors = (&self.producers, &self.coordinators, &self.log);
        let logs = (&self.partitions, &self.group, &self.consumers);
        let rest = (&self.manager, &self.network, &self.version);
        let ghosts = (&self.ghost_newest, &self.ghost_violated);
        Fingerprint::of(&(actors, logs, rest, ghosts))
    }
}

impl State {
    /// Equal for states that differ only in which faults can still be injected.
    #[doc(hidden)]
    pub fn digest_without_budgets(&self) -> Fingerprint {
        Fingerprint::of(&(
            self.world.digest_without_budgets().bits(),
            &self.pause_order,
        ))
    }
}
