//! Joining, leaving, fencing and removal of members, and reassignment of partitions.

use super::*;
use crate::error_code::ErrorCode;
use crate::group::{Answer, Effect, JoinGroup, LeaveGroup};
use crate::types::RequestId;

fn code(result: Result<HeartbeatAnswer, ConsumerGroupError>) -> i16 {
    result.expect_err("an error").code()
}

#[test]
fn the_first_member_is_assigned_all_partitions() {
    let mut host = Host::new(&[('a', 2), ('b', 1)]);
    assert_eq!(
        host.join("m", "ab"),
        (2, partitions(&[(b'a', &[0, 1]), (b'b', &[0])]))
    );
    assert_eq!(host.value().state(), ConsumerGroupState::Stable);
    // Nothing has changed, so no assignment is returned and nothing is written.
    let end = host.group.partition().log().end_offset();
    let response = host.send(&beating("m", 2)).expect("a valid heartbeat");
    assert_eq!((response.epoch, response.assignment), (2, None));
    assert_eq!(host.group.partition().log().end_offset(), end);
}

#[test]
fn a_partition_is_revoked_before_it_is_reassigned() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    assert_eq!(host.join("n", "a"), (3, partitions(&[])));
    assert_eq!(host.value().state(), ConsumerGroupState::Reconciling);
    // `m` stays at its epoch until it has revoked the partitions outside its assignment.
    let response = host.beat("m", partitions(&[(b'a', &[0, 1])]));
    assert_eq!(
        (response.epoch, response.assignment),
        (2, Some(partitions(&[(b'a', &[0])])))
    );
    assert_eq!(host.send(&beating("n", 3)).expect("waits").assignment, None);
    let response = host.beat("m", partitions(&[(b'a', &[0])]));
    assert_eq!((response.epoch, response.assignment), (3, None));
    let response = host.send(&beating("n", 3)).expect("a valid heartbeat");
    assert_eq!(response.assignment, Some(partitions(&[(b'a', &[1])])));
    assert_eq!(host.value().state(), ConsumerGroupState::Stable);
}

#[test]
fn the_partitions_of_a_leaving_member_are_reassigned() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    host.join("n", "a");
    host.settle();
    assert_eq!(host.loads(), [1, 1]);
    let response = host.send(&beating("n", -1)).expect("leaves");
    assert_eq!((response.epoch, response.heartbeat_interval_ms), (-1, 0));
    assert_eq!(host.value().state(), ConsumerGroupState::Assigning);
    host.settle();
    assert_eq!(host.loads(), [2]);
    host.send(&beating("m", -1)).expect("leaves");
    assert_eq!(host.value().state(), ConsumerGroupState::Empty);
    assert_eq!(code(host.send(&beating("m", 5))), 25, "UNKNOWN_MEMBER_ID");
}

#[test]
fn a_wrong_epoch_returns_fenced_member_epoch_unless_a_response_was_lost() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    host.join("n", "a");
    host.settle();
    assert_eq!(host.member("m").current.epoch, 3);
    assert_eq!(code(host.send(&beating("m", 4))), 110);
    assert_eq!(
        code(host.send(&beating("m", 2))),
        110,
        "no owned partitions in the request"
    );
    let mut lost = beating("m", 2);
    lost.owned = Some(partitions(&[(b'a', &[0])]));
    assert_eq!(host.send(&lost).expect("the response was lost").epoch, 3);
    lost.owned = Some(partitions(&[(b'a', &[0, 1])]));
    assert_eq!(code(host.send(&lost)), 110);
    // A member that has revoked everything can rejoin.
    assert_eq!(host.join("m", "a"), (3, partitions(&[(b'a', &[0])])));
}

#[test]
fn a_rejoining_static_member_keeps_its_assignment() {
    let mut host = Host::new(&[('a', 3)]);
    let static_join = |member: &str| {
        let mut join = joining(member, "a");
        join.instance_id = Some(GroupInstanceId::new("i"));
        join
    };
    host.send(&static_join("m")).expect("joins");
    host.join("n", "a");
    host.settle();
    let had = host.member("m").current.assigned.clone().into_iter();
    let had: TopicPartitions = had
        .map(|(topic, it)| (topic, it.into_keys().collect()))
        .collect();
    assert_eq!(
        code(host.send(&static_join("m2"))),
        111,
        "UNRELEASED_INSTANCE_ID"
    );
    let mut away = beating("m", -2);
    assert_eq!(code(host.send(&away)), 42);
    away.instance_id = Some(GroupInstanceId::new("i"));
    assert_eq!(host.send(&away).expect("goes").epoch, -2);
    let epoch = host.value().epoch();
    let back = host.send(&static_join("m2")).expect("rejoins");
    assert_eq!(
        (back.epoch, host.value().epoch()),
        (epoch, epoch),
        "no rebalance"
    );
    assert_eq!(back.assignment, Some(had));
    let held = host.member("m2").current.assigned.clone();
    let mut since = held.values().flat_map(|it| it.values());
    assert!(
        since.all(|it| *it == 0),
        "any epoch is valid for its previous partitions"
    );
    away.epoch = epoch;
    assert_eq!(code(host.send(&away)), 82, "FENCED_INSTANCE_ID");
}

