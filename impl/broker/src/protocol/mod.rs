//! The wire protocol: framing, schemas, size limits, and the messages that the codec crate lacks.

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
pub mod markers;
pub mod producer;
mod reader;
pub(crate) mod rejection;
mod schemas;
#[doc(hidden)]
pub mod txn_offset_commit;

pub use error::{ErrorCode, WireError};
// Public for the simulator only.
#[doc(hidden)]
pub use frame::ResponseFrame;
pub use frame::{Head, split};
pub use reader::{Reader, malformed};
