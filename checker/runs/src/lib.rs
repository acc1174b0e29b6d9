//! The search engine, instantiated for the protocol model.
//!
//! Generic code is compiled where it is used. Calling these functions instead of the engine's compiles it once, in parallel with
//! the binary's other dependencies. The commands call `protocol`.

#[doc(hidden)]
pub mod any_model;
mod cached;
mod cells;
mod checks;
mod contested;
mod cycles;
mod fault_interaction;
mod fault_sampling;
mod find;
pub mod instrumented;
mod minimal_faults;
#[doc(hidden)]
pub mod protocol;
mod sum;

pub use cached::spill;
pub use checks::{Found, property_checks};
pub use cycles::find_cycle;
pub use fault_interaction::FaultInteraction;
pub use fault_sampling::{AT_ONCE, FaultCoverage};
pub use find::{Path, QueryResult, find_in};
pub use minimal_faults::minimal_faults;
