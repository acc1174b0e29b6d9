//! Which members of a consumer group may commit and fetch offsets.

use super::{ConsumerGroup, ConsumerGroupError, ConsumerMember};
use crate::error_code::ErrorCode;
use crate::group::{GroupCoordinator, MemberIdentity, OffsetToCommit, Output, Topics};
use crate::types::{GenerationId, GroupId, MemberId, Timestamp};

impl ConsumerGroup {
    /// Validates a commit of valid offsets. An older member epoch is valid for partitions owned since that epoch (KIP-1251). Source:
    /// `ConsumerGroup.validateOffsetCommit`.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, or ILLEGAL_GENERATION for an invalid epoch, which the newest versions map to STALE_MEMBER_EPOCH for
    /// KIP-848 members.
    pub(in crate::group) fn may_commit(
        &self,
        member: &MemberIdentity,
        offsets: &[&OffsetToCommit],
        topics: Option<&Topics>,
    ) -> Result<(), ErrorCode> {
        if member.generation.is_none() && self.members.is_empty() {
            return Ok(());
        }
        let known = self.members.get(&member.member_id);
        let known = known.ok_or(ErrorCode::UnknownMemberId)?;
        let epoch = GenerationId::to_wire(member.generation);
        let is_good = epoch == known.current.epoch
            || (epoch < known.current.epoch && has_held(known, epoch, offsets, topics));
        if is_good {
            Ok(())
        } else {
            Err(ErrorCode::IllegalGeneration)
        }
    }

    /// Like [`Self::may_commit`], but a member behind the group epoch must also hold the partitions.
    ///
    /// A member that releases one partition and must then revoke another keeps its epoch, while the first partition moves on.
    /// Kafka accepts its offset, and so commits a record's output twice. One heartbeat later Kafka rejects the same request, so
    /// clients already handle this error.
    pub(in crate::group) fn may_commit_in_transaction(
        &self,
        member: &MemberIdentity,
        offsets: &[&OffsetToCommit],
        topics: Option<&Topics>,
    ) -> Result<(), ErrorCode> {
        self.may_commit(member, offsets, topics)?;
        let known = self.members.get(&member.member_id);
        match known.filter(|it| it.current.epoch < self.epoch()) {
            Some(lagging) if !has_held(lagging, lagging.current.epoch, offsets, topics) => {
                Err(ErrorCode::IllegalGeneration)
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// Whether the member has held the partition of every offset since `epoch`.
fn has_held(
    member: &ConsumerMember,
    epoch: i32,
    offsets: &[&OffsetToCommit],
    topics: Option<&Topics>,
) -> bool {
    offsets.iter().all(|offset| {
        let topic = topics.and_then(|it| it.get(&offset.partition.topic));
        let since = topic.and_then(|it| member.held_since(&it.id, offset.partition.partition));
        since.is_some_and(|since| epoch >= since)
    })
}

impl GroupCoordinator {
    /// Converts an empty KIP-848 group for a joining classic member, keeping its offsets.
    pub(in crate::group) fn make_classic(
        &mut self,
        id: &GroupId,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        self.write_consumer_group(id, None, now)
    }

    /// Whether this is a KIP-848 group, whose members need OffsetCommit version 9 or later.
    #[must_use]
    pub fn is_consumer_group(&self, id: &GroupId) -> bool {
        self.consumers.get(id).is_some()
    }

    /// Validates the member epoch of an OffsetFetch. Classic groups do not check it.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, [`ConsumerGroupError::StaleMemberEpoch`], and for a member of the classic protocol ILLEGAL_GENERATION.
    pub fn may_fetch_offsets(
        &self,
        id: &GroupId,
        member: Option<&MemberId>,
        epoch: i32,
    ) -> Result<(), ConsumerGroupError> {
        let Some(group) = self.consumers.get(id) else {
            return Ok(());
        };
        if member.is_none() && epoch < 0 {
            return Ok(());
        }
        let known = member.and_then(|it| group.members.get(it));
        let known = known.ok_or(ErrorCode::UnknownMemberId)?;
        if known.current.epoch == epoch {
            Ok(())
        } else if known.speaks_classic() {
            Err(ErrorCode::IllegalGeneration.into())
        } else {
            Err(ConsumerGroupError::StaleMemberEpoch)
        }
    }
}
