//! Decision-table cell coverage of a world.

use std::collections::BTreeMap;

use fencepost_search::{Checks, Options};
use fencepost_spec::coverage::Cell;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use crate::instrumented::Instrumented;
use crate::layer::{Layer, OutcomeOf};

/// A delivery that leaves its request pending counts too.
pub(crate) fn count<W: Layer>(model: &W, options: &Options) -> (OutcomeOf<W>, BTreeMap<Cell, u64>) {
    let counts: Arc<[(OnceLock<Cell>, AtomicU64)]> =
        (0..Cell::NUMBERS).map(|_| Default::default()).collect();
    let shared = Arc::clone(&counts);
    let checks = Checks::none().stepping(move |model: &Instrumented<W>, from, action, to| {
        let mut cell = None;
        let is_enabled = model.world.step_into(from, &action, to, &mut cell);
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
