//! From one generation to the next.

use super::*;
use crate::error_code::ErrorCode::{
    FencedInstanceId, IllegalGeneration, InconsistentGroupProtocol, InvalidGroupId,
    InvalidSessionTimeout, MemberIdRequired, NotCoordinator, RebalanceInProgress, UnknownMemberId,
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
fn two_members_join_and_are_assigned() {
    let mut host = two();
    assert_eq!(host.phase(), GroupPhase::Stable);
    assert_eq!(host.beat("a", 2), Ok(()));
    assert_eq!(host.sync("b", 2, &[]), [assignment("1")], "a retry");
    assert_eq!(host.beat("b", 1), Err(IllegalGeneration));
    assert_eq!(host.beat("x", 2), Err(UnknownMemberId));
    assert_eq!(
        joined(&host.join("b", "-")[0]).0,
        2,
        "a lost response is repeated"
    );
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
            rejected(&responses_in(&host.step(Input::JoinGroup(it)))),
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
        rejected(&responses_in(&host.step(Input::JoinGroup(it)))),
        InconsistentGroupProtocol
    );
}

#[test]
fn member_id_required_creates_a_pending_member_that_expires() {
    let mut host = Host::stable();
    let request = host.request();
    let mut it = join(request, "", "b");
    it.require_known_member_id = true;
    assert_eq!(
        rejected(&responses_in(&host.step(Input::JoinGroup(it)))),
        MemberIdRequired
    );
    assert_eq!(host.phase(), GroupPhase::Stable);
    assert_eq!(host.join("b", "-"), []);
    assert_eq!(host.join("a", "-").len(), 2);
    // A member ID that is never used expires after its session timeout.
    let mut host = Host::new();
    let request = host.request();
    let mut it = join(request, "", "b");
    it.require_known_member_id = true;
    host.step(Input::JoinGroup(it));
    host.now = 10_000;
    host.step(Input::Tick);
    assert_eq!(host.group.groups().count(), 0);
}

#[test]
fn the_initial_rebalance_delay_is_extended_when_members_join() {
    let mut host = Host::with(GroupConfig::default());
    let quiet = |host: &mut Host, at: i64| {
        host.now = at;
        assert_eq!(host.step(Input::Tick), []);
    };
    assert_eq!(host.join("", "b"), []);
    quiet(&mut host, 2999);
    assert_eq!(host.join("", "a"), []);
    quiet(&mut host, 3000);
    quiet(&mut host, 5999);
    host.now = 6000;
    let replies = responses_in(&host.step(Input::Tick));
    let replies: Vec<_> = replies.iter().map(joined).collect();
    // The first to join leads.
    let [b, a] =
        [("b", 2), ("a", 0)].map(|(id, replies)| (1, id.to_owned(), "b".to_owned(), replies));
    assert!(
        replies.len() == 2 && replies.contains(&a) && replies.contains(&b),
        "{replies:?}"
    );
}

#[test]
fn the_initial_rebalance_delay_is_capped_by_the_rebalance_timeout() {
    let mut host = Host::with(GroupConfig::default());
    host.join("", "a");
    // One more in each of 20 delays: together a minute, the rebalance timeout.
    for number in 1..=20 {
        host.now = number * 3000 - 1;
        host.step(Input::Tick);
        assert_eq!(host.join("", &format!("b{number}")), []);
    }
    host.now = 60_000;
    assert_eq!(responses_in(&host.step(Input::Tick)).len(), 21);
}

#[test]
fn the_initial_rebalance_does_not_wait_for_pending_members() {
    let mut host = Host::new();
    let request = host.request();
    let mut it = join(request, "", "a");
    it.require_known_member_id = true;
    let replies = responses_in(&host.step(Input::JoinGroup(it)));
    assert_eq!(rejected(&replies), MemberIdRequired);
    assert_eq!(
        joined(&host.join("", "b")[0]),
        (1, "b".to_owned(), "b".to_owned(), 1)
    );
    // The id is good all the same.
    assert_eq!(host.join("a", "-"), []);
    let replies = host.join("b", "-");
    let replies: Vec<_> = replies.iter().map(|it| joined(it).0).collect();
    assert_eq!(replies, [2, 2]);
}

#[test]
fn leave_group_during_the_initial_delay_completes_the_join() {
    let mut host = Host::with(GroupConfig::default());
    host.join("", "a");
    assert_eq!(host.join("", "b"), []);
    let replies = host.leave("b");
    let generations: Vec<_> = replies
        .iter()
        .filter(|it| matches!(it, Answer::JoinGroup(Ok(_))))
        .map(joined)
        .collect();
    assert_eq!(generations, [(1, "a".to_owned(), "a".to_owned(), 1)]);
}

/// The static member `s` is the only one of the first generation.
fn join_static(host: &mut Host, session_timeout_ms: i32) {
    let request = host.request();
    let mut it = join(request, "", "s");
    it.instance_id = Some(GroupInstanceId::new("i"));
    it.session_timeout_ms = session_timeout_ms;
    assert_eq!(responses_in(&host.step(Input::JoinGroup(it))).len(), 1);
}

