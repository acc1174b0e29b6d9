//! What a model must provide for conditions to be evaluated on it.

use super::condition::{Fact, Txn};
use super::term::Term;
use fencepost_spec::coverage::Cell;
use stateright::Model;

/// A model on which conditions can be evaluated.
pub trait Observable: Model<State: Clone> + Clone {
    /// The words that identify its own steps in a trace, for `WORD happened`.
    #[doc(hidden)]
    const WORDS: &'static [&'static str] = &[];

    /// Whether a step has one of those words.
    #[doc(hidden)]
    fn has_word(_action: &Self::Action, _word: &str) -> bool {
        false
    }

    /// Whether the model has everything that `fact` refers to. Only such facts are evaluated.
    fn observes(&self, fact: Fact) -> bool;

    /// The transactions that `it` ranges over.
    fn transactions(&self) -> Vec<Txn>;

    /// Evaluates a fact about a state.
    fn holds_in(&self, fact: Fact, state: &Self::State) -> bool;

    /// Evaluates a term; `None` where it is undefined, which makes a comparison false.
    fn value_in(&self, _term: Term, _state: &Self::State) -> Option<i32> {
        None
    }

    /// Whether a step can make `fact` true for the rest of the run. Only such facts are evaluated on steps.
    fn is_event(&self, fact: Fact) -> bool {
        matches!(fact, Fact::Response(..) | Fact::Happened(_))
    }

    /// Evaluates a fact about a step.
    fn happens(&self, fact: Fact, from: &Self::State, action: &Self::Action) -> bool;

    /// Overwrites `to` with the successor and sets `cell` if the step took one. False if the action is not enabled.
    fn step_into(
        &self,
        from: &Self::State,
        action: &Self::Action,
        to: &mut Self::State,
        cell: &mut Option<Cell>,
    ) -> bool;
}

/// Whether a step that is printed as `ACTOR VERB KEY=VALUE...` has this verb.
pub(super) fn has_verb(action: &impl ToString, verb: &str) -> bool {
    action.to_string().split(' ').nth(1) == Some(verb)
}
