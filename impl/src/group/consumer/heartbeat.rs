//! ConsumerGroupHeartbeat: joining, leaving, subscription changes and assignment delivery.

use std::sync::Arc;

use super::member::{AWAY, Goal};
use super::request::{JOINS, LEAVES};
use super::{
    ConsumerGroup, ConsumerGroupConfig, ConsumerGroupError, ConsumerHeartbeat, ConsumerMember,
    HeartbeatAnswer, ResolvedRegexes,
};
use crate::error_code::ErrorCode;
use crate::group::{GroupCoordinator, Output, Topics};
use crate::records::consumer_group::{CurrentValue, HeldPartitions, MemberState, TopicPartitions};
use crate::types::{MemberId, Timestamp};

impl GroupCoordinator {
    /// The settings of consumer groups.
    pub fn set_consumer_config(&mut self, config: ConsumerGroupConfig) {
        self.consumer_config = config;
    }

    /// A rejected heartbeat changes nothing.
    pub(in crate::group) fn consumer_group_heartbeat(
        &mut self,
        beat: &ConsumerHeartbeat,
        regexes: &ResolvedRegexes,
        now: Timestamp,
    ) -> Result<(Vec<Output>, HeartbeatAnswer), ConsumerGroupError> {
        let config = self.config_of(&beat.group);
        beat.check(&config)?;
        self.serving()?;
        if beat.epoch == LEAVES || beat.epoch == AWAY {
            return self.leave(beat, now);
        }
        let joins = beat.epoch == JOINS;
        let mut group = match self.consumers.get(&beat.group) {
            Some(group) => group.clone(),
            None => self.new_consumers(&beat.group, joins, now)?,
        };
        let topics = self.topics.clone().unwrap_or_default();
        let response = group.beat(beat, &config, (&topics, regexes), now)?;
        let effects = if self.groups.contains_key(&beat.group) {
            self.upgrade(&beat.group, group, now)?
        } else {
            self.write_consumer_group(&beat.group, Some(group), now)?
        };
        Ok((effects, response))
    }

    fn leave(
        &mut self,
        beat: &ConsumerHeartbeat,
        now: Timestamp,
    ) -> Result<(Vec<Output>, HeartbeatAnswer), ConsumerGroupError> {
        let group = self.consumers.get(&beat.group);
        let mut group = group.cloned().ok_or(ConsumerGroupError::NotFound)?;
        let id = group.find(beat)?;
        let effects = match group.members.get_mut(&id) {
            Some(member) if beat.epoch == AWAY => {
                let current = Arc::make_mut(&mut member.current);
                current.epoch = AWAY;
                // Its replacement may commit these partitions at any epoch.
                let held = current.assigned.values_mut();
                held.flat_map(|it| it.values_mut())
                    .for_each(|since| *since = 0);
                current.revoking = HeldPartitions::new();
                member.rebalance_deadline = None;
                self.write_consumer_group(&beat.group, Some(group), now)?
            }
            _ => self.drop_consumers(&beat.group, std::slice::from_ref(&id), now)?,
        };
        let response = HeartbeatAnswer {
            member_id: id,
            epoch: beat.epoch,
            heartbeat_interval_ms: 0,
            assignment: None,
        };
        Ok((effects, response))
    }
}

