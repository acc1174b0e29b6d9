//! Compares each distinct local step once.
//!
//! A step involves one or two actors, and a search repeats it beside every state of the others. Its *footprint* is the actors
//! that it changes in the model or that get an input in production. Its key is the action, the state that all actors share, and
//! for each actor of the footprint the model's state before and after, and production's whole state, not its abstraction.
//! Equal keys therefore have equal messages, successors, crash points and probes.
//!
//! That holds as long as the harness reads a model actor only in a step that also borrows its production counterpart mutably.
//! The tests compare searches with and without the cache.

use super::fingerprint_map::FingerprintMap;
use crate::actors::{Machine, Production};
use crate::step::Comparison;
use crate::step::counterpart::Counterpart;
use crate::step::waiting::requests;
use crate::{Counters, Edge, Mismatch};
use fencepost_search::{Fingerprint, StateHasher};
use fencepost_spec::system::{Action, Actors, Fault, State};
use fencepost_spec::types::List;
use std::hash::Hash;

/// A production state: the ID of each state machine's state, in the order of [`Production::into_machines`].
pub(crate) type MachineIds = List<u32, 8>;

/// One bit for each actor, in the same order.
type Footprint = u32;

/// The pair from which steps are taken.
pub(crate) struct Origin<'a> {
    pub(crate) state: &'a State,
    pub(crate) machines: &'a MachineIds,
    actors: List<Fingerprint, 8>,
}

enum Cached {
    /// The step also involves these actors, so its result is under a longer key.
    Involves(Footprint),
    Agreed {
        /// The position and new ID of each state machine that got an input.
        changes: List<(u8, u32), 2>,
        counters: u32,
    },
}

/// Numbers distinct values.
struct Interner<T> {
    values: Vec<T>,
    ids: FingerprintMap<u32>,
    /// Whether values with equal hashes are compared too. The uncached search must not share the cache's trust in `Hash`.
    compares_values: bool,
}

pub(crate) struct StepCache<'a> {
    pub(crate) lockstep: &'a Comparison,
    is_enabled: bool,
    initial: Production,
    machines: Interner<Machine>,
    steps: FingerprintMap<Cached>,
    /// For a request in the network: whether it was rejected as predicted, and its counters.
    requests: FingerprintMap<(bool, u32)>,
    /// What single steps have counted, and how often each occurred.
    counters: Interner<Counters>,
    occurrences: Vec<u64>,
}

impl<'a> StepCache<'a> {
    /// Also returns the IDs of the initial state. Unless `is_enabled`, every step is compared anew.
    pub(crate) fn new(
        lockstep: &'a Comparison,
        initial: Production,
        is_enabled: bool,
    ) -> (Self, MachineIds) {
        let mut machines = Interner::new(!is_enabled);
        let ids = initial.clone().into_machines();
        let ids = ids.map(|machine| machines.id(machine)).collect();
        let cache = Self {
            lockstep,
            is_enabled,
            initial,
            machines,
            steps: FingerprintMap::default(),
            requests: FingerprintMap::default(),
            counters: Interner::new(!is_enabled),
            occurrences: Vec::new(),
        };
        (cache, ids)
    }

    pub(crate) fn production(&self, ids: &MachineIds) -> Production {
        let machines = ids.iter().map(|id| &self.machines.values[*id as usize]);
        self.initial.with_machines(machines.cloned())
    }

    /// Production's state after the step, or `None` if the step is excluded.
    pub(crate) fn step(
        &mut self,
        origin: &Origin<'_>,
        action: &Action,
        after: &State,
    ) -> Result<Option<MachineIds>, Mismatch> {
        let before = &origin.state.world;
        let actors = actors(&after.world);
        let mut footprint = (0..actors.len())
            .filter(|at| actors[*at] != origin.actors[*at] || before.version != after.world.version)
            .fold(0, |footprint, at| footprint | 1 << at);
        // A fetch only reads its partition.
        let consumer = match action {
            Action::Consume(at, _) => {
                let consumer = &before.consumers[usize::from(*at)];
                footprint |= 1 << (before.coordinators.len() + usize::from(consumer.partition.0));
                Some(consumer)
            }
            _ => None,
        };
        let counterpart = Some(self.lockstep.counterpart(origin.state, action));
        // The action determines a plain step, so that need not be hashed twice.
        let counterpart = counterpart.filter(|step| !matches!(step, Counterpart::Step(_)));
        let key = |footprint| origin.key((action, counterpart, consumer), footprint, &actors);
        let mut ids = origin.machines.clone();
        while let Some(cached) = self.steps.get(&key(footprint)) {
            match cached {
                Cached::Involves(more) => footprint |= more,
                Cached::Agreed { changes, counters } => {
                    self.occurrences[*counters as usize] += 1;
                    changes
                        .iter()
                        .for_each(|(at, id)| ids[usize::from(*at)] = *id);
                    return Ok(Some(ids));
                }
            }
        }

        let mut counters = Counters::default();
        let step = (origin.state, action, after);
        let edge = self
            .lockstep
            .step(step, &self.production(&ids), &mut counters);
        let counters = self.count(counters);
        let Edge::Taken(taken) = edge? else {
            return Ok(None);
        };
        let mut changes = List::new();
        let mut involved = footprint;
        for ((at, machine), id) in (0..).zip(taken.production.into_machines()).zip(&mut ids) {
            if !machine.is_shared_with(&self.machines.values[*id as usize]) {
                *id = self.machines.id(machine);
                changes.push((at, *id));
                involved |= 1 << at;
            }
        }
        // The local variables of a paused thread are in no key.
        if self.is_enabled && !matches!(action, Action::Resume(..)) {
            if involved != footprint {
                self.steps
                    .insert(key(footprint), Cached::Involves(involved));
            }
            self.steps
                .insert(key(involved), Cached::Agreed { changes, counters });
        }
        Ok(Some(ids))
    }

