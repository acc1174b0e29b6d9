//! The group coordinator's membership: epochs, reconciliation, and who may commit.

use super::rules::{OlderEpoch, Rules};
use super::{MEMBERS, PARTITIONS};
use std::array::from_fn;

/// A set of partitions.
pub type Partitions = [bool; PARTITIONS];

/// For each partition that a member holds, the member epoch at which it was assigned.
type Held = [Option<u8>; PARTITIONS];

/// An error of the group coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[repr(i16)]
pub enum GroupError {
    /// What TxnOffsetCommit returns before v6 instead of the two errors that v6 adds.
    IllegalGeneration = 22,
    /// The member is not in the group.
    UnknownMemberId = 25,
    /// No member has joined yet.
    GroupIdNotFound = 69,
    /// A heartbeat's epoch is neither the current one nor a retry.
    FencedMemberEpoch = 110,
    /// A commit's epoch is not valid for its partition.
    StaleMemberEpoch = 113,
}

impl GroupError {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::IllegalGeneration => "ILLEGAL_GENERATION",
            Self::UnknownMemberId => "UNKNOWN_MEMBER_ID",
            Self::GroupIdNotFound => "GROUP_ID_NOT_FOUND",
            Self::FencedMemberEpoch => "FENCED_MEMBER_EPOCH",
            Self::StaleMemberEpoch => "STALE_MEMBER_EPOCH",
        }
    }
}

/// A successful heartbeat response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Assignment {
    /// The member epoch.
    pub epoch: u8,
    /// The partitions that the member may keep or take.
    pub partitions: Partitions,
}

/// A member, according to the coordinator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Member {
    /// Its member epoch.
    pub epoch: u8,
    previous_epoch: u8,
    /// The partitions that it may consume, each with the member epoch of its assignment.
    pub assigned: Held,
    /// The partitions that it must give up, each with the member epoch of its assignment.
    pub revoking: Held,
}

/// One group at its coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Coordinator {
    /// The group epoch.
    pub epoch: u8,
    /// The members, by member ID.
    pub members: [Option<Member>; MEMBERS],
}

impl Coordinator {
    /// The group does not exist while it has this epoch.
    const FIRST_EPOCH: u8 = 1;

    pub(super) const EMPTY: Self = Self {
        epoch: Self::FIRST_EPOCH,
        members: [None; MEMBERS],
    };

    /// The group epoch.
    pub fn epoch(&self) -> u8 {
        self.epoch
    }

    /// Handles ConsumerGroupHeartbeat. Epoch 0 joins.
    ///
    /// SOURCE: `GroupMetadataManager.consumerGroupHeartbeat`, `throwIfConsumerGroupMemberEpochIsInvalid`.
    pub(super) fn heartbeat(
        &mut self,
        rules: &Rules,
        id: usize,
        epoch: u8,
        owned: Partitions,
    ) -> Result<Assignment, GroupError> {
        if epoch == 0 && self.members[id].is_none() {
            self.members[id] = Some(Member::default());
            self.epoch += 1;
        }
        let member = self.members[id].ok_or(GroupError::UnknownMemberId)?;
        let is_retry = epoch == member.previous_epoch
            && (0..PARTITIONS).all(|p| !owned[p] || member.assigned[p].is_some());
        if epoch != 0 && epoch != member.epoch && !is_retry {
            return Err(GroupError::FencedMemberEpoch);
        }
        let member = self.reconciled(rules, id, member, owned);
        self.members[id] = Some(member);
        Ok(Assignment {
            epoch: member.epoch,
            partitions: member.assigned.map(|it| it.is_some()),
        })
    }

    /// One step towards the target assignment. The member epoch advances only when nothing is left to revoke.
    ///
    /// SOURCE: `CurrentAssignmentBuilder`.
    fn reconciled(&self, rules: &Rules, id: usize, member: Member, owned: Partitions) -> Member {
        let owns_any = |held: Held| (0..PARTITIONS).any(|p| owned[p] && held[p].is_some());
        let target = self.target(id);
        let is_stable =
            member.epoch == self.epoch && member.assigned.map(|it| it.is_some()) == target;
        if is_stable || owns_any(member.revoking) {
            return member;
        }
        let retained: Held = from_fn(|p| member.assigned[p].filter(|_| target[p]));
        let revoking: Held = from_fn(|p| member.assigned[p].filter(|_| !target[p]));
        let (epoch, assigned, revoking) = if owns_any(revoking) {
            (member.epoch, retained, revoking)
        } else {
            let is_taken = |p| (0..MEMBERS).any(|other| other != id && self.holds(other, p));
            let is_due = |p: usize| target[p] && !(rules.waits_for_revocation && is_taken(p));
            let assigned = from_fn(|p| retained[p].or(is_due(p).then_some(self.epoch)));
            (self.epoch, assigned, Held::default())
        };
        Member {
            epoch,
            previous_epoch: member.epoch,
            assigned,
            revoking,
        }
    }

    /// The range assignor's result for a member: consecutive partitions in the order of member IDs.
    fn target(&self, id: usize) -> Partitions {
        let count = self.members.iter().flatten().count();
        let rank = self.members[..id].iter().flatten().count();
        let first = |rank: usize| rank * (PARTITIONS / count) + rank.min(PARTITIONS % count);
        from_fn(|p| (first(rank)..first(rank + 1)).contains(&p))
    }

    /// Whether a partition is assigned to a member or pending revocation from it.
    pub(super) fn holds(&self, id: usize, partition: usize) -> bool {
        self.members[id]
            .is_some_and(|it| it.assigned[partition].or(it.revoking[partition]).is_some())
    }

    /// Removes a member whose session has expired; `None` if there is no such member.
    pub(super) fn expire(&mut self, id: usize) -> Option<()> {
        self.members[id].take()?;
        self.epoch += 1;
        Some(())
    }

    /// Validates the member and epoch of TxnOffsetCommit v6.
    pub(super) fn validate_commit(
        &self,
        rules: &Rules,
        id: usize,
        epoch: u8,
        partition: usize,
    ) -> Result<(), GroupError> {
        let member = match self.members[id] {
            Some(member) => member,
            None if self.epoch == Self::FIRST_EPOCH => return Err(GroupError::GroupIdNotFound),
            None if rules.checks_member => return Err(GroupError::UnknownMemberId),
            None => return Ok(()),
        };
        let assigned = member.assigned[partition];
        let held = assigned.or(member.revoking[partition]);
        let is_valid = if epoch < member.epoch {
            match rules.older_epoch {
                OlderEpoch::HeldSince => held.is_some_and(|since| since <= epoch),
                OlderEpoch::AssignedSince => assigned.is_some_and(|since| since <= epoch),
                OlderEpoch::Held => held.is_some(),
                OlderEpoch::Any => true,
                OlderEpoch::None => false,
            }
        } else {
            let must_hold = rules.lagging_member_must_hold && member.epoch < self.epoch;
            epoch == member.epoch && (!must_hold || held.is_some())
        };
        is_valid.then_some(()).ok_or(GroupError::StaleMemberEpoch)
    }
}
