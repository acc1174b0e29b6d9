//! Joining, leaving, fencing and removal of members, and reassignment of partitions.

use super::*;
use crate::error_code::ErrorCode;
use crate::group::{Answer, JoinGroup, Output};
use crate::types::RequestId;

fn code(result: Result<HeartbeatAnswer, ConsumerGroupError>) -> i16 {
    result.expect_err("an error").code()
}

#[test]
fn a_silent_member_is_reported_and_removed() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    host.now = 45_000;
    host.join("n", "a");
    host.step(Event::Tick);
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
    host.step(Event::Tick);
    assert_eq!(host.members(), ["n"]);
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
fn a_full_group_returns_group_max_size_reached() {
    let mut host = Host::new(&[('a', 2)]);
    host.configure(|config| config.max_size = 1);
    host.join("m", "a");
    assert_eq!(code(host.send(&joining("n", "a"))), 81);
    host.join("m", "a");
}

/// The error of a classic JoinGroup.
fn join_classic(host: &mut Host, member: &str) -> Option<ErrorCode> {
    let effects = host.step(Event::JoinGroup(JoinGroup {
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
        Output::Reply {
            response: Response::Classic(Answer::JoinGroup(Err(rejected))),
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
    let response = host.send(&beating("m", -1)).expect("leaves");
    assert_eq!((response.epoch, response.heartbeat_interval_ms), (-1, 0));
    assert_eq!(join_classic(&mut host, ""), None);
    assert_eq!(host.group.consumer_group(&GroupId::new(G)), None);
    assert_eq!(code(host.send(&joining("m", "a"))), 69);
    // The classic member never sends SyncGroup.
    for _ in 0..4 {
        host.now += 10_000;
        host.step(Event::Tick);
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
