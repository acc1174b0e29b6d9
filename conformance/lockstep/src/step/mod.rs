//! One step of the model on both sides, and the comparison of its results.
//!
//! `counterpart.rs` decides what an action is for production, `edge.rs` gives the verdict on the whole step, and `delivery.rs`
//! compares each of the deliveries that it consists of.

mod admission;
mod client;
pub(crate) mod compare;
mod comparison;
pub(crate) mod counterpart;
pub(crate) mod crash;
mod delivery;
pub(crate) mod edge;
mod fail_over;
pub(crate) mod known_differences;
mod messages;
pub(crate) mod tamper;
pub(crate) mod waiting;

pub use comparison::Comparison;
