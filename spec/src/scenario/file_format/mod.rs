//! The text of a scenario, in a file or in one line:
//!
//! ```text
//! scenario: two-instances
//! says: The second instance starts while the first one still commits.
//! rules: tv2
//! P: id 0, 2 transactions, send p0, send p1
//! Q: id 0, send p0, commit offset
//! start: id 0 at 42/32764, next producer id 73
//! faults: timer 1, election 1
//! rule: log.timer_bumps_epoch=off
//! ```
//!
//! `like: NAME` starts from a built-in scenario, and the other lines modify it. A rule change is therefore
//! a scenario too: `like: late;rule: log.timer_bumps_epoch=off`.

mod bounds;
mod clauses;
mod contradictions;
mod fields;
mod parse;
mod print;

pub use bounds::Purpose;
pub use fields::KEYS;
pub(super) use fields::fields;
pub(super) use parse::{read_self_contained, reject_contradictory_rules};

/// Separates lines in the one-line form.
pub const SEPARATOR: char = ';';
