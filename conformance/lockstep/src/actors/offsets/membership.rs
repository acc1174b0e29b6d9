//! Group membership. The harness sends the members' requests when the model starts or completes a rebalance, or removes a
//! member.
//!
//! Besides the producers, the group has two helper members that never own the input partition. The model starts and completes a
//! rebalance in separate steps, so one helper triggers it and the other holds it open by rejoining last.

use super::Offsets;
use super::consumer::Consumer;
use crate::actors::Difference;
use crate::map::{GROUP, Unmapped};
use bytes::Bytes;
use fencepost::group::{
    Event, Group as ImplGroup, GroupPhase, Heartbeat, JoinGroup, MemberIdentity, Output, SyncGroup,
};
use fencepost::types::{GenerationId, GroupId, GroupInstanceId, MemberId, RequestId, Timestamp};
use fencepost_spec::actors::group::{Group, GroupState, MemberSet};
use fencepost_spec::message::GroupMember;
use fencepost_spec::types::{Generation, ProducerIndex};

/// The assignment of the input partition's owner.
const INPUT: &[u8] = b"input";

/// A subscription to no topics, in version 0. Offsets of subscribed topics never expire (KIP-496), and the model's may.
const NO_TOPICS: &[u8] = b"\0\0\0\0\0\0\xff\xff\xff\xff";

/// The ID of the harness's own requests. No packed token is this large.
pub(in crate::actors) const REQUEST: RequestId = RequestId(u64::MAX);

/// The producers that can be members.
const PRODUCERS: [ProducerIndex; 4] = [
    ProducerIndex(0),
    ProducerIndex(1),
    ProducerIndex(2),
    ProducerIndex(3),
];

/// The group leader, which triggers the model's rebalances.
const LEADER: &str = "a-leader";

/// The member that rejoins last.
const LAST_MEMBER: &str = "b-keeper";

/// How long the group waits for its first members.
pub(in crate::actors) const INITIAL_REBALANCE_DELAY_MS: i64 = 1_000;

/// The producers' session timeout.
pub(super) const SESSION_MS: i32 = 10_000;

/// The helper members' session timeout.
const LONG_SESSION_MS: i32 = 1_800_000;

/// The number of the `group.instance.id` in each producer's offset commits, under static membership.
pub(in crate::actors) type Instances = [Option<u8>; PRODUCERS.len()];

impl Offsets {
    /// Brings the group to its first generation, in which the first producer owns the input partition. Under static membership
    /// each producer has its own instance ID.
    pub(in crate::actors) fn add_members(&mut self, are_static: bool) -> Result<(), Difference> {
        if are_static {
            self.instances = PRODUCERS.map(|producer| Some(producer.0));
        }
        let first = PRODUCERS[0];
        self.join_helper(LEADER, false)?;
        self.join_helper(LAST_MEMBER, false)?;
        self.join(self.committer(first), false)?;
        // Twice the initial delay, because it is extended when more members join.
        self.member_step(Event::Tick, 2 * INITIAL_REBALANCE_DELAY_MS)?;
        self.sync(first)
    }

    /// The member identity in an offset commit. It is anonymous in the old form of the request.
    pub(in crate::actors) fn member_identity(&self, member: Option<GroupMember>) -> MemberIdentity {
        match member {
            None => MemberIdentity::anonymous(),
            Some(member) => MemberIdentity {
                generation: Some(GenerationId::new(i32::from(member.generation.0))),
                member_id: self.committer(member.id).member_id(),
                instance_id: self.committer(member.id).instance_id(),
            },
        }
    }

    /// The consumer that a producer's offset commits name.
    fn committer(&self, producer: ProducerIndex) -> Consumer {
        let instance = self.instances.get(usize::from(producer.0));
        Consumer {
            producer,
            instance: instance.copied().flatten(),
        }
    }

    /// The members other than the helpers.
    fn consumers(&self) -> Vec<Consumer> {
        let members = self
            .group()
            .into_iter()
            .flat_map(|group| group.members().keys());
        members.filter_map(Consumer::named).collect()
    }

    fn consumers_of(&self, producer: ProducerIndex) -> Vec<Consumer> {
        let mut consumers = self.consumers();
        consumers.retain(|consumer| consumer.producer == producer);
        consumers
    }

    /// Whether another producer's consumer holds the instance ID in this one's offset commits.
    fn is_fenced(&self, producer: ProducerIndex) -> bool {
        let own = self.committer(producer);
        let holder = own
            .instance_id()
            .and_then(|instance| self.group()?.static_member(&instance));
        holder.is_some_and(|holder| *holder != own.member_id())
    }

    /// Starts a rebalance by having the leader rejoin.
    pub(in crate::actors) fn prepare_rebalance(&mut self) -> Result<(), Difference> {
        self.join_helper(LEADER, true)
    }