    /// Checks every request that waits because its response would be a retriable error, and returns how many there are.
    pub(crate) fn rejections(&mut self, origin: &Origin<'_>) -> Result<u64, (Action, Mismatch)> {
        let state = origin.state;
        // A request does not reach a coordinator that is older than one which its sender has seen.
        let producers = state
            .producers
            .iter()
            .map(|sender| sender.known_coordinator);
        let partitions = state
            .partitions
            .iter()
            .map(|sender| sender.known_coordinator);
        let routing: List<_, 8> = producers.chain(partitions).collect();
        let offsets = state.coordinators.len() + state.partitions.len() - 1;
        let lockstep = self.lockstep;
        lockstep.compare_admissions(state, || self.production(origin.machines))?;
        // A named client has several requests in flight, so whether one waits also depends on the network, which is in no key.
        let is_cached = self.is_enabled && !lockstep.model.rules.clients.are_named();
        let mut count = 0;
        for (message, broker) in requests(&lockstep.model, state) {
            let recipient = broker.map_or(offsets, |broker| usize::from(broker.0));
            let key = origin.key((message, &routing), 1 << recipient, &origin.actors);
            if let Some((is_rejected, counters)) = self.requests.get(&key) {
                self.occurrences[*counters as usize] += 1;
                count += u64::from(*is_rejected);
                continue;
            }
            let action = Action::Deliver { message, broker };
            let mut counters = Counters::default();
            let production = self.production(origin.machines);
            let checked = self
                .lockstep
                .rejection(state, &action, &production, &mut counters);
            let is_rejected = checked.map_err(|mismatch| (action, mismatch))?;
            let counters = self.count(counters);
            count += u64::from(is_rejected);
            if is_cached {
                self.requests.insert(key, (is_rejected, counters));
            }
        }
        Ok(count)
    }

    /// Adds what all steps have counted, including the cached ones.
    pub(crate) fn add_counters_to(&self, total: &mut Counters) {
        for (counters, times) in self.counters.values.iter().zip(&self.occurrences) {
            total.add(counters, *times);
        }
    }

    fn count(&mut self, counters: Counters) -> u32 {
        let id = self.counters.id(counters);
        self.occurrences.resize(self.counters.values.len(), 0);
        self.occurrences[id as usize] += 1;
        id
    }
}

impl<'a> Origin<'a> {
    pub(crate) fn new(state: &'a State, machines: &'a MachineIds) -> Self {
        Self {
            state,
            machines,
            actors: actors(&state.world),
        }
    }

    fn key(&self, input: impl Hash, footprint: Footprint, after: &[Fingerprint]) -> Fingerprint {
        let state = &self.state.world;
        let mut hasher = StateHasher::new();
        let shared = (
            state.version,
            state.budgets.left(Fault::Upgrade),
            state.manager,
        );
        (input, shared, footprint).hash(&mut hasher);
        // Only coordinators load the log or recover from it.
        if (footprint.trailing_zeros() as usize) < state.coordinators.len() {
            state.log.hash(&mut hasher);
        }
        for at in (0..after.len()).filter(|at| footprint >> at & 1 == 1) {
            // A producer with a named client has no counterpart in production.
            (self.actors[at], after[at], self.machines.get(at)).hash(&mut hasher);
        }
        hasher.fingerprint()
    }
}

/// The fingerprint of each actor of the model. The group belongs to the offsets partition.
fn actors(state: &Actors) -> List<Fingerprint, 8> {
    let mut actors: List<_, 8> = state.coordinators.iter().map(Fingerprint::of).collect();
    actors.extend(state.partitions.iter().map(Fingerprint::of));
    if let (Some(group), Some(offsets)) = (&state.group, actors.last_mut()) {
        *offsets = Fingerprint::of(&(*offsets, group));
    }
    actors.extend(state.producers.iter().map(Fingerprint::of));
    actors
}

impl<T: Hash + Eq> Interner<T> {
    fn new(compares_values: bool) -> Self {
        Self {
            values: Vec::new(),
            ids: FingerprintMap::default(),
            compares_values,
        }
    }

    fn id(&mut self, value: T) -> u32 {
        let unused = self.values.len() as u32;
        let id = *self.ids.entry(Fingerprint::of(&value)).or_insert(unused);
        if id == unused {
            self.values.push(value);
        } else if self.compares_values {
            assert!(
                self.values[id as usize] == value,
                "two different states have the same hash"
            );
        }
        id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "the same hash")]
    fn the_uncached_search_notices_a_field_that_is_not_hashed() {
        #[derive(PartialEq, Eq)]
        struct Unhashed(u8);
        impl Hash for Unhashed {
            fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
        }
        let mut interner = Interner::new(true);
        interner.id(Unhashed(1));
        interner.id(Unhashed(2));
    }
}