impl ConsumerGroup {
    /// The next value of the group, and the response. Source: `GroupMetadataManager.consumerGroupHeartbeat`.
    fn beat(
        &mut self,
        beat: &ConsumerHeartbeat,
        config: &ConsumerGroupConfig,
        (topics, regexes): (&Topics, &ResolvedRegexes),
        now: Timestamp,
    ) -> Result<HeartbeatAnswer, ConsumerGroupError> {
        let assignor = self.assignor(config);
        let id = self.admit(beat, config)?;
        let before = self.members.get(&id).cloned().unwrap_or_default();
        let reads_others = self.members.get_mut(&id).is_some_and(|it| it.update(beat));
        let topics_differ = self.refresh_subscriptions(topics, regexes, reads_others)?;
        if reads_others || topics_differ || self.assignor(config) != assignor {
            self.value.epoch += 1;
        }
        self.assign_if_due(topics, config, now);
        let mut member = self.reconcile(&id, beat.owned.as_ref(), reads_others, topics, now);
        member.session_deadline = Some(now.plus_millis(i64::from(config.session_timeout_ms)));
        self.members.insert(id.clone(), member.clone());
        let is_full = beat.rebalance_timeout_ms.is_some()
            && (beat.topics.is_some() || beat.topic_regex.is_some())
            && beat.owned.is_some();
        let current = &member.current;
        let is_reassigned =
            !Arc::ptr_eq(current, &before.current) && current.assigned != before.current.assigned;
        let sends_assignment = beat.epoch == JOINS || is_full || is_reassigned;
        Ok(HeartbeatAnswer {
            member_id: id,
            epoch: current.epoch,
            heartbeat_interval_ms: config.heartbeat_interval_ms,
            assignment: sends_assignment.then(|| without_epochs(&current.assigned)),
        })
    }

    pub(super) fn assign_if_due(
        &mut self,
        topics: &Topics,
        config: &ConsumerGroupConfig,
        now: Timestamp,
    ) {
        let made_at = self.assignment.made_at;
        let is_due = made_at.is_none_or(|at| {
            // If the clock stepped back, the interval counts as elapsed.
            !(0..config.assignment_interval_ms).contains(&now.millis_since(at))
        });
        if self.assignment.epoch < self.value.epoch && is_due {
            self.assign(topics, config, now);
        }
    }

    /// Finds or creates the member. A returning static member replaces its previous instance.
    fn admit(
        &mut self,
        beat: &ConsumerHeartbeat,
        config: &ConsumerGroupConfig,
    ) -> Result<MemberId, ConsumerGroupError> {
        if beat.epoch != JOINS {
            let id = self.find(beat)?;
            let known = self.members.get(&id).ok_or(ErrorCode::UnknownMemberId)?;
            known.check_epoch(beat)?;
            return Ok(id);
        }
        let fresh = beat.fresh_member_id.clone();
        let id = if beat.member_id.as_str().is_empty() {
            fresh.unwrap_or_else(|| beat.member_id.clone())
        } else {
            beat.member_id.clone()
        };
        let holder = beat
            .instance_id
            .as_ref()
            .and_then(|it| self.static_member(it));
        let Some(holder) = holder.cloned() else {
            if !self.members.contains_key(&id) {
                if self.members.len() >= config.max_size {
                    return Err(ConsumerGroupError::GroupMaxSizeReached);
                }
                self.members.insert(id.clone(), ConsumerMember::default());
            }
            return Ok(id);
        };
        let held = self.members.get(&holder);
        // A classic member never releases its instance ID, and can be replaced under either protocol.
        if held.is_some_and(|it| it.current.epoch != AWAY && !it.speaks_classic()) {
            return Err(ConsumerGroupError::UnreleasedInstanceId);
        }
        self.replace(&holder, &id);
        Ok(id)
    }

    /// Transfers a static member's state to its new member ID.
    pub(super) fn replace(&mut self, holder: &MemberId, id: &MemberId) {
        let held = self.members.remove(holder).unwrap_or_default();
        let returned = ConsumerMember {
            current: Arc::new(CurrentValue {
                epoch: 0,
                previous_epoch: 0,
                ..Arc::unwrap_or_clone(held.current)
            }),
            ..held
        };
        self.members.insert(id.clone(), returned);
    }

    /// Finds the member of a heartbeat that is not a join.
    fn find(&self, beat: &ConsumerHeartbeat) -> Result<MemberId, ConsumerGroupError> {
        if let Some(instance_id) = &beat.instance_id {
            let holder = self.static_member(instance_id);
            let holder = holder.ok_or(ErrorCode::UnknownMemberId)?;
            if *holder != beat.member_id {
                return Err(ErrorCode::FencedInstanceId.into());
            }
        }
        if self.members.contains_key(&beat.member_id) {
            Ok(beat.member_id.clone())
        } else {
            Err(ErrorCode::UnknownMemberId.into())
        }
    }

