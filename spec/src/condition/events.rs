//! The words that `happened` may follow. A condition is parsed before its model is known, so those of every model are here.

use crate::protocol::fault::Fault;
use crate::vocabulary::VERBS;

/// The faults that only models other than the protocol model have.
pub const OTHER_FAULTS: [&str; 11] = [
    "power-cut",
    "kill",
    "plain-commit",
    "refused-partition",
    "stale-request",
    "rejected-proposal",
    "absent-replica",
    "unclean-election",
    "lost-heartbeat",
    "lost-message",
    "early-timeout",
];

/// The protocol model's words besides its verbs. The errors are those that `unexpected-error` injects.
#[rustfmt::skip]
pub const PROTOCOL: &[&str] = &["resume", "CORRUPT_MESSAGE", "REQUEST_TIMED_OUT", "MESSAGE_TOO_LARGE", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_ID"];

/// The steps of the journal model.
#[rustfmt::skip]
pub const JOURNAL: &[&str] = &["fetch", "reserve_producer_ids", "write", "flush", "cut_power"];

/// The steps of the cluster model.
#[rustfmt::skip]
pub const CLUSTER: &[&str] = &["fetch", "reserve_producer_ids", "commit_records", "apply_committed", "reject_proposal", "renew_lease", "elect_leader", "commit_term", "load_state", "fall_behind"];

/// The steps of the shards model.
#[rustfmt::skip]
pub const SHARDS: &[&str] = &[
    "recreate_topic", "commit", "elect_up_to_date", "copy_metadata", "lose_message", "marker_timeout", "verification_timeout",
    "restart_shard", "back_up", "fence_producers", "abort_orphan", "lower_offset", "consume", "commit_position", "recover_shard",
    "hold", "release_hold", "expire_hold", "restore_cluster", "abort_undecided",
];

/// The steps of the replicas model.
#[rustfmt::skip]
pub const REPLICAS: &[&str] = &["leave_isr", "fetch", "join_isr", "elect_unclean"];

/// The steps of the offsets model.
#[rustfmt::skip]
pub const OFFSETS: &[&str] = &["offset_fetch", "txn_offset_commit", "end", "offset_commit", "delete_topic", "create_topic"];

/// The steps of the consumer group model.
#[rustfmt::skip]
pub const CONSUMER_GROUP: &[&str] = &["heartbeat", "revoke", "expire_member", "process", "txn_offset_commit", "end"];

/// The steps of the connections model.
#[rustfmt::skip]
pub const CONNECTIONS: &[&str] = &["send_request", "receive_request", "leave_connection", "abandon_write", "change_leader", "restart_leader", "reject_request", "evict"];

/// The verbs of the protocol model's traces, and the names of its faults.
pub(crate) fn of_protocol() -> impl Iterator<Item = &'static str> {
    let verbs = VERBS.iter().map(|verb| verb.word);
    let faults = Fault::ALL.iter().map(|fault| fault.name());
    verbs.chain(faults).chain(PROTOCOL.iter().copied())
}

/// The words of every model.
pub(super) fn all() -> impl Iterator<Item = &'static str> {
    let others = [
        &OTHER_FAULTS,
        JOURNAL,
        CLUSTER,
        SHARDS,
        REPLICAS,
        OFFSETS,
        CONSUMER_GROUP,
        CONNECTIONS,
    ];
    of_protocol().chain(others.into_iter().flatten().copied())
}
