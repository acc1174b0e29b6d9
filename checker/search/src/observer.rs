//! Callbacks for every state and transition of a run.

use stateright::Model;

/// Observes every state and edge of a run, for coverage or conformance. `()` is a zero-cost no-op observer.
///
/// Each thread has its own observer, created with [`fork`](Observer::fork) and merged with [`join`](Observer::join), so nothing
/// is shared. With one thread, calls are made in search order. With several, the distribution and order of calls are
/// nondeterministic, so the merged result should not depend on them.
pub trait Observer<M: Model>: Send + Sized {
    /// If false, the search skips all bookkeeping for the observer.
    const ACTIVE: bool = true;

    /// Creates an empty observer for another thread.
    fn fork(&self) -> Self;

    /// Merges another thread's observer.
    fn join(&mut self, other: Self);

    /// Called when a state is first visited, after the edge that led to it.
    fn state(&mut self, _model: &M, _state: &M::State) {}

    /// Called once for each enabled action of each visited state, including self-loops and duplicates. `is_new` is true if the
    /// step was the first to reach `to`.
    fn edge(
        &mut self,
        _model: &M,
        _from: &M::State,
        _action: &M::Action,
        _to: &M::State,
        _is_new: bool,
    ) {
    }

    /// Called for a visited state that has no successor.
    fn terminal(&mut self, _model: &M, _state: &M::State) {}
}

impl<M: Model> Observer<M> for () {
    const ACTIVE: bool = false;

    fn fork(&self) -> Self {}

    fn join(&mut self, (): Self) {}
}
