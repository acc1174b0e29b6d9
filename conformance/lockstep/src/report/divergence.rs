//! A step on which the two sides diverge, and the trace that leads to it.

use super::mismatch::Mismatch;
use super::side::Side;
use fencepost_spec::message::Message;
use fencepost_spec::properties::Id;
use fencepost_spec::system::Action;
use serde::Serialize;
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
