//! Traces: runs as text, one action a line, readable without the code.

mod changes;
mod earlier_releases;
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
mod variations;
mod verbs;
pub mod vocabulary;

pub use crate::syntax::{Unreadable, request_word};
pub use changes::{Change, changes};
pub use earlier_releases::position_of_line;
pub use expect::Expect;
pub use facts::{Fact, FactList, fact_list, facts};
pub use file::{Parts, TraceFile};
pub use lasso::NoLasso;
pub use line::Line;
pub use parse::actors;
pub use replay::{NotEnabled, Replayed};
pub use value::ValueKind;
#[doc(hidden)]
pub use verbs::verb_of_fault;
