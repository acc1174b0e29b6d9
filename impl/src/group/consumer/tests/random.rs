//! Random group histories: no partition ever has two owners, the log matches the coordinator's state, and the group
//! converges once all members follow their assignments.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::batch::no_codecs;
use crate::types::Offset;

#[derive(Clone, Debug)]
enum Act {
    Join(u8, &'static str),
    /// Reports its assignment as owned, optionally with the partitions that it must revoke.
    Beat(u8, bool),
    Leave(u8),
    Grow(char),
    Pass(i64),
    /// Rolls back the appends since the last replication.
    Fail,
}

fn act() -> impl Strategy<Value = Act> {
    let member = 0..4_u8;
    let topics = prop::sample::select(vec!["a", "ab", "b", "abc"]);
    prop_oneof![
        2 => (member.clone(), topics).prop_map(|(member, topics)| Act::Join(member, topics)),
        6 => (member.clone(), any::<bool>()).prop_map(|(member, keeps)| Act::Beat(member, keeps)),
        1 => member.prop_map(Act::Leave),
        1 => prop::sample::select(vec!['a', 'b', 'c']).prop_map(Act::Grow),
        1 => (0..50_000_i64).prop_map(Act::Pass),
        1 => Just(Act::Fail),
    ]
}

/// Each client's owned partitions. It acquires only assigned ones, and revokes either immediately or later.
type Clients = BTreeMap<u8, (i32, TopicPartitions)>;

fn take(clients: &mut Clients, member: u8, response: &HeartbeatAnswer) {
    let client = clients.entry(member).or_default();
    client.0 = response.epoch;
    if let Some(assignment) = &response.assignment {
        client.1.clone_from(assignment);
    }
}

fn carry_out(host: &mut Host, clients: &mut Clients, act: &Act) {
    match act {
        Act::Join(member, topics) => {
            clients.remove(member);
            let response = host
                .send(&joining(&member.to_string(), topics))
                .expect("joins");
            take(clients, *member, &response);
        }
        Act::Beat(member, keeps) => {
            let Some((epoch, has)) = clients.get(member).cloned() else {
                return;
            };
            let mut beat = beating(&member.to_string(), epoch);
            if !keeps {
                beat.owned = Some(has);
            }
            match host.send(&beat) {
                Ok(response) => take(clients, *member, &response),
                Err(_) => {
                    clients.remove(member);
                }
            }
        }
        Act::Leave(member) => {
            if clients.remove(member).is_some() {
                // Its session may have ended.
                let _ = host.send(&beating(&member.to_string(), -1));
            }
        }
        Act::Grow(topic) => {
            let name = TopicName::new(&topic.to_string());
            let count = host.topics.get(&name).map_or(0, |it| it.partitions);
            host.set_topic(*topic, count + 1);
        }
        Act::Pass(millis) => {
            host.now += millis;
            host.step(Input::Tick);
            host.replicate_all();
        }
        Act::Fail => {
            let end = host.group.partition().log().end_offset();
            let before = written(&host.group);
            let beat = joining("late", "a");
            let now = Timestamp::from_millis(host.now);
            let transition = host.group.consumer_heartbeat(&beat, &begins_with, now);
            transition.expect("joins");
            host.step(Input::AppendFailed { from: end });
            assert_eq!(written(&host.group), before);
        }
    }
}

/// The groups as replayed from the log.
pub(super) fn written(group: &GroupCoordinator) -> Vec<(GroupId, ConsumerGroup)> {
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

fn check(host: &Host) {
    let mut taken = BTreeSet::new();
    for (_, group) in host.group.consumers.iter() {
        for (_, member) in group.members() {
            for held in [&member.current.assigned, &member.current.revoking] {
                for (topic, partitions) in held {
                    for partition in partitions.keys() {
                        assert!(
                            taken.insert((*topic, *partition)),
                            "two members have one partition"
                        );
                    }
                }
            }
        }
    }
    let mut again = GroupCoordinator::of(GroupConfig::default(), host.group.partition().clone());
    let leader_epoch = LeaderEpoch::new(2);
    again.step(
        Input::BecomeLeader { leader_epoch },
        Timestamp::from_millis(0),
    );
    let log = host.group.partition().log();
    let batches: Vec<_> = log.batches_from(Offset::ZERO).cloned().collect();
    again
        .replay(leader_epoch, &batches, &no_codecs)
        .expect("a valid log");
    again.loaded(leader_epoch, Timestamp::from_millis(0));
    assert_eq!(written(&again), written(&host.group));
}

proptest! {
    #[test]
    fn no_partition_has_two_owners(acts in prop::collection::vec(act(), 1..60)) {
        let mut host = Host::new(&[('a', 3), ('b', 2)]);
        let mut clients = Clients::new();
        for act in &acts {
            carry_out(&mut host, &mut clients, act);
            check(&host);
        }
        if host.group.consumer_group(&GroupId::new(G)).is_some() {
            host.settle();
            let state = host.value().state();
            prop_assert!(matches!(state, ConsumerGroupState::Stable | ConsumerGroupState::Empty));
        }
    }
}