    /// Completes the rebalance: all members rejoin, and `owner` is assigned the input partition.
    pub(in crate::actors) fn complete_rebalance(
        &mut self,
        owner: ProducerIndex,
    ) -> Result<(), Difference> {
        if self.consumers_of(owner).is_empty() {
            let consumer = self.new_consumer(owner);
            self.join(consumer, false)?;
        }
        let is_awaited = |offsets: &Self, id: &MemberId| {
            let member = offsets.group().and_then(|group| group.members().get(id));
            member.is_some_and(|member| member.joining.is_none())
        };
        for consumer in self.consumers() {
            if is_awaited(self, &consumer.member_id()) {
                self.join(consumer, true)?;
            }
        }
        for helper in [LEADER, LAST_MEMBER] {
            if is_awaited(self, &MemberId::new(helper)) {
                self.join_helper(helper, true)?;
            }
        }
        self.owner = owner;
        self.sync(owner)
    }

    /// The consumer with which a producer joins. The model lets a fenced one rejoin and stay fenced, so that one joins under a
    /// new instance ID and keeps committing under its old one.
    fn new_consumer(&mut self, producer: ProducerIndex) -> Consumer {
        let own = self.committer(producer);
        if self.is_fenced(producer) {
            let instance = Some(self.unused_instance());
            return Consumer { instance, ..own };
        }
        for other in PRODUCERS.into_iter().filter(|other| *other != producer) {
            if own.instance.is_some() && self.committer(other).instance == own.instance {
                self.instances[usize::from(other.0)] = Some(self.unused_instance());
            }
        }
        own
    }

    fn unused_instance(&self) -> u8 {
        let joined = self
            .consumers()
            .into_iter()
            .map(|consumer| consumer.instance);
        let used = joined.chain(self.instances).flatten();
        used.max().map_or(0, |highest| highest + 1)
    }

    /// Expires the owner's sessions while all other members keep heartbeating. In the model that also ends all fencing, unless
    /// the owner was fenced itself.
    pub(in crate::actors) fn expire_member(&mut self) -> Result<(), Difference> {
        let later = SESSION_MS.into();
        let ends_fencing = !self.is_fenced(self.owner);
        self.heartbeats(Some(self.owner), later)?;
        self.member_step(Event::Tick, later)?;
        for producer in PRODUCERS.into_iter().filter(|_| ends_fencing) {
            if let Some(consumer) = self.consumers_of(producer).first() {
                self.instances[usize::from(producer.0)] = consumer.instance;
            } else if self.is_fenced(producer) {
                self.instances[usize::from(producer.0)] = Some(self.unused_instance());
            }
        }
        Ok(())
    }

    /// Sends a heartbeat from every member except `silent`.
    pub(super) fn heartbeats(
        &mut self,
        silent: Option<ProducerIndex>,
        later_ms: i64,
    ) -> Result<(), Difference> {
        let Some((group, generation)) = self
            .group()
            .and_then(|group| Some((group, group.generation()?)))
        else {
            return Ok(());
        };
        let is_silent =
            |id| Consumer::named(id).is_some_and(|consumer| Some(consumer.producer) == silent);
        let members = group.members().iter();
        let heartbeats: Vec<_> = members
            .filter(|(id, _)| !is_silent(id))
            .map(|(id, member)| Heartbeat {
                request: REQUEST,
                group: GroupId::new(GROUP),
                member_id: id.clone(),
                instance_id: member.instance_id.clone(),
                generation,
            })
            .collect();
        heartbeats
            .into_iter()
            .try_for_each(|heartbeat| self.member_step(Event::Heartbeat(heartbeat), later_ms))
    }

    /// The producer starts a consumer under each of the owner's instance IDs. Its earlier consumers stay, because the model's
    /// group does not rebalance.
    pub(in crate::actors) fn replace_static_member(
        &mut self,
        producer: ProducerIndex,
    ) -> Result<(), Difference> {
        for replaced in self.consumers_of(self.owner) {
            self.join(
                Consumer {
                    producer,
                    ..replaced
                },
                false,
            )?;
        }
        let own = self.consumers_of(producer);
        if !own.contains(&self.committer(producer)) {
            self.instances[usize::from(producer.0)] =
                own.first().and_then(|consumer| consumer.instance);
        }
        self.owner = producer;
        Ok(())
    }

    fn join(&mut self, consumer: Consumer, again: bool) -> Result<(), Difference> {
        let name = consumer.member_id();
        self.join_as(name.as_str(), consumer.instance_id(), SESSION_MS, again)
    }

    fn join_helper(&mut self, name: &str, again: bool) -> Result<(), Difference> {
        self.join_as(name, None, LONG_SESSION_MS, again)
    }

