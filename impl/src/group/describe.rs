//! ListGroups and DescribeGroups.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::generation::{Group, GroupPhase, Member};
use super::{GroupCoordinator, GroupError, JoinGroup};
use crate::error_code::ErrorCode;
use crate::types::{GroupId, GroupInstanceId, MemberId, TopicName};

/// A group in a list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupListing {
    /// Its name.
    pub group: GroupId,
    /// Its protocol type; empty for one that has only ever committed offsets.
    pub protocol_type: String,
    /// Its state.
    pub phase: GroupPhase,
}

/// A group in a DescribeGroups response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GroupDescription {
    /// Its state.
    pub phase: GroupPhase,
    /// Its protocol type; empty for one that has only ever committed offsets.
    pub protocol_type: String,
    /// The chosen protocol of a stable group; otherwise empty.
    pub protocol: String,
    /// Its members, by ID.
    pub members: Vec<MemberDescription>,
}

/// A member in a DescribeGroups response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MemberDescription {
    /// Its ID.
    pub member_id: MemberId,
    /// Its instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// Its client's ID.
    pub client_id: String,
    /// Its client's host.
    pub client_host: String,
    /// Its subscription for the chosen protocol; empty unless the group is stable.
    pub subscription: Bytes,
    /// Its assignment; during a rebalance, the previous one.
    pub assignment: Bytes,
}

impl GroupPhase {
    /// Its name in ListGroups and DescribeGroups.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }
}

impl GroupCoordinator {
    /// The classic groups, by name. For KIP-848 groups, see [`Self::consumer_groups`].
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
    pub fn list_groups(&self) -> Result<Vec<GroupListing>, ErrorCode> {
        self.serving()?;
        let with_offsets = self.offsets.latest().groups();
        let mut ids: BTreeSet<&GroupId> = with_offsets.chain(self.groups.keys()).collect();
        ids.retain(|id| !self.is_consumer_group(id));
        let listed = |id: &GroupId| {
            let group = self.groups.get(id);
            GroupListing {
                group: id.clone(),
                protocol_type: group.map_or_else(String::new, |it| it.protocol_type.clone()),
                phase: group.map_or(GroupPhase::Empty, Group::phase),
            }
        };
        Ok(ids.into_iter().map(listed).collect())
    }

    /// Whether the group exists. For a missing group, OffsetCommit returns GROUP_ID_NOT_FOUND from version 9 and
    /// ILLEGAL_GENERATION before.
    #[must_use]
    pub fn has_group(&self, id: &GroupId) -> bool {
        self.groups.contains_key(id)
            || self.is_consumer_group(id)
            || self.offsets.latest().has_group(id)
    }

    /// Whether this member fits within `group.max.size`, or `group.consumer.max.size` in a KIP-848 group. Otherwise the
    /// caller returns GROUP_MAX_SIZE_REACHED. During a rebalance only members that have rejoined count, so the last to
    /// arrive are excluded.
    #[must_use]
    pub fn has_room(&self, join: &JoinGroup, max_size: usize) -> bool {
        if let Some(group) = self.consumers.get(&join.group) {
            let instance = join.instance_id.as_ref();
            return group.members().len() < self.consumer_config.max_size
                || group.member(&join.member_id).is_some()
                || instance.is_some_and(|it| group.static_member(it).is_some());
        }
        let Some(group) = self.groups.get(&join.group) else {
            return true;
        };
        let own = group.members.get(&join.member_id);
        match group.phase {
            GroupPhase::Empty => true,
            GroupPhase::PreparingRebalance => {
                let has_joined = |member: &&Member| member.joining.is_some();
                own.is_some_and(|member| member.joining.is_some())
                    || group.members.values().filter(has_joined).count() < max_size
            }
            GroupPhase::CompletingRebalance | GroupPhase::Stable => {
                own.is_some() || group.members.len() < max_size
            }
        }
    }

    /// One group.
    ///
    /// # Errors
    /// [`GroupError::NotFound`], which versions below 6 report as the state `Dead`; NOT_COORDINATOR;
    /// COORDINATOR_LOAD_IN_PROGRESS.
    pub fn describe_group(&self, id: &GroupId) -> Result<GroupDescription, GroupError> {
        self.serving()?;
        match self.groups.get(id) {
            _ if self.is_consumer_group(id) => Err(GroupError::NotFound),
            Some(group) => Ok(described(group)),
            None if self.offsets.latest().has_group(id) => Ok(described(&Group::default())),
            None => Err(GroupError::NotFound),
        }
    }
}

/// As in Kafka, protocol and subscriptions are reported only for a stable group.
fn described(group: &Group) -> GroupDescription {
    let protocol = group
        .protocol
        .clone()
        .filter(|_| group.phase == GroupPhase::Stable);
    let member = |(id, member): (&MemberId, &Member)| MemberDescription {
        member_id: id.clone(),
        instance_id: member.instance_id.clone(),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        subscription: protocol
            .as_deref()
            .map_or_else(Bytes::new, |it| member.subscription(it)),
        assignment: member.assignment.clone(),
    };
    GroupDescription {
        phase: group.phase,
        protocol_type: group.protocol_type.clone(),
        members: group.members.iter().map(member).collect(),
        protocol: protocol.unwrap_or_default(),
    }
}

impl Group {
    /// Whether the protocol type is `consumer`.
    pub(super) fn is_of_consumers(&self) -> bool {
        self.protocol_type == "consumer"
    }

    /// The subscribed topics, if they can be parsed.
    pub(super) fn subscribed_topics(&self) -> Option<BTreeSet<TopicName>> {
        if !self.is_of_consumers() {
            return None;
        }
        if self.members.is_empty() {
            return Some(BTreeSet::new());
        }
        let protocol = self.protocol.as_deref()?;
        let mut all = BTreeSet::new();
        for member in self.members.values() {
            let subscription = member.subscription(protocol);
            all.extend(crate::records::subscription::subscribed_topics(&subscription).ok()?);
        }
        Some(all)
    }
}
