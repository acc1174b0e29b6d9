//! Group membership. The harness sends the members' requests when the model starts or completes a rebalance, or removes a
//! member.
//!
//! Besides the producers, the group has two helper members that never own the input partition. The model starts and completes a
//! rebalance in separate steps, so one helper triggers it and the other holds it open by rejoining last.

use super::Offsets;
use crate::actors::{Difference, Excluded};
use crate::map::{GROUP, Unmapped};
use bytes::Bytes;
use fencepost::group::{
    Event, Group as ImplGroup, GroupPhase, Heartbeat, JoinGroup, MemberIdentity, Output, SyncGroup,
};
use fencepost::types::{GenerationId, GroupId, GroupInstanceId, MemberId, RequestId, Timestamp};
use fencepost_spec::group::{Group, GroupState, MemberSet};
use fencepost_spec::message::GroupMember;
use fencepost_spec::types::{Generation, ProducerIndex};

/// The model's producer index for a non-member.
const STRANGER: ProducerIndex = ProducerIndex(7);

/// The assignment of the input partition's owner.
const INPUT: &[u8] = b"input";

/// A subscription to no topics, in version 0. Offsets of subscribed topics never expire (KIP-496), and the model's may.
const NO_TOPICS: &[u8] = b"\0\0\0\0\0\0\xff\xff\xff\xff";

/// The ID of the harness's own requests. No packed token is this large.
pub(in crate::actors) const REQUEST: RequestId = RequestId(u64::MAX);

/// The producers' member IDs. The last one stands for any non-member.
const MEMBERS: [&str; 3] = ["member-0", "member-1", "member-of-another-group"];

/// The producers that can be members.
const PRODUCERS: [ProducerIndex; 2] = [ProducerIndex(0), ProducerIndex(1)];

/// The group leader, which triggers the model's rebalances.
const LEADER: &str = "a-leader";

/// The member that rejoins last.
const KEEPER: &str = "b-keeper";

/// How long the group waits for its first members.
pub(in crate::actors) const INITIAL_REBALANCE_DELAY_MS: i64 = 1_000;

/// The producers' session timeout.
pub(super) const SESSION_MS: i32 = 10_000;

/// The helper members' session timeout.
const LONG_SESSION_MS: i32 = 1_800_000;

/// Each producer's `group.instance.id` under static membership, as the index of the producer that first held it.
pub(in crate::actors) type Instances = [Option<u8>; 2];

const OWN_INSTANCES: Instances = [Some(0), Some(1)];

/// The group's members and the input partition's owner, as the model represents them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(in crate::actors) struct Membership {
    pub(in crate::actors) state: GroupState,
    pub(in crate::actors) generation: Generation,
    pub(in crate::actors) owner: ProducerIndex,
    members: MemberSet,
    replaced: MemberSet,
}

impl Membership {
    /// The model's initial membership, used until a member has joined.
    fn of_nobody() -> Self {
        let Group {
            state,
            generation,
            member,
            members,
            replaced,
            ..
        } = Group::default();
        Self {
            state,
            generation,
            owner: member,
            members,
            replaced,
        }
    }

    /// Whether the input partition's last owner is still a member.
    pub(super) fn has_owner(self) -> bool {
        self.members.contains(self.owner)
    }

    /// Applies this membership to `group`.
    pub(in crate::actors) fn of(self, group: Group) -> Group {
        Group {
            state: self.state,
            generation: self.generation,
            member: self.owner,
            members: self.members,
            replaced: self.replaced,
            ..group
        }
    }
}

/// A producer's member ID.
pub(in crate::actors) fn member_name(producer: ProducerIndex) -> &'static str {
    MEMBERS[usize::from(producer.0).min(MEMBERS.len() - 1)]
}

fn member_id(producer: ProducerIndex) -> MemberId {
    MemberId::new(member_name(producer))
}

fn instance_id(instance: u8) -> GroupInstanceId {
    GroupInstanceId::new(&format!("instance-{instance}"))
}

