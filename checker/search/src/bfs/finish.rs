//! From a finished search to its outcome.

use super::hits::Totals;
use super::{Search, Task};
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::{Hit, HitPlace, Outcome, Reason, collision_probability};
use crate::path_hits::Hits;
use crate::trace::Trace;
use stateright::Model;

type TraceOf<M> = Trace<<M as Model>::State, <M as Model>::Action>;

impl<M: SearchModel, O: Observer<M>> Search<'_, M, O> {
    pub(super) fn finish(mut self, stopped: Option<Reason>) -> (Outcome<M::State, M::Action>, O) {
        if !self.next.is_empty() {
            // The run stopped within a level, so the partial next level counts as a level.
            self.levels.push(self.next.len() as u64);
        }
        let seconds = self.limits.elapsed().as_secs_f64();
        let totals = self.totals();
        let Task { model, checks } = self.task;
        let (properties, witnesses) = (checks.property_names(), checks.witness_names());
        let violated = |state: &M::State, place| match place {
            HitPlace::State => checks.violated(model, state),
            HitPlace::Terminal if model.next_states(state).is_empty() => {
                checks.terminal(model, state)
            }
            HitPlace::Terminal => 0,
        };
        let violations = self.replay(&totals.violated.list(), properties, &violated);
        let reached = |state: &M::State, _| checks.reached(model, state);
        let witnesses = self.replay(&totals.reached.list(), witnesses, &reached);
        let by_action = totals.by_action.all(&|state| self.last_action_kind(state));
        let by_action = self.replay(&by_action, properties, &|_, _| u64::MAX);
        let reproducible = violations.is_some() && witnesses.is_some() && by_action.is_some();
        let distinct = self.links.len();
        let outcome = Outcome {
            distinct,
            generated: totals.generated,
            depth: self.levels.len() as u32,
            digest: self.visited.digest(),
            terminal: totals.terminal,
            deadlocks: totals.deadlocks,
            outside_boundary: totals.outside_boundary,
            seconds,
            peak_frontier: self.peak_frontier,
            bytes_per_state: self.memory() as f64 / distinct.max(1) as f64,
            collision_probability: collision_probability(distinct),
            incomplete: (!reproducible)
                .then_some(Reason::NotReproducible)
                .or(stopped)
                .or(totals.too_many_actions.then_some(Reason::TooManyActions))
                .or((totals.outside_boundary > 0).then_some(Reason::Boundary)),
            violations: violations.unwrap_or_default(),
            ways: by_action.unwrap_or_default(),
            witnesses: witnesses.unwrap_or_default(),
            levels: self.levels,
        };
        let mut observers = self.workers.into_iter().map(|worker| worker.observer);
        let mut observer = observers.next().expect("a search has a worker");
        observers.for_each(|other| observer.join(other));
        (outcome, observer)
    }

    pub(super) fn totals(&self) -> Totals {
        let mut totals = Totals::new();
        for worker in &self.workers {
            totals.merge(&worker.totals);
        }
        totals
    }

    /// The trace to a state, and the position of its last action; `None` if the model does not replay it.
    fn trace_to(&self, state: u64) -> Option<(TraceOf<M>, Option<u16>)> {
        let (initial, actions) = self.links.path(state);
        let positions = actions.iter().copied().map(usize::from);
        let trace = Trace::from_positions(self.task.model, initial as usize, positions).ok()?;
        Some((trace, actions.last().copied()))
    }

    /// The kind of the action that first reached a state.
    fn last_action_kind(&self, state: u64) -> Option<u16> {
        let Task { model, checks } = self.task;
        let (trace, last) = self.trace_to(state)?;
        let before = trace.states.len().checked_sub(2)?;
        checks.action_kind(model, &trace.states[before], last?)
    }

    /// The hits with their traces; `None` when a trace does not lead where it led during the search.
    fn replay(
        &self,
        hits: &[(u32, u64, HitPlace)],
        names: &[String],
        bits_of: &dyn Fn(&M::State, HitPlace) -> u64,
    ) -> Option<Hits<M>> {
        let mut replayed = Vec::new();
        for &(bit, state, place) in hits {
            let (trace, _) = self.trace_to(state)?;
            if bits_of(trace.last()?, place) >> bit & 1 == 0 {
                return None;
            }
            replayed.push(Hit {
                bit,
                name: names[bit as usize].clone(),
                place,
                trace,
            });
        }
        Some(replayed)
    }
}
