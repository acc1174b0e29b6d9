//! The protocol model's scenarios beyond its catalogue, and what searches have established about them.
//!
//! [`named`] resolves every name and text that the command line accepts for a scenario.

mod combination;
pub mod fencepost;
mod fixes;
pub mod known_violations;
pub mod limits;
mod lookup;
pub mod pairs;
mod user_defined;

pub use fixes::{TRUNK_NOTE, waiver};
pub use lookup::built_in;
pub use user_defined::{Edit, named, of_trace};
