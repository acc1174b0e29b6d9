//! The private API of `fencepost backup`. It is not advertised, has Kafka's plain headers, and encodes its bodies with
//! [`fencepost_cluster::Wire`]. Each connection has at most one round of a transfer.

use bytes::Bytes;
use fencepost_cluster::{ShardId, wire};
use serde::{Deserialize, Serialize};

/// Far above Kafka's API keys.
pub const API_KEY: i16 = 0x4650;
/// The only version.
pub const API_VERSION: i16 = 0;

#[derive(Clone, Debug)]
pub(crate) enum Request {
    /// For any broker. The others are for a leader.
    Locate,
    /// Begins a round, as of the end of the next group that the leader commits. With `true`, it then holds all later groups.
    Begin(bool),
    /// Ends the hold, and fails if that has expired.
    Release,
    Transfer(Step),
    /// Reports a complete generation, with its number and [`Point::unix_ms`]. Earlier releases close the connection.
    Complete(u64, i64),
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Manifest,
    /// With the receiver's inventory.
    Skip(Bytes),
    Read,
}

#[derive(Debug)]
pub(crate) enum Response {
    /// The host and port of each shard's leader, or `None` for this broker.
    Leaders(Vec<Option<(String, u16)>>),
    Done,
    /// The checkpoint is not written yet.
    Pending,
    Manifest(Point, Bytes),
    /// With the bytes that remain after it.
    Chunk(Bytes, u64),
    /// A new round may succeed.
    Retry(String),
    Failed(String),
}

/// A shard at the instant of a backup. A backup's manifest stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Point {
    /// As clients see it.
    pub cluster_id: String,
    /// Its number.
    pub shard: ShardId,
    /// The number of shards that it knows.
    pub shards: ShardId,
    /// Its node IDs, in order. A single broker has none.
    pub voters: Vec<i32>,
    /// Its leader's term.
    pub term: u64,
    /// Of its last journal entry.
    pub position: u64,
    /// Its leader's clock.
    pub unix_ms: i64,
    /// The transactional IDs with an open two-phase transaction.
    pub two_phase: Vec<String>,
    /// The static settings that decide which records are kept and who may read them, as `KEY=VALUE`.
    pub settings: Vec<String>,
}

wire!(struct Point { cluster_id, shard, shards, voters, term, position, unix_ms, two_phase, settings });
wire!(enum Request {
    0 => Locate,
    1 => Begin(holds),
    2 => Release,
    3 => Transfer(step),
    4 => Complete(generation, unix_ms),
});
wire!(enum Step {
    0 => Manifest,
    1 => Skip(inventory),
    2 => Read,
});
wire!(enum Response {
    0 => Leaders(addresses),
    1 => Done,
    2 => Pending,
    3 => Manifest(point, bytes),
    4 => Chunk(bytes, remaining),
    5 => Retry(reason),
    6 => Failed(reason),
});