#[test]
fn session_and_rebalance_timeouts_remove_a_member() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    host.now = 45_000;
    host.join("n", "a");
    host.step(Input::Tick);
    assert_eq!(host.members(), ["m", "n"]);
    host.now = 45_001;
    let late: Vec<_> = host
        .group
        .late_consumers(Timestamp::from_millis(host.now))
        .collect();
    assert_eq!(
        late,
        [(&GroupId::new(G), &MemberId::new("m"), DroppedFor::Silence)]
    );
    host.step(Input::Tick);
    assert_eq!(host.members(), ["n"]);
    // `n` now owns everything, and does not revoke any partition for the next member.
    host.settle();
    host.join("o", "a");
    let all = partitions(&[(b'a', &[0, 1])]);
    host.beat("n", all.clone());
    for _ in 0..3 {
        host.now += 20_000;
        host.step(Input::Tick);
        if host.members().len() == 2 {
            host.beat("n", all.clone());
            host.beat("o", partitions(&[]));
        }
    }
    assert_eq!(host.members(), ["o"]);
}

#[test]
fn new_topics_and_partitions_are_assigned() {
    let mut host = Host::new(&[('a', 1)]);
    assert_eq!(host.join("m", "ab"), (2, partitions(&[(b'a', &[0])])));
    host.set_topic('b', 1);
    host.set_topic('a', 2);
    let response = host.send(&beating("m", 2)).expect("a valid heartbeat");
    let all = partitions(&[(b'a', &[0, 1]), (b'b', &[0])]);
    assert_eq!((response.epoch, response.assignment), (3, Some(all)));
    // A topic without subscribers changes nothing.
    host.set_topic('c', 1);
    assert_eq!(
        host.send(&beating("m", 3))
            .expect("a valid heartbeat")
            .epoch,
        3
    );
}

#[test]
fn a_regex_is_resolved_again_when_topics_change() {
    let mut host = Host::new(&[('a', 1)]);
    let mut join = joining("m", "");
    join.topic_regex = Some("b".to_owned());
    let response = host.send(&join).expect("joins");
    assert_eq!(response.assignment, Some(partitions(&[])));
    host.set_topic('b', 2);
    let response = host
        .send(&beating("m", response.epoch))
        .expect("a valid heartbeat");
    assert_eq!(response.assignment, Some(partitions(&[(b'b', &[0, 1])])));
}

#[test]
fn the_assignment_interval_delays_the_next_assignment() {
    let mut host = Host::new(&[('a', 2)]);
    host.configure(|config| config.assignment_interval_ms = 1000);
    host.join("m", "a");
    host.now = 1000;
    assert_eq!(host.join("n", "a").0, 2);
    host.now = 1001;
    assert_eq!(
        host.send(&beating("n", 2))
            .expect("a valid heartbeat")
            .epoch,
        3
    );
}

#[test]
fn the_assignor_preferred_by_most_members_is_used() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    let mut beat = beating("m", 2);
    beat.assignor = Some("range".to_owned());
    assert_eq!(host.send(&beat).expect("a valid heartbeat").epoch, 3);
    assert_eq!(
        host.value().assignor(&host.group.consumer_config),
        Assignor::Range
    );
    beat.assignor = Some("best".to_owned());
    beat.epoch = 3;
    assert_eq!(code(host.send(&beat)), 112);
}

#[test]
fn a_full_group_returns_group_max_size_reached() {
    let mut host = Host::new(&[('a', 2)]);
    host.configure(|config| config.max_size = 1);
    host.join("m", "a");
    assert_eq!(code(host.send(&joining("n", "a"))), 81);
    host.join("m", "a");
}

