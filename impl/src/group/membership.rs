//! JoinGroup, SyncGroup, Heartbeat and LeaveGroup: how a group gets from one generation to the next.
//!
//! These functions change one group and return responses. The coordinator appends the group's record.

use bytes::Bytes;

use super::generation::{Group, GroupPhase, Member};
use super::rebalance::Cause;
use super::transition::{Reply, Transition};
use super::{
    Answer, GroupConfig, Heartbeat, JoinGroup, Joined, JoinedMember, LeaveGroup, NotJoined,
    SyncGroup,
};
use crate::error_code::ErrorCode;
use crate::types::{MemberId, Timestamp};

impl Group {
    pub(super) fn join(
        &mut self,
        join: &JoinGroup,
        config: &GroupConfig,
        now: Timestamp,
    ) -> Transition {
        match self.admit(join, config) {
            Err(code) => {
                Transition::default().reply(join.request, not_joined(code, join.member_id.clone()))
            }
            Ok(Admitted::GiveId) => {
                let deadline = now.plus_millis(i64::from(join.session_timeout_ms));
                self.pending.insert(join.fresh_member_id.clone(), deadline);
                Transition::default().reply(
                    join.request,
                    not_joined(ErrorCode::MemberIdRequired, join.fresh_member_id.clone()),
                )
            }
            Ok(Admitted::New(id)) => {
                self.pending.remove(&id);
                self.protocol_type.clone_from(&join.protocol_type);
                // The first to join leads.
                self.leader.get_or_insert_with(|| id.clone());
                self.members.insert(id, member(join, now));
                self.rebalance(Cause::MemberAdded, config, now)
            }
            Ok(Admitted::Replaces(old)) => self.replace(&old, join, config, now),
            Ok(Admitted::Known(id)) => self.rejoin(&id, join, config, now),
        }
    }

    fn admit(&self, join: &JoinGroup, config: &GroupConfig) -> Result<Admitted, ErrorCode> {
        let allowed = config.min_session_timeout_ms..=config.max_session_timeout_ms;
        if !allowed.contains(&join.session_timeout_ms) {
            return Err(ErrorCode::InvalidSessionTimeout);
        }
        if !self.understands(join) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let holder = join.instance_id.as_ref().map(|id| self.static_member(id));
        if join.member_id.as_str().is_empty() {
            return Ok(match holder {
                Some(Some(old)) => Admitted::Replaces(old.clone()),
                Some(None) => Admitted::New(join.fresh_member_id.clone()),
                None if join.require_known_member_id => Admitted::GiveId,
                None => Admitted::New(join.fresh_member_id.clone()),
            });
        }
        if self.pending.contains_key(&join.member_id) {
            return Ok(Admitted::New(join.member_id.clone()));
        }
        self.check_member(&join.member_id, join.instance_id.as_ref())?;
        Ok(Admitted::Known(join.member_id.clone()))
    }

    /// Whether the member has the group's protocol type and shares a protocol with all members. As in Kafka 4.4, its own
    /// current protocols count, so it cannot drop the only common one.
    fn understands(&self, join: &JoinGroup) -> bool {
        if join.protocol_type.is_empty() || join.protocols.is_empty() {
            return false;
        }
        let known_to_all = |name: &str| self.members.values().all(|member| member.knows(name));
        self.members.is_empty()
            || (self.protocol_type == join.protocol_type
                && join.protocols.iter().any(|(name, _)| known_to_all(name)))
    }

