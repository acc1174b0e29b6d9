//! The broker as a member of a replicated cluster. Like the node, it does no I/O, so the server and the simulator share it.
//!
//! Only the Raft leader runs the state machines. It opens a node when it is elected, as a single broker does at start-up, and
//! drops it when it is deposed, as in a crash. Every member also has a node without leaderships, which serves metadata and
//! redirects clients.

mod clients;
mod commands;
mod dispatcher;
mod forwarded;
pub mod inspect;
mod interface;
mod lag;
mod leader;
mod member;
mod membership;
mod nodes;
mod peer;
mod routing;
mod shard_admission;
mod shard_directory;
mod shard_freshness;
mod shard_links;
mod shard_peer;
mod shard_pings;
mod shard_progress;
mod shard_routing;
mod shard_silences;
mod shard_streams;
mod shard_succession;
mod watchdog;

pub use crate::faults::timers::Timer;
pub use crate::metadata_log::record::placements;
pub use interface::{Input, NodeTag, Output};
pub use member::Member;

/// The default configuration of the replication engine.
#[must_use]
pub fn engine_config(seed: u64) -> fencepost_cluster::Config {
    fencepost_cluster::Config::new(crate::metadata_log::METADATA_PARTITION, seed)
}
