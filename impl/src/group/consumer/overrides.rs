//! Per-group configs (KIP-848).

use super::ConsumerGroupConfig;
use crate::group::GroupCoordinator;
use crate::types::GroupId;

/// The configs that replace the coordinator's for one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct GroupOverrides {
    /// `consumer.session.timeout.ms`.
    pub session_timeout_ms: Option<i32>,
    /// `consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: Option<i32>,
    /// `consumer.assignment.interval.ms`.
    pub assignment_interval_ms: Option<i64>,
}

impl GroupCoordinator {
    /// Replaces the overrides of a group, which need not exist. They apply from each member's next heartbeat.
    pub fn set_group_overrides(&mut self, group: GroupId, overrides: GroupOverrides) {
        match overrides == GroupOverrides::default() {
            true => self.overrides.remove(&group),
            false => self.overrides.insert(group, overrides),
        };
    }

    pub(in crate::group) fn config_of(&self, group: &GroupId) -> ConsumerGroupConfig {
        let (own, all) = (
            self.overrides.get(group).copied().unwrap_or_default(),
            self.consumer_config.clone(),
        );
        ConsumerGroupConfig {
            session_timeout_ms: own.session_timeout_ms.unwrap_or(all.session_timeout_ms),
            heartbeat_interval_ms: own
                .heartbeat_interval_ms
                .unwrap_or(all.heartbeat_interval_ms),
            assignment_interval_ms: own
                .assignment_interval_ms
                .unwrap_or(all.assignment_interval_ms),
            ..all
        }
    }
}
