//! Traces: runs as text, one action a line, readable without the code.

mod changes;
mod compat;
pub(crate) mod expect;
mod facts;
mod file;
mod keys;
mod label;
mod lasso;
mod line;
mod parse;
mod replay;
#[cfg(test)]
mod tests;
mod value;
mod verbs;
pub mod vocabulary;

pub use crate::syntax::{Unreadable, request_word};
pub use changes::{Change, changes};
pub(crate) use facts::{FAULTS_LEFT, FactList, fact_list};
pub use facts::{Fact, Wording, facts};
pub use file::{Expect, Parts, TraceFile};
pub use lasso::NoLasso;
pub(crate) use lasso::check_lasso;
pub use line::Line;
pub use parse::actors;
pub use replay::{NotEnabled, Replayed, replay, violated_at_end};
pub use value::ValueKind;
pub use verbs::fault_verb;
