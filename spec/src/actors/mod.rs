//! The actors of the protocol.

pub mod consumer;
mod context;
pub mod coordinator;
pub mod group;
pub mod partition;
pub mod producer;
pub mod transaction_log;

pub(crate) use context::RequestContext;
pub use context::{Context, Out, Step};
