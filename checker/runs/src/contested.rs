//! Finds the guard orders that are observable in a world.

use crate::Found;
use fencepost_search::{Checks, Observer, Options, run_bfs_observed};
use fencepost_spec::precedence::Precedence;
use fencepost_spec::world::{Action, State, World};
use std::collections::HashSet;

/// Guard orders under which some request gets a different response than under Kafka's order.
struct Contested<'a> {
    orders: &'a [Precedence],
    seen: HashSet<Precedence>,
    candidates: Vec<Action>,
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

impl Observer<World> for Contested<'_> {
    fn fork(&self) -> Self {
        Self::new(self.orders)
    }

    fn join(&mut self, other: Self) {
        self.seen.extend(other.seen);
    }

    fn state(&mut self, world: &World, state: &State) {
        self.candidates.clear();
        world.candidates(state, &mut self.candidates);
        for action in &self.candidates {
            let response = |order| world.first_refusal(state, action, order);
            let Some(kafkas) = response(&Precedence::KAFKA) else {
                continue;
            };
            let others = self.orders.iter();
            let others = others.filter(|order| response(order) != Some(kafkas));
            self.seen.extend(others);
        }
    }
}

/// Searches a world, without checking properties, for guard orders that change some response relative to Kafka's order.
#[inline(never)]
pub fn contested(
    world: &World,
    orders: &[Precedence],
    options: &Options,
) -> (Found, HashSet<Precedence>) {
    let (found, contested) =
        run_bfs_observed(world, &Checks::none(), options, Contested::new(orders));
    (found, contested.seen)
}
