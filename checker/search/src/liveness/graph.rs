//! The whole graph: states, steps, and the classes of each step.

use stateright::Model;

use super::Liveness;
use crate::checks::step_into;
use crate::fingerprint::{Digest, Fingerprint, FingerprintMap};
use crate::limits::Limits;
use crate::model::SearchModel;
use crate::options::{Options, Progress};
use crate::outcome::Reason;

/// The states by number. They are boxed, so that the list does not copy them when it grows.
pub(super) type States<M> = Vec<Box<<M as Model>::State>>;

/// A step to another state, or to the same.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) to: u32,
    /// The position of the action in the list that the model gives.
    pub(super) action: u16,
    /// The fairness classes of the action; none for a step to the same state.
    pub(super) classes: u64,
}

/// The explored graph. States are numbered in breadth-first order.
#[derive(Default)]
pub(super) struct Graph {
    numbers: FingerprintMap<u32>,
    /// The position among the model's initial states, for each state that is one: the first states.
    pub(super) roots: Vec<u32>,
    /// Where the edges of each state begin; one more entry than states that were expanded.
    starts: Vec<usize>,
    edges: Vec<Edge>,
    /// Fairness classes enabled in each expanded state.
    enabled: Vec<u64>,
    pub(super) incomplete: Option<Reason>,
    pub(super) digest: Digest,
    /// Levels; the initial states are level 1.
    pub(super) depth: u32,
}

impl Graph {
    pub(super) fn len(&self) -> usize {
        self.numbers.len()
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
        match (self.starts.get(state), self.starts.get(state + 1)) {
            (Some(from), Some(to)) => &self.edges[*from..*to],
            _ => &[],
        }
    }

    /// The classes enabled in an expanded state.
    pub(super) fn enabled(&self, state: u32) -> u64 {
        self.enabled[state as usize]
    }

    /// Visits the reachable states, within the bounds, and returns them too.
    pub(super) fn explore<M: SearchModel>(
        model: &M,
        liveness: &Liveness<M>,
        options: &Options,
        limits: &mut Limits<'_>,
    ) -> (Self, States<M>) {
        let mut graph = Self {
            starts: vec![0],
            ..Self::default()
        };
        let mut states = Vec::new();
        for (position, state) in (0..).zip(model.init_states()) {
            if !model.within_boundary(&state) {
                graph.incomplete = Some(Reason::Boundary);
            } else if graph.number(Fingerprint::of(&state)).1 {
                graph.roots.push(position);
                states.push(Box::new(state));
            }
        }
        let Some(mut next) = states.first().cloned() else {
            return (graph, states);
        };
        graph.depth = u32::from(!graph.roots.is_empty());
        let mut level_end = graph.len();
        while graph.expanded() < graph.len() {
            if graph.expanded() == level_end {
                graph.depth += 1;
                level_end = graph.len();
            }
            if let Some(reason) = graph.bound(options, limits, size_of::<M::State>()) {
                graph.incomplete = Some(reason);
                break;
            }
            graph.expand(model, liveness, &mut states, &mut next);
        }
        (graph, states)
    }

    /// The number of a state, and whether it is new.
    fn number(&mut self, fingerprint: Fingerprint) -> (u32, bool) {
        // Fits: `bound` stops before numbers run out.
        let next = self.len() as u32;
        let number = *self.numbers.entry(fingerprint.bits()).or_insert(next);
        if number == next {
            self.digest.add(fingerprint);
        }
        (number, number == next)
    }

    /// Takes every step of the first unexpanded state. Each successor overwrites `next`.
    fn expand<M: SearchModel>(
        &mut self,
        model: &M,
        liveness: &Liveness<M>,
        states: &mut States<M>,
        next: &mut M::State,
    ) {
        let from = self.expanded();
        let mut actions = Vec::new();
        model.actions(&states[from], &mut actions);
        if actions.len() > usize::from(u16::MAX) + 1 {
            self.incomplete = Some(Reason::TooManyActions);
        }
        let mut enabled = 0;
        for (position, action) in (0..=u16::MAX).zip(actions) {
            let state = &*states[from];
            if !step_into(liveness.step.as_ref(), model, state, action.clone(), next) {
                continue;
            }
            if !model.within_boundary(next) {
                enabled |= liveness.classes_of(model, state, &action);
                self.incomplete = Some(Reason::Boundary);
                continue;
            }
            let (to, is_new) = self.number(Fingerprint::of(next));
            let classes = match to as usize == from {
                true => 0,
                false => liveness.classes_of(model, state, &action),
            };
            enabled |= classes;
            if is_new {
                states.push(Box::new(next.clone()));
            }
            self.edges.push(Edge {
                to,
                action: position,
                classes,
            });
        }
        self.enabled.push(enabled);
        self.starts.push(self.edges.len());
    }

    fn bound(
        &self,
        options: &Options,
        limits: &mut Limits<'_>,
        state_bytes: usize,
    ) -> Option<Reason> {
        if options.max_depth.is_some_and(|max| self.depth >= max) {
            return Some(Reason::MaxDepth);
        }
        if self.len() > (u32::MAX - u32::from(u16::MAX) - 1) as usize {
            return Some(Reason::TooManyStates);
        }
        // Reading the clock for each state would be slow.
        if !self.expanded().is_multiple_of(1024) {
            return None;
        }
        let progress = Progress {
            depth: self.depth,
            distinct: self.len() as u64,
            generated: self.edge_count() as u64,
            frontier: (self.len() - self.expanded()) as u64,
            elapsed: limits.elapsed(),
            memory: (size_of_val(&self.edges[..]) + self.len() * state_bytes) as u64,
        };
        limits.check(&progress, false)
    }
}
