//! Traces: runs as text, one action a line, readable without the code.

mod changes;
mod facts;
mod label;
mod lasso;
mod line;
mod parse;
mod replay;
mod variations;
mod verbs;

pub use crate::syntax::{Unreadable, header_line, lines, request_word};
pub use crate::vocabulary::{self, ValueKind};
pub use changes::{Change, changes};
pub use facts::{Fact, FactList, fact_list, facts};
pub use lasso::NoLasso;
pub use line::Line;
pub use parse::actors;
pub use replay::{NotEnabled, Replayed, position_of_line};
#[doc(hidden)]
pub use verbs::verb_of_fault;
