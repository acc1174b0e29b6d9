//! A step on which the two sides diverge, and the trace that leads to it.

use super::mismatch::Mismatch;
use super::side::Side;
use crate::map::with_ghosts;
use fencepost_spec::message::Message;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::system;
use fencepost_spec::system::{Action, Actors, System};
use fencepost_spec::trace::{Fact, Line, facts};
use fencepost_spec_models::mutants::Mutant;
use fencepost_spec_models::trace_file::{Expect, TraceFile};
use serde::Serialize;
use stateright::Model;
use std::path::{Path, PathBuf};
use std::{fmt, io};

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
    /// The fields that differ.
    #[serde(skip)]
    pub fields: Vec<Side>,
    /// The messages that only the model sends, and those that only production sends.
    #[serde(skip)]
    pub messages: [Vec<Message>; 2],
    /// The request of [`Self::waiting`].
    #[serde(skip)]
    pub deferred: Option<Action>,
}

/// The point at which a run diverged.
pub(crate) struct Location<'a> {
    pub(crate) entry: Entry,
    pub(crate) rules: RuleSet,
    pub(crate) mutant: Option<&'static Mutant>,
    pub(crate) lines: Vec<Line>,
    pub(crate) waiting: Option<Action>,
    /// The model's state after the last step.
    pub(crate) after: &'a system::State,
    /// Both sides after that step in normal form, if production's state can be abstracted.
    pub(crate) sides: Option<(Actors, Actors)>,
}

impl Divergence {
    /// The divergence of the last of these steps, in a model whose trace is only their list.
    pub(crate) fn after(steps: &[impl fmt::Display], mismatch: &Mismatch) -> Self {
        Self {
            trace: steps.iter().map(|step| format!("{step}\n")).collect(),
            steps: steps.len(),
            waiting: None,
            states: Vec::new(),
            differences: mismatch.lines(None),
            broken: Vec::new(),
            fields: mismatch.fields(None),
            messages: Default::default(),
            deferred: None,
        }
    }

    /// The divergence of a trace's last step.
    pub(crate) fn new(model: &System, place: Location<'_>, mismatch: &Mismatch) -> Self {
        let differences = mismatch.lines(Some(model));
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
            waiting: place.waiting.map(|it| Line::from(&it).to_string()),
            states,
            differences,
            broken,
            fields: mismatch.fields(Some(world)),
            messages: match mismatch {
                Mismatch::Sent { model, production } => [model.clone(), production.clone()],
                Mismatch::States(_) | Mismatch::Fields(_) | Mismatch::Refused(_) => {
                    Default::default()
                }
            },
            deferred: place.waiting,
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
    /// Both sides' states, as comments of a trace file.
    pub fn states_as_comments(&self) -> String {
        let mut text = "# Both sides' states, `!` where they differ:\n".to_owned();
        let compared = self.states.iter().any(|side| side.production.is_some());
        for side in &self.states {
            text += &match compared && side.differs() {
                true => format!("# ! {side}\n"),
                false => format!("#   {}: {}\n", side.what, side.values()[0]),
            };
        }
        text
    }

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
        f.write_str(&self.states_as_comments())
    }
}

/// The names of the properties in a mask.
pub(crate) fn names(mask: u32) -> Vec<&'static str> {
    Id::in_mask(mask).map(Id::name).collect()
}
