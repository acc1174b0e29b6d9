//! A raw Kafka client: it sends exactly the request it is told to send, with right or wrong
//! producer ids, epochs, sequences and generations, and gives back what the broker answered.
//!
//! It keeps no client state, retries nothing and hides no error code. Numbers stand here as they
//! stand on the wire (`-1` for none): this is the codec. One [`Connection`] is one TCP connection;
//! a test opens as many as its story has actors.

mod batch;
mod client_config;
mod connection;
mod endpoint;
mod group_shapes;
mod quorum_shapes;
mod requests;
mod sasl;
mod shapes;
mod stream;
mod transaction_log;

pub use batch::{Batch, BatchView, ControlRecord, RecordView, read_batch_headers, read_batches};
pub use client_config::{ClientConfig, ConfigError};
pub use connection::{Connection, Frame};
pub use endpoint::Endpoint;
pub use fencepost_broker::protocol::{ErrorCode, WireError};
pub(crate) use fencepost_broker::protocol::{Reader, lengths as preflight, malformed};
pub use requests::*;
pub(crate) use sasl::Session;
pub(crate) use stream::Stream;
pub use transaction_log::{TransactionLogValue, transaction_log_key};
