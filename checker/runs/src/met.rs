//! Fault interaction: whether two faults were injected in one run, and together led to a state that needs both.

use fencepost_search::{
    Checks, Observer, Options, Simulation, TooManyProperties, run_bfs, run_bfs_observed,
};
use fencepost_spec::fault::{Budgets, Fault};
use fencepost_spec::scenario::pairs::Faults;
use fencepost_spec::world::{State, World};
use std::collections::HashSet;

use crate::sum::Sum;
use crate::watched::{self, Watched};
use crate::{Found, Way};

/// The interaction of two faults in one search.
pub struct Met {
    /// The number of states in which all of the faults have been injected.
    pub struck: u64,
    /// The number of those states that are unreachable without all of the faults, ignoring remaining budgets.
    pub mattered: u64,
    /// The shortest path to such a state, if requested.
    pub way: Option<Way>,
}

/// The states of a run, ignoring budgets, partitioned by whether all of the faults have been injected.
struct Meeting {
    faults: Faults,
    budgets: Budgets,
    struck: HashSet<u128>,
    others: HashSet<u128>,
}

impl Meeting {
    fn of(world: &World, faults: Faults) -> Self {
        Self {
            faults,
            budgets: world.scenario.budgets,
            struck: HashSet::new(),
            others: HashSet::new(),
        }
    }

    fn have_struck(&self, state: &State) -> bool {
        let spent = |fault: Fault| state.budgets.left(fault) < self.budgets.left(fault);
        self.faults.iter().all(spent)
    }
}

impl Observer<Watched> for Meeting {
    fn fork(&self) -> Self {
        Self {
            struck: HashSet::new(),
            others: HashSet::new(),
            ..*self
        }
    }

    fn join(&mut self, other: Self) {
        self.struck.extend(other.struck);
        self.others.extend(other.others);
    }

    fn state(&mut self, _: &Watched, state: &State) {
        let digest = state.digest_without_budgets().bits();
        match self.have_struck(state) {
            true => self.struck.insert(digest),
            false => self.others.insert(digest),
        };
    }
}

impl Watched {
    /// Runs a breadth-first search and reports whether the faults interact. Includes a witness path if `told` is set.
    ///
    /// # Errors
    /// Never returns [`TooManyProperties`]: there is only one property.
    #[inline(never)]
    pub fn search_meeting(
        &self,
        checks: &Checks<Self>,
        options: &Options,
        (faults, told): (Faults, bool),
    ) -> Result<(Found, Met), TooManyProperties> {
        let meeting = Meeting::of(&self.world, faults);
        let (found, meeting) = run_bfs_observed(self, checks, options, meeting);
        let only: HashSet<_> = meeting
            .struck
            .difference(&meeting.others)
            .copied()
            .collect();
        let met = Met {
            struck: meeting.struck.len() as u64,
            mattered: only.len() as u64,
            way: match told && !only.is_empty() {
                true => way(&self.world, only, options)?,
                false => None,
            },
        };
        Ok((found, met))
    }
}

/// The shortest path to one of these states, ignoring remaining budgets.
fn way(
    world: &World,
    states: HashSet<u128>,
    options: &Options,
) -> Result<Option<Way>, TooManyProperties> {
    let checks = Checks::new(
        ["met"],
        move |_: &World, state: &State| {
            u64::from(states.contains(&state.digest_without_budgets().bits()))
        },
        |_, _| 0,
    )?;
    let options = Options {
        stop_when: 1,
        ..options.clone()
    };
    let hit = run_bfs(world, &checks, &options).violations.pop();
    Ok(hit.map(|hit| Way {
        actions: hit.trace.actions,
        states: hit.trace.states,
    }))
}

/// The maximum multiple of the requested walks to run while no walk has injected all of the faults.
const PATIENCE: u64 = 8;

impl Watched {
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
    ) -> Result<(Found, Met), TooManyProperties> {
        let meeting = Meeting::of(&self.world, faults);
        let checks = watched::checks()?.witnesses(["struck"], move |_, state: &State| {
            u64::from(meeting.have_struck(state))
        })?;
        let mut sum = Sum::new(options, self.walked_nowhere(walks)?);
        for part in 0..PATIENCE {
            let seed = walks.seed.wrapping_add(part);
            let walked = self.simulate(&checks, &sum.left(), Simulation { seed, ..walks });
            let met = walked.witness("struck").is_some();
            if !sum.add(walked) || met {
                break;
            }
        }
        let all = sum.found();
        let struck = u64::from(all.witness("struck").is_some());
        let met = Met {
            struck,
            mattered: struck,
            way: None,
        };
        Ok((all, met))
    }
}
