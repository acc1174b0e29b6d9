//! The model instrumented for coverage: it records which actions were tried and taken, and which decision-table cells were hit.

use fencepost_search::{
    Checks, Hit, Options, Simulation, Storage, StorageError, TooManyProperties, run_bfs,
    run_bfs_within, run_dfs, run_simulation,
};
use fencepost_spec::coverage::Cell;
use fencepost_spec::system::{Action, Activity, State, System};
use fencepost_spec::trace::vocabulary::VERBS;
use stateright::Model;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::checks::{Found, property_checks};

/// The number of 64-bit words in a bitset of this size.
const fn words(numbers: usize) -> usize {
    numbers.div_ceil(64)
}

/// A world that records coverage. Recording costs only a read of shared memory, unless the coverage is new.
pub struct Instrumented {
    /// The world.
    pub world: System,
    tried: [AtomicU64; words(VERBS.len())],
    taken: [AtomicU64; words(VERBS.len())],
    known: Vec<AtomicU64>,
    cells: Mutex<BTreeSet<Cell>>,
    activity: AtomicU64,
}

/// The coverage recorded in a world.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    /// The verbs that were tried, as positions in [`VERBS`].
    pub tried: BTreeSet<usize>,
    /// The verbs that were taken.
    pub taken: BTreeSet<usize>,
    /// The cells that were hit.
    pub cells: BTreeSet<Cell>,
}

impl Observations {
    /// Merges another run's coverage.
    #[inline]
    pub fn join(&mut self, other: &Self) {
        self.tried.extend(&other.tried);
        self.taken.extend(&other.taken);
        self.cells.extend(&other.cells);
    }
}

impl Instrumented {
    /// Wraps a world, with empty coverage.
    pub fn new(world: System) -> Self {
        Self {
            world,
            tried: Default::default(),
            taken: Default::default(),
            known: (0..words(Cell::NUMBERS))
                .map(|_| AtomicU64::new(0))
                .collect(),
            cells: Mutex::default(),
            activity: AtomicU64::new(0),
        }
    }

    /// The coverage so far.
    pub fn seen(&self) -> Observations {
        let cells = self
            .cells
            .lock()
            .unwrap_or_else(|poisoned| poisoned.into_inner());
        Observations {
            tried: numbers(&self.tried),
            taken: numbers(&self.taken),
            cells: cells.clone(),
        }
    }

    /// The faults and actors that have taken part so far.
    #[doc(hidden)]
    pub fn activity(&self) -> Activity {
        Activity(self.activity.load(Ordering::Relaxed))
    }

    /// Takes a step in place, and records it.
    pub fn step(&self, state: &State, action: &Action, next: &mut State) -> bool {
        let mut cell = None;
        let taken = self.world.take_noting(state, action, next, &mut cell);
        self.record(action, cell, taken.then_some(next));
        taken
    }

    /// [`System::take_in_copy`], recorded.
    pub(crate) fn step_in_copy(&self, state: &State, action: &Action, next: &mut State) -> bool {
        let mut cell = None;
        let taken = self.world.take_in_copy(state, action, next, &mut cell);
        self.record(action, cell, taken.then_some(next));
        taken
    }

    #[inline]
    fn record(&self, action: &Action, cell: Option<Cell>, next: Option<&State>) {
        let verb = action.verb_number();
        set(&self.tried, verb);
        if let Some(cell) = cell {
            self.note(cell);
        }
        if let Some(next) = next {
            set(&self.taken, verb);
            self.add_activity(Activity::of(action, next));
        }
    }

    /// Merges another instance's coverage.
    pub(crate) fn join(&self, other: &Self) {
        let add = |all: &[AtomicU64], more: &[AtomicU64]| {
            for (word, more) in all.iter().zip(more) {
                word.fetch_or(more.load(Ordering::Relaxed), Ordering::Relaxed);
            }
        };
        add(&self.tried, &other.tried);
        add(&self.taken, &other.taken);
        self.add_activity(other.activity());
        other
            .seen()
            .cells
            .into_iter()
            .for_each(|cell| self.note(cell));
    }

    fn add_activity(&self, Activity(bits): Activity) {
        if bits & !self.activity().0 != 0 {
            self.activity.fetch_or(bits, Ordering::Relaxed);
        }
    }

    fn note(&self, cell: Cell) {
        if set(&self.known, cell.number()) {
            let mut cells = self
                .cells
                .lock()
                .unwrap_or_else(|poisoned| poisoned.into_inner());
            cells.insert(cell);
        }
    }
}

/// Sets a bit; true when it was not set. Reads first: a write would take the cache line from other threads.
fn set(bits: &[AtomicU64], number: usize) -> bool {
    let (word, bit) = (&bits[number / 64], 1 << (number % 64));
    word.load(Ordering::Relaxed) & bit == 0 && word.fetch_or(bit, Ordering::Relaxed) & bit == 0
}

