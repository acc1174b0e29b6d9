//! Routes JoinGroup, SyncGroup, Heartbeat and LeaveGroup to their group, and persists a classic group's metadata.

use super::membership;
use super::transition::{Reply, Transition};
use super::{
    Answer, GROUP_VALUE_VERSION, Group, GroupConfig, GroupCoordinator, Heartbeat, JoinGroup,
    LeaveGroup, Output, SyncGroup, group_record, offset_commit, reply,
};
use crate::batch::{NewRecord, RecordBatch};
use crate::error_code::ErrorCode;
use crate::partition::CoordinatorAppend;
use crate::records::group_metadata::GroupMetadataKey;
use crate::types::{GroupId, RequestId, Timestamp};

impl GroupCoordinator {
    pub(super) fn join_group(&mut self, join: &JoinGroup, now: Timestamp) -> Vec<Output> {
        if self.has_consumers(&join.group) {
            return self.join_consumers(join, now);
        }
        let mut effects = Vec::new();
        let admitted = if join.group.as_str().is_empty() {
            Err(ErrorCode::InvalidGroupId)
        } else {
            self.serving()
                .and_then(|()| self.make_classic(&join.group, now))
                .map(|made| effects = made)
        };
        let is_new = !self.groups.contains_key(&join.group);
        let rejected = match admitted {
            Err(code) => Some(code),
            Ok(()) if is_new && !join.member_id.as_str().is_empty() => {
                Some(ErrorCode::UnknownMemberId)
            }
            Ok(()) => None,
        };
        if let Some(code) = rejected {
            // An empty KIP-848 group may have been deleted already, and its tombstones must reach the log.
            let response = membership::not_joined(code, join.member_id.clone());
            effects.push(Output::reply(join.request, response));
            return effects;
        }
        let config = self.config;
        let group = self.groups.entry(join.group.clone()).or_default();
        let transition = group.join(join, &config, now);
        if is_new && group.members.is_empty() && group.pending.is_empty() {
            self.groups.remove(&join.group);
        }
        effects.extend(self.take(&join.group, transition, now));
        effects
    }

    pub(super) fn sync_group(&mut self, sync: &SyncGroup, now: Timestamp) -> Vec<Output> {
        if self.has_consumers(&sync.group) {
            return self.sync_consumers(sync, now);
        }
        let unknown = Answer::SyncGroup(Err(ErrorCode::UnknownMemberId));
        let decide = |group: &mut Group, _: &GroupConfig| group.sync(sync, now);
        self.member_turn(&sync.group, sync.request, unknown, decide, now)
    }

    pub(super) fn heartbeat(&mut self, beat: &Heartbeat, now: Timestamp) -> Vec<Output> {
        if self.has_consumers(&beat.group) {
            return self.beat_consumers(beat, now);
        }
        let unknown = Answer::Heartbeat(Err(ErrorCode::UnknownMemberId));
        let decide = |group: &mut Group, _: &GroupConfig| group.heartbeat(beat, now);
        self.member_turn(&beat.group, beat.request, unknown, decide, now)
    }

    pub(super) fn leave_group(&mut self, leave: &LeaveGroup, now: Timestamp) -> Vec<Output> {
        if self.is_consumer_group(&leave.group) {
            return self.dismiss_consumer(leave, now);
        }
        let unknown = Answer::LeaveGroup(Err(ErrorCode::UnknownMemberId));
        let decide = |group: &mut Group, config: &GroupConfig| group.leave(leave, config, now);
        self.member_turn(&leave.group, leave.request, unknown, decide, now)
    }

    fn member_turn(
        &mut self,
        id: &GroupId,
        request: RequestId,
        unknown: Answer,
        decide: impl FnOnce(&mut Group, &GroupConfig) -> Transition,
        now: Timestamp,
    ) -> Vec<Output> {
        let config = self.config;
        let response = match self.serving() {
            Err(code) => unknown.rejected(code),
            Ok(()) => match self.groups.get_mut(id) {
                Some(group) => {
                    let transition = decide(group, &config);
                    return self.take(id, transition, now);
                }
                None => unknown,
            },
        };
        vec![Output::reply(request, response)]
    }

    /// Applies the results of a group transition.
    pub(super) fn take(
        &mut self,
        id: &GroupId,
        transition: Transition,
        now: Timestamp,
    ) -> Vec<Output> {
        let mut effects: Vec<Output> = transition.replies.into_iter().map(reply).collect();
        let Some(after) = transition.record else {
            return effects;
        };
        match self.append_group(id, now) {
            Ok(batch) => {
                let reached = batch.next_offset();
                effects.push(Output::Append(batch));
                for (request, response) in after {
                    self.reply_at(reached, request, response, &mut effects);
                }
            }
            Err(code) => {
                let rejected = |(request, response): Reply| {
                    (request, response.rejected(code.of_state_topic()))
                };
                effects.extend(after.into_iter().map(rejected).map(reply));
            }
        }
        effects
    }

    fn append_group(&mut self, id: &GroupId, now: Timestamp) -> Result<RecordBatch, ErrorCode> {
        let group = self.groups.get(id).ok_or(ErrorCode::UnknownServerError)?;
        let key = GroupMetadataKey { group: id.clone() };
        let value = group_record::metadata(group).encode(GROUP_VALUE_VERSION);
        let (Ok(key), Ok(value)) = (key.encode(), value) else {
            return Err(ErrorCode::InvalidRequest);
        };
        let batch =
            offset_commit::new_batch(vec![NewRecord::new(now, Some(key), Some(value))], None);
        let batch = self
            .partition
            .append_records(CoordinatorAppend { batch, guard: None })?;
        self.follow(&batch);
        if let Some(group) = self.groups.get_mut(id) {
            group.record_offset = Some(batch.base_offset());
        }
        Ok(batch)
    }
}
