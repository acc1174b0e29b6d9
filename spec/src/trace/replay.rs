//! Replays a trace on the model: each line must be the text of an action that is enabled.

use super::Line;
use crate::properties::Id;
use crate::protocol::action::Action;
use crate::system::{State, System};
use thiserror::Error;

/// A trace that ran to its end.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The actions taken.
    pub actions: Vec<Action>,
    /// The states: the initial one, then the one after each action.
    pub states: Vec<State>,
    /// The properties that the last state violates, as a bit mask. Includes the terminal-state properties if that state
    /// is terminal.
    pub violated: u32,
}

/// A known action that is not enabled at its step.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("line {line}: step {step} is not enabled: {action}")]
pub struct NotEnabled {
    /// The line of the file, from 1.
    pub line: usize,
    /// The step, from 1.
    pub step: usize,
    /// The action as written in the file.
    pub action: Line,
    /// The enabled actions.
    pub enabled: Vec<Line>,
}

/// The position of a trace's line among the lines of the enabled actions, whichever release wrote it.
pub fn position_of_line(line: &str, enabled: &[String]) -> Option<usize> {
    let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
    let position = |line: &str| enabled.iter().position(|it| it.eq_ignore_ascii_case(line));
    if let Some(exact) = position(&line) {
        return Some(exact);
    }
    // The request of an arbitrary client had no transactional ID, and the manager's decision named no transaction.
    let key = if line.starts_with("manager") {
        "txn"
    } else {
        "id"
    };
    let longer = format!("{line} {key}=");
    if let Some(found) = enabled.iter().position(|it| it.starts_with(&longer)) {
        return Some(found);
    }
    // The model returned a similar error in place of each of these two.
    let line = line.replace("error=INVALID_REQUEST", "error=UNSUPPORTED_VERSION");
    position(&line.replace("error=NOT_LEADER_OR_FOLLOWER", "error=KAFKA_STORAGE_ERROR"))
}

impl System {
    /// Replays the numbered lines of a trace.
    ///
    /// # Errors
    /// [`NotEnabled`] for the first line that is not the text of an enabled action.
    pub fn replay(&self, lines: &[(usize, Line)]) -> Result<Replayed, NotEnabled> {
        let mut state = self.initial();
        let mut run = Replayed {
            actions: Vec::new(),
            states: Vec::new(),
            violated: 0,
        };
        for (step, (line, wanted)) in (1..).zip(lines) {
            let mut successors = self.enabled(&state);
            let enabled = Vec::from_iter(successors.iter().map(|(action, _)| action.line()));
            let texts = Vec::from_iter(enabled.iter().map(Line::to_string));
            let Some(at) = position_of_line(&wanted.to_string(), &texts) else {
                return Err(NotEnabled {
                    line: *line,
                    step,
                    action: wanted.clone(),
                    enabled,
                });
            };
            let (action, next) = successors.swap_remove(at);
            run.actions.push(action);
            run.states.push(std::mem::replace(&mut state, next));
        }
        run.violated = self.violated_at_end(&state);
        run.states.push(state);
        Ok(run)
    }

    /// The properties that a state violates, including the terminal-state properties if it is terminal.
    #[doc(hidden)]
    pub fn violated_at_end(&self, state: &State) -> u32 {
        let mut violated = self.violated(state);
        if self.enabled(state).is_empty() {
            violated |= self.violated_terminally(state);
        }
        violated
    }
}

impl Replayed {
    /// The properties that the last state violates.
    pub fn violations(&self) -> Vec<Id> {
        Id::in_mask(self.violated).collect()
    }

    /// The last state.
    pub fn last(&self) -> &State {
        // `replay` always stores the initial state.
        &self.states[self.states.len() - 1]
    }
}
