//! Classic members in a KIP-848 group. JoinGroup takes a reconciliation step, SyncGroup returns the assignment, and Heartbeat
//! reports whether to rejoin. There is no leader and no group-wide barrier.

use std::sync::Arc;

use bytes::Bytes;

use super::upgrade::by_id;
use super::{ConsumerGroup, ConsumerGroupConfig, ConsumerMember, ResolvedRegexes};
use crate::error_code::ErrorCode;
use crate::group::membership::not_joined;
use crate::group::{
    Answer, GroupCoordinator, Heartbeat, JoinGroup, Joined, Output, SyncGroup, Topics,
};
use crate::records::classic_member::ClassicMember;
use crate::records::consumer_group::{MemberState, MemberValue};
use crate::records::subscription::Subscription;
use crate::types::{GenerationId, GroupId, GroupInstanceId, MemberId, Timestamp};

impl GroupCoordinator {
    /// Whether a classic member's requests go to a KIP-848 group.
    pub(in crate::group) fn has_consumers(&self, id: &GroupId) -> bool {
        let group = self.consumers.get(id);
        self.serving().is_ok() && group.is_some_and(|it| !it.members.is_empty())
    }

    /// JoinGroup. Source: `GroupMetadataManager.classicGroupJoinToConsumerGroup`.
    pub(in crate::group) fn join_consumers(
        &mut self,
        join: &JoinGroup,
        now: Timestamp,
    ) -> Vec<Output> {
        let joined = match self.joined_as_classic(join, now) {
            Ok(Some(effects)) => return effects,
            Ok(None) => self.joined_to_consumers(join, now),
            Err(code) => Err(code),
        };
        match joined {
            Ok((mut effects, joined)) => {
                let response = Answer::JoinGroup(Ok(joined));
                let written = self.partition.log().end_offset();
                self.reply_at(written, join.request, response, &mut effects);
                effects
            }
            Err(code) => {
                let id = if code == ErrorCode::MemberIdRequired {
                    &join.fresh_member_id
                } else {
                    &join.member_id
                };
                vec![Output::reply(join.request, not_joined(code, id.clone()))]
            }
        }
    }

    /// A static member that returns as classic may replace the last KIP-848 member. The group is then downgraded before it joins.
    fn joined_as_classic(
        &mut self,
        join: &JoinGroup,
        now: Timestamp,
    ) -> Result<Option<Vec<Output>>, ErrorCode> {
        let Some(group) = self.consumers.get(&join.group) else {
            return Ok(None);
        };
        let holder = join.instance_id.as_ref();
        let holder = holder.and_then(|it| group.static_member(it));
        let returns = join.member_id.as_str().is_empty() && self.check_classic(join).is_ok();
        let Some(holder) = holder.filter(|_| returns) else {
            return Ok(None);
        };
        let speaks_classic = group
            .member(holder)
            .is_some_and(ConsumerMember::speaks_classic);
        let classic = self.classic_without(group, std::slice::from_ref(holder), now);
        let Some(classic) = classic.filter(|_| !speaks_classic) else {
            return Ok(None);
        };
        let mut effects = self.downgrade(&join.group, classic, now)?;
        effects.extend(self.join_group(join, now));
        Ok(Some(effects))
    }

    /// The checks that do not depend on the member ID.
    fn check_classic(&self, join: &JoinGroup) -> Result<Subscription, ErrorCode> {
        let allowed = self.config.min_session_timeout_ms..=self.config.max_session_timeout_ms;
        if !allowed.contains(&join.session_timeout_ms) {
            return Err(ErrorCode::InvalidSessionTimeout);
        }
        let group = self.consumers.get(&join.group);
        let takes = self.consumer_config.migration.takes_classic();
        if !takes || group.is_some_and(|it| !it.understands(join)) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let first = join.protocols.first().map(|(_, subscription)| subscription);
        let read = first.and_then(|it| Subscription::decode(it).ok());
        read.ok_or(ErrorCode::InconsistentGroupProtocol)
    }

    fn joined_to_consumers(
        &mut self,
        join: &JoinGroup,
        now: Timestamp,
    ) -> Result<(Vec<Output>, Joined), ErrorCode> {
        let subscription = self.check_classic(join)?;
        let is_new = join.member_id.as_str().is_empty();
        if is_new && join.instance_id.is_none() && join.require_known_member_id {
            return Err(ErrorCode::MemberIdRequired);
        }
        let config = self.config_of(&join.group);
        let topics = self.topics.clone().unwrap_or_default();
        let group = self.consumers.get(&join.group);
        let mut group = group.cloned().ok_or(ErrorCode::UnknownMemberId)?;
        let id = group.admit_classic(join)?;
        let owned = by_id(&subscription.owned, &topics);
        let member = group.members.get_mut(&id);
        let reads_others = member.is_some_and(|it| it.update_classic(join, subscription));
        group.catch_up(reads_others, &topics, &config, now);
        let mut member = group.reconcile(&id, Some(&owned), reads_others, &topics, now);
        let after = |millis: i32| Some(now.plus_millis(i64::from(millis)));
        member.session_deadline = after(join.session_timeout_ms);
        // The deadline for its SyncGroup.
        member.rebalance_deadline = after(join.rebalance_timeout_ms);
        let joined = Joined {
            generation: GenerationId::new(member.epoch()),
            protocol: member.classic_protocol().unwrap_or_default().to_owned(),
            leader: MemberId::new(""),
            member_id: id.clone(),
            members: Vec::new(),
        };
        group.members.insert(id, member);
        let effects = self.write_consumer_group(&join.group, Some(group), now)?;
        Ok((effects, joined))
    }

