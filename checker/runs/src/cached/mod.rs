//! Breadth-first search of the protocol model with cached steps.
//!
//! A million states are made of a few thousand different actor states, and most steps read only one or two actors. So each actor's
//! state and each message is stored once, and a state is a short list of their numbers, as in SPIN's collapse mode. The model is
//! asked for a step, a list of candidates or an invariant only when what that reads is new.
//!
//! Nothing declares what it reads: a state's parts note each access (`fencepost_spec::system::Tracked`). A change to a handler, an
//! assumption or an invariant therefore needs no change here.

mod effect;
mod indexed;
mod interner;
mod lassos;
mod lists;
mod memo;
mod messages;
mod spill;
mod thread;

use crate::checks::Found;
use crate::instrumented::Instrumented;
use fencepost_search::{
    Checks, Options, Outcome, Spill, Storage, StorageError, Trace, run_bfs, run_bfs_within,
};
use fencepost_spec::system::{Action, NAMES, State};
use indexed::{Indexed, Tables};
use interner::Id;
use stateright::Model;
use std::cell::{RefCell, RefMut};
use thread::ThreadCache;
use thread_local::ThreadLocal;

pub(crate) use lassos::lassos;
pub use spill::spill;

/// The nodes that one thread's cache may have: some tens of megabytes.
const CAPACITY: usize = 1 << 21;

impl Instrumented {
    /// Checks every property, breadth first and with cached steps.
    #[inline(never)]
    pub fn check(&self, options: &Options) -> Found {
        Cached::new(self).search(options)
    }

    /// [`Self::check`] outside the bit mask `ignored`, with one counterexample for each property.
    #[inline(never)]
    pub fn check_except(&self, ignored: u32, options: &Options) -> Found {
        Cached::new(self).except(ignored).search(options)
    }

    /// [`Self::check`] with checkpoints and a budget in bytes for the visited set.
    ///
    /// # Errors
    /// [`StorageError`] if a checkpoint cannot be written or used.
    #[inline(never)]
    pub fn check_within(
        &self,
        options: &Options,
        storage: &Storage<State>,
        visited_memory: Option<usize>,
    ) -> Result<Found, StorageError> {
        Cached::new(self).search_within(options, storage, visited_memory)
    }
}

/// The protocol model over [`Indexed`] states.
struct Cached<'a> {
    model: &'a Instrumented,
    /// The properties to check, as a bit mask.
    checked: u32,
    keeps_ways: bool,
    capacity: usize,
    tables: Tables,
    threads: ThreadLocal<RefCell<ThreadCache>>,
}

impl<'a> Cached<'a> {
    /// Checks every property, and classifies violations by their last action. It records coverage in `model`.
    fn new(model: &'a Instrumented) -> Self {
        Self {
            model,
            checked: u32::MAX,
            keeps_ways: true,
            capacity: CAPACITY,
            tables: Tables::default(),
            threads: ThreadLocal::new(),
        }
    }

    /// Keeps one counterexample for each property outside the bit mask `ignored`.
    fn except(self, ignored: u32) -> Self {
        Self {
            checked: !ignored,
            keeps_ways: false,
            ..self
        }
    }

    fn search(&self, options: &Options) -> Found {
        self.decoded(run_bfs(self, &self.checks(), options))
    }

    /// With checkpoints, and a budget in bytes for the visited set.
    fn search_within(
        &self,
        options: &Options,
        storage: &Storage<State>,
        visited_memory: Option<usize>,
    ) -> Result<Found, StorageError> {
        let keep = storage.spill.as_ref().map(|spill| spill.keep);
        let storage = Storage {
            directory: storage.directory.clone(),
            label: storage.label.clone(),
            resume: storage.resume,
            spill: keep.map(|keep| Spill::new(keep, Indexed::encode, Indexed::decode)),
        };
        let outcome = run_bfs_within(self, &self.checks(), options, &storage, visited_memory)?;
        Ok(self.decoded(outcome))
    }

    fn checks(&self) -> Checks<Self> {
        let violated = |it: &Cached<'_>, state: &Indexed| {
            u64::from(it.thread().violated(&it.model.world, &state.ids) & it.checked)
        };
        let terminal = |it: &Cached<'_>, state: &Indexed| {
            u64::from(it.thread().violated_terminally(&it.model.world, &state.ids) & it.checked)
        };
        let checks = Checks::new(NAMES.iter().copied(), violated, terminal)
            .expect("a bit mask of properties has 32 bits")
            .stepping(|it: &Cached<'_>, from, action, to| {
                it.thread().step(it.model, from, action, to)
            });
        if !self.keeps_ways {
            return checks;
        }
        // The number of verbs fits in a `u16`.
        checks.ways(|it: &Cached<'_>, action| it.thread().action(*action).verb_number() as u16)
    }

    #[inline]
    fn thread(&self) -> RefMut<'_, ThreadCache> {
        let new = || ThreadCache::new(&self.model.world, &self.tables, self.capacity).into();
        self.threads.get_or(new).borrow_mut()
    }

    fn decoded(&self, outcome: Outcome<Indexed, Id>) -> Found {
        outcome.map_traces(|trace| self.decode(trace))
    }

    fn decode(&self, trace: Trace<Indexed, Id>) -> Trace<State, Action> {
        Trace {
            actions: Vec::from_iter(trace.actions.iter().map(|it| self.thread().action(*it))),
            states: Vec::from_iter(
                trace
                    .states
                    .iter()
                    .map(|it| self.thread().decode(&it.ids).clone()),
            ),
        }
    }
}

impl Model for Cached<'_> {
    type State = Indexed;
    type Action = Id;

    fn init_states(&self) -> Vec<Indexed> {
        vec![self.thread().encode(self.model.world.initial())]
    }

    fn actions(&self, state: &Indexed, actions: &mut Vec<Id>) {
        self.thread()
            .candidates(&self.model.world, &state.ids, actions);
    }

    fn next_state(&self, state: &Indexed, action: Id) -> Option<Indexed> {
        let mut next = state.clone();
        let is_enabled = self.thread().step(self.model, state, action, &mut next);
        is_enabled.then_some(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::scenario::{RuleSet, find};
    use fencepost_spec::system::System;

    #[test]
    fn a_cache_that_overflows_gives_the_same_result() {
        let entry = find("retry").expect("a built-in scenario");
        let model = Instrumented::new(System::of(entry, RuleSet::Tv2));
        let search = |capacity| {
            let cached = Cached {
                capacity,
                ..Cached::new(&model)
            };
            let found = cached.search(&Options::default());
            (found.levels, found.generated, found.digest)
        };
        assert_eq!(search(500), search(CAPACITY));
    }
}
