//! The ConsumerGroupHeartbeat request and response (KIP-848).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::records::consumer_group::TopicPartitions;
use crate::types::{GroupId, GroupInstanceId, MemberId, TopicName};

/// The topics that each regex matches. The caller resolves them; while it passes the same [`Arc`], the comparison with the
/// previous result takes constant time.
pub type ResolvedRegexes = BTreeMap<String, Arc<BTreeSet<TopicName>>>;

/// A heartbeat. `None` means unchanged since the last one.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ConsumerHeartbeat {
    /// The group.
    pub group: GroupId,
    /// The member; empty if it has no ID yet.
    pub member_id: MemberId,
    /// The ID for a member that has none. From version 1, clients generate their own.
    pub fresh_member_id: Option<MemberId>,
    /// The member epoch: 0 joins, -1 leaves, and -2 is a static member's temporary leave.
    pub epoch: i32,
    /// Its instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// Its rack.
    pub rack_id: Option<String>,
    /// Its client's ID.
    pub client_id: String,
    /// Its client's host.
    pub client_host: String,
    /// The rebalance timeout, in milliseconds.
    pub rebalance_timeout_ms: Option<i32>,
    /// The subscribed topic names.
    pub topics: Option<BTreeSet<TopicName>>,
    /// The subscribed regex; empty for none.
    pub topic_regex: Option<String>,
    /// Its preferred assignor.
    pub assignor: Option<String>,
    /// Its owned partitions.
    pub owned: Option<TopicPartitions>,
}

/// The response to a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HeartbeatAnswer {
    /// Its ID.
    pub member_id: MemberId,
    /// Its epoch from now on.
    pub epoch: i32,
    /// The heartbeat interval; 0 for a leaving member.
    pub heartbeat_interval_ms: i32,
    /// Its assignment, if it changed or must be resent.
    pub assignment: Option<TopicPartitions>,
}

impl ConsumerHeartbeat {
    /// A heartbeat in which nothing has changed.
    #[must_use]
    pub fn new(group: GroupId, member_id: MemberId, epoch: i32) -> Self {
        Self {
            group,
            member_id,
            fresh_member_id: None,
            epoch,
            instance_id: None,
            rack_id: None,
            client_id: String::new(),
            client_host: String::new(),
            rebalance_timeout_ms: None,
            topics: None,
            topic_regex: None,
            assignor: None,
            owned: None,
        }
    }
}