/// `s` has not joined the second generation, in which `b` has its assignment.
fn static_member_is_away(session_timeout_ms: i32) -> Host {
    let mut host = Host::new();
    join_static(&mut host, session_timeout_ms);
    host.sync("s", 1, &[("s", "all")]);
    assert_eq!(host.join("", "b"), []);
    host.now = 60_000;
    let replies = responses_in(&host.step(Input::Tick));
    assert_eq!(replies.len(), 1);
    assert_eq!(joined(&replies[0]), (2, "b".to_owned(), "b".to_owned(), 2));
    host.sync("b", 2, &[("b", "0"), ("s", "1")]);
    host
}

/// When `s`, which stays silent, is dropped.
fn dropped_at(host: &mut Host) -> i64 {
    while host.phase() == GroupPhase::Stable {
        host.now += 5_000;
        assert_eq!(host.beat("b", 2), Ok(()));
        host.step(Input::Tick);
    }
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
    host.now
}

#[test]
fn an_absent_static_member_is_removed_when_sync_group_times_out() {
    assert_eq!(dropped_at(&mut static_member_is_away(300_000)), 120_000);
}

#[test]
fn an_absent_static_member_that_sends_sync_group_stays() {
    let mut host = static_member_is_away(300_000);
    assert_eq!(host.sync("s", 2, &[]), [Answer::SyncGroup(Ok("1".into()))]);
    assert_eq!(dropped_at(&mut host), 360_000);
}

#[test]
fn a_group_of_absent_static_members_starts_no_new_generation() {
    let mut host = Host::new();
    join_static(&mut host, 300_000);
    host.sync("s", 1, &[("s", "all")]);
    assert_eq!(host.join("", "b"), []);
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
    // The member that triggered the rebalance has left, and the static member has not rejoined: the rebalance timeout
    // restarts, without a new generation.
    assert_eq!(host.leave("b").len(), 2);
    for at in [60_000, 119_999, 120_000] {
        host.now = at;
        assert_eq!(host.step(Input::Tick), []);
        assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
        assert_eq!(host.beat("s", 1), Err(RebalanceInProgress));
    }
    assert_eq!(host.join("", "c"), []);
    host.now = 180_000;
    let replies = responses_in(&host.step(Input::Tick));
    assert_eq!(joined(&replies[0]), (2, "c".to_owned(), "c".to_owned(), 2));
}

#[test]
fn requests_during_a_rebalance_return_rebalance_in_progress() {
    let mut host = two();
    host.join("", "c");
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
    assert_eq!(host.beat("a", 2), Err(RebalanceInProgress));
    assert_eq!(
        host.sync("a", 2, &[]),
        [Answer::SyncGroup(Err(RebalanceInProgress))]
    );
    // `a` rejoins in time, and `b` does not.
    host.join("a", "-");
    for at in [9_000, 18_000, 27_000, 36_000, 45_000, 54_000] {
        host.now = at;
        assert_eq!(host.beat("b", 2), Err(RebalanceInProgress));
        assert_eq!(host.step(Input::Tick), []);
    }
    host.now = 60_000;
    let replies = responses_in(&host.step(Input::Tick));
    assert_eq!(
        replies.iter().map(|it| joined(it).0).collect::<Vec<_>>(),
        [3, 3]
    );
    assert_eq!(host.beat("b", 3), Err(UnknownMemberId));
}

#[test]
fn join_group_during_completing_rebalance_restarts_the_rebalance() {
    let mut host = Host::stable();
    host.join("", "b");
    host.join("a", "-");
    assert_eq!(host.sync("b", 2, &[]), []);
    let replies = host.join("", "c");
    assert_eq!(replies, [Answer::SyncGroup(Err(RebalanceInProgress))]);
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
}

#[test]
fn a_leader_that_never_sends_sync_group_is_removed() {
    let mut host = Host::stable();
    host.join("", "b");
    host.join("a", "-");
    host.sync("b", 2, &[]);
    host.now = 60_000;
    let replies = responses_in(&host.step(Input::Tick));
    assert_eq!(replies, [Answer::SyncGroup(Err(RebalanceInProgress))]);
    assert_eq!(
        joined(&host.join("b", "-")[0]),
        (3, "b".to_owned(), "b".to_owned(), 1)
    );
}

#[test]
fn a_session_timeout_removes_the_member_and_triggers_a_rebalance() {
    let mut host = two();
    host.now = 9_000;
    host.beat("a", 2).unwrap();
    host.now = 10_000;
    host.step(Input::Tick);
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
    assert_eq!(
        joined(&host.join("a", "-")[0]),
        (3, "a".to_owned(), "a".to_owned(), 1)
    );
}

#[test]
fn a_clock_jump_neither_expires_nor_extends_a_session() {
    for by_ms in [3_600_000, -3_600_000] {
        let mut host = two();
        host.now = 9_000 + by_ms;
        host.group.clock_was_set(by_ms);
        assert_eq!(host.step(Input::Tick), []);
        host.beat("a", 2).unwrap();
        host.now = 10_000 + by_ms;
        host.step(Input::Tick);
        assert_eq!(host.phase(), GroupPhase::PreparingRebalance, "b is silent");
        host.now = 19_000 + by_ms;
        host.step(Input::Tick);
        let left = host.group.groups().map(|(_, group)| group.members().len());
        assert_eq!(left.sum::<usize>(), 0, "so is a");
    }
}

