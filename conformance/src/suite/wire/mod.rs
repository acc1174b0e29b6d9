//! A raw Kafka client. It sends any request, valid or not, and returns the broker's response unchanged.
//!
//! It keeps no client state and never retries. Values are as on the wire (`-1` for none). Each [`Connection`] is one TCP
//! connection.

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
