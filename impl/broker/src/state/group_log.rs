//! Log messages about consumer groups: membership changes and rebalances.

use fencepost::group::consumer::{ConsumerGroupState, DroppedFor};
use fencepost::group::{Event, GroupCoordinator, GroupPhase};
use fencepost::types::{GenerationId, GroupId, MemberId, Timestamp};
use tracing::info;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Summary {
    members: usize,
    is_classic: bool,
    is_rebalancing: bool,
    is_stable: bool,
    /// The generation of a classic group.
    epoch: Option<i32>,
}

impl Summary {
    fn of(coordinator: &GroupCoordinator, id: &GroupId) -> Self {
        if let Some(group) = coordinator.consumer_group(id) {
            let state = group.state();
            return Self {
                members: group.members().len(),
                is_classic: false,
                is_rebalancing: matches!(
                    state,
                    ConsumerGroupState::Assigning | ConsumerGroupState::Reconciling
                ),
                is_stable: state == ConsumerGroupState::Stable,
                epoch: Some(group.epoch()),
            };
        }
        coordinator
            .group(id)
            .map_or_else(Self::default, |group| Self {
                members: group.members().len(),
                is_classic: true,
                is_rebalancing: group.phase() == GroupPhase::PreparingRebalance,
                is_stable: group.phase() == GroupPhase::Stable,
                epoch: group.generation().map(GenerationId::get),
            })
    }
}

/// A group before a member's request.
#[derive(Debug)]
pub(super) struct Before {
    group: GroupId,
    member: MemberId,
    client: String,
    summary: Summary,
}

impl Before {
    /// `None` for an event that cannot change the membership.
    pub(super) fn of(coordinator: &GroupCoordinator, event: &Event) -> Option<Self> {
        let (group, member, fallback, client) = match event {
            Event::JoinGroup(it) => (
                &it.group,
                &it.member_id,
                Some(it.fresh_member_id.as_str()),
                it.client_id.as_str(),
            ),
            Event::LeaveGroup(it) => (
                &it.group,
                &it.member_id,
                it.instance_id.as_ref().map(|id| id.as_str()),
                "",
            ),
            Event::SyncGroup(it) => (&it.group, &it.member_id, None, ""),
            Event::ConsumerHeartbeat { heartbeat: it, .. } => (
                &it.group,
                &it.member_id,
                it.fresh_member_id.as_ref().map(|id| id.as_str()),
                it.client_id.as_str(),
            ),
            _ => return None,
        };
        let fallback = fallback.filter(|_| member.as_str().is_empty());
        Some(Self {
            group: group.clone(),
            member: fallback.map_or_else(|| member.clone(), MemberId::new),
            client: client.to_owned(),
            summary: Summary::of(coordinator, group),
        })
    }

    pub(super) fn log_changes(self, coordinator: &GroupCoordinator) {
        let (before, after) = (self.summary, Summary::of(coordinator, &self.group));
        let (group, member) = (self.group.as_str(), self.member.as_str());
        if after.members > before.members {
            info!(group, member, client = self.client, "member joined");
        } else if after.members < before.members {
            info!(group, member, "member left");
        }
        if before.members > 0 && after.members > 0 && before.is_classic != after.is_classic {
            let protocol = if after.is_classic {
                "classic"
            } else {
                "consumer"
            };
            info!(group, protocol, "group changed its protocol");
        }
        if after.is_rebalancing && !before.is_rebalancing {
            info!(group, by = member, "group is rebalancing");
        } else if after.is_stable && !before.is_stable {
            info!(
                group,
                epoch = after.epoch,
                members = after.members,
                "group is stable"
            );
        }
    }
}

/// Logs the members that are about to be removed.
pub(super) fn log_expired_members(coordinator: &GroupCoordinator, now: Timestamp) {
    const NO_HEARTBEAT: &str = "no heartbeat within the session timeout";
    for (group, member, cause) in coordinator.late_consumers(now) {
        let reason = match cause {
            DroppedFor::Revocation => "partitions not revoked within the rebalance timeout",
            DroppedFor::Absence => "no JoinGroup within the rebalance timeout",
            _ => NO_HEARTBEAT,
        };
        info!(
            group = group.as_str(),
            member = member.as_str(),
            reason,
            "member removed"
        );
    }
    for (group, member) in coordinator.silent_members(now) {
        let known = coordinator
            .group(group)
            .and_then(|it| it.members().get(member));
        let reason = match known.is_some_and(|it| now < it.session_deadline) {
            true => "no SyncGroup within the rebalance timeout",
            false => NO_HEARTBEAT,
        };
        info!(
            group = group.as_str(),
            member = member.as_str(),
            reason,
            "member removed"
        );
    }
}
