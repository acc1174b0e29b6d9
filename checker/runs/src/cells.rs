//! Decision-table cell coverage of a world.

use fencepost_spec::system::{Action, State, System};
use foldhash::quality::FixedState;
use std::collections::{BTreeMap, HashSet, VecDeque};
use std::hash::BuildHasher;
use std::iter::successors;

use fencepost_search::{Checks, Options};
use fencepost_spec::coverage::Cell;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use crate::checks::Found;
use crate::instrumented::Instrumented;

/// A delivery that leaves its request pending counts too.
pub(crate) fn count(model: &System, options: &Options) -> (Found, BTreeMap<Cell, u64>) {
    let counts: Arc<[(OnceLock<Cell>, AtomicU64)]> =
        (0..Cell::NUMBERS).map(|_| Default::default()).collect();
    let shared = Arc::clone(&counts);
    let checks = Checks::none().stepping(move |model: &Instrumented, from, action, to| {
        let mut cell = None;
        let is_enabled = model.world.take_noting(from, &action, to, &mut cell);
        if let Some(cell) = cell {
            let (name, count) = &shared[cell.number()];
            name.get_or_init(|| cell);
            count.fetch_add(1, Relaxed);
        }
        is_enabled
    });
    let found = Instrumented::new(model.clone()).search(&checks, options);
    let mut reached = BTreeMap::new();
    for (cell, count) in counts.iter() {
        if let Some(cell) = cell.get() {
            reached.insert(*cell, count.load(Relaxed));
        }
    }
    (found, reached)
}

/// A shortest path to each cell, the same on every run, and whether the search ended within `max_states`. The last action of a
/// path is disabled if it leaves its request pending.
pub(crate) fn paths(model: &System, max_states: usize) -> (BTreeMap<Cell, Vec<Action>>, bool) {
    let digest = |state: &State| FixedState::default().hash_one(state);
    let mut next = model.initial();
    let mut seen = HashSet::from([digest(&next)]);
    // Each state's parent, and the action that leads from there to it.
    let mut links: Vec<Option<(usize, Action)>> = vec![None];
    let mut queue = VecDeque::from([(0, next.clone())]);
    let (mut paths, mut actions, mut is_complete) = (BTreeMap::new(), Vec::new(), true);
    while let Some((index, state)) = queue.pop_front() {
        model.candidates(&state, &mut actions);
        for action in actions.drain(..) {
            let mut cell = None;
            let is_enabled = model.take_noting(&state, &action, &mut next, &mut cell);
            if let Some(cell) = cell {
                paths.entry(cell).or_insert_with(|| {
                    let back = successors(Some((index, action)), |(parent, _)| links[*parent]);
                    let mut path = Vec::from_iter(back.map(|(_, action)| action));
                    path.reverse();
                    path
                });
            }
            if !is_enabled || seen.contains(&digest(&next)) {
                continue;
            }
            if links.len() == max_states {
                is_complete = false;
                continue;
            }
            seen.insert(digest(&next));
            queue.push_back((links.len(), next.clone()));
            links.push(Some((index, action)));
        }
    }
    (paths, is_complete)
}