#[test]
fn a_joining_heartbeat_must_have_all_required_fields() {
    let mut host = Host::new(&[('a', 1)]);
    let check = |change: fn(&mut ConsumerHeartbeat)| {
        let mut join = joining("m", "a");
        change(&mut join);
        host.clone()
            .send(&join)
            .map(|it| it.epoch)
            .map_err(|it| it.code())
    };
    assert_eq!(check(|_| ()), Ok(2));
    // Epoch 0 is reserved for joining, even with an empty subscription.
    assert_eq!(check(|it| it.topics = Some(BTreeSet::new())), Ok(1));
    assert_eq!(check(|it| it.member_id = MemberId::new("")), Err(42));
    assert_eq!(check(|it| it.group = GroupId::new("")), Err(42));
    assert_eq!(check(|it| it.rebalance_timeout_ms = None), Err(42));
    assert_eq!(check(|it| it.owned = None), Err(42));
    assert_eq!(
        check(|it| it.owned = Some(partitions(&[(b'a', &[0])]))),
        Err(42)
    );
    assert_eq!(check(|it| it.topics = None), Err(42));
    assert_eq!(check(|it| it.epoch = -3), Err(42));
    assert_eq!(check(|it| it.epoch = 1), Err(69), "GROUP_ID_NOT_FOUND");
    // Version 0: the coordinator generates the member ID.
    let mut join = joining("", "a");
    join.fresh_member_id = Some(MemberId::new("f"));
    assert_eq!(
        host.send(&join).expect("joins").member_id,
        MemberId::new("f")
    );
}

#[test]
fn leave_group_removes_consumer_protocol_members() {
    let mut host = Host::new(&[('a', 1)]);
    let mut join = joining("m", "a");
    join.instance_id = Some(GroupInstanceId::new("i"));
    host.send(&join).expect("joins");
    host.join("n", "a");
    let mut leave = |member: &str, instance: Option<&str>| {
        let mut effects = host.step(Input::LeaveGroup(LeaveGroup {
            request: RequestId(1),
            group: GroupId::new(G),
            member_id: MemberId::new(member),
            instance_id: instance.map(GroupInstanceId::new),
        }));
        let up_to = host.group.partition().log().end_offset();
        effects.extend(host.step(Input::Replicated { up_to }));
        let response = effects.into_iter().find_map(|effect| match effect {
            Effect::Reply {
                answer: Answer::LeaveGroup(result),
                ..
            } => Some(result),
            _ => None,
        });
        (response.expect("a response"), host.members())
    };
    let both = vec!["m".to_owned(), "n".to_owned()];
    let unknown = Err(ErrorCode::UnknownMemberId);
    assert_eq!(leave("o", None), (unknown, both.clone()));
    assert_eq!(leave("", Some("j")), (unknown, both.clone()));
    let fenced = Err(ErrorCode::FencedInstanceId);
    assert_eq!(leave("n", Some("i")), (fenced, both));
    assert_eq!(leave("", Some("i")), (Ok(()), vec!["n".to_owned()]));
    assert_eq!(leave("n", None), (Ok(()), vec![]));
}

/// The error of a classic JoinGroup.
fn join_classic(host: &mut Host, member: &str) -> Option<ErrorCode> {
    let effects = host.step(Input::JoinGroup(JoinGroup {
        request: RequestId(1),
        group: GroupId::new(G),
        member_id: MemberId::new(member),
        instance_id: None,
        fresh_member_id: MemberId::new("c"),
        require_known_member_id: false,
        client_id: String::new(),
        client_host: String::new(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![("range".to_owned(), bytes::Bytes::new())],
    }));
    host.replicate_all();
    effects.into_iter().find_map(|effect| match effect {
        Effect::Reply {
            answer: Answer::JoinGroup(Err(rejected)),
            ..
        } => Some(rejected.code),
        _ => None,
    })
}

#[test]
fn an_empty_group_can_change_its_protocol() {
    let mut host = Host::new(&[('a', 1)]);
    host.configure(|config| config.migration = MigrationPolicy::Disabled);
    host.join("m", "a");
    assert_eq!(
        join_classic(&mut host, ""),
        Some(ErrorCode::InconsistentGroupProtocol)
    );
    host.send(&beating("m", -1)).expect("leaves");
    assert_eq!(join_classic(&mut host, ""), None);
    assert_eq!(host.group.consumer_group(&GroupId::new(G)), None);
    assert_eq!(code(host.send(&joining("m", "a"))), 69);
    // The classic member never sends SyncGroup.
    for _ in 0..4 {
        host.now += 10_000;
        host.step(Input::Tick);
    }
    host.join("m", "a");
    assert_eq!(host.group.group(&GroupId::new(G)), None);
}

#[test]
fn version_0_needs_no_member_id_for_a_static_leave() {
    let mut host = Host::new(&[('a', 1)]);
    let (mut join, mut leave) = (joining("m", "a"), beating("", -2));
    join.instance_id = Some(GroupInstanceId::new("static"));
    leave.instance_id.clone_from(&join.instance_id);
    leave.fresh_member_id = Some(MemberId::new("fresh"));
    host.send(&join).unwrap();
    assert_eq!(host.send(&leave), Err(ErrorCode::FencedInstanceId.into()));
}
