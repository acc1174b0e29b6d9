//! Exit codes and errors.

use crate::{program, progress, wrap};
use fencepost_junit::Outcome;
use fencepost_search::StorageError;
use fencepost_spec::spelling::did_you_mean;
use std::fmt::Display;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use thiserror::Error;

/// The exit codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    AsExpected = 0,
    Finding = 1,
    /// Usage, unreadable input, or an inconclusive run.
    Usage = 2,
    /// No broker is reachable.
    Unreachable = 3,
    /// An internal error.
    Internal = 4,
}

impl Exit {
    /// The exit code of a report.
    pub fn of_report(ok: bool) -> Self {
        if ok { Self::AsExpected } else { Self::Finding }
    }
}

impl From<&Outcome> for Exit {
    fn from(outcome: &Outcome) -> Self {
        match outcome.exit_code() {
            0 => Self::AsExpected,
            1 => Self::Finding,
            _ => Self::Usage,
        }
    }
}

/// An error that prevented a command from producing a report.
#[derive(Debug, Error)]
pub enum Failure {
    /// An unknown name.
    #[error("no {what} `{name}`; {expected}")]
    Unknown {
        /// The kind of name that was expected.
        what: &'static str,
        /// The name given.
        name: String,
        /// The nearest names, and where to find the others.
        expected: String,
    },
    /// Invalid or conflicting arguments.
    #[error("{0}")]
    Usage(String),
    /// A file that cannot be read or written.
    #[error("cannot {verb} {path}: {source}")]
    File {
        /// `read` or `write`.
        verb: &'static str,
        /// The file.
        path: String,
        /// Why.
        source: io::Error,
    },
    /// A checkpoint that cannot be written or read, or that belongs to a different search.
    #[error("the checkpoint of {run}: {source}")]
    Checkpoint {
        /// The run.
        run: String,
        /// The underlying error.
        source: StorageError,
    },
    /// The result could not be written.
    #[error("cannot write the result: {0}")]
    Output(io::Error),
    /// No broker is reachable.
    #[error("{0}")]
    Unreachable(String),
    /// An unexpected internal error.
    #[error("internal error: {0}")]
    Internal(String),
}

impl Failure {
    /// The error for a name that is not among `expected`, which are few enough to list.
    pub fn unknown<'a>(
        what: &'static str,
        name: &str,
        expected: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let known = Vec::from_iter(expected);
        let suggestion = did_you_mean(name, known.iter().copied());
        Self::Unknown {
            what,
            name: name.to_owned(),
            expected: format!("{suggestion}\nThe choices are: {}.", known.join(", ")),
        }
    }

    /// The error for a name that is not among those that the command `listing` prints.
    pub fn unlisted<'a>(
        what: &'static str,
        name: &str,
        known: impl Iterator<Item = &'a str>,
        listing: &str,
    ) -> Self {
        let suggestion = did_you_mean(name, known);
        Self::Unknown {
            what,
            name: name.to_owned(),
            expected: format!(
                "{suggestion}\n`{} {listing}` lists them all.",
                program::name()
            ),
        }
    }

    /// An error that the user's arguments or files have caused.
    pub fn usage(error: impl ToString) -> Self {
        Self::Usage(error.to_string())
    }

    /// An error in the contents of a user's file or directory.
    pub fn in_file(path: &Path, error: impl Display) -> Self {
        Self::Usage(format!("{}: {error}", path.display()))
    }

    /// An error that no input should cause.
    pub fn internal(error: impl ToString) -> Self {
        Self::Internal(error.to_string())
    }

    /// The error for a file that cannot be written.
    pub fn writing(path: &Path, source: io::Error) -> Self {
        Self::File {
            verb: "write",
            path: path.display().to_string(),
            source,
        }
    }

    /// The corresponding exit status.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Unknown { .. } | Self::Usage(_) => Exit::Usage,
            Self::File { verb: "read", .. } | Self::Checkpoint { .. } => Exit::Usage,
            Self::Unreachable(_) => Exit::Unreachable,
            Self::File { .. } | Self::Output(_) | Self::Internal(_) => Exit::Internal,
        }
    }

    /// Prints an error message on stderr.
    pub fn print_message(message: &str) {
        progress::clear();
        let text = wrap::for_stream(&io::stderr(), &format!("error: {message}"));
        // If stderr is closed, the exit code still reports the failure.
        let _ = writeln!(io::stderr(), "{text}");
    }
}

/// The process's exit code after a command. It prints the error, if there is one.
pub fn conclude(result: Result<Exit, Failure>) -> ExitCode {
    progress::clear();
    let exit = result.unwrap_or_else(|failure| {
        Failure::print_message(&abbreviated(&failure.to_string()));
        failure.exit()
    });
    ExitCode::from(exit as u8)
}

/// Cuts the middle out of a message that quotes a huge input.
pub fn abbreviated(message: &str) -> String {
    const LONGEST: usize = 6_000;
    const KEPT: usize = 300;
    if message.len() <= LONGEST {
        return message.to_owned();
    }
    let head = &message[..message.floor_char_boundary(KEPT)];
    let tail = &message[message.floor_char_boundary(message.len() - KEPT)..];
    format!("{head} [...] {tail}")
}

/// The closest match for a misspelt name, if it is close enough. Short IDs are all similar to each other.
pub fn closest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    // Edit distance is quadratic, and no known name is nearly this long.
    let name = name[..name.floor_char_boundary(200)].to_lowercase();
    let distance = |other: &str| strsim::damerau_levenshtein(&name, &other.to_lowercase());
    let nearest = known.iter().min_by_key(|other| distance(other))?;
    let near = name.len() > 3 && distance(nearest) <= name.len().div_ceil(4);
    near.then_some(*nearest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_misspellings_get_a_suggestion() {
        let known = ["late", "late-bump", "election", "M01a", "smoke"];
        for (name, expected) in [
            ("lte", None),
            ("laet", Some("late")),
            ("Elections", Some("election")),
            ("latebump", Some("late-bump")),
            ("smok", Some("smoke")),
            ("nosuch", None),
            ("M00", None),
        ] {
            assert_eq!(closest(name, &known), expected, "{name}");
        }
    }
}
