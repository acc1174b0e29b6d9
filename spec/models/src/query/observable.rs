//! What a model must provide for conditions to be evaluated on it.

use fencepost_spec::condition::{Fact, Root, Step, Term, Test, Txn};
use fencepost_spec::coverage::Cell;
use fencepost_spec::observation::actors;
use fencepost_spec::system::System;
use fencepost_spec::view::{Field, Object, Value};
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

    /// Whether the model has the variables of a test, apart from those of a condition within it. Only those are read.
    fn observes_test(&self, _: &Test) -> bool {
        false
    }

    /// A variable of the model's view of a state.
    fn read(&self, _: &Self::State, _: Object, _: &Field) -> Value {
        Value::Unset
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

/// [`Observable::observes_test`] for a model that has the protocol's actors, and takes several of their steps as one.
pub(super) fn observes_actors(system: &System, test: &Test) -> bool {
    actors::has_objects(system, test) && !test.sees_single_deliveries()
}

/// [`Observable::observes_test`] for a model whose only variable is `group committed offset`.
pub(super) fn is_of_committed_offset(test: &Test) -> bool {
    let Test::Compare(Term::Variable(path), _, Term::Constant(_)) = test else {
        return false;
    };
    path.root == Root::Object(Object::Group)
        && matches!(path.steps[..], [Step::Field(field)] if field.name() == "committed offset")
}

/// Whether a step that is printed as `ACTOR VERB KEY=VALUE...` has this verb.
pub(super) fn has_verb(action: &impl ToString, verb: &str) -> bool {
    action.to_string().split(' ').nth(1) == Some(verb)
}
