//! The actors of the protocol.
//!
//! Each folder has the actor's state in `mod.rs` and one file for each request or event. Its `actor.rs` lists the timers that the
//! actor arms, and has the one `match` that sends each message and timer to a handler. The compact [`System`](crate::system::System)
//! and the [stateright actors](crate::actor_model) both call that `match`.
//!
//! A handler is pure: it reads a [`Context`], changes its own actor and adds messages to an [`Out`].
//!
//! Handlers do what Apache Kafka 4.4.0 does. Each departure from that is a call into the folder's `deviations.rs`: `bug::` is an
//! injected bug, `repair::` is a repair of one of Kafka's defects, and `trunk::` is a change after 4.4.0. To read Kafka's behaviour,
//! take each such call as false, or skip it.

pub mod consumer;
mod context;
pub(crate) mod controller;
pub mod coordinator;
pub mod group;
mod input;
pub mod manager;
pub mod partition;
pub mod producer;
pub mod transaction_log;

pub use context::{Context, Out, Step};
pub(crate) use input::{Address, Input, LoadedLog, Outbox};
