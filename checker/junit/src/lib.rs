//! The outcome of a command that judges something. Not a stable API.
//!
//! A command turns its results into [`Case`]s, and [`Outcome`] draws the one conclusion from them. The last lines of the text, the
//! JSON field `ok`, the JUnit report and the exit code all render that conclusion.

#![doc(hidden)]

mod case;
mod outcome;
mod xml;

pub use case::{Case, Verdict, numbered};
pub use outcome::{Conclusion, Outcome};
pub use xml::escape;

#[cfg(test)]
mod tests;
