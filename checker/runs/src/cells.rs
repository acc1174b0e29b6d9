//! Decision-table cell coverage of a world.

use fencepost_spec::system::System;
use std::collections::BTreeMap;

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
