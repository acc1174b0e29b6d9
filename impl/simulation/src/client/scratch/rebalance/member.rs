//! A consumer that follows the settings of its slot: an eager classic member, or a KIP-848 member.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, Bytes};
use itertools::Itertools;
use kafka_protocol::ResponseError::{
    InconsistentGroupProtocol, MemberIdRequired, RebalanceInProgress,
};
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::consumer_protocol_assignment::TopicPartition;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, StrBytes};

use super::super::caller::{Caller, group_id, text, topic_name};
use crate::client::group::{SESSION_MS, versioned};

pub(super) const GROUP: &str = "rebalancing";
pub(super) const TOPICS: [&str; 3] = ["subscribed-a", "subscribed-b", "subscribed-c"];
const REBALANCE_TIMEOUT_MS: i32 = 3000;
const HEARTBEAT_MS: u64 = 150;

pub(super) type Topics = BTreeSet<&'static str>;
pub(super) type Partitions = BTreeSet<(&'static str, i32)>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Settings {
    /// Identifies the process. Other settings can change without a restart.
    process: u64,
    pub is_classic: bool,
    instance_id: Option<String>,
    pub topics: Topics,
    uses_regex: bool,
    pub assignor: Option<&'static str>,
}

impl Settings {
    pub(super) fn topics(caller: &Caller) -> Topics {
        let some = TOPICS.into_iter().filter(|_| caller.chance(50));
        some.chain([caller.pick(&TOPICS)]).collect()
    }

    pub(super) fn new(caller: &Caller, is_classic: bool, topics: Topics) -> Self {
        let process = caller.context.new_value();
        Self {
            process,
            is_classic,
            instance_id: caller.chance(40).then(|| format!("instance-{process}")),
            topics,
            uses_regex: caller.chance(30),
            assignor: caller
                .pick(&[None, Some("range"), Some("uniform")])
                .filter(|_| !is_classic),
        }
    }

    pub(super) fn resubscribed(self, new: Self) -> Self {
        Self {
            topics: new.topics,
            uses_regex: new.uses_regex,
            ..self
        }
    }

    /// A static member keeps its assignment, so it must keep its subscription.
    pub(super) fn restarted(self, new: Self) -> Self {
        Self {
            process: new.process,
            is_classic: new.is_classic && self.assignor.is_none() && !self.uses_regex,
            ..self
        }
    }

    fn instance_id(&self) -> Option<StrBytes> {
        self.instance_id.as_deref().map(text)
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct DescribedMember {
    pub instance_id: Option<String>,
    pub topics: Topics,
    pub owned: Partitions,
}

/// The state that a member shares with the others, and with the client that changes the group.
#[derive(Debug, Default)]
pub(super) struct Slot {
    pub wanted: Option<Settings>,
    pub running: Option<Settings>,
    pub is_closed: bool,
    /// Whether a classic member awaits its assignment, which may be as empty as what it owns meanwhile.
    pub is_joining: bool,
    /// The leader epoch in which a classic member last sent a JoinGroup that succeeded.
    joined_in: i32,
    pub id: String,
    pub former_ids: Vec<String>,
    pub owned: Partitions,
}

impl Slot {
    pub(super) fn described(&self, settings: &Settings) -> DescribedMember {
        DescribedMember {
            instance_id: settings.instance_id.clone(),
            topics: settings.topics.clone(),
            owned: self.owned.clone(),
        }
    }
}

pub(super) fn known_topic(name: &str) -> &'static str {
    TOPICS
        .into_iter()
        .find(|it| *it == name)
        .unwrap_or("unknown")
}

/// The topics of a member's regular expression.
pub(super) fn matched_topics(regex: &str) -> impl Iterator<Item = &'static str> {
    regex.split_terminator('|').map(known_topic)
}

pub(super) fn partitions_of(caller: &Caller, topics: &Topics) -> Partitions {
    let reference = &caller.shard().reference;
    let topics = reference
        .live()
        .filter_map(|it| Some((*topics.get(it.name.as_str())?, it.logs.len())));
    topics
        .flat_map(|(name, count)| (0..count as i32).map(move |it| (name, it)))
        .collect()
}

