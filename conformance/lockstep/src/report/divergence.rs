//! A step on which the two sides diverge, and the trace that leads to it.

use crate::map::with_ghosts;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::system;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::trace::{Fact, Line, changes, facts};
use fencepost_spec_models::mutants::Mutant;
use fencepost_spec_models::trace_file::{Expect, TraceFile};
use serde::Serialize;
use stateright::Model;
use std::path::{Path, PathBuf};
use std::{fmt, io};

/// How the two sides differ after a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// They send different messages.
    Sent {
        /// The model's messages, one per line.
        model: Vec<String>,
        /// Production's messages.
        production: Vec<String>,
    },
    /// They are in different states.
    States(Box<(Actors, Actors)>),
    /// They differ in something that is not part of a state.
    Value {
        /// The name of the value.
        what: String,
        /// The model's value.
        model: String,
        /// Production's value.
        production: String,
    },
    /// Production cannot take the step.
    Refused(String),
}

impl Mismatch {
    /// The differences, one per line: the name, the model's value and production's value.
    pub fn lines(&self) -> Vec<String> {
        let pair = |what: &str, model: &str, production: &str| {
            format!("{what}: model {model}; production {production}")
        };
        match self {
            Self::Sent { model, production } => {
                let missing = model.iter().filter(|message| !production.contains(message));
                let extra = production.iter().filter(|message| !model.contains(message));
                let mut lines: Vec<String> = missing
                    .map(|message| format!("only the model sends: {message}"))
                    .chain(extra.map(|message| format!("only production sends: {message}")))
                    .collect();
                if lines.is_empty() {
                    lines.push(format!(
                        "the model sends {model:?}, production {production:?}"
                    ));
                }
                lines
            }
            Self::States(states) => {
                let (model, production) = &**states;
                let found = changes(&facts(model), &facts(production));
                let none = || "nothing".to_owned();
                let mut lines: Vec<String> = found
                    .into_iter()
                    .map(|change| {
                        let what = format!("{} {}", change.actor, change.field);
                        let model = change.before.unwrap_or_else(none);
                        let production = change.after.unwrap_or_else(none);
                        pair(&what, &model, &production)
                    })
                    .collect();
                lines.extend(raw_differences(model, production));
                lines
            }
            Self::Value {
                what,
                model,
                production,
            } => vec![pair(what, model, production)],
            Self::Refused(why) => vec![format!("production: {why}")],
        }
    }
}

/// The lines that differ in the actors' debug output, which covers anything that the facts omit.
fn raw_differences(model: &Actors, production: &Actors) -> Vec<String> {
    let text = |state: &Actors| {
        format!(
            "{:#?}\n{:#?}\n{:#?}\n{:#?}",
            state.coordinators, state.partitions, state.group, state.producers
        )
    };
    let model = text(model);
    let production = text(production);
    let (left, right): (Vec<&str>, Vec<&str>) =
        (model.lines().collect(), production.lines().collect());
    let mut lines = Vec::new();
    // The lines that open the enclosing values.
    let mut open: Vec<&str> = Vec::new();
    for (a, b) in left.iter().zip(&right) {
        if a == b {
            if a.ends_with(['{', '[', '(']) {
                open.push(a.trim());
            } else if a.trim().starts_with(['}', ']', ')']) {
                open.pop();
            }
        } else {
            let fields = open.iter().filter_map(|line| Some(line.split_once(':')?.0));
            lines.push(format!(
                "in `{}`: model {}; production {}",
                Vec::from_iter(fields).join("."),
                a.trim().trim_end_matches(','),
                b.trim().trim_end_matches(',')
            ));
            if lines.len() == 8 {
                break;
            }
        }
    }
    lines
}

/// The first divergence of a run: a shortest trace, and how the sides differ after its last step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Divergence {
    /// The trace, as a file that replays on the model up to its last step.
    pub trace: String,
    /// How many steps it has.
    pub steps: usize,
    /// The request on which the sides differ, if it is one that the model leaves waiting after the last step.
    pub waiting: Option<String>,
    /// Both sides' states after the last step.
    pub states: Vec<Side>,
    /// How the sides differ.
    pub differences: Vec<String>,
    /// The properties that production's state violates and the model's does not.
    pub broken: Vec<&'static str>,
}

/// One fact about the state, on either or both sides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Side {
    /// The actor and the name of the fact.
    pub what: String,
    /// In the model.
    pub model: Option<String>,
    /// In production. `None` if it has no such fact, or its state cannot be abstracted.
    pub production: Option<String>,
}

