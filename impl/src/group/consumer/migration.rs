//! Migration of a non-empty group between the classic and KIP-848 protocols.

use super::log::{changes, records};
use super::{ConsumerGroup, ConsumerGroupError};
use crate::batch::NewRecord;
use crate::error_code::ErrorCode;
use crate::group::generation::Group;
use crate::group::group_record::metadata;
use crate::group::rebalance::Cause;
use crate::group::{GROUP_VALUE_VERSION, GroupCoordinator, Output};
use crate::records::group_metadata::GroupMetadataKey;
use crate::types::{GroupId, MemberId, Timestamp};

/// `group.consumer.migration.policy`: the allowed protocol changes of a non-empty group. An empty group always adopts the
/// joining member's protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MigrationPolicy {
    /// Upgrades and downgrades.
    #[default]
    Bidirectional,
    /// Only from classic to KIP-848.
    Upgrade,
    /// Only from KIP-848 to classic.
    Downgrade,
    /// No migration and no mixed groups.
    Disabled,
}

impl MigrationPolicy {
    /// Every policy.
    pub const ALL: [Self; 4] = [
        Self::Bidirectional,
        Self::Upgrade,
        Self::Downgrade,
        Self::Disabled,
    ];

    /// Its name in Kafka's settings.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Bidirectional => "bidirectional",
            Self::Upgrade => "upgrade",
            Self::Downgrade => "downgrade",
            Self::Disabled => "disabled",
        }
    }

    /// Looks up a policy by name, ignoring case.
    #[must_use]
    pub fn of(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|it| it.name().eq_ignore_ascii_case(name))
    }

    /// Whether KIP-848 members may join a classic group.
    pub(super) const fn upgrades(self) -> bool {
        match self {
            Self::Bidirectional | Self::Upgrade => true,
            Self::Downgrade | Self::Disabled => false,
        }
    }

    /// Whether a group is downgraded when its last KIP-848 member leaves.
    pub(super) const fn downgrades(self) -> bool {
        match self {
            Self::Bidirectional | Self::Downgrade => true,
            Self::Upgrade | Self::Disabled => false,
        }
    }

    /// Whether classic members may join a KIP-848 group. Only `disabled` forbids it, as in Kafka.
    pub(super) const fn takes_classic(self) -> bool {
        match self {
            Self::Bidirectional | Self::Upgrade | Self::Downgrade => true,
            Self::Disabled => false,
        }
    }
}

impl GroupCoordinator {
    /// Creates the consumer group for a joining member, or converts a classic one.
    pub(super) fn new_consumers(
        &self,
        id: &GroupId,
        joins: bool,
        now: Timestamp,
    ) -> Result<ConsumerGroup, ConsumerGroupError> {
        use ConsumerGroupError::{NotFound, SpeaksClassic};
        let classic = self.groups.get(id).filter(|it| !it.members.is_empty());
        match classic {
            None if joins => Ok(ConsumerGroup::new()),
            None => Err(NotFound),
            Some(_) if !joins => Err(SpeaksClassic(
                "only a member that joins with epoch 0 can upgrade it",
            )),
            Some(_) if !self.consumer_config.migration.upgrades() => Err(SpeaksClassic(
                "group.consumer.migration.policy does not allow upgrading a non-empty group",
            )),
            Some(group) if group.members.len() > self.consumer_config.max_size => Err(
                SpeaksClassic("it has more members than group.consumer.max.size"),
            ),
            Some(group) => {
                let topics = self.topics.clone().unwrap_or_default();
                ConsumerGroup::of_classic(group, &topics, now).map_err(SpeaksClassic)
            }
        }
    }

    /// Upgrades a classic group, keeping its offsets. Its members rejoin the new group.
    pub(super) fn upgrade(
        &mut self,
        id: &GroupId,
        next: ConsumerGroup,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        let recorded = self.groups.get(id).filter(|it| it.record_offset.is_some());
        let mut all = Vec::new();
        if recorded.is_some() {
            let key = GroupMetadataKey { group: id.clone() }.encode();
            let key = key.map_err(|_| ErrorCode::InvalidRequest)?;
            all.push(NewRecord::new(now, Some(key), None));
        }
        all.extend(records(changes(id, None, Some(&next)), now)?);
        let batch = self.append_groups(all)?;
        let end = batch.next_offset();
        self.consumers.written(id, Some(next), end);
        let mut effects = vec![Output::Append(batch)];
        if let Some(mut classic) = self.groups.remove(id) {
            let called = classic.call_members(ErrorCode::RebalanceInProgress);
            effects.extend(called.into_iter().map(crate::group::reply));
            self.keep_removed(id.clone(), classic, end);
        }
        Ok(effects)
    }

    /// Removes members, and downgrades the group if only classic members remain.
    pub(super) fn drop_consumers(
        &mut self,
        id: &GroupId,
        leaving: &[MemberId],
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        let Some(mut group) = self.consumers.get(id).cloned() else {
            return Ok(Vec::new());
        };
        let classic = self.classic_without(&group, leaving, now);
        if let Some(classic) = classic.filter(|it| !it.members.is_empty()) {
            return self.downgrade(id, classic, now);
        }
        group.drop_members(leaving);
        self.write_consumer_group(id, Some(group), now)
    }

    /// The downgraded group without these members, if a downgrade is allowed.
    pub(super) fn classic_without(
        &self,
        group: &ConsumerGroup,
        leaving: &[MemberId],
        now: Timestamp,
    ) -> Option<Group> {
        let config = &self.consumer_config;
        let topics = self.topics.clone().unwrap_or_default();
        let classic = group.to_classic(leaving, &topics, now)?;
        let fits = classic.members.len() <= config.classic_max_size;
        (config.migration.downgrades() && fits).then_some(classic)
    }

    /// Converts a KIP-848 group to a classic one, and starts a rebalance.
    pub(super) fn downgrade(
        &mut self,
        id: &GroupId,
        mut next: Group,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        let gone = changes(id, self.consumers.get(id), None);
        let mut all = records(gone, now)?;
        let key = GroupMetadataKey { group: id.clone() }.encode();
        let value = metadata(&next).encode(GROUP_VALUE_VERSION);
        let (Ok(key), Ok(value)) = (key, value) else {
            return Err(ErrorCode::InvalidRequest);
        };
        all.push(NewRecord::new(now, Some(key), Some(value)));
        let batch = self.append_groups(all)?;
        self.consumers.written(id, None, batch.next_offset());
        next.record_offset = Some(batch.base_offset());
        if !next.members.is_empty() {
            // No member has rejoined yet, so the rebalance cannot complete here.
            let _ = next.rebalance(Cause::Other, &self.config, now);
        }
        self.groups.insert(id.clone(), next);
        Ok(vec![Output::Append(batch)])
    }
}