fn numbers(bits: &[AtomicU64]) -> BTreeSet<usize> {
    let is_set =
        |number: &usize| bits[number / 64].load(Ordering::Relaxed) >> (number % 64) & 1 == 1;
    let mut numbers = BTreeSet::new();
    numbers.extend((0..bits.len() * 64).filter(is_set));
    numbers
}

impl Model for Instrumented {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        self.world.init_states()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.world.actions(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.step(state, &action, &mut next).then_some(next)
    }
}

/// Checks every property, in all states and in terminal ones. Violations are classified by the verb of the last action.
///
/// # Errors
/// Never returns [`TooManyProperties`]: the model is within the limit.
#[inline(never)]
pub fn checks() -> Result<Checks<Instrumented>, TooManyProperties> {
    let checks = property_checks(|it: &Instrumented| &it.world, 0)?;
    // The number of verbs fits in a `u16`.
    let checks = checks.ways(|_, action: &Action| action.verb_number() as u16);
    Ok(checks.stepping(|watched, from, action, to| watched.step(from, &action, to)))
}

/// Searches breadth first without recording coverage. The wrapper only lets it share the compiled engine with the searches that do.
pub(crate) fn search_unrecorded(
    world: &System,
    checks: Checks<Instrumented>,
    options: &Options,
) -> Found {
    let checks = checks.stepping(|it, from, action, to| it.world.take_into(from, &action, to));
    Instrumented::new(world.clone()).search(&checks, options)
}

impl Instrumented {
    /// Searches breadth first, with checks that read whole states.
    #[inline(never)]
    pub fn search(&self, checks: &Checks<Self>, options: &Options) -> Found {
        run_bfs(self, checks, options)
    }

    /// [`Self::search`] with checkpoints, and a budget in bytes for the visited set.
    ///
    /// # Errors
    /// [`StorageError`] if a checkpoint cannot be written or used.
    #[inline(never)]
    pub fn search_within(
        &self,
        checks: &Checks<Self>,
        options: &Options,
        storage: &Storage<State>,
        visited_memory: Option<usize>,
    ) -> Result<Found, StorageError> {
        run_bfs_within(self, checks, options, storage, visited_memory)
    }

    /// Searches depth first, and minimises counterexamples.
    #[inline(never)]
    pub fn search_depth_first(&self, checks: &Checks<Self>, options: &Options) -> Found {
        self.minimised(run_dfs(self, checks, options), checks)
    }

    /// Runs random walks, and minimises counterexamples.
    #[inline(never)]
    pub fn simulate(&self, checks: &Checks<Self>, options: &Options, walks: Simulation) -> Found {
        self.minimised(run_simulation(self, checks, options, walks), checks)
    }

    /// The result of a simulation with no walks.
    pub(crate) fn empty_outcome(&self, walks: Simulation) -> Result<Found, TooManyProperties> {
        let none = Simulation { walks: 0, ..walks };
        Ok(self.simulate(&checks()?, &Options::default(), none))
    }

    /// Minimises the counterexamples, keeping the shortest per property and last action.
    fn minimised(&self, mut found: Found, checks: &Checks<Self>) -> Found {
        let shorter = |hit: &Hit<State, Action>| hit.minimised(self, checks);
        let mut by_action: BTreeMap<_, Hit<State, Action>> = BTreeMap::new();
        for hit in found.ways.iter().chain(&found.violations).map(shorter) {
            let key = (hit.bit, hit.trace.actions.last().map(Action::verb_number));
            let known = by_action
                .get(&key)
                .map_or(usize::MAX, |shortest| shortest.trace.len());
            if hit.trace.len() < known {
                by_action.insert(key, hit);
            }
        }
        found.violations = found
            .violations
            .iter()
            .filter_map(|hit| {
                let of_it = by_action
                    .values()
                    .filter(|shortest| shortest.bit == hit.bit);
                of_it.min_by_key(|shortest| shortest.trace.len()).cloned()
            })
            .collect();
        found.ways = by_action.into_values().collect();
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::scenario::{RuleSet, find};

    #[test]
    fn coverage_records_taken_actions_and_distinct_cells() {
        let entry = find("smoke").expect("a scenario of the catalogue");
        let rules = RuleSet::Tv2;
        let watched = Instrumented::new(fencepost_spec::system::System::of(entry, rules));
        let mut state = watched.init_states().remove(0);
        assert!(watched.seen().taken.is_empty());
        for _ in 0..10 {
            let mut actions = Vec::new();
            watched.actions(&state, &mut actions);
            let next = actions
                .into_iter()
                .find_map(|action| watched.next_state(&state, action));
            state = next.expect("smoke goes on for more than ten steps");
        }
        let seen = watched.seen();
        assert!(seen.taken.is_subset(&seen.tried) && !seen.taken.is_empty());
        assert!(!seen.cells.is_empty());
        let numbers: BTreeSet<_> = seen.cells.iter().map(Cell::number).collect();
        assert_eq!(numbers.len(), seen.cells.len());
    }
}