fn decode<T: Decodable + Default>(mut bytes: Bytes) -> T {
    let version = bytes.try_get_i16().unwrap_or_default();
    T::decode(&mut bytes, version).unwrap_or_default()
}

pub(super) fn subscribed(bytes: Bytes) -> Topics {
    let subscription: ConsumerProtocolSubscription = decode(bytes);
    subscription
        .topics
        .iter()
        .map(|it| known_topic(it))
        .collect()
}

pub(super) fn assigned(bytes: Bytes) -> Partitions {
    let topics = decode::<ConsumerProtocolAssignment>(bytes).assigned_partitions;
    let partitions = |topic: TopicPartition| {
        let name = known_topic(&topic.topic);
        topic.partitions.into_iter().map(move |it| (name, it))
    };
    topics.into_iter().flat_map(partitions).collect()
}

fn by_topic(partitions: &Partitions) -> BTreeMap<&'static str, Vec<i32>> {
    partitions
        .iter()
        .copied()
        .into_group_map()
        .into_iter()
        .collect()
}

pub(super) async fn run(mut caller: Caller, slots: &RefCell<[Slot]>, slot: usize) {
    while !slots.borrow()[slot].is_closed {
        let wanted = slots.borrow()[slot].wanted.clone();
        if let Some(settings) = wanted {
            let member = Member {
                caller: &mut caller,
                slots,
                slot,
                settings,
                epoch: 0,
                joined_with: None,
                offers_every_protocol: false,
            };
            member.run().await;
        }
        caller.rest(HEARTBEAT_MS).await;
    }
}

struct Member<'a> {
    caller: &'a mut Caller,
    slots: &'a RefCell<[Slot]>,
    slot: usize,
    settings: Settings,
    /// The generation or member epoch.
    epoch: i32,
    /// What the member last sent. A classic member rejoins when its topics or their partitions change.
    joined_with: Option<(Settings, Partitions)>,
    offers_every_protocol: bool,
}

