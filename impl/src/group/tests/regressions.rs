//! Bugs that group coordinators have had. Each test names the bug and shows the right behaviour.

use super::*;
use crate::error_code::ErrorCode::{IllegalGeneration, InvalidProducerEpoch, InvalidTxnState};
use crate::types::TransactionResult::{Abort, Commit};

const WEEK: i64 = 7 * 24 * 60 * 60 * 1000;

#[test]
fn a_marker_takes_effect_before_its_response() {
    // The producer's next transaction commits offsets before the marker's response is sent.
    let mut host = Host::new();
    host.stage(1, 0, &[(0, 10)]);
    let request = host.request();
    let effects = host.step(Event::WriteTxnMarker(WriteTxnMarker {
        request,
        producer_id: ProducerId::new(1),
        producer_epoch: ProducerEpoch::new(0),
        result: Commit,
        coordinator_epoch: CoordinatorEpoch::new(0),
        transaction_version: TransactionVersion::V0,
    }));
    assert_eq!(responses_in(&effects), []);
    assert_eq!(host.committed(), [(0, 10)]);
    host.stage(1, 0, &[(0, 20)]);
    assert_eq!(host.committed(), [(0, 10)]);
    host.mark(1, 0, Abort).unwrap();
    assert_eq!(host.fetch(0, true), Ok(Some(10)));
}

#[test]
fn a_verification_from_before_the_marker_adds_no_pending_offsets() {
    let mut host = Host::new();
    let (request, _) = host.send_staged(1, 0, MemberIdentity::anonymous(), &[(0, 10)]);
    host.mark(1, 0, Abort).unwrap();
    assert_eq!(
        first_line(&host.complete_verification(request, Ok(()))),
        Err(InvalidTxnState)
    );
    assert_eq!(host.fetch(0, true), Ok(None));
}

#[test]
fn a_zombie_epoch_adds_no_pending_offsets() {
    let mut host = Host::new();
    host.mark(1, 5, Abort).unwrap();
    let late = host.stage_as(1, 4, MemberIdentity::anonymous(), &[(0, 10)]);
    assert_eq!(late, Err(InvalidProducerEpoch));
}

#[test]
fn the_generation_is_checked_after_verification() {
    // Valid when it was sent, but a rebalance happened during verification.
    let mut host = Host::stable();
    let (request, _) = host.send_staged(1, 0, member(Some(1), "a", None), &[(0, 10)]);
    host.join("", "b");
    host.join("a", "-");
    assert_eq!(
        first_line(&host.complete_verification(request, Ok(()))),
        Err(IllegalGeneration)
    );
}

#[test]
fn a_marker_applies_in_every_group_state() {
    type Bring = fn(&mut Host);
    let phases: [(GroupPhase, Bring); 4] = [
        (GroupPhase::Stable, |_| {}),
        (GroupPhase::PreparingRebalance, |host| {
            drop(host.join("", "b"))
        }),
        (GroupPhase::CompletingRebalance, |host| {
            host.join("", "b");
            host.join("a", "-");
        }),
        (GroupPhase::Empty, |host| drop(host.leave("a"))),
    ];
    for (phase, bring) in phases {
        let mut host = Host::stable();
        host.stage_as(1, 0, member(Some(1), "a", None), &[(0, 10)])
            .unwrap();
        bring(&mut host);
        assert_eq!(host.phase(), phase);
        host.mark(1, 0, Commit).unwrap();
        assert_eq!(host.committed(), [(0, 10)], "{phase:?}");
        assert_eq!(host.group.offsets().staged().count(), 0);
    }
}

#[test]
fn the_last_pending_offset_wins_and_nothing_leaks_into_the_next_transaction() {
    let mut host = Host::new();
    host.stage(1, 0, &[(0, 10), (1, 10)]);
    host.stage(1, 0, &[(0, 11)]);
    host.mark(1, 0, Abort).unwrap();
    host.stage(1, 0, &[(0, 12)]);
    host.stage(1, 0, &[(0, 13)]);
    host.mark(1, 0, Commit).unwrap();
    assert_eq!(host.committed(), [(0, 13)]);
}