/// The point at which a run diverged.
pub(crate) struct Location<'a> {
    pub(crate) entry: Entry,
    pub(crate) rules: RuleSet,
    pub(crate) mutant: Option<&'static Mutant>,
    pub(crate) lines: Vec<Line>,
    pub(crate) waiting: Option<Line>,
    /// The model's state after the last step.
    pub(crate) after: &'a system::State,
    /// Both sides after that step in normal form, if production's state can be abstracted.
    pub(crate) sides: Option<(Actors, Actors)>,
}

impl Divergence {
    /// The divergence of a trace's last step.
    pub(crate) fn new(model: &System, place: Location<'_>, mismatch: &Mismatch) -> Self {
        let differences = mismatch.lines();
        // A message that differs takes two lines, one for each side.
        let first = differences[..differences.len().min(2)].join("; ");
        let steps = place.lines.len();
        let mut violated = model.violated(place.after);
        if model.next_states(place.after).is_empty() {
            violated |= model.violated_terminally(place.after);
        }
        let violated: Vec<Id> = Id::in_mask(violated).collect();
        let world = model;
        let after = &place.after.world;
        let file = TraceFile {
            story: format!("Model and production differ after the last step: {first}."),
            scenario: place.entry,
            rules: place.rules,
            mutant: place.mutant,
            expect: if violated.is_empty() {
                Expect::Holds
            } else {
                Expect::Violates(violated)
            },
            lines: (1..).zip(place.lines).collect(),
        };
        let (states, broken) = match &place.sides {
            Some((model, production)) => (
                side_by_side(&facts(model), Some(&facts(production))),
                broken_by_production(world, place.after, production),
            ),
            None => (side_by_side(&facts(after), None), Vec::new()),
        };
        Self {
            trace: file.to_string(),
            steps,
            waiting: place.waiting.map(|line| line.to_string()),
            states,
            differences,
            broken,
        }
    }
}

fn side_by_side(model: &[Fact], production: Option<&[Fact]>) -> Vec<Side> {
    let what = |fact: &Fact| format!("{} {}", fact.actor, fact.field);
    let same = |of: &[Fact], fact: &Fact| {
        let mut of = of.iter();
        let found = of.find(|other| other.actor == fact.actor && other.field == fact.field);
        found.map(|fact| fact.value.clone())
    };
    let mut sides: Vec<Side> = model
        .iter()
        .map(|fact| Side {
            what: what(fact),
            model: Some(fact.value.clone()),
            production: production.and_then(|of| same(of, fact)),
        })
        .collect();
    let more = production.unwrap_or_default().iter();
    let more = more.filter(|fact| same(model, fact).is_none());
    sides.extend(more.map(|fact| Side {
        what: what(fact),
        model: None,
        production: Some(fact.value.clone()),
    }));
    sides
}

fn broken_by_production(
    world: &System,
    after: &system::State,
    production: &Actors,
) -> Vec<&'static str> {
    let mut found = after.clone();
    found.world = with_ghosts(after, production.clone());
    let violated =
        |state: &system::State| world.violated_by_actors(state) | world.violated_invariants(state);
    names(violated(&found) & !violated(after))
}

impl Divergence {
    /// Saves it in `directory` as a regression trace, which replays on the model and fails on production until the divergence
    /// is fixed.
    ///
    /// # Errors
    /// If the directory or the file cannot be written.
    pub fn save(&self, directory: &Path, name: &str) -> io::Result<PathBuf> {
        std::fs::create_dir_all(directory)?;
        let path = directory.join(format!("{name}.trace"));
        std::fs::write(&path, self.to_string())?;
        Ok(path)
    }
}

impl Side {
    /// Whether the two sides' values differ.
    pub fn differs(&self) -> bool {
        self.model != self.production
    }
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.trace)?;
        if let Some(waiting) = &self.waiting {
            writeln!(f, "# The request that the model defers: {waiting}")?;
        }
        writeln!(f, "# The sides differ:")?;
        for line in &self.differences {
            writeln!(f, "#   {line}")?;
        }
        if !self.broken.is_empty() {
            writeln!(f, "# Production violates {}.", self.broken.join(", "))?;
        }
        writeln!(f, "# Both sides' states, `!` where they differ:")?;
        let compared = self.states.iter().any(|side| side.production.is_some());
        for side in &self.states {
            let nothing = || "nothing".to_owned();
            let model = side.model.clone().unwrap_or_else(nothing);
            if compared && side.differs() {
                let production = side.production.clone().unwrap_or_else(nothing);
                let what = &side.what;
                writeln!(f, "# ! {what}: model {model}; production {production}")?;
            } else {
                writeln!(f, "#   {}: {model}", side.what)?;
            }
        }
        Ok(())
    }
}

/// The names of the properties in a mask.
pub(crate) fn names(mask: u32) -> Vec<&'static str> {
    Id::in_mask(mask).map(Id::name).collect()
}
