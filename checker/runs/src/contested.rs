//! Finds the guard orders that are observable in a system.

use crate::checks::Found;
use crate::instrumented::{Instrumented, search_unrecorded};
use fencepost_search::{Checks, Options};
use fencepost_spec::rules::precedence::Precedence;
use fencepost_spec::system::{State, System};
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// Searches a system, without checking properties, for guard orders that change some response relative to Kafka's order.
#[inline(never)]
pub fn contested(
    system: &System,
    orders: &[Precedence],
    options: &Options,
) -> (Found, HashSet<Precedence>) {
    let orders = orders.iter().map(|order| (*order, AtomicBool::new(false)));
    let orders = Arc::new(Vec::from_iter(orders));
    let shared = Arc::clone(&orders);
    let checks = Checks::none().visiting(move |model: &Instrumented, state: &State| {
        let (system, state, mut candidates) = (&model.world, state, Vec::new());
        system.candidates(state, &mut candidates);
        for action in &candidates {
            let response = |order| system.first_rejection(&state.world, action, order);
            let Some(kafkas) = response(&Precedence::KAFKA) else {
                continue;
            };
            for (order, differs) in shared.iter() {
                if !differs.load(Relaxed) && response(order) != Some(kafkas) {
                    differs.store(true, Relaxed);
                }
            }
        }
    });
    let found = search_unrecorded(system, checks, options);
    let contested = orders.iter().filter(|(_, differs)| differs.load(Relaxed));
    (found, contested.map(|(order, _)| *order).collect())
}
