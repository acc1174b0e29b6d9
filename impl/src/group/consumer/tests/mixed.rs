//! Random histories of a group with members of both protocols: no two members can commit offsets for one partition, the
//! log matches the coordinator's state, and once membership is stable each partition has an owner.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::migration::read_again;
use super::multi_member::{Classic, MultiMember, of_a};
use super::*;
use crate::error_code::ErrorCode;
use crate::group::{Joined, MemberIdentity, OffsetToCommit, may_commit};
use crate::records::assignment::ByTopic;
use crate::types::{GenerationId, Offset, RequestId, TopicPartition};

const PARTITIONS: i32 = 4;

#[derive(Clone, Debug)]
enum Act {
    /// Joins, with the classic protocol or KIP-848.
    Come(u8, bool),
    Work(u8),
    Leave(u8),
    Vanish(u8),
    Pass(i64),
    /// A KIP-848 member joins, and the append is rolled back.
    FailToCome,
    /// The same for a member that leaves.
    FailToLeave(u8),
}

fn act() -> impl Strategy<Value = Act> {
    let member = 0..4_u8;
    prop_oneof![
        3 => (member.clone(), any::<bool>()).prop_map(|(member, old)| Act::Come(member, old)),
        20 => member.clone().prop_map(Act::Work),
        2 => member.clone().prop_map(Act::Leave),
        1 => member.clone().prop_map(Act::Vanish),
        4 => (0..4000_i64).prop_map(Act::Pass),
        1 => Just(Act::FailToCome),
        1 => member.prop_map(Act::FailToLeave),
    ]
}

#[derive(Debug)]
enum Waits {
    /// Not waiting: it has its partitions.
    No,
    ToJoin,
    Joined(RequestId),
    Synced(RequestId),
}

#[derive(Debug)]
enum Client {
    Old(Classic, Waits),
    New {
        id: String,
        epoch: i32,
        has: BTreeSet<i32>,
    },
}

fn numbers(of: &ByTopic) -> BTreeSet<i32> {
    of.values().flatten().copied().collect()
}

impl Client {
    /// Its member ID and generation, and the partitions that it believes it owns.
    fn holds(&self) -> (&str, i32, BTreeSet<i32>) {
        match self {
            Self::Old(member, _) => (&member.id, member.generation, numbers(&member.has)),
            Self::New { id, epoch, has } => (id, *epoch, has.clone()),
        }
    }

    /// Takes its next step.
    fn work(&mut self, setup: &mut MultiMember) {
        match self {
            Self::Old(member, waits) => work_as_classic(member, waits, setup),
            Self::New { id, epoch, has } => {
                let mut beat = match *epoch {
                    0 => joining(id, "a"),
                    epoch => beating(id, epoch),
                };
                let owned: Vec<i32> = has.iter().copied().collect();
                beat.owned = Some(match owned.as_slice() {
                    [] => TopicPartitions::new(),
                    owned => partitions(&[(b'a', owned)]),
                });
                match setup.send(&beat) {
                    Ok(response) => {
                        *epoch = response.epoch;
                        if let Some(assignment) = response.assignment {
                            *has = assignment.into_values().flatten().collect();
                        }
                    }
                    Err(_) => {
                        has.clear();
                        *epoch = 0;
                    }
                }
            }
        }
    }
}

/// It revokes everything before it rejoins.
fn work_as_classic(member: &mut Classic, waits: &mut Waits, setup: &mut MultiMember) {
    let failed = |member: &mut Classic, code| {
        member.has.clear();
        if code != ErrorCode::RebalanceInProgress {
            member.id.clear();
        }
        Waits::ToJoin
    };
    *waits = match waits {
        Waits::No => match setup.beats(member) {
            Ok(()) => Waits::No,
            Err(code) => failed(member, code),
        },
        Waits::ToJoin => Waits::Joined(setup.joins(member, "a")),
        Waits::Joined(request) => match setup.joined(*request) {
            None => Waits::Joined(*request),
            Some(Err(code)) => failed(member, code),
            Some(Ok(joined)) => {
                member.id = joined.member_id.as_str().to_owned();
                member.generation = joined.generation.get();
                let shares = shares(&joined);
                let shares: Vec<_> = shares
                    .iter()
                    .map(|(id, it)| (id.as_str(), it.clone()))
                    .collect();
                Waits::Synced(setup.syncs(member, &shares))
            }
        },
        Waits::Synced(request) => match setup.synced(*request) {
            None => Waits::Synced(*request),
            Some(Err(code)) => failed(member, code),
            Some(Ok(has)) => {
                member.has = has;
                Waits::No
            }
        },
    };
}

/// The leader's assignment for each member. Only the leader receives the member list.
fn shares(joined: &Joined) -> Vec<(String, ByTopic)> {
    let members = joined.members.iter().enumerate();
    let share = |(place, member): (usize, &crate::group::JoinedMember)| {
        let own = (0..PARTITIONS).filter(|it| *it as usize % joined.members.len() == place);
        let own: Vec<i32> = own.collect();
        (member.member_id.as_str().to_owned(), of_a(&own))
    };
    members.map(share).collect()
}

