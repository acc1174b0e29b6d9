//! Checks Kafka brokers against the model, over the wire.
//!
//! | Module | Purpose |
//! |---|---|
//! | `suite` | sends test cases to a broker and compares each response with those that the model allows |
//! | `recording` | records client traffic through a proxy, and validates it against the model |
//! | [`answers`] | responses recorded from Apache Kafka 4.4.0 |
//!
//! The first two need the `broker` feature. [`fencepost_lockstep`] compares the model with the state machines in process.

pub mod answers;

#[cfg(feature = "broker")]
mod oracle;
#[cfg(feature = "broker")]
pub mod suite;

#[cfg(feature = "broker")]
pub mod journal_replay;
#[cfg(feature = "broker")]
pub mod recording;

mod compat;

pub use compat::*;
