//! Evaluates a scenario's invariants. Both engines call these functions, on the compact form of a state.

use super::{actors, responses};
use crate::condition::{Context, Coverage, Fact, Note, Reason, Recorder, Truth};
use crate::protocol::message::Message;
use crate::protocol::property_id::Id;
use crate::scenario::Invariant;
use crate::system::{Action, State, System};
use std::cell::Cell;

impl System {
    /// The invariants that are false in a state, as a mask. Those that read values before the step are not among them:
    /// the step has recorded their violation.
    pub fn violated_invariants(&self, state: &State) -> u32 {
        let invariants = self.scenario.invariants.iter();
        let of_states = invariants.filter(|it| !it.is_of_steps());
        let violated = of_states.filter(|it| self.is_false(it, state, state));
        violated.map(|it| it.id().bit()).sum()
    }

    /// Updates the history in `after`, and records the invariants of steps that are false there. `step` is the action with the messages that
    /// it sent, or `None` in the initial state.
    #[inline(never)]
    pub(crate) fn monitor_invariants(
        &self,
        before: &State,
        step: Option<(&Action, &[Message])>,
        after: &mut State,
    ) {
        let happens = |fact| match (fact, step) {
            (_, None) => false,
            (Fact::Response(who, request, error), Some((_, sent))) => sent
                .iter()
                .any(|it| responses::matches(self, before, it, (who, request, error))),
            (Fact::Happened(word), Some((action, _))) if actors::has_word(action, word) => true,
            (_, Some((action, _))) => actors::happens(self, fact, before, action),
        };
        for invariant in &self.scenario.invariants {
            let (own, _) = self.in_context(invariant, before, after, |context| {
                invariant.compiled().history(context, Some(&happens))
            });
            after.ghost_history.0 |= own.unbounded_shl(invariant.first_bit());
            if invariant.is_of_steps() && self.is_false(invariant, before, after) {
                after.ghost_violated |= invariant.id().bit();
            }
        }
    }

    /// The values that make an invariant false after a step.
    pub fn reasons(&self, invariant: &Invariant, before: &State, after: &State) -> Vec<Reason> {
        let condition = &invariant.compiled().at_end;
        let (reasons, _) = self.in_context(invariant, before, after, |it| it.reasons(condition));
        reasons
    }

    /// How far each invariant has been checked in the states and steps that this system and its clones have evaluated.
    pub fn coverage(&self) -> Vec<Coverage> {
        self.recorders.iter().map(Recorder::coverage).collect()
    }

    /// `None` if the scenario was replaced after the system was built.
    fn recorder(&self, invariant: &Invariant) -> Option<&Recorder> {
        self.recorders
            .get(invariant.id() as usize - Id::I1 as usize)
    }

    fn is_false(&self, invariant: &Invariant, before: &State, after: &State) -> bool {
        let condition = &invariant.compiled().at_end;
        let (truth, unmet) = self.in_context(invariant, before, after, |it| it.truth(condition));
        if truth == Truth::Unknown
            && let Some(recorder) = self.recorder(invariant)
        {
            recorder.skipped(unmet);
        }
        truth == Truth::False
    }

    /// Evaluates something after a step, and records what that meets. Also returns the requirements that it found unmet, as a mask.
    fn in_context<T>(
        &self,
        invariant: &Invariant,
        before: &State,
        after: &State,
        evaluate: impl FnOnce(Context<'_>) -> T,
    ) -> (T, u64) {
        let now = |object, field: &_| self.read(after, object, field);
        let earlier = |object, field: &_| self.read(before, object, field);
        let is = |fact| actors::holds_in(self, fact, after);
        let unmet = Cell::new(0);
        let observer = |note: Note<'_>| {
            if let Some(recorder) = self.recorder(invariant) {
                unmet.set(unmet.get() | recorder.note(note));
            }
        };
        let history = after.ghost_history.0.unbounded_shr(invariant.first_bit());
        let context = Context::new(&now, &is, history);
        let result = evaluate(context.after(&earlier).of_invariant(&observer));
        (result, unmet.get())
    }
}
