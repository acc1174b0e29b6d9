//! Finds the guard orders that are observable in a system.

use crate::layer::OutcomeOf;
use fencepost_search::{Checks, Observer, Options, run_bfs_observed};
use fencepost_spec::rules::precedence::Precedence;
use fencepost_spec::system::{BaseAction, State, System};
use std::collections::HashSet;

/// Guard orders under which some request gets a different response than under Kafka's order.
struct Contested<'a> {
    orders: &'a [Precedence],
    seen: HashSet<Precedence>,
    candidates: Vec<BaseAction>,
}

impl<'a> Contested<'a> {
    fn new(orders: &'a [Precedence]) -> Self {
        Self {
            orders,
            seen: HashSet::new(),
            candidates: Vec::new(),
        }
    }
}

impl Observer<System> for Contested<'_> {
    fn fork(&self) -> Self {
        Self::new(self.orders)
    }

    fn join(&mut self, other: Self) {
        self.seen.extend(other.seen);
    }

    fn state(&mut self, system: &System, state: &State) {
        let state = &state.world;
        self.candidates.clear();
        system.base_candidates(state, &mut self.candidates);
        for action in &self.candidates {
            let response = |order| system.first_refusal(state, action, order);
            let Some(kafkas) = response(&Precedence::KAFKA) else {
                continue;
            };
            let others = self.orders.iter();
            let others = others.filter(|order| response(order) != Some(kafkas));
            self.seen.extend(others);
        }
    }
}

/// Searches a system, without checking properties, for guard orders that change some response relative to Kafka's order.
#[inline(never)]
pub fn contested(
    system: &System,
    orders: &[Precedence],
    options: &Options,
) -> (OutcomeOf<System>, HashSet<Precedence>) {
    let (found, contested) =
        run_bfs_observed(system, &Checks::none(), options, Contested::new(orders));
    (found, contested.seen)
}