#[test]
fn leave_group_removes_known_members_and_rejects_unknown_ones() {
    let mut host = two();
    assert_eq!(host.leave("x"), [Answer::LeaveGroup(Err(UnknownMemberId))]);
    assert_eq!(host.leave("b"), [Answer::LeaveGroup(Ok(()))]);
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
    assert_eq!(host.leave("a"), [Answer::LeaveGroup(Ok(()))]);
    assert_eq!(host.phase(), GroupPhase::Empty);
    assert_eq!(host.beat("a", 3), Err(UnknownMemberId));
}

#[test]
fn leave_group_removes_a_static_member_by_instance_id_alone() {
    let mut host = Host::new();
    join_static(&mut host, 10_000);
    let mut leave = |member: &str, instance: &str| {
        let request = host.request();
        responses_in(&host.step(Input::LeaveGroup(LeaveGroup {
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
fn a_static_member_that_restarts_fences_its_predecessor() {
    let mut host = Host::new();
    let static_join = |host: &mut Host, fresh: &str| {
        let request = host.request();
        let mut it = join(request, "", fresh);
        it.instance_id = Some(GroupInstanceId::new("i"));
        responses_in(&host.step(Input::JoinGroup(it)))
    };
    assert_eq!(joined(&static_join(&mut host, "a")[0]).1, "a");
    assert_eq!(joined(&static_join(&mut host, "b")[0]).1, "b");
    let old = MemberIdentity {
        generation: Some(GenerationId::new(1)),
        member_id: MemberId::new("a"),
        instance_id: Some(GroupInstanceId::new("i")),
    };
    assert_eq!(host.commit_as(old, &[(0, 1)]), Err(FencedInstanceId));
}

#[test]
fn a_static_member_that_restarts_in_a_stable_group_keeps_generation_and_assignment() {
    let mut host = Host::new();
    let static_join = |host: &mut Host, fresh: &str| {
        let request = host.request();
        let mut it = join(request, "", fresh);
        it.instance_id = Some(GroupInstanceId::new("i"));
        let mut effects = host.step(Input::JoinGroup(it));
        effects.extend(host.replicate_all());
        responses_in(&effects)
    };
    assert_eq!(joined(&static_join(&mut host, "a")[0]).0, 1);
    host.sync("a", 1, &[("a", "1")]);
    assert_eq!(host.phase(), GroupPhase::Stable);
    // The response names the previous leader, so that the new instance does not assign.
    let again = static_join(&mut host, "b");
    assert_eq!(joined(&again[0]), (1, "b".to_owned(), "a".to_owned(), 0));
    assert_eq!(host.phase(), GroupPhase::Stable);
    assert_eq!(host.sync("b", 1, &[]), [assignment("1")]);
    let named = |id: &str| member(Some(1), id, Some("i"));
    assert_eq!(host.commit_as(named("a"), &[(0, 1)]), Err(FencedInstanceId));
    assert_eq!(host.commit_as(named("b"), &[(0, 1)]), Ok(()));
}

#[test]
fn the_selected_protocol_is_supported_by_all_and_preferred_by_most() {
    let mut host = Host::with(GroupConfig::default());
    for (id, names) in [("a", "xyz"), ("b", "zy"), ("c", "yz")] {
        let request = host.request();
        let mut it = join(request, "", id);
        it.protocols = names
            .chars()
            .map(|name| (name.to_string(), Bytes::new()))
            .collect();
        host.step(Input::JoinGroup(it));
    }
    host.now = 6000;
    let replies = responses_in(&host.step(Input::Tick));
    let Answer::JoinGroup(Ok(it)) = &replies[0] else {
        panic!("{replies:?}")
    };
    assert_eq!(it.protocol, "y");
}

#[test]
fn a_generation_survives_coordinator_failover() {
    let mut host = two();
    host.step(Input::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    let leader_epoch = LeaderEpoch::new(3);
    host.step(Input::BecomeLeader { leader_epoch });
    host.step(Input::Load { leader_epoch });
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

#[test]
fn sync_group_fails_if_the_assignment_cannot_be_written() {
    let mut host = Host::new();
    host.join("", "a");
    let request = host.request();
    let effects = host.step(Input::SyncGroup(SyncGroup {
        request,
        group: GroupId::new(G),
        member_id: MemberId::new("a"),
        instance_id: None,
        generation: GenerationId::new(1),
        assignments: vec![],
    }));
    assert!(matches!(effects[..], [Effect::Append(_)]));
    let effects = host.step(Input::AppendFailed { from: Offset::ZERO });
    assert_eq!(
        responses_in(&effects),
        [Answer::SyncGroup(Err(NotCoordinator))]
    );
    assert_eq!(host.phase(), GroupPhase::PreparingRebalance);
    assert_eq!(joined(&host.join("a", "-")[0]).0, 2);
}