    fn join_as(
        &mut self,
        name: &str,
        instance_id: Option<GroupInstanceId>,
        session_timeout_ms: i32,
        again: bool,
    ) -> Result<(), Difference> {
        let join = Event::JoinGroup(JoinGroup {
            request: REQUEST,
            group: GroupId::new(GROUP),
            member_id: MemberId::new(if again { name } else { "" }),
            instance_id,
            fresh_member_id: MemberId::new(name),
            require_known_member_id: false,
            client_id: String::new(),
            client_host: String::new(),
            session_timeout_ms,
            rebalance_timeout_ms: LONG_SESSION_MS,
            protocol_type: "consumer".to_owned(),
            protocols: vec![("range".to_owned(), Bytes::from_static(NO_TOPICS))],
        });
        self.member_step(join, 0)
    }

    /// Sends SyncGroup for every member. The leader's request carries the assignments.
    fn sync(&mut self, owner: ProducerIndex) -> Result<(), Difference> {
        let missing = || Difference::Missing("generation".to_owned());
        let group = self.group().ok_or_else(missing)?;
        let generation = group.generation().ok_or_else(missing)?;
        let leader = group.leader().cloned();
        let owner = self
            .consumers_of(owner)
            .first()
            .map(|consumer| consumer.member_id());
        let members = group.members().iter();
        let mut members: Vec<_> = members
            .map(|(id, member)| (id.clone(), member.instance_id.clone()))
            .collect();
        members.sort_by_key(|(member, _)| Some(member) != leader.as_ref());
        for (member_id, instance_id) in members {
            let mut assignments = Vec::new();
            if Some(&member_id) == leader.as_ref() {
                assignments.extend(
                    owner
                        .clone()
                        .map(|owner| (owner, Bytes::from_static(INPUT))),
                );
            }
            let sync = Event::SyncGroup(SyncGroup {
                request: REQUEST,
                group: GroupId::new(GROUP),
                member_id,
                instance_id,
                generation,
                assignments,
            });
            self.member_step(sync, 0)?;
        }
        Ok(())
    }

    /// Sends a member's request `later_ms` after the harness's usual time. Only the harness receives the response.
    fn member_step(&mut self, input: Event, later_ms: i64) -> Result<(), Difference> {
        let now: Timestamp = super::now().plus_millis(later_ms);
        let mut effects = self.core.handle(input, now);
        effects.extend(self.replicate_core());
        for effect in effects {
            match effect {
                Output::Append(_) | Output::Truncate { .. } => {}
                Output::Reply { request, .. } if request == REQUEST => {}
                other => return Err(Difference::effect("group", other)),
            }
        }
        Ok(())
    }

    /// The model's group without its offsets. While the broker is down, this is the membership with which it stopped.
    pub(super) fn membership(&self) -> Result<Group, Difference> {
        match &self.stopped {
            Some(stopped) => Ok(stopped.clone()),
            None => self.running_membership(),
        }
    }

    /// The group's state, generation, input owner and members as the model represents them. If no member has joined, this is
    /// the model's initial membership.
    pub(super) fn running_membership(&self) -> Result<Group, Difference> {
        let Some(group) = self.group() else {
            return Ok(Group::default());
        };
        let state = match group.phase() {
            GroupPhase::Stable => GroupState::Stable,
            GroupPhase::PreparingRebalance => GroupState::PreparingRebalance,
            GroupPhase::Empty | GroupPhase::CompletingRebalance => {
                return Err(Unmapped::new("group state", group.phase()).into());
            }
        };
        let number = group.generation().map_or(0, GenerationId::get);
        let generation = u8::try_from(number)
            .map(Generation)
            .map_err(|_| Unmapped::new("generation", number))?;
        let consumers = self.consumers();
        let none = MemberSet::default().without(PRODUCERS[0]);
        let all = |is: &dyn Fn(ProducerIndex) -> bool| {
            let found = PRODUCERS.into_iter().filter(|producer| is(*producer));
            found.fold(none, MemberSet::with)
        };
        Ok(Group {
            state,
            generation,
            // The model keeps a departed member as the last owner.
            member: owner(group)?.unwrap_or(self.owner),
            members: all(&|producer| {
                consumers
                    .iter()
                    .any(|consumer| consumer.producer == producer)
            }),
            replaced: all(&|producer| self.is_fenced(producer)),
            ..Group::default()
        })
    }
}

fn owner(group: &ImplGroup) -> Result<Option<ProducerIndex>, Difference> {
    let mut owners = group
        .members()
        .iter()
        .filter(|(_, member)| &member.assignment[..] == INPUT)
        .map(|(id, _)| id);
    match (owners.next().map(Consumer::named), owners.next()) {
        (None, _) => Ok(None),
        (Some(Some(consumer)), None) => Ok(Some(consumer.producer)),
        (first, _) => Err(Unmapped::new("owner of the input", first).into()),
    }
}