#[test]
fn a_pending_offset_prevents_expiry_of_its_key_and_group() {
    let mut host = Host::new();
    host.commit(&[(0, 1), (1, 1)]);
    host.stage(1, 0, &[(0, 10)]);
    host.now = WEEK;
    host.step(Event::Tick);
    assert_eq!(host.committed(), [(0, 1)]);
    host.mark(1, 0, Commit).unwrap();
    assert_eq!(host.committed(), [(0, 10)]);
}

#[test]
fn old_offsets_expire_and_the_group_expires_with_the_last_one() {
    let mut host = Host::stable();
    host.commit_as(member(Some(1), "a", None), &[(0, 1)])
        .unwrap();
    host.now = WEEK;
    host.beat("a", 1).unwrap();
    host.step(Event::Tick);
    assert_eq!(host.committed(), [(0, 1)], "there is a member");
    host.leave("a");
    host.now = 2 * WEEK - 1;
    host.step(Event::Tick);
    assert_eq!(
        host.committed(),
        [(0, 1)],
        "the group is not empty for long enough"
    );
    host.stage(1, 0, &[(1, 10)]);
    host.now = 2 * WEEK;
    host.step(Event::Tick);
    assert_eq!(host.committed(), []);
    assert_eq!(host.group.groups().count(), 1, "an offset is pending");
    host.mark(1, 0, Abort).unwrap();
    host.step(Event::Tick);
    assert_eq!(host.group.groups().count(), 0);
    let leader_epoch = LeaderEpoch::new(3);
    host.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    host.step(Event::BecomeLeader { leader_epoch });
    host.step(Event::Load { leader_epoch });
    assert_eq!((host.group.groups().count(), host.committed()), (0, vec![]));
}

#[test]
fn a_leadership_change_with_a_known_epoch_is_ignored() {
    let mut host = Host::stable();
    let before = host.group.clone();
    let leader_epoch = LeaderEpoch::new(1);
    assert_eq!(host.step(Event::BecomeLeader { leader_epoch }), []);
    assert_eq!(host.step(Event::Load { leader_epoch }), []);
    assert_eq!(host.step(Event::BecomeFollower { leader_epoch }), []);
    assert_eq!(host.group, before);
}

#[test]
fn a_replica_that_stays_leader_does_not_reload_its_log() {
    let mut host = Host::stable();
    host.join("", "b");
    let leader_epoch = LeaderEpoch::new(2);
    host.step(Event::BecomeLeader { leader_epoch });
    assert_eq!(host.group.status(), Status::Serving);
    assert_eq!(
        host.join("a", "-").len(),
        2,
        "the waiting member is still waiting"
    );
}

#[test]
fn a_failed_append_leaves_no_pending_or_committed_offsets() {
    let mut host = Host::new();
    host.commit(&[(0, 1)]);
    let before = host.group.clone();
    let (request, _) = host.send_staged(1, 0, MemberIdentity::anonymous(), &[(0, 10)]);
    host.complete_verification(request, Ok(()));
    let from = before.partition().log().end_offset();
    let effects = host.step(Event::AppendFailed { from });
    assert_eq!(first_line(&effects), Err(ErrorCode::NotCoordinator));
    assert_eq!(host.group.offsets(), before.offsets());
    assert_eq!(host.group.partition().log(), before.partition().log());
}

#[test]
fn a_static_member_that_rejoins_without_its_instance_id_keeps_it() {
    let mut host = Host::new();
    let mut first = join(host.request(), "", "a");
    first.instance_id = Some(GroupInstanceId::new("static"));
    host.step(Event::JoinGroup(first));
    host.sync("a", 1, &[]);
    host.join("a", "unused");
    host.sync("a", 2, &[]);
    let committer = member(Some(2), "a", Some("static"));
    assert_eq!(host.commit_as(committer, &[(0, 1)]), Ok(()));
}