    /// KIP-345: a restarted static member replaces its predecessor and inherits its assignment. If the group is stable and
    /// the selected protocol is unchanged, the generation stays, and the response names the previous leader so that the
    /// member computes no assignment.
    fn replace(
        &mut self,
        old: &MemberId,
        join: &JoinGroup,
        config: &GroupConfig,
        now: Timestamp,
    ) -> Transition {
        let id = join.fresh_member_id.clone();
        let assignment = self.members.get(old).map(|it| it.assignment.clone());
        let leader = self.leader.clone();
        let mut transition = self.dismiss(old, ErrorCode::FencedInstanceId);
        let mut replacement = member(join, now);
        replacement.assignment = assignment.unwrap_or_default();
        self.members.insert(id.clone(), replacement);
        if leader.as_ref() == Some(old) {
            self.leader = Some(id.clone());
        }
        let stays = self.phase == GroupPhase::Stable && self.best_protocol() == self.protocol;
        if let (true, Some(joined), Some(leader)) = (stays, self.joined(&id), leader) {
            if let Some(member) = self.members.get_mut(&id) {
                member.joining = None;
            }
            let joined = Joined {
                leader,
                members: Vec::new(),
                ..joined
            };
            transition.record = Some(vec![(join.request, Answer::JoinGroup(Ok(joined)))]);
            return transition;
        }
        let rest = self.rebalance(Cause::Other, config, now);
        transition.replies.extend(rest.replies);
        Transition {
            record: rest.record,
            ..transition
        }
    }

    /// Handles a rejoin. If nothing changed, the previous response was lost and is repeated.
    fn rejoin(
        &mut self,
        id: &MemberId,
        join: &JoinGroup,
        config: &GroupConfig,
        now: Timestamp,
    ) -> Transition {
        let unchanged = self
            .members
            .get(id)
            .is_some_and(|member| member.protocols == join.protocols);
        let is_leader = self.leader.as_ref() == Some(id);
        let again = match self.phase {
            GroupPhase::Empty | GroupPhase::PreparingRebalance => false,
            GroupPhase::CompletingRebalance => unchanged,
            // A rejoining leader triggers a rebalance.
            GroupPhase::Stable => unchanged && !is_leader,
        };
        if again && let Some(joined) = self.joined(id) {
            self.heard_from(id, now);
            return Transition::default().reply(join.request, Answer::JoinGroup(Ok(joined)));
        }
        let assignment = self.members.get(id).map(|it| it.assignment.clone());
        let earlier = self.members.get(id).and_then(|it| it.joining);
        let mut transition = Transition::default();
        if let Some(earlier) = earlier.filter(|earlier| *earlier != join.request) {
            transition = transition.reply(
                earlier,
                not_joined(ErrorCode::RebalanceInProgress, id.clone()),
            );
        }
        let mut updated = member(join, now);
        updated.assignment = assignment.unwrap_or_default();
        // JoinGroup below version 5 has no instance ID; the member stays static.
        updated.instance_id = self.members.get(id).and_then(|it| it.instance_id.clone());
        updated.syncing = self.members.get(id).and_then(|it| it.syncing);
        self.members.insert(id.clone(), updated);
        let rest = self.rebalance(Cause::Other, config, now);
        transition.replies.extend(rest.replies);
        Transition {
            record: rest.record,
            ..transition
        }
    }

    pub(super) fn sync(&mut self, sync: &SyncGroup, now: Timestamp) -> Transition {
        let checked = self
            .check_generation(
                &sync.member_id,
                sync.instance_id.as_ref(),
                Some(sync.generation),
            )
            .and(match self.phase {
                GroupPhase::Empty => Err(ErrorCode::UnknownMemberId),
                GroupPhase::PreparingRebalance => Err(ErrorCode::RebalanceInProgress),
                GroupPhase::CompletingRebalance | GroupPhase::Stable => Ok(()),
            });
        if let Err(code) = checked {
            return Transition::default().reply(sync.request, Answer::SyncGroup(Err(code)));
        }
        self.heard_from(&sync.member_id, now);
        self.has_synced(&sync.member_id);
        let Some(member) = self.members.get_mut(&sync.member_id) else {
            return Transition::default();
        };
        if self.phase == GroupPhase::Stable {
            let assignment = member.assignment.clone();
            return Transition::default().reply(sync.request, Answer::SyncGroup(Ok(assignment)));
        }
        let earlier = member.syncing.replace(sync.request);
        let mut transition = Transition::default();
        if let Some(earlier) = earlier.filter(|earlier| *earlier != sync.request) {
            transition = transition.reply(
                earlier,
                Answer::SyncGroup(Err(ErrorCode::RebalanceInProgress)),
            );
        }
        if self.leader.as_ref() == Some(&sync.member_id) {
            transition.record = Some(self.assign(&sync.assignments, now));
        }
        transition
    }

