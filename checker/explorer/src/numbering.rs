//! Carries the step numbers of a trace through stateright's states and actions.
//!
//! stateright's page numbers the rows of its list, of which two are placeholders. The actors also take several actions for some
//! steps of a trace. So each label has its own number, and stateright derives a label from the action alone.

use stateright::{Model, Path};
use std::cell::RefCell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A state or an action with its place in a trace. That is no part of its identity.
#[derive(Clone)]
pub(crate) struct Numbered<T> {
    pub position: Position,
    pub value: T,
}

/// How an action of the actors counts in a trace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    /// It is a step.
    Step,
    /// The scenario takes it at once, within the step that enables it.
    Immediate,
    /// It is always part of the step before it.
    Signal,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Position {
    pub step: usize,
    /// Whether the action belongs to the step before it.
    pub continues: bool,
    /// Whether the path has put off an immediate action. From then on such an action need not follow its step, so it counts as one.
    has_delayed: bool,
}

impl Position {
    /// The position after an action. `has_immediate` tells whether an immediate action is enabled in this position.
    pub(crate) fn after(self, part: Part, has_immediate: bool) -> Self {
        let continues = match part {
            Part::Step => false,
            Part::Immediate => !self.has_delayed,
            Part::Signal => true,
        };
        Self {
            step: self.step + usize::from(!continues),
            continues,
            has_delayed: self.has_delayed || part == Part::Step && has_immediate,
        }
    }
}

impl<T: PartialEq> PartialEq for Numbered<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<T: Hash> Hash for Numbered<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.value.hash(hasher);
    }
}

impl<T: fmt::Debug> fmt::Debug for Numbered<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

/// The same path for the model inside.
pub(crate) fn without_numbers<S: Clone + PartialEq, A: Clone + PartialEq>(
    path: Path<Numbered<Arc<S>>, Numbered<A>>,
) -> Option<Path<S, A>> {
    let (states, actions): (Vec<_>, Vec<_>) = path.into_vec().into_iter().unzip();
    let actions = Vec::from_iter(actions.into_iter().flatten().map(|action| action.value));
    let mut states = states
        .into_iter()
        .map(|state| Arc::unwrap_or_clone(state.value));
    let recording = Recording {
        start: states.next()?,
        rest: RefCell::new(actions.iter().cloned().zip(states).rev().collect()),
    };
    Path::from_actions(&recording, recording.start.clone(), &actions)
}

/// Plays a path back once. stateright builds a `Path` only from a model, and the real one would compute every successor again.
struct Recording<S, A> {
    start: S,
    /// The next step is the last.
    rest: RefCell<Vec<(A, S)>>,
}

impl<S: Clone, A: Clone> Model for Recording<S, A> {
    type State = S;
    type Action = A;

    fn init_states(&self) -> Vec<S> {
        vec![self.start.clone()]
    }

    fn actions(&self, _: &S, actions: &mut Vec<A>) {
        actions.extend(self.rest.borrow().last().map(|(action, _)| action.clone()));
    }

    fn next_state(&self, _: &S, _: A) -> Option<S> {
        self.rest.borrow_mut().pop().map(|(_, state)| state)
    }
}
