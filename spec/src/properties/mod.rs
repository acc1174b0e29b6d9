//! The properties: invariants of every state, and liveness in terminal states and on [fair cycles](fair).
//!
//! `protocol/property_id.rs` has the table of their names, statements and sources. `safety.rs` has one function for each invariant of a
//! state, and `system/monitor.rs` for each invariant of a step.

mod evidence;
mod exactly_once;
pub mod fair;
mod invariants;
mod logs;
pub(crate) mod outcome;
pub(crate) mod safety;
pub(crate) mod terminal;
pub mod witness;

pub use crate::protocol::property_id::{Id, Kind, NAMES, PROPERTIES, Row};
#[doc(hidden)]
pub use crate::system::exemptions::excused as is_excused;
pub use evidence::{Place, evidence};
#[doc(hidden)]
pub use exactly_once::{input_of, lost_input};
pub use invariants::Subject;
pub(crate) use invariants::invariants;
#[doc(hidden)]
pub use invariants::{WITH_LASSOS, Witness, witness};
#[doc(hidden)]
pub use outcome::{commit_requested, outcome as known_outcome};
#[doc(hidden)]
pub use terminal::stalled_consumer;