/// Converts a member identity to the model's group member.
pub(in crate::actors) fn spec_member(
    member: &MemberIdentity,
) -> Result<Option<GroupMember>, Unmapped> {
    spec_member_of(member.generation, &member.member_id)
}

/// Converts a generation and member ID to the model's group member.
pub(in crate::actors) fn spec_member_of(
    generation: Option<GenerationId>,
    member_id: &MemberId,
) -> Result<Option<GroupMember>, Unmapped> {
    let Some(generation) = generation else {
        return Ok(None);
    };
    let unmapped = || Unmapped::new("member", member_id);
    let number = u8::try_from(generation.get()).map_err(|_| unmapped())?;
    let mut known = MEMBERS.iter();
    let at = known.position(|id| *id == member_id.as_str());
    let id = match at.ok_or_else(unmapped)? {
        at if at + 1 == MEMBERS.len() => STRANGER,
        at => ProducerIndex(at as u8),
    };
    Ok(Some(GroupMember {
        id,
        generation: Generation(number),
    }))
}

impl Offsets {
    /// Brings the group to its first generation, in which the first producer owns the input partition. Under static membership
    /// each producer has its own instance ID.
    pub(in crate::actors) fn with_members(mut self, are_static: bool) -> Result<Self, Difference> {
        if are_static {
            self.instances = OWN_INSTANCES;
        }
        let first = PRODUCERS[0];
        self.join_helper(LEADER, false)?;
        self.join_helper(KEEPER, false)?;
        self.join(first, false)?;
        // Twice the initial delay, because it is extended when more members join.
        self.tick_after(2 * INITIAL_REBALANCE_DELAY_MS)?;
        self.sync(first)?;
        Ok(self)
    }

    /// The member identity in an offset commit. It is anonymous in the old form of the request.
    pub(in crate::actors) fn member_identity(&self, member: Option<GroupMember>) -> MemberIdentity {
        match member {
            None => MemberIdentity::anonymous(),
            Some(member) => MemberIdentity {
                generation: Some(GenerationId::new(i32::from(member.generation.0))),
                member_id: member_id(member.id),
                instance_id: self.instance_of(member.id),
            },
        }
    }

    fn instance_of(&self, producer: ProducerIndex) -> Option<GroupInstanceId> {
        let instance = self.instances.get(usize::from(producer.0));
        instance.copied().flatten().map(instance_id)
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
        let is_there = |offsets: &Self, id: &MemberId| {
            let group = offsets.group();
            let member = group.and_then(|group| group.members().get(id).cloned());
            member.map(|member| member.joining.is_some())
        };
        if is_there(self, &member_id(owner)).is_none() {
            self.join(owner, false)?;
        }
        for producer in PRODUCERS {
            if is_there(self, &member_id(producer)) == Some(false) {
                self.join(producer, true)?;
            }
        }
        for helper in [LEADER, KEEPER] {
            if is_there(self, &MemberId::new(helper)) == Some(false) {
                self.join_helper(helper, true)?;
            }
        }
        self.owner = owner;
        self.sync(owner)
    }

    /// Expires the owner's session while all other members keep heartbeating.
    pub(in crate::actors) fn expire_member(&mut self) -> Result<(), Difference> {
        let later = SESSION_MS.into();
        self.heartbeats(Some(self.owner), later)?;
        // The model's members share no instance ID once its holder has left.
        if matches!(self.instances, [Some(a), Some(b)] if a == b) {
            self.instances = OWN_INSTANCES;
        }
        self.tick_after(later)
    }

    /// Sends a heartbeat from every member except `silent`.
    pub(super) fn heartbeats(
        &mut self,
        silent: Option<ProducerIndex>,
        later_ms: i64,
    ) -> Result<(), Difference> {
        let Some((group, generation)) = self.group().and_then(|it| Some((it, it.generation()?)))
        else {
            return Ok(());
        };
        let silent = silent.map(member_id);
        let members = group.members().iter();
        let heartbeats: Vec<_> = members
            .filter(|(id, _)| Some(*id) != silent.as_ref())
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
            .try_for_each(|it| self.member_step(Event::Heartbeat(it), later_ms))
    }

