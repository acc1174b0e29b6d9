//! Replays a trace on the model: each line must be the text of an action that is enabled.

use super::{Line, TraceFile};
use crate::properties::Id;
use crate::protocol::base_action::BaseAction;
use crate::system::{Actors, System};
use thiserror::Error;

/// A trace that ran to its end.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The actions taken.
    pub actions: Vec<BaseAction>,
    /// The states: the initial one, then the one after each action.
    pub states: Vec<Actors>,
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

impl TraceFile {
    /// Replays it on the model.
    ///
    /// # Errors
    /// [`NotEnabled`] for the first line that is not the text of an enabled action.
    pub fn replay(&self) -> Result<Replayed, NotEnabled> {
        self.system().replay(&self.lines)
    }
}

impl System {
    /// Replays the numbered lines of a trace.
    ///
    /// # Errors
    /// [`NotEnabled`] for the first line that is not the text of an enabled action.
    pub fn replay(&self, lines: &[(usize, Line)]) -> Result<Replayed, NotEnabled> {
        let mut state = self.initial_actors();
        let mut run = Replayed {
            actions: Vec::new(),
            states: Vec::new(),
            violated: 0,
        };
        for (step, (line, wanted)) in (1..).zip(lines) {
            let enabled = self.enabled_base(&state);
            let text = wanted.to_string();
            let like = |fits: &dyn Fn(&str) -> bool| {
                let mut all = enabled.iter();
                all.find(|(action, _)| fits(&Line::from(action).to_string()))
            };
            // Older traces omit the transactional ID of an arbitrary client's request.
            let older = format!("{text} id=");
            let found = like(&|it| it == text).or_else(|| like(&|it| it.starts_with(&older)));
            let Some((action, next)) = found else {
                return Err(NotEnabled {
                    line: *line,
                    step,
                    action: wanted.clone(),
                    enabled: enabled
                        .iter()
                        .map(|(action, _)| Line::from(action))
                        .collect(),
                });
            };
            run.actions.push(*action);
            run.states.push(std::mem::replace(&mut state, next.clone()));
        }
        run.violated = self.violated_at_end(&state);
        run.states.push(state);
        Ok(run)
    }

    /// The properties that a state violates, including the terminal-state properties if it is terminal.
    #[doc(hidden)]
    pub fn violated_at_end(&self, state: &Actors) -> u32 {
        let mut violated = self.violated_by_actors(state);
        if self.enabled_base(state).is_empty() {
            violated |= self.violated_terminally_by_actors(state);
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
    pub fn last(&self) -> &Actors {
        // `replay` always stores the initial state.
        &self.states[self.states.len() - 1]
    }
}