    /// The deadline ends once every member has sent SyncGroup.
    fn has_synced(&mut self, id: &MemberId) {
        self.unsynced.remove(id);
        if self.unsynced.is_empty() {
            self.rebalance_deadline = None;
        }
    }

    /// Applies the leader's assignment. Waiting members get it once the group's record is written.
    fn assign(&mut self, assignments: &[(MemberId, Bytes)], now: Timestamp) -> Vec<Reply> {
        self.phase = GroupPhase::Stable;
        self.state_timestamp = Some(now);
        let mut replies = Vec::new();
        for (id, member) in &mut self.members {
            let given = assignments.iter().find(|(to, _)| to == id);
            member.assignment = given.map_or_else(Bytes::new, |(_, bytes)| bytes.clone());
            if let Some(request) = member.syncing.take() {
                member.heard_from(now);
                replies.push((request, Answer::SyncGroup(Ok(member.assignment.clone()))));
            }
        }
        replies
    }

    pub(super) fn heartbeat(&mut self, beat: &Heartbeat, now: Timestamp) -> Transition {
        let checked = self
            .check_generation(
                &beat.member_id,
                beat.instance_id.as_ref(),
                Some(beat.generation),
            )
            .and_then(|()| {
                self.heard_from(&beat.member_id, now);
                match self.phase {
                    GroupPhase::Empty => Err(ErrorCode::UnknownMemberId),
                    GroupPhase::PreparingRebalance => Err(ErrorCode::RebalanceInProgress),
                    GroupPhase::CompletingRebalance | GroupPhase::Stable => Ok(()),
                }
            });
        Transition::default().reply(beat.request, Answer::Heartbeat(checked))
    }

    pub(super) fn leave(
        &mut self,
        leave: &LeaveGroup,
        config: &GroupConfig,
        now: Timestamp,
    ) -> Transition {
        let response = |result| (leave.request, Answer::LeaveGroup(result));
        let mut transition = Transition::default();
        if self.pending.remove(&leave.member_id).is_none() {
            match self.who_leaves(leave) {
                Ok(id) => transition = self.dismiss(&id, ErrorCode::UnknownMemberId),
                Err(code) => {
                    transition.replies.push(response(Err(code)));
                    return transition;
                }
            }
        }
        transition.replies.push(response(Ok(())));
        let rest = if self.phase == GroupPhase::Empty {
            Transition::default()
        } else {
            self.rebalance(Cause::MemberLeft, config, now)
        };
        transition.replies.extend(rest.replies);
        Transition {
            record: rest.record,
            ..transition
        }
    }

    /// An operator can remove a static member by instance ID alone (KIP-345).
    fn who_leaves(&self, leave: &LeaveGroup) -> Result<MemberId, ErrorCode> {
        let instance = leave.instance_id.as_ref();
        if let Some(instance) = instance.filter(|_| leave.member_id.as_str().is_empty()) {
            let member = self.static_member(instance).cloned();
            return member.ok_or(ErrorCode::UnknownMemberId);
        }
        self.check_member(&leave.member_id, instance)?;
        Ok(leave.member_id.clone())
    }

    /// Removes expired members and completes an overdue rebalance.
    pub(super) fn tick(&mut self, config: &GroupConfig, now: Timestamp) -> Transition {
        let awaited = self.pending.len();
        self.pending.retain(|_, deadline| *deadline > now);
        let fewer_awaited = self.pending.len() < awaited;
        let is_late = self
            .rebalance_deadline
            .is_some_and(|deadline| now >= deadline);
        let gone: Vec<MemberId> = self.silent(now).cloned().collect();
        let mut transition = Transition::default();
        for id in &gone {
            transition
                .replies
                .extend(self.dismiss(id, ErrorCode::UnknownMemberId).replies);
        }
        let unsettled = match self.phase {
            GroupPhase::PreparingRebalance => true,
            GroupPhase::CompletingRebalance => is_late || !gone.is_empty(),
            GroupPhase::Stable => !gone.is_empty(),
            GroupPhase::Empty => false,
        };
        if unsettled {
            let cause = if fewer_awaited || !gone.is_empty() {
                Cause::MemberLeft
            } else {
                Cause::Other
            };
            let rest = self.rebalance(cause, config, now);
            transition.replies.extend(rest.replies);
            transition.record = rest.record;
        }
        transition
    }

