//! The abstract states and transitions seen so far.
//!
//! Many transitions of the model have the same image, and each image is evaluated once. An abstract state keeps the history of
//! the first path to it. Any other would do, because history influences no guard.

use super::execution::{self, Execution, Mismatch};
use super::mapping::Mapping;
use super::witness::{self, Step};
use crate::assumptions;
use crate::logic::{Fact, Structure};
use crate::protocol::Protocol;
use fencepost_search::Fingerprint;
use fencepost_spec::system::{Action, Actors};
use std::collections::{BTreeSet, HashMap, HashSet};

/// The index of an abstract state.
pub(super) type ImageId = u32;

pub(super) struct Simulation<'a> {
    protocol: &'a Protocol,
    mapping: Mapping<'a>,
    /// Each abstract state, without and with its history.
    images: Vec<(Vec<Fact>, Structure)>,
    ids: HashMap<Fingerprint, ImageId>,
    followed: HashSet<Fingerprint>,
    /// The indices of the actions taken.
    pub(super) taken: BTreeSet<usize>,
    facts: Vec<Fact>,
    steps: Vec<Step>,
}

impl<'a> Simulation<'a> {
    /// Starts with image 0. A seeded state is not the abstract initial state, so it must satisfy the whole invariant.
    pub(super) fn new(
        protocol: &'a Protocol,
        mapping: Mapping<'a>,
        initial: &Actors,
    ) -> Result<Self, Mismatch> {
        let mut facts = Vec::new();
        mapping.map(initial, &mut facts);
        let state = execution::initial(&facts);
        let violated = state.first_false(&protocol.theorems);
        if let Some(formula) = violated.or_else(|| state.first_false(&protocol.lemmas)) {
            return Err(formula.into());
        }
        Ok(Self {
            protocol,
            mapping,
            ids: HashMap::from([(Fingerprint::of(&facts), 0)]),
            images: vec![(facts, state)],
            followed: HashSet::new(),
            taken: BTreeSet::new(),
            facts: Vec::new(),
            steps: Vec::new(),
        })
    }

    pub(super) fn states(&self) -> impl ExactSizeIterator<Item = &Structure> {
        self.images.iter().map(|(_, state)| state)
    }

    /// Whether the abstract protocol cannot follow only because `action` violates an assumption that the model does not enforce.
    pub(super) fn is_assumed_away(&self, action: &Action, mismatch: &Mismatch) -> bool {
        let Mismatch::Guard { guard, .. } = mismatch else {
            return false;
        };
        let ordering = assumptions::ordering(&self.mapping.world.rules);
        self.protocol.assumes(ordering, guard)
            || self.protocol.assumes(assumptions::timing(action), guard)
    }

    /// Follows a transition from a state with image `from`, and returns the image of `after`. The caller passes it as
    /// `known` if it has seen that state.
    pub(super) fn follow(
        &mut self,
        (before, from): (&Actors, ImageId),
        (after, known): (&Actors, Option<ImageId>),
    ) -> Result<ImageId, Mismatch> {
        witness::appends(&self.mapping, before, after, &mut self.steps);
        let known = known.or_else(|| {
            self.mapping.map(after, &mut self.facts);
            if self.facts == self.images[from as usize].0 {
                return Some(from);
            }
            self.ids.get(&Fingerprint::of(&self.facts)).copied()
        });
        let to = known.unwrap_or(self.images.len() as ImageId);
        let stutters = to == from && self.steps.is_empty();
        if stutters {
            return Ok(to);
        }
        let transition = Fingerprint::of(&(from, &self.steps, to));
        if self.followed.contains(&transition) {
            return Ok(to);
        }
        let mut execution = Execution {
            protocol: self.protocol,
            state: self.images[from as usize].1.clone(),
            taken: Vec::new(),
        };
        let target = known.map_or(&self.facts, |it| &self.images[it as usize].0);
        execution.follow(&self.steps, target)?;
        self.followed.insert(transition);
        self.taken.extend(&execution.taken);
        if known.is_none() {
            execution.check_theorems()?;
            self.ids.insert(Fingerprint::of(&self.facts), to);
            self.images.push((self.facts.clone(), execution.state));
        }
        Ok(to)
    }
}
