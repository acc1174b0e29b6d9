//! Replication between the members of a cluster.

use crate::settings::key::{Definition, Key, field, setting};
use crate::settings::listeners::host_and_port;
use crate::settings::value::{LONG_FROM_0, SHARD_LIST, Type, integers};

pub(super) const ALL: &[Definition] = &[
    field!("cluster.closed.shards", SHARD_LIST, cluster.closed_shards, "the shards that receive no new partitions, unless a replica assignment names them or no other shard is suitable"),
    Key {
        name: "cluster.controllers",
        expected: "ID@HOST:PORT,...",
        description: "the peer addresses at which a shard looks for shard 0 after both have moved; if empty, those from cluster init",
        set: |settings, text| (text.is_empty() || fencepost_cluster::parse_members(text).is_ok()).then(|| text.clone_into(&mut settings.cluster.controllers)),
        get: |settings| settings.cluster.controllers.clone(),
    }.of_type(Type::String),
    field!("cluster.election.timeout.ms", integers!(Int, 50..=60000), cluster.election_timeout_ms, "followers elect a new leader after 2.5 to 3 times this; a round trip with an fsync must take under 0.8 times this"),
    field!("cluster.journal.retention.bytes", LONG_FROM_0, cluster.retention_bytes, "how much of the journal is kept for an unreachable member; one that is further behind needs a snapshot"),
    Key {
        name: "cluster.listen",
        expected: "HOST:PORT",
        description: "where a cluster member listens for peers; if empty, at its address from cluster init. If set, the data directory must be a member's",
        set: |settings, text| (text.is_empty() || host_and_port(text).is_ok()).then(|| text.clone_into(&mut settings.cluster.listen)),
        get: |settings| settings.cluster.listen.clone(),
    }.of_type(Type::String),
];
