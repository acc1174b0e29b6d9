//! Report formats.

mod assessment;
mod csv;
mod html;
mod json;
mod outcome;
mod text;

use std::fmt;

use super::guarantees::Status;
use super::junit::escape;
use super::result::{Assessment, Report};

/// Version of the JSON fields.
pub(super) const SCHEMA_VERSION: u32 = 1;

/// A report format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Format {
    /// One line a case, then the failures in full.
    Text,
    /// JUnit XML: a suite per area, a test per case.
    Junit,
    /// Every field.
    Json,
    /// `id,verdict,...`, one line a case.
    Csv,
    /// A page.
    Html,
}

/// An unknown format name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownFormat(
    /// The name.
    pub String,
);

impl fmt::Display for UnknownFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "unknown report format {:?}; expected text, junit, json, csv or html",
            self.0
        )
    }
}

impl std::error::Error for UnknownFormat {}

impl std::str::FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(word: &str) -> Result<Self, UnknownFormat> {
        match word {
            "text" => Ok(Self::Text),
            "junit" => Ok(Self::Junit),
            "json" => Ok(Self::Json),
            "csv" => Ok(Self::Csv),
            "html" => Ok(Self::Html),
            other => Err(UnknownFormat(other.to_owned())),
        }
    }
}

impl Report {
    /// Renders the report.
    #[must_use]
    pub fn render(&self, format: Format) -> String {
        match format {
            Format::Text => text::render(self),
            Format::Junit => self.outcome().junit(),
            Format::Json => json::render(self),
            Format::Csv => csv::render(self, std::iter::empty()),
            Format::Html => html::render(self, ""),
        }
    }
}

impl Assessment {
    /// Renders both verdicts. CSV has a row for a guarantee only if it is broken.
    #[must_use]
    pub fn render(&self, format: Format) -> String {
        match format {
            Format::Text => self.text(true),
            Format::Junit => self.outcome().junit(),
            Format::Json => {
                let (outcome, mut assessment) = (self.outcome(), self.clone());
                assessment.report.ok = outcome.is_ok();
                json::render(&outcome.after(&assessment))
            }
            Format::Csv => {
                let broken = self.with(Status::Broken);
                csv::render(
                    &self.report,
                    broken.map(|row| (row.name, row.reason.as_str())),
                )
            }
            Format::Html => html::render(&self.report, &(self.findings() + &self.outcome().text())),
        }
    }
}

#[cfg(test)]
mod tests;
