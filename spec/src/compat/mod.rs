//! The released names.

pub(crate) mod bare_actor_model;
mod handlers;

/// The released names of [`producer`](crate::actors::producer) and [`consumer`](crate::actors::consumer).
pub mod client {
    pub use crate::actors::consumer::{Reader, ReaderStage};
    pub use crate::actors::producer::*;
}

/// The inputs and outputs of a handler.
pub mod step {
    pub use crate::actors::{Context, Out, Step};
}
