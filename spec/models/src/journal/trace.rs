//! Traces of the journal model. The file format is that of protocol traces, with one action per line.

use super::catalogue::{self, Entry};
use super::mutants::{self, Mutant};
use super::{Action, State};
use crate::trace_file::{Expect, Parts};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::trace::Unreadable;
use std::fmt;
use thiserror::Error;

/// A trace.
#[derive(Clone, Debug)]
pub struct TraceFile {
    /// A one-sentence description.
    pub story: String,
    /// The scenario.
    pub scenario: &'static Entry,
    /// The rule set.
    pub rules: RuleSet,
    /// The active mutant, if any.
    pub mutant: Option<&'static Mutant>,
    /// The expected result: no violation, or these properties violated in the last state.
    pub expect: Expect,
    /// The actions, with the number of their line in the file (from 1).
    pub lines: Vec<(usize, String)>,
}

/// A trace that ran to its end.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The actions taken.
    pub actions: Vec<Action>,
    /// The states: the initial one, then the one after each action.
    pub states: Vec<State>,
    /// The properties that the last state violates.
    pub violated: Vec<Id>,
}

/// A line that matches no enabled action at its step.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("line {line}: step {step} is not enabled: {action}")]
pub struct NotEnabled {
    /// The line of the file, from 1.
    pub line: usize,
    /// The step, from 1.
    pub step: usize,
    /// The action as written in the file.
    pub action: String,
    /// The enabled actions.
    pub enabled: Vec<String>,
}

impl TraceFile {
    /// Whether a file names a scenario of a node.
    pub fn is_of_a_node(text: &str) -> bool {
        let scenario = Parts::of(text).and_then(|parts| {
            let (_, name) = parts.get("scenario")?;
            Ok(catalogue::find(name))
        });
        matches!(scenario, Ok(Some(_)))
    }

    /// Reads a trace.
    ///
    /// # Errors
    /// [`Unreadable`], with the line, if the header is incomplete or has an unknown name.
    #[inline]
    pub fn read(text: &str) -> Result<Self, Unreadable> {
        let parts = Parts::of(text)?;
        let scenarios = catalogue::CATALOGUE.iter().map(|entry| entry.name);
        let scenario = parts.named("scenario", catalogue::find, scenarios)?;
        let sets = scenario.runs.iter().map(|(rules, _)| *rules);
        let of_it =
            |name: &str| RuleSet::parse(name).filter(|it| sets.clone().any(|set| set == *it));
        let rules = parts.named("rules", of_it, sets.clone().map(RuleSet::name))?;
        let lines = parts.actions.iter();
        Ok(Self {
            story: parts.get("story")?.1.to_owned(),
            scenario,
            rules,
            mutant: parts.mutant(mutants::find, mutants::MUTANTS.iter().map(|it| it.id))?,
            expect: parts.expect()?,
            lines: lines.map(|(at, line)| (*at, (*line).to_owned())).collect(),
        })
    }

    /// Replays it: each line must be the text of an action that is enabled.
    ///
    /// # Errors
    /// [`NotEnabled`] for the first line that is not.
    #[inline]
    pub fn replay(&self) -> Result<Replayed, NotEnabled> {
        let node = self.scenario.model(self.rules, self.mutant);
        let mut state = node.initial();
        let (mut actions, mut states) = (Vec::new(), Vec::new());
        for (step, (line, wanted)) in (1..).zip(&self.lines) {
            let mut enabled = node.enabled(&state);
            let Some(found) = enabled
                .iter()
                .position(|(it, _)| is_typed(&it.to_string(), wanted))
            else {
                return Err(NotEnabled {
                    line: *line,
                    step,
                    action: wanted.clone(),
                    enabled: enabled.iter().map(|(it, _)| it.to_string()).collect(),
                });
            };
            let (action, next) = enabled.swap_remove(found);
            actions.push(action);
            states.push(std::mem::replace(&mut state, next));
        }
        let mut violated = node.violated(&state);
        if node.enabled(&state).is_empty() {
            violated |= node.violated_terminally(&state);
        }
        states.push(state);
        Ok(Replayed {
            actions,
            states,
            violated: Id::in_mask(violated).collect(),
        })
    }

    /// Whether a replay matches the header's expectation.
    pub fn shows(&self, run: &Replayed) -> bool {
        match &self.expect {
            Expect::Holds => run.violated.is_empty(),
            Expect::Violates(ids) => ids.iter().all(|id| run.violated.contains(id)),
            Expect::Witness(_) | Expect::Lasso(..) => false,
        }
    }
}

/// Whether `typed` matches the action, ignoring case and spacing.
fn is_typed(action: &str, typed: &str) -> bool {
    let (action, typed) = (action.split_whitespace(), typed.split_whitespace());
    action
        .map(str::to_ascii_lowercase)
        .eq(typed.map(str::to_ascii_lowercase))
}

/// The file as it is written.
impl fmt::Display for TraceFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "story: {}", self.story)?;
        writeln!(f, "scenario: {}", self.scenario.name)?;
        writeln!(f, "rules: {}", self.rules.name())?;
        writeln!(f, "mutant: {}", self.mutant.map_or("none", |m| m.id))?;
        writeln!(f, "expect: {}\n", self.expect)?;
        self.lines
            .iter()
            .try_for_each(|(_, line)| writeln!(f, "{line}"))
    }
}