    /// The member after one reconciliation step.
    pub(super) fn reconcile(
        &self,
        id: &MemberId,
        owned: Option<&TopicPartitions>,
        reads_others: bool,
        topics: &Topics,
        now: Timestamp,
    ) -> ConsumerMember {
        let mut member = self.members.get(id).cloned().unwrap_or_default();
        if !reads_others && member.is_reconciled_to(self.assignment.epoch) {
            return member;
        }
        let before = member.current.clone();
        member.reconcile(&Goal {
            epoch: self.assignment.epoch,
            topics: &self.topics_of(&member, topics),
            owned,
            reads_others,
            is_taken: &|topic, partition| {
                let mut others = self.members.iter().filter(|(other, _)| *other != id);
                others.any(|(_, other)| other.holds(topic, partition))
            },
        });
        if member.current != before {
            let timeout_ms = i64::from(member.value.rebalance_timeout_ms);
            let revokes = member.current.state == MemberState::Revoking;
            member.rebalance_deadline = revokes.then(|| now.plus_millis(timeout_ms));
        }
        member
    }

    /// Removes members. The others reconcile at their next heartbeat.
    pub(super) fn drop_members(&mut self, ids: &[MemberId]) {
        for id in ids {
            self.members.remove(id);
        }
        self.look_again();
        self.value.epoch += 1;
        if self.members.is_empty() {
            self.assignment.epoch = self.value.epoch;
            self.assignment.made_at = None;
        }
    }
}

impl ConsumerMember {
    /// The previous epoch is accepted as a retry, unless the member owns partitions outside its assignment.
    fn check_epoch(&self, beat: &ConsumerHeartbeat) -> Result<(), ConsumerGroupError> {
        let is_known = |owned: &TopicPartitions| {
            owned.iter().all(|(topic, partitions)| {
                let assigned = self.current.assigned.get(topic);
                assigned.is_some_and(|it| partitions.iter().all(|at| it.contains_key(at)))
            })
        };
        let is_repeated = || {
            beat.epoch == self.current.previous_epoch && beat.owned.as_ref().is_some_and(is_known)
        };
        let is_good =
            beat.epoch == self.current.epoch || (beat.epoch < self.current.epoch && is_repeated());
        if is_good {
            Ok(())
        } else {
            Err(ConsumerGroupError::FencedMemberEpoch)
        }
    }

    /// Applies a heartbeat, and returns whether the subscription changed.
    fn update(&mut self, beat: &ConsumerHeartbeat) -> bool {
        self.classic = None;
        if !beat.updates(&self.value) {
            return false;
        }
        let before = self.value.clone();
        let value = Arc::make_mut(&mut self.value);
        fn take<T: Clone>(known: &mut T, sent: Option<&T>) {
            if let Some(sent) = sent {
                known.clone_from(sent);
            }
        }
        take(
            &mut value.rebalance_timeout_ms,
            beat.rebalance_timeout_ms.as_ref(),
        );
        take(&mut value.topics, beat.topics.as_ref());
        value.instance_id = beat.instance_id.clone().or(value.instance_id.take());
        value.rack_id = beat.rack_id.clone().or(value.rack_id.take());
        value.assignor = beat.assignor.clone().or(value.assignor.take());
        if let Some(regex) = &beat.topic_regex {
            value.topic_regex = Some(regex.clone()).filter(|it| !it.is_empty());
        }
        value.client_id.clone_from(&beat.client_id);
        value.client_host.clone_from(&beat.client_host);
        value.topics != before.topics || value.topic_regex != before.topic_regex
    }
}

fn without_epochs(held: &HeldPartitions) -> TopicPartitions {
    let keys = |(topic, partitions): (&_, &std::collections::BTreeMap<i32, i32>)| {
        (*topic, partitions.keys().copied().collect())
    };
    held.iter().map(keys).collect()
}
