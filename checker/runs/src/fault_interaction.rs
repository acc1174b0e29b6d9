//! Fault interaction: whether two faults were injected in one run, and together led to a state that needs both.

use fencepost_search::{
    Checks, Observer, Options, Simulation, TooManyProperties, run_bfs, run_bfs_observed,
};
use fencepost_spec::scenario::pairs::Faults;
use fencepost_spec::system::{Actors, BaseAction, Budgets};
use std::collections::HashSet;

use crate::Path;
use crate::instrumented::{self, Instrumented};
use crate::layer::{Layer, OutcomeOf};
use crate::sum::Sum;
use stateright::Model;

type WithInteraction<W> = (
    OutcomeOf<W>,
    FaultInteraction<<W as Model>::State, <W as Model>::Action>,
);
type PathOf<W> = Path<<W as Model>::State, <W as Model>::Action>;

/// The interaction of two faults in one search.
pub struct FaultInteraction<S = Actors, A = BaseAction> {
    /// The number of states in which all of the faults have been injected.
    pub struck: u64,
    /// The number of those states that are unreachable without all of the faults, ignoring remaining budgets.
    pub mattered: u64,
    /// The shortest path to such a state, if requested.
    pub way: Option<Path<S, A>>,
}

/// The states of a run, ignoring budgets, partitioned by whether all of the faults have been injected.
struct InteractionObserver {
    faults: Faults,
    budgets: Budgets,
    injected: HashSet<u128>,
    others: HashSet<u128>,
}

impl InteractionObserver {
    fn of(world: &impl Layer, faults: Faults) -> Self {
        Self {
            faults,
            budgets: world.budgets(),
            injected: HashSet::new(),
            others: HashSet::new(),
        }
    }

    fn all_injected(&self, left: Budgets) -> bool {
        let spent = |fault| left.left(fault) < self.budgets.left(fault);
        self.faults.members().all(spent)
    }
}

impl<W: Layer> Observer<Instrumented<W>> for InteractionObserver {
    fn fork(&self) -> Self {
        Self {
            injected: HashSet::new(),
            others: HashSet::new(),
            ..*self
        }
    }

    fn join(&mut self, other: Self) {
        self.injected.extend(other.injected);
        self.others.extend(other.others);
    }

    fn state(&mut self, _: &Instrumented<W>, state: &W::State) {
        let digest = W::digest_without_budgets(state).bits();
        match self.all_injected(W::faults_left(state)) {
            true => self.injected.insert(digest),
            false => self.others.insert(digest),
        };
    }
}

impl<W: Layer> Instrumented<W> {
    /// Runs a breadth-first search and reports whether the faults interact. Includes a witness path if `with_path` is set.
    ///
    /// # Errors
    /// Never returns [`TooManyProperties`]: there is only one property.
    #[inline(never)]
    pub fn search_meeting(
        &self,
        checks: &Checks<Self>,
        options: &Options,
        (faults, with_path): (Faults, bool),
    ) -> Result<WithInteraction<W>, TooManyProperties> {
        let observer = InteractionObserver::of(&self.world, faults);
        let (found, observer) = run_bfs_observed(self, checks, options, observer);
        let only: HashSet<_> = observer
            .injected
            .difference(&observer.others)
            .copied()
            .collect();
        let met = FaultInteraction {
            struck: observer.injected.len() as u64,
            mattered: only.len() as u64,
            way: match with_path && !only.is_empty() {
                true => shortest_path(&self.world, only, options)?,
                false => None,
            },
        };
        Ok((found, met))
    }
}

/// The shortest path to one of these states, ignoring remaining budgets.
fn shortest_path<W: Layer>(
    world: &W,
    states: HashSet<u128>,
    options: &Options,
) -> Result<Option<PathOf<W>>, TooManyProperties> {
    let checks = Checks::new(
        ["met"],
        move |_: &W, state: &W::State| {
            u64::from(states.contains(&W::digest_without_budgets(state).bits()))
        },
        |_, _| 0,
    )?;
    let options = Options {
        stop_when: 1,
        ..options.clone()
    };
    let hit = run_bfs(world, &checks, &options).violations.pop();
    Ok(hit.map(|hit| Path {
        actions: hit.trace.actions,
        states: hit.trace.states,
    }))
}

/// The maximum multiple of the requested walks to run while no walk has injected all of the faults.
const MAX_ROUNDS: u64 = 8;

impl<W: Layer> Instrumented<W> {
    /// Runs random walks until one injects all of these faults, or the limit is reached. Counterexamples are minimised.
    ///
    /// # Errors
    /// Never returns [`TooManyProperties`]: the model is within the limit.
    #[inline(never)]
    pub fn walk_until_met(
        &self,
        options: &Options,
        walks: Simulation,
        faults: Faults,
    ) -> Result<WithInteraction<W>, TooManyProperties> {
        let observer = InteractionObserver::of(&self.world, faults);
        let checks = instrumented::checks_of::<W>()?
            .witnesses(["struck"], move |_, state: &W::State| {
                u64::from(observer.all_injected(W::faults_left(state)))
            })?;
        let mut sum = Sum::new(options, self.empty_outcome(walks)?);
        for part in 0..MAX_ROUNDS {
            let seed = walks.seed.wrapping_add(part);
            let walked = self.simulate(&checks, &sum.left(), Simulation { seed, ..walks });
            let met = walked.witness("struck").is_some();
            if !sum.add(walked) || met {
                break;
            }
        }
        let all = sum.found();
        let injected = u64::from(all.witness("struck").is_some());
        let met = FaultInteraction {
            struck: injected,
            mattered: injected,
            way: None,
        };
        Ok((all, met))
    }
}
