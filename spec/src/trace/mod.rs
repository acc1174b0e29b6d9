//! Traces: runs as text, one action a line, readable without the code.

mod changes;
mod facts;
mod keys;
mod label;
mod lasso;
mod line;
mod parse;
mod replay;
mod value;
mod variations;
mod verbs;
pub mod vocabulary;

pub use crate::syntax::{Unreadable, header_line, lines, request_word};
pub use changes::{Change, changes};
pub use facts::{Fact, FactList, fact_list, facts};
pub use lasso::NoLasso;
pub use line::Line;
pub(crate) use line::in_flight;
pub use parse::actors;
pub use replay::{NotEnabled, Replayed, position_of_line};
pub use value::ValueKind;
#[doc(hidden)]
pub use verbs::verb_of_fault;
