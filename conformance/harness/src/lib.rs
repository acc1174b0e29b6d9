//! Processes, ports and proxies for tests and benchmarks.
//!
//! | Item | Purpose |
//! |---|---|
//! | [`Serve`] | a `fencepost serve` process that can be killed, paused and restarted |
//! | [`kafka_server`] | the same for Apache Kafka |
//! | [`process`] | a server's `ready` line, its log, and signals |
//! | [`free_address`] | an unused loopback port |
//! | [`wait`] | polling with a timeout |
//! | [`relay`] | the loops of a TCP proxy |

#[doc(hidden)]
pub mod java;
pub mod kafka_server;
mod port;
pub mod process;
pub mod relay;
mod serve;
pub mod wait;

pub use port::{free_address, free_addresses};
pub use serve::Serve;
