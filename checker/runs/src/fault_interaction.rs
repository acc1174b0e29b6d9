//! Fault interaction: whether two faults were injected in one run, and together led to a state that needs both.

use fencepost_search::{Checks, Options, Simulation, TooManyProperties};
use fencepost_spec::system::{Action, Budgets, State, System};
use fencepost_spec_models::scenarios::pairs::Faults;
use std::collections::HashSet;
use std::sync::{Arc, Mutex, PoisonError};

use crate::Path;
use crate::checks::Found;
use crate::instrumented::{self, Instrumented};
use crate::sum::Sum;

type WithInteraction = (Found, FaultInteraction);

/// The interaction of two faults in one search.
pub struct FaultInteraction {
    /// The number of states in which all of the faults have been injected.
    pub struck: u64,
    /// The number of those states that are unreachable without all of the faults, ignoring remaining budgets.
    pub mattered: u64,
    /// The shortest path to such a state, if requested.
    pub way: Option<Path<State, Action>>,
}

/// The digests of a run's states, ignoring budgets, partitioned by whether all of the faults have been injected.
#[derive(Default)]
struct Digests {
    injected: HashSet<u128>,
    others: HashSet<u128>,
}

fn all_injected(faults: Faults, budgets: Budgets, left: Budgets) -> bool {
    let spent = |fault| left.left(fault) < budgets.left(fault);
    faults.members().all(spent)
}

impl Instrumented {
    /// Checks every property breadth first, and reports whether the faults interact. Includes a witness path if `with_path` is set.
    pub(crate) fn interaction(
        &self,
        options: &Options,
        faults: Faults,
        with_path: bool,
    ) -> Result<WithInteraction, TooManyProperties> {
        let digests = Arc::new(Mutex::new(Digests::default()));
        let (shared, budgets) = (Arc::clone(&digests), self.world.scenario.budgets);
        let checks = instrumented::checks()?.visiting(move |_, state| {
            let digest = state.digest_without_budgets().bits();
            let mut digests = shared.lock().unwrap_or_else(PoisonError::into_inner);
            match all_injected(faults, budgets, *state.budgets) {
                true => digests.injected.insert(digest),
                false => digests.others.insert(digest),
            };
        });
        let found = self.search(&checks, options);
        let digests = digests.lock().unwrap_or_else(PoisonError::into_inner);
        let only = HashSet::from_iter(digests.injected.difference(&digests.others).copied());
        let met = FaultInteraction {
            struck: digests.injected.len() as u64,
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
fn shortest_path(
    world: &System,
    states: HashSet<u128>,
    options: &Options,
) -> Result<Option<Path<State, Action>>, TooManyProperties> {
    let checks = Checks::new(
        ["met"],
        move |_: &Instrumented, state: &State| {
            u64::from(states.contains(&state.digest_without_budgets().bits()))
        },
        |_, _| 0,
    )?;
    let options = Options {
        stop_when: 1,
        ..options.clone()
    };
    let hit = instrumented::search_unrecorded(world, checks, &options)
        .violations
        .pop();
    Ok(hit.map(|hit| Path {
        actions: hit.trace.actions,
        states: hit.trace.states,
    }))
}

/// The maximum multiple of the requested walks to run while no walk has injected all of the faults.
const MAX_ROUNDS: u64 = 8;

impl Instrumented {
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
    ) -> Result<WithInteraction, TooManyProperties> {
        let budgets = self.world.scenario.budgets;
        let checks = instrumented::checks()?.witnesses(["struck"], move |_, state: &State| {
            u64::from(all_injected(faults, budgets, *state.budgets))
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