type Clients = BTreeMap<u8, Client>;

fn carry_out(setup: &mut MultiMember, clients: &mut Clients, act: &Act, transition: usize) {
    match act {
        Act::Come(who, by_classic) => {
            clients.entry(*who).or_insert_with(|| {
                if *by_classic {
                    Client::Old(Classic::default(), Waits::ToJoin)
                } else {
                    Client::New {
                        id: format!("new{transition}"),
                        epoch: 0,
                        has: BTreeSet::new(),
                    }
                }
            });
        }
        Act::Work(who) => {
            if let Some(client) = clients.get_mut(who) {
                client.work(setup);
            }
        }
        Act::Leave(who) => {
            if let Some(client) = clients.remove(who) {
                setup.leaves(client.holds().0);
            }
        }
        Act::Vanish(who) => {
            clients.remove(who);
        }
        Act::Pass(millis) => setup.pass(*millis),
        Act::FailToCome | Act::FailToLeave(_) => {
            let beat = match act {
                Act::FailToLeave(who) => match clients.remove(who) {
                    Some(Client::New { id, .. }) => beating(&id, -1),
                    _ => return,
                },
                _ => joining("late", "a"),
            };
            let before = written(&setup.host.group);
            let from = setup.host.group.partition().log().end_offset();
            let (outputs, _) = setup.host.handle_heartbeat(&beat);
            setup.record_responses(outputs);
            setup.step(Event::AppendFailed { from });
            assert_eq!(written(&setup.host.group), before);
        }
    }
}

/// Whether the coordinator would accept an offset commit for this partition.
fn may_move(setup: &MultiMember, (id, generation): (&str, i32), partition: i32) -> bool {
    let member = MemberIdentity {
        generation: GenerationId::from_wire(generation),
        member_id: MemberId::new(id),
        instance_id: None,
    };
    let offset = OffsetToCommit {
        partition: TopicPartition::new("a", partition),
        offset: Offset::ZERO,
        leader_epoch: None,
        metadata: String::new(),
    };
    let id = GroupId::new(G);
    let group = &setup.host.group;
    match (group.consumer_group(&id), group.group(&id)) {
        (Some(consumers), _) => {
            let topics = Some(&setup.host.topics);
            consumers.may_commit(&member, &[&offset], topics).is_ok()
        }
        (None, Some(classic)) => may_commit(classic, &member).is_ok(),
        (None, None) => false,
    }
}

/// What the log determines of each group: all but timers and caches.
fn written(group: &GroupCoordinator) -> Vec<(GroupId, ConsumerGroup)> {
    let groups = group.consumers.iter().map(|(id, group)| {
        let mut group = ConsumerGroup {
            seen: None,
            matched: OrdMap::new(),
            ..group.clone()
        };
        let members: Vec<MemberId> = group.members.keys().cloned().collect();
        for id in members {
            let member = group.members.get_mut(&id).expect("a member");
            (member.session_deadline, member.rebalance_deadline) = (None, None);
        }
        (id.clone(), group)
    });
    groups.collect()
}

fn check_owners(setup: &MultiMember, clients: &Clients) {
    let id = GroupId::new(G);
    let group = &setup.host.group;
    assert!(
        group.consumer_group(&id).is_none() || group.group(&id).is_none(),
        "the group has one type"
    );
    for partition in 0..PARTITIONS {
        let movers = clients.values().filter(|client| {
            let (id, generation, has) = client.holds();
            has.contains(&partition) && may_move(setup, (id, generation), partition)
        });
        assert!(
            movers.count() <= 1,
            "two members move partition {partition}"
        );
    }
}

proptest! {
    #[test]
    fn a_partition_has_one_owner_in_a_mixed_protocol_group(acts in prop::collection::vec(act(), 1..120)) {
        let mut setup = MultiMember::new(PARTITIONS);
        let mut clients = Clients::new();
        for (turn, act) in acts.iter().enumerate() {
            carry_out(&mut setup, &mut clients, act, turn);
            check_owners(&setup, &clients);
            assert_eq!(written(&read_again(&setup)), written(&setup.host.group));
        }
        // From here on the log is never truncated, and most steps append nothing.
        let mut replayed = BTreeMap::new();
        // A crashed member stays until its session times out.
        for _ in 0..200 {
            setup.pass(500);
            clients.values_mut().for_each(|client| client.work(&mut setup));
            check_owners(&setup, &clients);
            let end = setup.host.group.partition().log().end_offset();
            let expected = replayed.entry(end).or_insert_with(|| written(&read_again(&setup)));
            assert_eq!(*expected, written(&setup.host.group));
        }
        let read = clients.values().flat_map(|client| client.holds().2);
        let read: BTreeSet<i32> = read.collect();
        prop_assert_eq!(read.len(), if clients.is_empty() { 0 } else { PARTITIONS as usize });
    }
}