    /// SyncGroup. Source: `GroupMetadataManager.classicGroupSyncToConsumerGroup`.
    pub(in crate::group) fn sync_consumers(
        &mut self,
        sync: &SyncGroup,
        now: Timestamp,
    ) -> Vec<Output> {
        let response = self.assigned_to_classic(sync, now);
        let (mut effects, written) = (Vec::new(), self.partition.log().end_offset());
        let response = Answer::SyncGroup(response);
        self.reply_at(written, sync.request, response, &mut effects);
        effects
    }

    fn assigned_to_classic(
        &mut self,
        sync: &SyncGroup,
        now: Timestamp,
    ) -> Result<Bytes, ErrorCode> {
        let topics = self.topics.clone().unwrap_or_default();
        let group = self.consumers.get_mut(&sync.group);
        let group = group.ok_or(ErrorCode::UnknownMemberId)?;
        group.check_classic(&sync.member_id, sync.instance_id.as_ref(), sync.generation)?;
        let epoch = group.assignment.epoch;
        let member = group.members.get_mut(&sync.member_id);
        let member = member.ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch < epoch && member.current.state != MemberState::Revoking {
            member.is_called(now);
            return Err(ErrorCode::RebalanceInProgress);
        }
        member.rebalance_deadline = None;
        member.lives(now);
        Ok(member.assignment_bytes(&topics, false))
    }

    /// Heartbeat. Source: `GroupMetadataManager.classicGroupHeartbeatToConsumerGroup`.
    pub(in crate::group) fn beat_consumers(
        &mut self,
        beat: &Heartbeat,
        now: Timestamp,
    ) -> Vec<Output> {
        let (mut effects, response) = match self.called(beat, now) {
            Ok((effects, false)) => (effects, Ok(())),
            Ok((effects, true)) => (effects, Err(ErrorCode::RebalanceInProgress)),
            Err(code) => (Vec::new(), Err(code)),
        };
        let written = self.partition.log().end_offset();
        self.reply_at(
            written,
            beat.request,
            Answer::Heartbeat(response),
            &mut effects,
        );
        effects
    }

    /// Whether the member must rejoin.
    fn called(
        &mut self,
        beat: &Heartbeat,
        now: Timestamp,
    ) -> Result<(Vec<Output>, bool), ErrorCode> {
        let group = self.consumers.get(&beat.group);
        let mut group = group.cloned().ok_or(ErrorCode::UnknownMemberId)?;
        group.check_classic(&beat.member_id, beat.instance_id.as_ref(), beat.generation)?;
        let topics = self.topics.clone().unwrap_or_default();
        // Kafka leaves this to KIP-848 heartbeats. Under the `upgrade` policy no such member may remain, and a departed member's
        // partitions would stay unassigned.
        group.catch_up(false, &topics, &self.config_of(&beat.group), now);
        let is_called = group.is_behind(&beat.member_id, &topics);
        if let Some(member) = group.members.get_mut(&beat.member_id) {
            member.lives(now);
            if is_called {
                member.is_called(now);
            }
        }
        let effects = self.write_consumer_group(&beat.group, Some(group), now)?;
        Ok((effects, is_called))
    }

    /// The protocol reported to a classic member of this generation.
    #[must_use]
    pub fn protocol_of_classic(
        &self,
        id: &GroupId,
        member: &MemberId,
        generation: Option<GenerationId>,
    ) -> Option<&str> {
        let known = self.consumers.get(id)?.members.get(member)?;
        let protocol = known.classic_protocol()?;
        (GenerationId::to_wire(generation) == known.epoch()).then_some(protocol)
    }
}

impl ConsumerGroup {
    /// Whether a member shares a protocol with all classic ones, so that the group can be downgraded.
    fn understands(&self, join: &JoinGroup) -> bool {
        let known_to_all = |name: &String| {
            let mut classic = self.members.values().filter_map(|it| it.classic.as_ref());
            classic.all(|it| it.protocols.iter().any(|(known, _)| known == name))
        };
        join.protocol_type == "consumer"
            && join.protocols.iter().any(|(name, _)| known_to_all(name))
    }

