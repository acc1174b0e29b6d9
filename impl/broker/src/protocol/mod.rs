//! The wire protocol: framing, schemas and size limits.

// Public for the test of the largest requests only.
#[doc(hidden)]
pub mod apis;
pub(crate) mod backup;
#[doc(hidden)]
pub mod client;
pub mod compression;
mod frame;
pub(crate) mod limits;
pub mod producer;
pub(crate) mod rejection;
mod schemas;

// Public for the simulator only.
#[doc(hidden)]
pub use frame::ResponseFrame;
pub use frame::{Head, split};
