//! LeaveGroup for consumer groups, with which operators remove members (KIP-345).

use super::ConsumerGroup;
use crate::error_code::ErrorCode;
use crate::group::{Answer, GroupCoordinator, LeaveGroup, Output};
use crate::types::{MemberId, Timestamp};

impl ConsumerGroup {
    /// Finds the member by member ID, or by instance ID alone. Source: `GroupMetadataManager.classicGroupLeaveToConsumerGroup`.
    fn who_leaves(&self, leave: &LeaveGroup) -> Result<MemberId, ErrorCode> {
        let Some(instance_id) = &leave.instance_id else {
            let known = self.members.get_key_value(&leave.member_id);
            return known.map_or(Err(ErrorCode::UnknownMemberId), |(id, _)| Ok(id.clone()));
        };
        let holder = self.static_member(instance_id);
        let holder = holder.ok_or(ErrorCode::UnknownMemberId)?;
        if leave.member_id.as_str().is_empty() || *holder == leave.member_id {
            Ok(holder.clone())
        } else {
            Err(ErrorCode::FencedInstanceId)
        }
    }
}

impl GroupCoordinator {
    /// LeaveGroup where the group is a consumer group.
    pub(in crate::group) fn dismiss_consumer(
        &mut self,
        leave: &LeaveGroup,
        now: Timestamp,
    ) -> Vec<Output> {
        let request = leave.request;
        match self.without_consumer(leave, now) {
            Ok(mut effects) => {
                let written = self.partition.log().end_offset();
                self.reply_at(written, request, Answer::LeaveGroup(Ok(())), &mut effects);
                effects
            }
            Err(code) => vec![Output::reply(request, Answer::LeaveGroup(Err(code)))],
        }
    }

    fn without_consumer(
        &mut self,
        leave: &LeaveGroup,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        self.serving()?;
        let group = self.consumers.get(&leave.group);
        let id = group.ok_or(ErrorCode::UnknownMemberId)?.who_leaves(leave)?;
        self.drop_consumers(&leave.group, &[id], now)
    }
}