    /// Finds or creates the member. Pending member IDs are not tracked, so any ID is accepted.
    fn admit_classic(&mut self, join: &JoinGroup) -> Result<MemberId, ErrorCode> {
        let instance = join.instance_id.as_ref();
        let holder = instance.and_then(|it| self.static_member(it)).cloned();
        let is_new = join.member_id.as_str().is_empty();
        let id = if is_new {
            join.fresh_member_id.clone()
        } else {
            join.member_id.clone()
        };
        match holder {
            Some(holder) if is_new => self.replace(&holder, &id),
            Some(holder) if holder != id => return Err(ErrorCode::FencedInstanceId),
            None if !is_new && instance.is_some() => return Err(ErrorCode::UnknownMemberId),
            Some(_) | None => {
                self.members.entry(id.clone()).or_default();
            }
        }
        Ok(id)
    }

    /// Updates the group as a KIP-848 heartbeat does, except for regexes, which only their subscribers' heartbeats resolve.
    fn catch_up(
        &mut self,
        reads_others: bool,
        topics: &Topics,
        config: &ConsumerGroupConfig,
        now: Timestamp,
    ) {
        if !self.has_seen(topics) && !self.regexes().is_empty() {
            self.value.epoch += i32::from(reads_others);
            return;
        }
        let refreshed = self.refresh_subscriptions(topics, &ResolvedRegexes::new(), reads_others);
        let topics_differ = refreshed == Ok(true);
        self.value.epoch += i32::from(reads_others || topics_differ);
        self.assign_if_due(topics, config, now);
    }

    /// Whether this is a classic member at this epoch.
    fn check_classic(
        &self,
        id: &MemberId,
        instance: Option<&GroupInstanceId>,
        generation: GenerationId,
    ) -> Result<(), ErrorCode> {
        if let Some(instance) = instance {
            let holder = self.static_member(instance);
            if holder.ok_or(ErrorCode::UnknownMemberId)? != id {
                return Err(ErrorCode::FencedInstanceId);
            }
        }
        let member = self.members.get(id).filter(|it| it.speaks_classic());
        if member.ok_or(ErrorCode::UnknownMemberId)?.epoch() == generation.get() {
            Ok(())
        } else {
            Err(ErrorCode::IllegalGeneration)
        }
    }

    /// Whether a classic member has a reconciliation step to take.
    fn is_behind(&self, id: &MemberId, topics: &Topics) -> bool {
        let Some(member) = self.members.get(id) else {
            return false;
        };
        let is_taken = |topic, partition| {
            let mut others = self.members.iter().filter(|(other, _)| *other != id);
            others.any(|(_, other)| other.holds(topic, partition))
        };
        let still_waits = || {
            let reads = self.topics_of(member, topics);
            let awaited = member
                .target
                .iter()
                .filter(|(topic, _)| reads.contains(*topic));
            let mut awaited = awaited.flat_map(|(topic, it)| it.iter().map(move |at| (topic, *at)));
            awaited.any(|(topic, at)| !member.holds(topic, at) && is_taken(topic, at))
        };
        member.current.epoch < self.assignment.epoch
            || match member.current.state {
                MemberState::Stable => false,
                MemberState::Revoking => true,
                MemberState::Waiting => !still_waits(),
            }
    }
}

impl ConsumerMember {
    /// The member's first protocol, which only supplies its subscription.
    fn classic_protocol(&self) -> Option<&str> {
        let (name, _) = self.classic.as_ref()?.protocols.first()?;
        Some(name)
    }

    /// Applies a JoinGroup request, and returns whether the subscription changed.
    fn update_classic(&mut self, join: &JoinGroup, subscription: Subscription) -> bool {
        let before = std::mem::take(&mut self.value);
        self.value = Arc::new(MemberValue {
            instance_id: join.instance_id.clone(),
            rack_id: subscription.rack_id,
            client_id: join.client_id.clone(),
            client_host: join.client_host.clone(),
            topics: subscription.topics,
            topic_regex: None,
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            assignor: None,
        });
        let protocols = join.protocols.clone();
        self.classic = Some(ClassicMember::new(join.session_timeout_ms, protocols));
        self.value.topics != before.topics || before.topic_regex.is_some()
    }

    fn lives(&mut self, now: Timestamp) {
        let timeout_ms = self.classic.as_ref().map(|it| it.session_timeout_ms);
        let deadline = timeout_ms.map(|it| now.plus_millis(i64::from(it)));
        self.session_deadline = deadline.or(self.session_deadline);
    }

    /// The member must rejoin. Its rebalance timeout starts at the first notification.
    fn is_called(&mut self, now: Timestamp) {
        let timeout_ms = i64::from(self.value.rebalance_timeout_ms);
        self.rebalance_deadline
            .get_or_insert(now.plus_millis(timeout_ms));
    }
}