    /// A new process joins with the owner's instance ID. Excluded if it is a member or has a commit in progress, because its
    /// instance ID cannot change.
    pub(in crate::actors) fn replace_static_member(
        &mut self,
        member: ProducerIndex,
    ) -> Result<Option<Excluded>, Difference> {
        let is_member = self
            .group()
            .is_some_and(|group| group.members().contains_key(&member_id(member)));
        let is_committing = self
            .core
            .parked()
            .any(|(_, it)| it.commit.member.member_id == member_id(member));
        if is_member || is_committing {
            return Ok(Some(Excluded {
                what: "member that takes over another member's group.instance.id",
                reason: "a consumer has one group.instance.id, fixed before it joins",
            }));
        }
        let taken = self.instances.get(usize::from(self.owner.0)).copied();
        if let Some(instance) = self.instances.get_mut(usize::from(member.0)) {
            *instance = taken.flatten();
        }
        self.join(member, false)?;
        self.owner = member;
        Ok(None)
    }

    fn join(&mut self, producer: ProducerIndex, again: bool) -> Result<(), Difference> {
        let instance_id = self.instance_of(producer);
        self.join_as(member_name(producer), instance_id, SESSION_MS, again)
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
        let members = group.members().iter();
        let mut members: Vec<_> = members
            .map(|(id, member)| (id.clone(), member.instance_id.clone()))
            .collect();
        members.sort_by_key(|(member, _)| Some(member) != leader.as_ref());
        for (member_id_of, instance_id) in members {
            let assignments = vec![(member_id(owner), Bytes::from_static(INPUT))];
            let sync = Event::SyncGroup(SyncGroup {
                request: REQUEST,
                group: GroupId::new(GROUP),
                instance_id,
                generation,
                assignments: if Some(&member_id_of) == leader.as_ref() {
                    assignments
                } else {
                    Vec::new()
                },
                member_id: member_id_of,
            });
            self.member_step(sync, 0)?;
        }
        Ok(())
    }

    fn tick_after(&mut self, millis: i64) -> Result<(), Difference> {
        self.member_step(Event::Tick, millis)
    }

    /// Sends a member's request `later_ms` after the harness's usual time. Only the harness receives the response.
    fn member_step(&mut self, input: Event, later_ms: i64) -> Result<(), Difference> {
        let now: Timestamp = super::now().plus_millis(later_ms);
        let mut effects = self.step_core(input, now);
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

    /// The group's state, generation, input owner and members as the model represents them. If no member has joined, this is
    /// the model's initial membership.
    pub(in crate::actors) fn membership(&self) -> Result<Membership, Difference> {
        let Some(group) = self.group() else {
            return Ok(Membership::of_nobody());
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
        let none = MemberSet::default().without(PRODUCERS[0]);
        let all = |is: &dyn Fn(ProducerIndex) -> bool| {
            let found = PRODUCERS.into_iter().filter(|producer| is(*producer));
            found.fold(none, MemberSet::with)
        };
        Ok(Membership {
            state,
            generation,
            // The model keeps a departed member as the last owner.
            owner: owner(group)?.unwrap_or(self.owner),
            members: all(&|producer| group.members().contains_key(&member_id(producer))),
            replaced: all(&|producer| {
                let instance = self.instance_of(producer);
                let holder = instance.and_then(|it| group.static_member(&it).cloned());
                holder.is_some_and(|holder| holder != member_id(producer))
            }),
        })
    }
}

fn owner(group: &ImplGroup) -> Result<Option<ProducerIndex>, Difference> {
    let mut owners = group
        .members()
        .iter()
        .filter(|(_, member)| &member.assignment[..] == INPUT)
        .map(|(id, _)| id);
    match (owners.next().map(MemberId::as_str), owners.next()) {
        (None, _) => Ok(None),
        (Some("member-0"), None) => Ok(Some(ProducerIndex(0))),
        (Some("member-1"), None) => Ok(Some(ProducerIndex(1))),
        (first, _) => Err(Unmapped::new("owner of the input", first).into()),
    }
}
