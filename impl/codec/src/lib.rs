//! What the broker and the client share of Kafka's wire format, beyond the messages of `kafka-protocol`: error codes, and
//! the checks that make untrusted bytes safe to decode.

mod error;
pub mod lengths;
pub mod limits;
mod reader;

pub use error::{ErrorCode, InvalidRequest, WireError};
pub use reader::{Reader, malformed};
