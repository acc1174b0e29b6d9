//! Symmetry reduction: states that differ only by a permutation of identities are visited once.

use crate::exit::Failure;
use fencepost_runs::protocol::Instrumented;
use fencepost_search::Checks;
use fencepost_spec::system::symmetry::Renaming;
use fencepost_spec::system::{State, System};
use serde::Serialize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The symmetries of a world, and a count of the states that they have saved.
pub(super) struct Orbits {
    symmetries: Arc<Vec<Renaming>>,
    /// The number of states that the visited states represent.
    stood_for: Arc<AtomicU64>,
}

/// The effect of symmetry reduction on a run.
#[derive(Clone, Debug, Serialize)]
pub struct Symmetry {
    /// The permutations under which the scenario is invariant; empty if every participant has a distinct role.
    pub renamings: Vec<String>,
    /// The reduction factor: total states per visited state. `None` if the run cannot determine it.
    pub factor: Option<f64>,
}

impl Orbits {
    /// The symmetries of a world.
    pub(super) fn of(world: &System) -> Self {
        Self {
            symmetries: Arc::new(world.symmetries()),
            stood_for: Arc::default(),
        }
    }

    /// Whether the world has a symmetry.
    pub(super) fn has_any(&self) -> bool {
        !self.symmetries.is_empty()
    }

    /// Makes the checks operate on canonical states. Without symmetries they are unchanged, with no overhead.
    ///
    /// # Errors
    /// [`Failure::Internal`], which is not expected to occur.
    pub(super) fn reduce(
        &self,
        checks: Checks<Instrumented>,
    ) -> Result<Checks<Instrumented>, Failure> {
        if self.symmetries.is_empty() {
            return Ok(checks);
        }
        let symmetries = Arc::clone(&self.symmetries);
        let checks = checks.symmetry(move |_, state| State::canonical(state, &symmetries).0);
        let (symmetries, stood_for) = (Arc::clone(&self.symmetries), Arc::clone(&self.stood_for));
        // Witnesses are evaluated once per visited state, so a witness that never holds serves as a counter.
        let count = move |_: &Instrumented, state: &_| {
            let size = State::canonical(state, &symmetries).1;
            stood_for.fetch_add(size as u64, Ordering::Relaxed);
            0
        };
        let none: [&str; 0] = [];
        checks.witnesses(none, count).map_err(Failure::internal)
    }

    /// Reports the reduction for a run that visited `distinct` states. The factor requires that each was visited once.
    pub(super) fn report(&self, distinct: u64, each_once: bool) -> Symmetry {
        let stood_for = self.stood_for.load(Ordering::Relaxed);
        let factor = if self.symmetries.is_empty() {
            Some(1.0)
        } else {
            each_once.then_some(stood_for as f64 / distinct.max(1) as f64)
        };
        Symmetry {
            renamings: self.symmetries.iter().map(Renaming::description).collect(),
            factor,
        }
    }
}
