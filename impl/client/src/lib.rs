//! The Kafka client of Fencepost's tools. It works with any broker, and validates each response before it decodes it.
//!
//! | Type | Purpose |
//! |---|---|
//! | [`Endpoint`], [`ClientConfig`] | a broker's address, and the TLS and SASL settings of a `client.properties` file |
//! | [`Connection`] | one TCP connection; sends any request, valid or not, and returns the response unchanged |
//! | [`Router`] | finds the connection to a leader or coordinator and never repeats a request, for tests |
//! | [`Cluster`] | follows leaders and coordinators as they move, and retries, for administration |
//! | [`Backoff`] | the delay between attempts, and their deadline |
//!
//! The client keeps no producer or consumer state, and values are as on the wire (`-1` for none). [`Batch`] and
//! [`read_batches`] share no code with the broker's batch codec, so that each can check the other.

mod backoff;
mod batch;
mod client_config;
pub mod cluster;
mod connection;
mod endpoint;
mod group_schemas;
mod producer;
mod quorum_schemas;
mod request_error;
mod requests;
mod router;
mod sasl;
mod schemas;
mod stream;
mod transaction_log;

pub use backoff::Backoff;
pub use batch::{Batch, BatchView, ControlRecord, RecordView, read_batch_headers, read_batches};
pub use client_config::{ClientConfig, ConfigError};
pub use cluster::Cluster;
pub use connection::{Connection, Frame};
pub use endpoint::Endpoint;
pub use fencepost_codec::{ErrorCode, WireError};
use fencepost_codec::{Reader, lengths as preflight, malformed};
pub use producer::Producer;
pub use request_error::RequestError;
pub use requests::*;
pub use router::Router;
#[doc(hidden)]
pub use router::timed_out;
#[doc(hidden)]
pub use sasl::Session;
#[doc(hidden)]
pub use stream::Stream;
pub use transaction_log::{TransactionLogValue, transaction_log_key};
