//! The actors of the protocol.
//!
//! Each folder has the actor's whole state in `mod.rs`, and one file for each request or event. Its `actor.rs` implements the trait
//! `Actor`: it lists the timers that the actor arms, and sends each message and timer to its handler. The compact
//! [`System`](crate::system::System) and stateright's [`ActorModel`](crate::actor_model) both run the actors through that trait.
//!
//! A handler is pure: it reads a [`Context`], changes its own actor and adds messages to an [`Out`].
//!
//! Handlers do what Apache Kafka 4.4.0 does. Each departure from that is a call into the folder's `deviations.rs`: `bug::` is an
//! injected bug, `repair::` is a repair of one of Kafka's defects, and `trunk::` is a change after 4.4.0. To read Kafka's behaviour,
//! take each such call as false, or skip it. Handlers themselves read only Kafka's settings and the order of its checks, which mutants permute.
//!
//! Four things belong to the model, not to Kafka. A field named `ghost` records a fact that only the properties read. A `Correlation`
//! stands for the connection and correlation ID of a request. [`Step::NotEnabled`] leaves a message in flight.
//! With [`Context::blocking`], `arrival.rs` does that to a request instead of sending its retriable error.

mod actor;
mod arrival;
pub mod consumer;
mod context;
mod controller;
pub mod coordinator;
pub mod group;
mod input;
pub mod manager;
pub mod partition;
pub mod producer;
pub mod transaction_log;

pub(crate) use actor::Actor;
pub use context::{Context, Out, Step};
pub(crate) use input::{Address, Input, LoadedLog};
