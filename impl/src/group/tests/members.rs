//! Classic members: invalid requests and failover. The suite's `party` cases and the simulator's reference model cover rebalances.

use super::*;
use crate::error_code::ErrorCode::{
    FencedInstanceId, IllegalGeneration, InconsistentGroupProtocol, InvalidGroupId,
    InvalidSessionTimeout, MemberIdRequired, UnknownMemberId,
};

fn joined(response: &Answer) -> (i32, String, String, usize) {
    match response {
        Answer::JoinGroup(Ok(it)) => (
            it.generation.get(),
            it.member_id.as_str().to_owned(),
            it.leader.as_str().to_owned(),
            it.members.len(),
        ),
        other => panic!("{other:?}"),
    }
}

fn rejected(responses: &[Answer]) -> ErrorCode {
    match responses {
        [Answer::JoinGroup(Err(it))] => it.code,
        other => panic!("{other:?}"),
    }
}

fn assignment(bytes: &'static str) -> Answer {
    Answer::SyncGroup(Ok(Bytes::from_static(bytes.as_bytes())))
}

/// `a` and `b` in generation 2, stable.
fn two() -> Host {
    let mut host = Host::stable();
    assert_eq!(host.join("", "b"), []);
    let both = host.join("a", "-");
    assert_eq!(both.len(), 2);
    assert_eq!(joined(&both[0]), (2, "a".to_owned(), "a".to_owned(), 2));
    assert_eq!(joined(&both[1]), (2, "b".to_owned(), "a".to_owned(), 0));
    assert_eq!(host.sync("b", 2, &[]), []);
    let replies = host.sync("a", 2, &[("a", "0"), ("b", "1")]);
    // In request order: `b` was first.
    assert_eq!(replies, [assignment("1"), assignment("0")]);
    host
}

#[test]
fn join_group_validation_errors() {
    let config = GroupConfig::default();
    type Edit = fn(&mut JoinGroup);
    let cases: [(ErrorCode, Edit); 7] = [
        (InvalidGroupId, |it| it.group = GroupId::new("")),
        (InvalidSessionTimeout, |it| it.session_timeout_ms = 5999),
        (InvalidSessionTimeout, |it| {
            it.session_timeout_ms = 1_800_001
        }),
        (InconsistentGroupProtocol, |it| it.protocols.clear()),
        (InconsistentGroupProtocol, |it| it.protocol_type.clear()),
        (UnknownMemberId, |it| it.member_id = MemberId::new("x")),
        (MemberIdRequired, |it| it.require_known_member_id = true),
    ];
    for (code, edit) in cases {
        let mut host = Host::with(config);
        let request = host.request();
        let mut it = join(request, "", "a");
        edit(&mut it);
        assert_eq!(
            rejected(&responses_in(&host.step(Event::JoinGroup(it)))),
            code
        );
        assert!(
            host.group
                .groups()
                .all(|(_, group)| group.members().is_empty())
        );
    }
    let mut host = Host::stable();
    let request = host.request();
    let mut it = join(request, "", "b");
    it.protocols[0].0 = "sticky".to_owned();
    assert_eq!(
        rejected(&responses_in(&host.step(Event::JoinGroup(it)))),
        InconsistentGroupProtocol
    );
}

/// The static member `s` is the only one of the first generation.
fn join_static(host: &mut Host, session_timeout_ms: i32) {
    let request = host.request();
    let mut it = join(request, "", "s");
    it.instance_id = Some(GroupInstanceId::new("i"));
    it.session_timeout_ms = session_timeout_ms;
    assert_eq!(responses_in(&host.step(Event::JoinGroup(it))).len(), 1);
}

#[test]
fn leave_group_removes_a_static_member_by_instance_id_alone() {
    let mut host = Host::new();
    join_static(&mut host, 10_000);
    let mut leave = |member: &str, instance: &str| {
        let request = host.request();
        responses_in(&host.step(Event::LeaveGroup(LeaveGroup {
            request,
            group: GroupId::new(G),
            member_id: MemberId::new(member),
            instance_id: Some(GroupInstanceId::new(instance)),
        })))
    };
    let rejected = |code| [Answer::LeaveGroup(Err(code))];
    assert_eq!(leave("", "j"), rejected(UnknownMemberId));
    assert_eq!(leave("t", "i"), rejected(FencedInstanceId));
    assert_eq!(leave("", "i"), [Answer::LeaveGroup(Ok(()))]);
    assert_eq!(leave("", "i"), rejected(UnknownMemberId));
}

#[test]
fn a_generation_survives_coordinator_failover() {
    let mut host = two();
    host.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    let leader_epoch = LeaderEpoch::new(3);
    host.step(Event::BecomeLeader { leader_epoch });
    host.step(Event::Load { leader_epoch });
    assert_eq!(host.beat("b", 2), Ok(()));
    assert_eq!(host.sync("b", 2, &[]), [assignment("1")]);
    assert_eq!(
        host.commit_as(member(Some(2), "a", None), &[(0, 1)]),
        Ok(())
    );
    assert_eq!(
        host.commit_as(member(Some(1), "a", None), &[(0, 1)]),
        Err(IllegalGeneration)
    );
}
