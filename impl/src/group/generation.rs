//! A classic consumer group: its members, its generation, and commit validation.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::initial_delay::InitialDelay;
use crate::error_code::ErrorCode;
use crate::types::{GenerationId, GroupInstanceId, MemberId, Offset, RequestId, Timestamp};

/// The group metadata in a commit request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberIdentity {
    /// Its generation, if it names one.
    pub generation: Option<GenerationId>,
    /// Its member ID; empty if it names none.
    pub member_id: MemberId,
    /// Its instance ID, if it has one.
    pub instance_id: Option<GroupInstanceId>,
}

impl MemberIdentity {
    /// A committer that names neither member nor generation.
    #[must_use]
    pub fn anonymous() -> Self {
        Self {
            generation: None,
            member_id: MemberId::new(""),
            instance_id: None,
        }
    }

    /// Whether it names neither member nor generation.
    #[must_use]
    pub fn is_anonymous(&self) -> bool {
        self.generation.is_none()
            && self.member_id.as_str().is_empty()
            && self.instance_id.is_none()
    }
}

/// The state of a group. Dead groups are removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum GroupPhase {
    /// It has no members.
    #[default]
    Empty,
    /// It waits for its members to join again.
    PreparingRebalance,
    /// Members have joined and await the leader's assignment.
    CompletingRebalance,
    /// Its members have their assignment.
    Stable,
}

/// A member.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    /// Its instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// Its client's ID.
    pub client_id: String,
    /// Its client's host.
    pub client_host: String,
    /// The session timeout, in milliseconds.
    pub session_timeout_ms: i32,
    /// The rebalance timeout, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The supported protocols in order of preference, each with its subscription.
    pub protocols: Vec<(String, Bytes)>,
    /// Its assignment.
    pub assignment: Bytes,
    /// Its session deadline.
    pub session_deadline: Timestamp,
    /// Its JoinGroup request that waits for the generation.
    pub joining: Option<RequestId>,
    /// Its SyncGroup request that waits for the assignment.
    pub syncing: Option<RequestId>,
}

impl Member {
    pub(super) fn knows(&self, protocol: &str) -> bool {
        self.protocols.iter().any(|(name, _)| name == protocol)
    }

    pub(super) fn subscription(&self, protocol: &str) -> Bytes {
        let known = self.protocols.iter().find(|(name, _)| name == protocol);
        known.map_or_else(Bytes::new, |(_, subscription)| subscription.clone())
    }

    pub(super) fn heard_from(&mut self, now: Timestamp) {
        self.session_deadline = now.plus_millis(i64::from(self.session_timeout_ms));
    }
}

/// A group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Group {
    pub(super) phase: GroupPhase,
    /// None before the first generation.
    pub(super) generation: Option<GenerationId>,
    pub(super) protocol_type: String,
    /// The chosen protocol.
    pub(super) protocol: Option<String>,
    pub(super) leader: Option<MemberId>,
    pub(super) members: BTreeMap<MemberId, Member>,
    /// Pending members, which have an ID but have not joined with it, and their deadlines.
    pub(super) pending: BTreeMap<MemberId, Timestamp>,
    /// The initial rebalance delay, while it runs.
    pub(super) initial_delay: Option<InitialDelay>,
    /// Members of this generation that have not sent SyncGroup yet.
    pub(super) unsynced: BTreeSet<MemberId>,
    /// The deadline for outstanding JoinGroup or SyncGroup requests.
    pub(super) rebalance_deadline: Option<Timestamp>,
    /// When the group last became empty or stable.
    pub(super) state_timestamp: Option<Timestamp>,
    /// The offset of its last record.
    pub(super) record_offset: Option<Offset>,
}

impl Group {
    /// Its state.
    #[must_use]
    pub fn phase(&self) -> GroupPhase {
        self.phase
    }

