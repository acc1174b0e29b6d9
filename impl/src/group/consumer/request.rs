//! Validates a ConsumerGroupHeartbeat request.

use super::member::AWAY;
use super::{Assignor, ConsumerGroupConfig, ConsumerGroupError, ConsumerHeartbeat};
use crate::records::consumer_group::MemberValue;
use crate::types::GroupInstanceId;

/// The epoch of a heartbeat that joins.
pub(super) const JOINS: i32 = 0;
/// The epoch of a heartbeat that leaves.
pub(super) const LEAVES: i32 = -1;

impl ConsumerHeartbeat {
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
