//! Builds the graph breadth first. It keeps only the states that it has yet to expand.

use std::collections::VecDeque;

use super::Liveness;
use super::graph::{Edge, Graph, Label};
use crate::checks::step_into;
use crate::fingerprint::{Digest, Fingerprint, FingerprintMap};
use crate::limits::Limits;
use crate::model::SearchModel;
use crate::options::{Options, Progress};
use crate::outcome::Reason;

/// A graph under construction.
pub(super) struct Exploration<'a, M: SearchModel> {
    model: &'a M,
    liveness: &'a Liveness<M>,
    numbers: FingerprintMap<u32>,
    /// Boxed, so that the queue does not copy them when it grows.
    frontier: VecDeque<Box<M::State>>,
    /// The number of the first state of the next level.
    level_end: usize,
    pub(super) graph: Graph,
    /// For each property, the label of each state.
    pub(super) labels: Vec<Vec<Label>>,
    pub(super) incomplete: Option<Reason>,
    pub(super) digest: Digest,
    /// Levels; the initial states are level 1.
    pub(super) depth: u32,
}

impl<'a, M: SearchModel> Exploration<'a, M> {
    /// Visits the initial states.
    pub(super) fn start(model: &'a M, liveness: &'a Liveness<M>) -> Self {
        let mut exploration = Self {
            model,
            liveness,
            numbers: FingerprintMap::default(),
            frontier: VecDeque::new(),
            level_end: 0,
            graph: Graph::default(),
            labels: vec![Vec::new(); liveness.properties.len()],
            incomplete: None,
            digest: Digest::default(),
            depth: 0,
        };
        for (position, state) in (0..).zip(model.init_states()) {
            if !model.within_boundary(&state) {
                exploration.incomplete = Some(Reason::Boundary);
            } else if exploration.visit(&state) as usize == exploration.graph.roots.len() {
                exploration.graph.roots.push(position);
            }
        }
        exploration
    }

    /// Expands states until `size` are expanded. Returns whether the graph can grow further.
    pub(super) fn grow_to(
        &mut self,
        size: usize,
        options: &Options,
        limits: &mut Limits<'_>,
    ) -> bool {
        let Some(mut next) = self.frontier.front().cloned() else {
            return false;
        };
        while let Some(state) = self.frontier.pop_front() {
            if self.graph.expanded() == self.level_end {
                self.depth += 1;
                self.level_end = self.graph.len();
            }
            if let Some(reason) = self.bound(options, limits) {
                self.incomplete = Some(reason);
                return false;
            }
            self.expand(&state, &mut next);
            if self.graph.expanded() == size {
                break;
            }
        }
        !self.frontier.is_empty()
    }

    /// The number of a state. A new one is labelled, and joins the frontier.
    fn visit(&mut self, state: &M::State) -> u32 {
        let fingerprint = Fingerprint::of(state);
        // Fits: `bound` stops before numbers run out.
        let new = self.graph.len() as u32;
        let number = *self.numbers.entry(fingerprint.bits()).or_insert(new);
        if number == new {
            self.graph.add_state();
            self.digest.add(fingerprint);
            self.frontier.push_back(Box::new(state.clone()));
            for (labels, (_, goal)) in self.labels.iter_mut().zip(&self.liveness.properties) {
                labels.push(goal.label(self.model, state));
            }
        }
        number
    }

    /// Takes every step of the first unexpanded state. Each successor overwrites `next`.
    fn expand(&mut self, state: &M::State, next: &mut M::State) {
        let (model, liveness) = (self.model, self.liveness);
        let from = self.graph.expanded();
        let mut actions = Vec::new();
        model.actions(state, &mut actions);
        if actions.len() > usize::from(u16::MAX) + 1 {
            self.incomplete = Some(Reason::TooManyActions);
        }
        let mut enabled = 0;
        for (position, action) in (0..=u16::MAX).zip(actions) {
            if !step_into(liveness.step.as_ref(), model, state, action.clone(), next) {
                continue;
            }
            if !model.within_boundary(next) {
                enabled |= liveness.classes_of(model, state, &action);
                self.incomplete = Some(Reason::Boundary);
                continue;
            }
            let to = self.visit(next);
            let classes = match to as usize == from {
                true => 0,
                false => liveness.classes_of(model, state, &action),
            };
            enabled |= classes;
            self.graph.add_edge(Edge {
                to,
                action: position,
                classes,
            });
        }
        self.graph.finish_state(enabled);
    }

    fn bound(&self, options: &Options, limits: &mut Limits<'_>) -> Option<Reason> {
        let graph = &self.graph;
        if options.max_depth.is_some_and(|max| self.depth >= max) {
            return Some(Reason::MaxDepth);
        }
        if graph.len() > (u32::MAX - u32::from(u16::MAX) - 1) as usize {
            return Some(Reason::TooManyStates);
        }
        // Reading the clock for each state would be slow.
        if !graph.expanded().is_multiple_of(1024) {
            return None;
        }
        let frontier = graph.len() - graph.expanded();
        let memory = graph.edge_count() * size_of::<Edge>() + frontier * size_of::<M::State>();
        let progress = Progress {
            depth: self.depth,
            distinct: graph.len() as u64,
            generated: graph.edge_count() as u64,
            frontier: frontier as u64,
            elapsed: limits.elapsed(),
            memory: memory as u64,
        };
        limits.check(&progress, false)
    }
}
