//! Decision-table cell coverage of a world.

use std::collections::BTreeMap;

use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::coverage::Cell;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use crate::layer::{Layer, OutcomeOf};

/// A delivery that leaves its request pending counts too.
pub(crate) fn count<W: Layer>(model: &W, options: &Options) -> (OutcomeOf<W>, BTreeMap<Cell, u64>) {
    let counts: Arc<[(OnceLock<Cell>, AtomicU64)]> =
        (0..Cell::NUMBERS).map(|_| Default::default()).collect();
    let shared = Arc::clone(&counts);
    let checks = Checks::none().stepping(move |model: &W, from, action, to| {
        let mut cell = None;
        let is_enabled = model.step_into(from, &action, to, &mut cell);
        if let Some(cell) = cell {
            let (name, count) = &shared[cell.number()];
            name.get_or_init(|| cell);
            count.fetch_add(1, Relaxed);
        }
        is_enabled
    });
    let found = run_bfs(model, &checks, options);
    let reached = counts
        .iter()
        .filter_map(|(cell, count)| Some((*cell.get()?, count.load(Relaxed))));
    (found, reached.collect())
}
