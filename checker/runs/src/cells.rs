//! Decision-table cell coverage of a world.

use std::collections::BTreeMap;

use fencepost_search::{Checks, Observer, Options, run_bfs_observed};
use fencepost_spec::coverage::Cell;
use fencepost_spec::world::{Action, State, World};

use crate::Found;

/// Counts the cells that deliveries hit, including those that leave their request pending.
#[derive(Default)]
struct Cells {
    counts: BTreeMap<Cell, u64>,
    candidates: Vec<Action>,
    /// A scratch buffer for the successor state.
    scratch: Option<State>,
}

impl Observer<World> for Cells {
    fn fork(&self) -> Self {
        Self::default()
    }

    fn join(&mut self, other: Self) {
        for (cell, count) in other.counts {
            *self.counts.entry(cell).or_default() += count;
        }
    }

    fn state(&mut self, world: &World, state: &State) {
        self.candidates.clear();
        world.candidates(state, &mut self.candidates);
        let scratch = self.scratch.get_or_insert_with(|| state.clone());
        for action in &self.candidates {
            if let Some(cell) = world.cell(state, action, scratch) {
                *self.counts.entry(cell).or_default() += 1;
            }
        }
    }
}

/// Searches a world without checking properties, and counts the states in which each cell applies.
#[inline(never)]
pub fn cells(world: &World, options: &Options) -> (Found, BTreeMap<Cell, u64>) {
    let (found, cells) = run_bfs_observed(world, &Checks::none(), options, Cells::default());
    (found, cells.counts)
}
