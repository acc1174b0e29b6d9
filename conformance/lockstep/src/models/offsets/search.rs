//! The search that the small models share.

use crate::report::run::Properties;
use crate::{Divergence, Mismatch, PropertyVerdicts, Run};
use fencepost_search::Fingerprint;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use stateright::Model;
use std::collections::{HashMap, HashSet, VecDeque};
use std::fmt::Display;
use std::hash::Hash;
use std::time::Instant;

/// The production side of a model's state.
pub(super) trait Production<M: Model>: Clone {
    fn new(initial: &M::State) -> Self;

    /// Paths that reach a model state with the same fingerprint are continued only once.
    fn fingerprint(&self) -> Fingerprint;

    /// The properties that a model state violates.
    fn violated(model: &M, state: &M::State) -> u32;

    /// Takes the model's step, and compares the response.
    fn take(&mut self, model: &M, step: (&M::State, M::Action, &M::State)) -> Result<(), Mismatch>;

    /// Compares the states.
    fn compare(&self, model: &M, state: &M::State) -> Result<(), Mismatch>;

    /// The part of a model state that [`Self::probe`] reads, if there is a probe.
    fn probe_key(_: &M::State) -> Option<Fingerprint> {
        None
    }

    /// Compares the responses to requests that the model's clients do not send.
    fn probe(&self, _: &M, _: &M::State) -> Result<(), Mismatch> {
        Ok(())
    }
}

/// Runs a model in lockstep with `P`. The trace of a divergence lists the model's actions.
pub(super) fn run<M, P>(model: &M, scenario: &str, rules: RuleSet, known: &[Id]) -> Run
where
    M: Model<State: Hash, Action: Copy + Display>,
    P: Production<M>,
{
    let began = Instant::now();
    let mut search = Search::default();
    let divergence = search.explore::<M, P>(model);
    let complete = divergence.is_none();
    let coordinators: HashSet<_> = search.seen.values().flatten().collect();
    Run {
        scenario: scenario.to_owned(),
        rules: rules.name().to_owned(),
        model_states: search.seen.len() as u64,
        edges: search.verdicts.steps,
        refused_actions: 0,
        impl_states: coordinators.len() as u64,
        hidden_states: search
            .seen
            .values()
            .filter(|variants| variants.len() > 1)
            .count() as u64,
        hidden_reasons: Vec::new(),
        complete,
        properties: Properties::new(&search.verdicts, known, complete),
        invariants: Vec::new(),
        crash_points: Vec::new(),
        exclusions: Vec::new(),
        seconds: began.elapsed().as_secs_f64(),
        divergence,
    }
}

/// Compares the steps of one path. It omits the probes, which would show a deliberate difference before the path does.
pub(super) fn follow<M, P>(model: &M, path: &[M::Action]) -> Option<Divergence>
where
    M: Model<Action: Copy + Display>,
    P: Production<M>,
{
    let mut state = model.init_states().remove(0);
    let mut production = P::new(&state);
    for (at, action) in path.iter().enumerate() {
        let next = model
            .next_state(&state, *action)
            .expect("an enabled action");
        let taken = production.take(model, (&state, *action, &next));
        if let Err(mismatch) = taken.and_then(|()| production.compare(model, &next)) {
            return Some(Divergence::after(&path[..=at], &mismatch));
        }
        state = next;
    }
    None
}

#[derive(Default)]
struct Search {
    /// The coordinator states reached with each model state, by fingerprint.
    seen: HashMap<u128, HashSet<u128>>,
    probed: HashSet<(u128, u128)>,
    verdicts: PropertyVerdicts,
}

impl Search {
    /// Breadth first, so that a divergence has a shortest trace.
    fn explore<M, P>(&mut self, model: &M) -> Option<Divergence>
    where
        M: Model<State: Hash, Action: Copy + Display>,
        P: Production<M>,
    {
        let initial = model.init_states().into_iter();
        let mut queue =
            VecDeque::from_iter(initial.map(|state| (P::new(&state), state, Vec::new())));
        while let Some((production, state, path)) = queue.pop_front() {
            // Every edge is compared, also one that leads to a known state.
            if let Err(mismatch) = production.compare(model, &state) {
                return Some(Divergence::after(&path, &mismatch));
            }
            let fingerprint = production.fingerprint().bits();
            let seen = self.seen.entry(Fingerprint::of(&state).bits()).or_default();
            if !seen.insert(fingerprint) {
                continue;
            }
            if P::probe_key(&state).is_some_and(|key| self.probed.insert((key.bits(), fingerprint)))
                && let Err(mismatch) = production.probe(model, &state)
            {
                return Some(Divergence::after(&path, &mismatch));
            }
            let steps = model.next_steps(&state);
            self.verdicts.states += 1;
            self.verdicts.terminal_states += u64::from(steps.is_empty());
            // The responses and offsets that the properties read were found equal on both sides.
            self.verdicts.model |= P::violated(model, &state);
            self.verdicts.production = self.verdicts.model;
            for (action, next) in steps {
                self.verdicts.steps += 1;
                let mut production = production.clone();
                let path = [&path[..], &[action]].concat();
                if let Err(mismatch) = production.take(model, (&state, action, &next)) {
                    return Some(Divergence::after(&path, &mismatch));
                }
                queue.push_back((production, next, path));
            }
        }
        None
    }
}
