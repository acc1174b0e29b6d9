//! How the model and the implementation differ in a trace's last step.
//!
//! A trace file has each difference as a comment, so it remains an ordinary trace of the model.

use crate::wrap::{self, COLUMNS};
use serde::{Deserialize, Serialize};
use std::fmt;

/// What begins the line of a difference. A JSON object follows.
const PREFIX: &str = "# differs: ";

/// The remark on the last step.
pub(super) const REMARK: &str = "the model and the implementation differ here";

/// A message or a field that differs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The name of the field, or the sender and the recipient of the message.
    pub subject: String,
    pub model: String,
    pub implementation: String,
}

impl Difference {
    /// The column headings of a table of differences.
    pub const HEADINGS: [&str; 3] = ["What differs", "Model", "Implementation"];

    /// The differences in the text of a trace file.
    pub(super) fn all_in(text: &str) -> Vec<Self> {
        let rows = text.lines().filter_map(|it| it.strip_prefix(PREFIX));
        rows.filter_map(|it| serde_json::from_str(it).ok())
            .collect()
    }

    pub fn cells(&self) -> [&str; 3] {
        [&self.subject, &self.model, &self.implementation]
    }

    /// A table for the terminal. A cell that is too wide continues on the next line.
    pub fn table(differences: &[Self]) -> String {
        let mut rows = vec![Self::HEADINGS];
        rows.extend(differences.iter().map(Self::cells));
        let widest = |column: usize| rows.iter().map(|row| row[column].len()).max();
        let mut widths = [0, 1, 2].map(|column| widest(column).unwrap_or(0));
        // Two spaces precede each column.
        while widths.iter().sum::<usize>() + 6 > COLUMNS {
            *widths.iter_mut().max().expect("three columns") -= 1;
        }
        rows.iter().map(|row| wrap::columns(row, &widths)).collect()
    }
}

/// Its line in a trace file.
impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields = serde_json::to_string(self).map_err(|_| fmt::Error)?;
        write!(f, "{PREFIX}{fields}")
    }
}