    /// Members, including static ones, that missed their session or SyncGroup deadline, even after the leader's assignment.
    /// `GroupMetadataManager.expirePendingSync`, KAFKA-12890.
    pub(super) fn silent(&self, now: Timestamp) -> impl Iterator<Item = &MemberId> {
        let is_late = self.rebalance_deadline.is_some_and(|it| now >= it);
        let silent = self.members.iter().filter(move |(id, member)| {
            let waits = member.joining.is_some() || member.syncing.is_some();
            let never_synced = is_late && self.unsynced.contains(*id);
            !waits && (never_synced || now >= member.session_deadline)
        });
        silent.map(|(id, _)| id)
    }

    /// The JoinGroup response for the current generation.
    pub(super) fn joined(&self, id: &MemberId) -> Option<Joined> {
        let leader = self.leader.clone()?;
        let protocol = self.protocol.clone()?;
        let everybody = || {
            let to_joined = |(id, member): (&MemberId, &Member)| JoinedMember {
                member_id: id.clone(),
                instance_id: member.instance_id.clone(),
                subscription: member.subscription(&protocol),
            };
            self.members.iter().map(to_joined).collect()
        };
        Some(Joined {
            generation: self.generation?,
            members: if leader == *id {
                everybody()
            } else {
                Vec::new()
            },
            protocol: protocol.clone(),
            leader,
            member_id: id.clone(),
        })
    }

    /// Removes a member, fails its pending requests, and replaces it as leader if necessary.
    fn dismiss(&mut self, id: &MemberId, code: ErrorCode) -> Transition {
        let mut transition = Transition::default();
        self.unsynced.remove(id);
        if let Some(member) = self.members.remove(id) {
            if let Some(request) = member.joining {
                transition = transition.reply(request, not_joined(code, id.clone()));
            }
            if let Some(request) = member.syncing {
                transition = transition.reply(request, Answer::SyncGroup(Err(code)));
            }
            if self.leader.as_ref() == Some(id) {
                self.leader = self.members.keys().next().cloned();
            }
        }
        transition
    }

    /// Responds to all pending requests without removing members.
    pub(super) fn call_members(&mut self, code: ErrorCode) -> Vec<Reply> {
        let mut replies = Vec::new();
        for (id, member) in &mut self.members {
            let joining = member.joining.take();
            replies.extend(joining.map(|it| (it, not_joined(code, id.clone()))));
            let syncing = member.syncing.take();
            replies.extend(syncing.map(|it| (it, Answer::SyncGroup(Err(code)))));
        }
        replies
    }

    /// Fails all pending requests.
    pub(super) fn dismiss_all(&mut self, code: ErrorCode) -> Vec<Reply> {
        let ids: Vec<MemberId> = self.members.keys().cloned().collect();
        ids.iter()
            .flat_map(|id| self.dismiss(id, code).replies)
            .collect()
    }
}

/// The kind of member that is joining.
enum Admitted {
    /// A member that must rejoin with its assigned member ID.
    GiveId,
    /// A new one, with this ID.
    New(MemberId),
    /// A restarted static member that replaces this member ID.
    Replaces(MemberId),
    /// An existing member.
    Known(MemberId),
}

fn member(join: &JoinGroup, now: Timestamp) -> Member {
    Member {
        instance_id: join.instance_id.clone(),
        client_id: join.client_id.clone(),
        client_host: join.client_host.clone(),
        session_timeout_ms: join.session_timeout_ms,
        rebalance_timeout_ms: join.rebalance_timeout_ms,
        protocols: join.protocols.clone(),
        assignment: Bytes::new(),
        session_deadline: now.plus_millis(i64::from(join.session_timeout_ms)),
        joining: Some(join.request),
        syncing: None,
    }
}

pub(super) fn not_joined(code: ErrorCode, member_id: MemberId) -> Answer {
    Answer::JoinGroup(Err(NotJoined { code, member_id }))
}