/// Methods that send requests return `None` if the connection is lost.
impl Member<'_> {
    async fn run(mut self) {
        if !self.settings.is_classic {
            self.set_id(&format!("member-{}.", self.settings.process));
        }
        let successor = loop {
            let wanted = self.slots.borrow()[self.slot].wanted.clone();
            match wanted {
                Some(it) if it.process == self.settings.process => self.settings = it,
                other => break other,
            }
            self.slots.borrow_mut()[self.slot].running = Some(self.settings.clone());
            match self.settings.is_classic {
                true => self.poll_classic().await,
                false => self.heartbeat().await,
            };
            self.caller.rest(HEARTBEAT_MS).await;
        };
        self.own(Partitions::new());
        // Otherwise it crashes, and its session expires.
        if self.caller.chance(80) {
            let instance_id = successor.and_then(|it| it.instance_id);
            self.leave(instance_id.is_some() && instance_id == self.settings.instance_id)
                .await;
        }
        self.set_id("");
        self.slots.borrow_mut()[self.slot].running = None;
    }

    fn id(&self) -> StrBytes {
        text(&self.slots.borrow()[self.slot].id)
    }

    fn set_id(&self, id: &str) {
        let slot = &mut self.slots.borrow_mut()[self.slot];
        let former = std::mem::replace(&mut slot.id, id.to_owned());
        if !former.is_empty() && former != id {
            slot.former_ids.push(former);
        }
    }

    fn own(&self, partitions: Partitions) {
        let mut slots = self.slots.borrow_mut();
        slots[self.slot].owned.clear();
        if let Some(other) = slots.iter().find(|it| !it.owned.is_disjoint(&partitions)) {
            let evidence = format!(
                "{} gets {partitions:?} while {other:?}",
                slots[self.slot].id
            );
            self.caller.violate("partition-owned-twice", evidence);
        }
        slots[self.slot].owned = partitions;
    }

    fn heartbeat_request(&self, epoch: i32) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group_id(GROUP))
            .with_member_id(self.id())
            .with_instance_id(self.settings.instance_id())
            .with_member_epoch(epoch)
    }

    /// Sends every field after a change or an error, and at random. Otherwise only the owned partitions are sent.
    async fn heartbeat(&mut self) -> Option<()> {
        let reference = |caller: &Caller| {
            let shared = caller.context.shared.borrow();
            Vec::from_iter(
                shared
                    .monitor
                    .controller()
                    .reference
                    .live()
                    .map(|it| (known_topic(&it.name), it.id)),
            )
        };
        let (settings, ids) = (self.settings.clone(), reference(self.caller));
        let owned = by_topic(&self.slots.borrow()[self.slot].owned);
        let owned = ids.iter().filter_map(|(name, id)| {
            let topic = TopicPartitions::default().with_topic_id(*id);
            Some(topic.with_partitions(owned.get(name)?.clone()))
        });
        let mut request = self
            .heartbeat_request(self.epoch)
            .with_topic_partitions(Some(owned.collect()));
        if self.joined_with.take().is_none_or(|it| it.0 != settings) || self.caller.chance(20) {
            let (matched, named): (Vec<&str>, Vec<&str>) = settings
                .topics
                .iter()
                .partition(|it| settings.uses_regex && **it != TOPICS[0]);
            request = request
                .with_rebalance_timeout_ms(REBALANCE_TIMEOUT_MS)
                .with_rack_id(Some(text("rack")))
                .with_server_assignor(settings.assignor.map(text))
                .with_subscribed_topic_names(Some(named.into_iter().map(topic_name).collect()))
                .with_subscribed_topic_regex(Some(text(&matched.join("|"))));
        }
        let response = self.caller.once(1, &request).await?;
        if response.error_code != 0 {
            self.epoch = 0;
            self.own(Partitions::new());
            return None;
        }
        (self.epoch, self.joined_with) =
            (response.member_epoch, Some((settings, Partitions::new())));
        let ids = reference(self.caller);
        let partitions = response
            .assignment?
            .topic_partitions
            .into_iter()
            .flat_map(|topic| {
                let name = ids
                    .iter()
                    .find(|it| it.1 == topic.topic_id)
                    .map_or("unknown", |it| it.0);
                topic.partitions.into_iter().map(move |it| (name, it))
            });
        self.own(partitions.collect());
        Some(())
    }

    async fn poll_classic(&mut self) -> Option<()> {
        let wanted = (
            self.settings.clone(),
            partitions_of(self.caller, &TOPICS.into()),
        );
        if self.joined_with.as_ref() == Some(&wanted) {
            let request = HeartbeatRequest::default()
                .with_group_id(group_id(GROUP))
                .with_generation_id(self.epoch)
                .with_member_id(self.id())
                .with_group_instance_id(self.settings.instance_id());
            let version = self.caller.version::<HeartbeatRequest>(3..);
            if self.caller.once(version, &request).await?.error_code == 0 {
                return Some(());
            }
        }
        self.joined_with = None;
        self.slots.borrow_mut()[self.slot].is_joining = true;
        self.own(Partitions::new());
        let joined = self.join().await?;
        self.epoch = joined.generation_id;
        let version = self.caller.version::<SyncGroupRequest>(3..);
        let request = SyncGroupRequest::default()
            .with_group_id(group_id(GROUP))
            .with_generation_id(self.epoch)
            .with_member_id(self.id())
            .with_group_instance_id(self.settings.instance_id())
            .with_protocol_type((version >= 5).then(|| text("consumer")))
            .with_protocol_name(joined.protocol_name.clone().filter(|_| version >= 5))
            .with_assignments(self.assign(&joined));
        let synced = self.caller.once(version, &request).await?;
        if synced.error_code == 0 {
            self.own(assigned(synced.assignment));
            self.joined_with = Some(wanted);
            self.slots.borrow_mut()[self.slot].is_joining = false;
        }
        Some(())
    }

    async fn join(&mut self) -> Option<JoinGroupResponse> {
        let topics = self.settings.topics.iter().map(|it| text(it)).collect();
        let metadata = versioned(&ConsumerProtocolSubscription::default().with_topics(topics));
        // Only the last is common to all members.
        let names = [&["first", "common"][..], &["second", "common"], &["common"]];
        let names = match self.offers_every_protocol {
            true => &["common", "first", "second"][..],
            false => names[self.slot % names.len()],
        };
        let protocols = names.iter().map(|name| {
            let protocol = JoinGroupRequestProtocol::default().with_name(text(name));
            protocol.with_metadata(metadata.clone())
        });
        let request = JoinGroupRequest::default()
            .with_group_id(group_id(GROUP))
            .with_session_timeout_ms(SESSION_MS)
            .with_rebalance_timeout_ms(REBALANCE_TIMEOUT_MS)
            .with_member_id(self.id())
            .with_group_instance_id(self.settings.instance_id())
            .with_protocol_type(text("consumer"))
            .with_protocols(protocols.collect());
        let version = self.caller.version::<JoinGroupRequest>(5..);
        let leader_epoch = self.leader_epoch();
        let joined = self.caller.once(version, &request).await?;
        if joined.error_code == 0 {
            self.slots.borrow_mut()[self.slot].joined_in = leader_epoch;
        }
        self.offers_every_protocol |=
            joined.error_code == InconsistentGroupProtocol.code() && self.has_loaded_member();
        match joined.error_code {
            code if code == 0 || code == MemberIdRequired.code() => self.set_id(&joined.member_id),
            code if code == RebalanceInProgress.code() => {}
            _ => self.set_id(""),
        }
        (joined.error_code == 0).then_some(joined)
    }

    fn leader_epoch(&self) -> i32 {
        let shared = self.caller.context.shared.borrow();
        shared.monitor.controller().conditions.leader_epoch
    }

    /// As in Kafka, the log has only the selected protocol. A member that was loaded from it supports no other until it rejoins.
    fn has_loaded_member(&self) -> bool {
        let slots = self.slots.borrow();
        let mut members = slots.iter().filter(|it| !it.id.is_empty());
        members.any(|it| it.joined_in < self.leader_epoch())
    }

    /// Only the leader's response lists members.
    fn assign(&self, joined: &JoinGroupResponse) -> Vec<SyncGroupRequestAssignment> {
        let topics = Vec::from_iter(
            joined
                .members
                .iter()
                .map(|it| subscribed(it.metadata.clone())),
        );
        let mut owned = vec![Partitions::new(); topics.len()];
        for partition in partitions_of(self.caller, &TOPICS.into()) {
            let subscribers =
                Vec::from_iter(topics.iter().positions(|it| it.contains(partition.0)));
            if !subscribers.is_empty() {
                owned[self.caller.pick(&subscribers)].insert(partition);
            }
        }
        let assignments = joined.members.iter().zip(owned).map(|(member, owned)| {
            let topics = by_topic(&owned).into_iter().map(|(name, partitions)| {
                TopicPartition::default()
                    .with_topic(topic_name(name))
                    .with_partitions(partitions)
            });
            let assignment =
                ConsumerProtocolAssignment::default().with_assigned_partitions(topics.collect());
            SyncGroupRequestAssignment::default()
                .with_member_id(member.member_id.clone())
                .with_assignment(versioned(&assignment))
        });
        assignments.collect()
    }

    /// A static member that will return keeps its place.
    async fn leave(&mut self, will_return: bool) {
        if !self.settings.is_classic {
            let request = self.heartbeat_request(if will_return { -2 } else { -1 });
            self.caller.once(1, &request).await;
        } else if !will_return {
            let member = MemberIdentity::default()
                .with_member_id(self.id())
                .with_group_instance_id(self.settings.instance_id());
            let request = LeaveGroupRequest::default()
                .with_group_id(group_id(GROUP))
                .with_members(vec![member]);
            let version = self.caller.version::<LeaveGroupRequest>(3..);
            self.caller.once(version, &request).await;
        }
    }
}
