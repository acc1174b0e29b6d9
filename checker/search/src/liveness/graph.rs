//! The graph of numbered states: their steps, and the classes of each step.

/// A step to another state, or to the same.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) to: u32,
    /// The position of the action in the list that the model gives.
    pub(super) action: u16,
    /// The fairness classes of the action; none for a step to the same state.
    pub(super) classes: u64,
}

/// What the predicates of one property say of a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Label {
    /// The wanted predicate holds.
    Good,
    /// It does not.
    Bad,
    /// It does not, and the first predicate of [`Goal::LeadsTo`](super::Goal::LeadsTo) does.
    Triggered,
}

/// States are numbered, and expanded, in breadth-first order.
#[derive(Default)]
pub(super) struct Graph {
    len: usize,
    /// The position among the model's initial states, for each state that is one: the first states.
    pub(super) roots: Vec<u32>,
    /// Where the edges of each expanded state end.
    ends: Vec<usize>,
    edges: Vec<Edge>,
    /// Fairness classes enabled in each expanded state.
    enabled: Vec<u64>,
}

impl Graph {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn edge_count(&self) -> usize {
        self.edges.len()
    }

    /// States beyond this number were not expanded, so their successors are unknown.
    pub(super) fn expanded(&self) -> usize {
        self.enabled.len()
    }

    pub(super) fn edges(&self, state: u32) -> &[Edge] {
        let state = state as usize;
        let Some(&end) = self.ends.get(state) else {
            return &[];
        };
        let start = if state == 0 { 0 } else { self.ends[state - 1] };
        &self.edges[start..end]
    }

    /// The classes enabled in an expanded state.
    pub(super) fn enabled(&self, state: u32) -> u64 {
        self.enabled[state as usize]
    }

    pub(super) fn add_state(&mut self) {
        self.len += 1;
    }

    /// Adds a step of the first unexpanded state.
    pub(super) fn add_edge(&mut self, edge: Edge) {
        self.edges.push(edge);
    }

    /// Marks the first unexpanded state as expanded.
    pub(super) fn finish_state(&mut self, enabled: u64) {
        self.enabled.push(enabled);
        self.ends.push(self.edges.len());
    }
}
