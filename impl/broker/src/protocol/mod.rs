//! The wire protocol: framing, schemas and size limits.

// `apis` and `limits` are public for the test of the largest requests only.
#[doc(hidden)]
pub mod apis;
pub(crate) mod backup;
#[doc(hidden)]
pub mod client;
pub mod compression;
mod error;
mod frame;
pub mod lengths;
#[doc(hidden)]
pub mod limits;
pub mod producer;
mod reader;
pub(crate) mod rejection;
mod schemas;

pub use error::{ErrorCode, WireError};
// Public for the simulator only.
#[doc(hidden)]
pub use frame::ResponseFrame;
pub use frame::{Head, split};
pub use reader::{Reader, malformed};
