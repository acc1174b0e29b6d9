//! A Kafka-compatible broker around the model-checked state machines of [`fencepost`].
//!
//! [`Broker`] starts a broker from [`Settings`]. [`testing::TestBroker`] runs one inside a test, with fault injection.
//!
//! ```
//! use fencepost_broker::testing::{Api, TestBroker};
//!
//! let broker = TestBroker::start()?;
//! broker.create_topic("orders", 1)?;
//!
//! // Any Kafka client can connect to `broker.address()` instead.
//! let mut producer = broker.producer("shop")?;
//! producer.begin()?;
//! producer.send("orders", 0, "one")?;
//! assert!(broker.read_committed("orders", 0)?.is_empty());
//!
//! // The broker commits but drops its response, so the producer retries.
//! broker.lose_next_answer(Api::EndTxn)?;
//! producer.commit()?;
//! assert_eq!(broker.read_committed("orders", 0)?, ["one"]);
//! # Ok::<(), fencepost_broker::testing::Error>(())
//! ```
//!
//! A request passes through these modules in order:
//!
//! | module | job |
//! |---|---|
//! | [`server`] | sockets and threads |
//! | [`node`] | the broker as one deterministic state machine |
//! | [`protocol`] | framing, schemas and size limits |
//! | `api` | one handler for each Kafka API |
//! | `state` | the node's parts, and the routing of effects between the state machines |
//! | `shards` | the leader's work for other shards: markers, verifications and metadata |
//! | `commit` | holds each response until its journal position is committed |
//! | `cluster` | on a cluster member, runs the node while it leads and redirects clients otherwise |

mod api;
mod broker;
mod clock;
mod data;
mod descriptors;
mod faults;
mod founding;
mod metadata_log;
mod metrics;
pub mod node;
mod pattern;
pub mod protocol;
mod security;
pub mod server;
pub mod settings;
mod shards;
mod state;
pub mod testing;

// Public for the simulator and the test tools only, and not covered by the compatibility promise.
#[doc(hidden)]
pub mod backup;
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod commit;
#[doc(hidden)]
pub mod maintenance;
#[doc(hidden)]
pub mod own_user;
#[doc(hidden)]
pub mod test_support;

pub use broker::Broker;
pub use data::BrokerError;
// Public for the test of the largest requests only.
#[doc(hidden)]
pub use metrics::error_codes;
pub use settings::Settings;
