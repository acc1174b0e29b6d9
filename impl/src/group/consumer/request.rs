//! The ConsumerGroupHeartbeat request and response.

use std::collections::BTreeSet;

use super::member::AWAY;
use super::{Assignor, ConsumerGroupConfig, ConsumerGroupError};
use crate::records::consumer_group::{MemberValue, TopicPartitions};
use crate::types::{GroupId, GroupInstanceId, MemberId, TopicName};

/// The epoch of a heartbeat that joins.
pub(super) const JOINS: i32 = 0;
/// The epoch of a heartbeat that leaves.
pub(super) const LEAVES: i32 = -1;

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

    /// Whether the heartbeat may change the member's metadata.
    pub(super) fn updates(&self, known: &MemberValue) -> bool {
        fn differs<T: PartialEq>(sent: Option<&T>, known: Option<&T>) -> bool {
            sent.is_some() && sent != known
        }
        differs(
            self.rebalance_timeout_ms.as_ref(),
            Some(&known.rebalance_timeout_ms),
        ) || differs(self.topics.as_ref(), Some(&known.topics))
            || differs(self.topic_regex.as_ref(), known.topic_regex.as_ref())
            || differs(self.instance_id.as_ref(), known.instance_id.as_ref())
            || differs(self.rack_id.as_ref(), known.rack_id.as_ref())
            || differs(self.assignor.as_ref(), known.assignor.as_ref())
            || self.client_id != known.client_id
            || self.client_host != known.client_host
    }

    /// Source: `GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid`.
    pub(super) fn check(&self, config: &ConsumerGroupConfig) -> Result<(), ConsumerGroupError> {
        use ConsumerGroupError::InvalidRequest;
        let is_blank = |text: Option<&str>| text.is_some_and(|it| it.trim().is_empty());
        let may_omit_id = self.fresh_member_id.is_some() && [JOINS, AWAY].contains(&self.epoch);
        let wrong = if is_blank(Some(self.member_id.as_str())) && !may_omit_id {
            "the member ID is empty"
        } else if is_blank(Some(self.group.as_str())) {
            "the group ID is empty"
        } else if is_blank(self.instance_id.as_ref().map(GroupInstanceId::as_str)) {
            "the instance ID is empty"
        } else if is_blank(self.rack_id.as_deref()) {
            "the rack ID is empty"
        } else if self.epoch == JOINS && self.rebalance_timeout_ms.is_none() {
            "a joining member must send its rebalance timeout"
        } else if self.epoch == JOINS && self.owned.as_ref().is_none_or(|it| !it.is_empty()) {
            "a joining member must send an empty list of owned partitions"
        } else if self.epoch == JOINS && self.topics.is_none() && self.topic_regex.is_none() {
            "a joining member must subscribe to topic names or a regex"
        } else if self.epoch == AWAY && self.instance_id.is_none() {
            "member epoch -2 requires an instance ID"
        } else if self.epoch < AWAY {
            "the member epoch is below -2"
        } else {
            let requested = self.assignor.as_deref();
            let known = |name| Assignor::of(name).is_some_and(|it| config.assignors.contains(&it));
            return if requested.is_none_or(known) {
                Ok(())
            } else {
                Err(ConsumerGroupError::UnsupportedAssignor)
            };
        };
        Err(InvalidRequest(wrong))
    }
}
