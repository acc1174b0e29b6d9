//! The actions and states that a trace stands for in a model.

use super::file::Trace;
use crate::model::{AnyAction, AnyModel, AnyState, Model};
use crate::notation::Event;
use fencepost_spec::trace::{Line, position_of_line};
use stateright::Model as _;
use std::iter;

/// The fields that say what a step does. A rule that changes only the others has not changed the step.
const DECISIVE: [&str; 6] = ["from", "broker", "partition", "state", "result", "error"];

#[derive(Clone)]
pub(super) struct Path {
    pub actions: Vec<AnyAction>,
    /// The initial state, then the state after each action.
    pub states: Vec<AnyState>,
}

impl Path {
    /// Follows the trace as far as the model enables its steps. Also returns the index of each action among those enabled.
    pub(super) fn of(model: &AnyModel, trace: &Trace) -> (Self, Vec<usize>) {
        let mut path = Self::start(model);
        let choices = iter::from_fn(|| path.take_line(model, trace)).collect();
        (path, choices)
    }

    /// Follows the trace as [`Self::of`] does, but faster while the model enables the very actions of `other`.
    pub(super) fn along(other: &Self, model: &AnyModel, trace: &Trace) -> Self {
        let mut path = Self::start(model);
        for action in &other.actions {
            match step(model, path.last(), action) {
                Some(next) => path.push((*action, next)),
                // An action holds its whole message, and a rule can change a field that the trace's line omits.
                None if path.take_line(model, trace).is_some() => {}
                None => break,
            }
        }
        path
    }

    /// Takes the steps of `other` for as long as the model has them, even if a rule has changed a detail of their messages.
    pub(super) fn like(other: &Self, model: &AnyModel) -> Self {
        let mut path = Self::start(model);
        for wanted in &other.actions {
            let mut successors = model.successors(path.last());
            let exact = successors.iter().position(|(action, _)| action == wanted);
            let Some(at) = exact.or_else(|| most_similar(wanted, &successors)) else {
                break;
            };
            path.push(successors.swap_remove(at));
        }
        path
    }

    pub(super) fn start(model: &AnyModel) -> Self {
        Self {
            actions: Vec::new(),
            states: model.init_states(),
        }
    }

    /// Takes the trace's next step, and returns its index among those enabled.
    fn take_line(&mut self, model: &AnyModel, trace: &Trace) -> Option<usize> {
        let (_, text) = trace.lines.get(self.actions.len())?;
        let mut successors = model.successors(self.last());
        let choice = position_of_line(text, &lines(&successors))?;
        self.push(successors.swap_remove(choice));
        Some(choice)
    }

    pub(super) fn last(&self) -> &AnyState {
        &self.states[self.actions.len()]
    }

    pub(super) fn push(&mut self, (action, state): (AnyAction, AnyState)) {
        self.actions.push(action);
        self.states.push(state);
    }

    pub(super) fn event(&self, model: &AnyModel, at: usize) -> Event {
        model.event(&self.actions[at], [&self.states[at], &self.states[at + 1]])
    }
}

/// The state after an action, if the model offers that action here.
pub(super) fn step(model: &AnyModel, state: &AnyState, action: &AnyAction) -> Option<AnyState> {
    let mut enabled = Vec::new();
    model.actions(state, &mut enabled);
    if !enabled.contains(action) {
        return None;
    }
    model.next_state(state, *action)
}

/// The position of the action that differs from `wanted` in the fewest fields, and in no decisive one.
fn most_similar(wanted: &AnyAction, successors: &[(AnyAction, AnyState)]) -> Option<usize> {
    let wanted = AnyModel::line(wanted);
    let is_same_step = |line: &Line| {
        (&line.actor, &line.verb) == (&wanted.actor, &wanted.verb)
            && DECISIVE
                .iter()
                .all(|key| line.field(key) == wanted.field(key))
    };
    let lines = successors.iter().map(|(action, _)| AnyModel::line(action));
    let candidates = lines.enumerate().filter(|(_, line)| is_same_step(line));
    let differences = |line: &Line| {
        let fields = line.fields.iter().chain(&wanted.fields);
        fields
            .filter(|(key, _)| line.field(key) != wanted.field(key))
            .count()
    };
    let (at, _) = candidates.min_by_key(|(_, line)| differences(line))?;
    Some(at)
}

pub(super) fn lines(successors: &[(AnyAction, AnyState)]) -> Vec<String> {
    let actions = successors.iter().map(|(action, _)| action);
    actions.map(|it| AnyModel::line(it).to_string()).collect()
}
