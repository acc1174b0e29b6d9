//! Evaluates a scenario's invariants. Both engines call these functions, on the compact form of a state.

use super::Invariant;
use crate::condition::{Context, Fact, Note, Reason, Truth, actors, responses};
use crate::protocol::message::Message;
use crate::system::{Action, State, System};
use crate::view::View;
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::hash::{Hash, Hasher};

/// What the invariants remember of the path to a state: a bit for each `ever`, `always` and fact about an earlier step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GhostHistory(u64);

impl GhostHistory {
    pub(super) const BITS: usize = u64::BITS as usize;

    /// The history with an invariant's own bits lowest.
    fn of(self, invariant: &Invariant) -> u64 {
        self.0.unbounded_shr(invariant.0.first_bit as u32)
    }
}

/// An empty history adds nothing to a hash, so the digests of scenarios without invariants, which checkpoints store, do not depend on it.
impl Hash for GhostHistory {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        if self.0 != 0 {
            self.0.hash(hasher);
        }
    }
}

impl System {
    /// Whether the scenario has invariants of its own.
    #[inline]
    pub fn has_invariants(&self) -> bool {
        !self.scenario.invariants.is_empty()
    }

    /// The invariants that are false in a state, as a mask. Those that read values before the step are not among them:
    /// the step has recorded their violation.
    pub fn violated_invariants(&self, state: &State) -> u32 {
        let invariants = self.scenario.invariants.iter();
        let of_states = invariants.filter(|it| !it.0.is_of_steps);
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
            let definition = &invariant.0;
            let (own, _) = self.in_context(invariant, before, after, |context| {
                definition.compiled.history(context, Some(&happens))
            });
            after.ghost_history.0 |= own.unbounded_shl(definition.first_bit as u32);
            if definition.is_of_steps && self.is_false(invariant, before, after) {
                after.ghost_violated |= definition.id.bit();
            }
        }
    }

    /// The values that make an invariant false after a step.
    pub fn reasons(&self, invariant: &Invariant, before: &State, after: &State) -> Vec<Reason> {
        let condition = &invariant.0.compiled.at_end;
        let (reasons, _) = self.in_context(invariant, before, after, |it| it.reasons(condition));
        reasons
    }

    fn is_false(&self, invariant: &Invariant, before: &State, after: &State) -> bool {
        let condition = &invariant.0.compiled.at_end;
        let (truth, unmet) = self.in_context(invariant, before, after, |it| it.truth(condition));
        if truth == Truth::Unknown {
            self.recorder.skipped(invariant, unmet);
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
        let now = |object, field: &_| View::new(self, after).read(object, field);
        let earlier = |object, field: &_| View::new(self, before).read(object, field);
        let is = |fact| actors::holds_in(self, fact, after);
        let unmet = Cell::new(0);
        let observer = |note: Note<'_>| unmet.update(|it| it | self.recorder.note(invariant, note));
        let context = Context::new(&now, &is, after.ghost_history.of(invariant));
        let result = evaluate(context.after(&earlier).of_invariant(&observer));
        (result, unmet.get())
    }
}