    /// Its generation; none before the first one.
    #[must_use]
    pub fn generation(&self) -> Option<GenerationId> {
        self.generation
    }

    /// The protocol type, such as `consumer`.
    #[must_use]
    pub fn protocol_type(&self) -> &str {
        &self.protocol_type
    }

    /// The protocol that was chosen for this generation.
    #[must_use]
    pub fn protocol(&self) -> Option<&str> {
        self.protocol.as_deref()
    }

    /// Its leader.
    #[must_use]
    pub fn leader(&self) -> Option<&MemberId> {
        self.leader.as_ref()
    }

    /// Its members, by ID.
    #[must_use]
    pub fn members(&self) -> &BTreeMap<MemberId, Member> {
        &self.members
    }

    /// The member that holds a instance ID.
    #[must_use]
    pub fn static_member(&self, instance_id: &GroupInstanceId) -> Option<&MemberId> {
        let holder = self
            .members
            .iter()
            .find(|(_, member)| member.instance_id.as_ref() == Some(instance_id));
        holder.map(|(id, _)| id)
    }

    /// Checks that the member exists and currently owns its instance ID.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    pub fn check_member(
        &self,
        member_id: &MemberId,
        instance_id: Option<&GroupInstanceId>,
    ) -> Result<(), ErrorCode> {
        if let Some(instance_id) = instance_id {
            let holder = self
                .static_member(instance_id)
                .ok_or(ErrorCode::UnknownMemberId)?;
            if holder != member_id {
                return Err(ErrorCode::FencedInstanceId);
            }
        }
        if self.members.contains_key(member_id) {
            Ok(())
        } else {
            Err(ErrorCode::UnknownMemberId)
        }
    }

    /// As [`Self::check_member`], and of the current generation.
    ///
    /// # Errors
    /// Those, and ILLEGAL_GENERATION.
    pub fn check_generation(
        &self,
        member_id: &MemberId,
        instance_id: Option<&GroupInstanceId>,
        generation: Option<GenerationId>,
    ) -> Result<(), ErrorCode> {
        self.check_member(member_id, instance_id)?;
        if generation == self.generation {
            Ok(())
        } else {
            Err(ErrorCode::IllegalGeneration)
        }
    }

    /// The earliest time at which a timeout can change the group.
    pub(super) fn next_deadline(&self) -> Option<Timestamp> {
        // The join phase has several ways to end, and is short: it is checked on every tick.
        if self.phase == GroupPhase::PreparingRebalance {
            return Some(Timestamp::from_millis(i64::MIN));
        }
        let sessions = self.members.values().map(|it| it.session_deadline);
        let pending = self.pending.values().copied();
        sessions.chain(pending).chain(self.rebalance_deadline).min()
    }

    /// Shifts all deadlines.
    pub(super) fn put_off(&mut self, by_ms: i64) {
        let sessions = self.members.values_mut().map(|it| &mut it.session_deadline);
        let initial_delay = self.initial_delay.as_mut().map(InitialDelay::until_mut);
        for deadline in sessions
            .chain(self.pending.values_mut())
            .chain(initial_delay)
            .chain(&mut self.rebalance_deadline)
        {
            *deadline = deadline.plus_millis(by_ms);
        }
    }

    /// Restarts the member's session timeout.
    pub(super) fn heard_from(&mut self, member_id: &MemberId, now: Timestamp) {
        if let Some(member) = self.members.get_mut(member_id) {
            member.heard_from(now);
        }
    }
}

/// Validates a commit. An empty group accepts one without a generation; otherwise it must come from a member of the current
/// generation.
///
/// # Errors
/// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION.
pub fn may_commit(group: &Group, member: &MemberIdentity) -> Result<(), ErrorCode> {
    if member.generation.is_none() && group.phase == GroupPhase::Empty {
        return Ok(());
    }
    group.check_generation(
        &member.member_id,
        member.instance_id.as_ref(),
        member.generation,
    )
}
