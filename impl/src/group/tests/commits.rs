//! Validation of plain and transactional offset commits, and of offset fetches.

use super::*;
use crate::error_code::ErrorCode::{
    ConcurrentTransactions, CoordinatorLoadInProgress, CoordinatorNotAvailable, FencedInstanceId,
    IllegalGeneration, InvalidGroupId, InvalidProducerEpoch, InvalidProducerIdMapping,
    InvalidRequest, InvalidTxnState, NetworkException, NotCoordinator, NotLeaderOrFollower,
    OffsetMetadataTooLarge, ProducerFenced, RebalanceInProgress, TransactionAbortable,
    UnknownMemberId, UnstableOffsetCommit,
};
use crate::types::TransactionResult::Commit;

/// A stable group of `a` (static id `i`) in generation 1.
fn static_group() -> Host {
    let mut host = Host::new();
    let request = host.request();
    let mut first = join(request, "", "a");
    first.instance_id = Some(GroupInstanceId::new("i"));
    host.step(Event::JoinGroup(first));
    host.sync("a", 1, &[]);
    host
}

#[test]
fn offset_commit_validates_member_id_instance_id_and_generation() {
    let missing = Host::new;
    let simple = || {
        let mut host = Host::new();
        host.commit(&[(0, 1)]);
        host
    };
    let staged_only = || {
        let mut host = Host::new();
        host.stage(9, 0, &[(0, 1)]);
        host
    };
    let empty = || {
        let mut host = Host::stable();
        host.leave("a");
        host
    };
    let rebalancing = || {
        let mut host = static_group();
        host.join("", "b");
        host
    };
    let completing = || {
        let mut host = Host::new();
        host.join("", "a");
        host
    };
    type Make<'a> = &'a dyn Fn() -> Host;
    let nobody = MemberIdentity::anonymous();
    let ill = Err(IllegalGeneration);
    let unknown = Err(UnknownMemberId);
    // (name, group, committer, TxnOffsetCommit result, OffsetCommit result)
    type Row<'a> = (
        &'a str,
        Make<'a>,
        MemberIdentity,
        Result<(), ErrorCode>,
        Result<(), ErrorCode>,
    );
    let table: [Row<'_>; 22] = [
        ("missing", &missing, nobody.clone(), Ok(()), Ok(())),
        ("missing", &missing, member(None, "x", None), Ok(()), Ok(())),
        ("missing", &missing, member(Some(0), "", None), ill, ill),
        ("missing", &missing, member(Some(3), "x", None), ill, ill),
        ("simple", &simple, nobody.clone(), Ok(()), Ok(())),
        (
            "simple",
            &simple,
            member(Some(3), "x", None),
            unknown,
            unknown,
        ),
        (
            "only pending offsets",
            &staged_only,
            member(Some(3), "x", None),
            unknown,
            unknown,
        ),
        ("empty", &empty, nobody.clone(), Ok(()), Ok(())),
        ("empty", &empty, member(None, "a", None), Ok(()), Ok(())),
        (
            "empty",
            &empty,
            member(Some(2), "a", None),
            unknown,
            unknown,
        ),
        ("stable", &Host::stable, nobody.clone(), Ok(()), unknown),
        (
            "stable",
            &Host::stable,
            member(Some(1), "a", None),
            Ok(()),
            Ok(()),
        ),
        (
            "stable",
            &Host::stable,
            member(Some(0), "a", None),
            ill,
            ill,
        ),
        (
            "stable",
            &Host::stable,
            member(Some(2), "a", None),
            ill,
            ill,
        ),
        ("stable", &Host::stable, member(None, "a", None), ill, ill),
        (
            "stable",
            &Host::stable,
            member(Some(1), "x", None),
            unknown,
            unknown,
        ),
        (
            "stable",
            &Host::stable,
            member(Some(1), "", None),
            unknown,
            unknown,
        ),
        (
            "static",
            &static_group,
            member(Some(1), "a", Some("i")),
            Ok(()),
            Ok(()),
        ),
        (
            "static",
            &static_group,
            member(Some(1), "x", Some("i")),
            Err(FencedInstanceId),
            Err(FencedInstanceId),
        ),
        (
            "static",
            &static_group,
            member(Some(1), "a", Some("j")),
            unknown,
            unknown,
        ),
        (
            "rebalancing",
            &rebalancing,
            member(Some(1), "a", None),
            Ok(()),
            Ok(()),
        ),
        (
            "completing",
            &completing,
            member(Some(1), "a", None),
            Ok(()),
            Err(RebalanceInProgress),
        ),
    ];
    for (name, make, who, staged, plain) in table {
        assert_eq!(
            make().stage_as(1, 0, who.clone(), &[(5, 7)]),
            staged,
            "{name}, {who:?}, in a transaction"
        );
        assert_eq!(
            make().commit_as(who.clone(), &[(5, 7)]),
            plain,
            "{name}, {who:?}, plain"
        );
    }
}

#[test]
fn txn_offset_commit_rejects_an_empty_group_id_or_transactional_id() {
    let mut host = Host::new();
    let mut send = |edit: &dyn Fn(&mut TxnOffsetCommit)| {
        let mut commit = TxnOffsetCommit {
            request: RequestId(99),
            version: 4,
            transactional_id: TransactionalId::new("t"),
            producer: producer(1, 0),
            group: GroupId::new(G),
            member: MemberIdentity::anonymous(),
            offsets: to_commit(&[(0, 1)]),
        };
        edit(&mut commit);
        first_line(&host.step(Event::TxnOffsetCommit(commit)))
    };
    assert_eq!(send(&|it| it.group = GroupId::new("")), Err(InvalidGroupId));
    assert_eq!(
        send(&|it| it.transactional_id = TransactionalId::new("")),
        Err(InvalidRequest)
    );
    let request = host.request();
    let plain = OffsetCommit {
        request,
        group: GroupId::new(""),
        member: MemberIdentity::anonymous(),
        offsets: to_commit(&[(0, 1)]),
    };
    host.step(Event::OffsetCommit {
        commit: plain,
        retention_ms: None,
    });
    assert_eq!(first_line(&host.replicate_all()), Ok(()));
}

#[test]
fn only_the_first_txn_offset_commit_of_a_transaction_is_verified() {
    for (version, verify_only) in [(3, true), (4, true), (5, false)] {
        let mut host = Host::new();
        host.version = version;
        let (request, effects) = host.send_staged(7, 3, MemberIdentity::anonymous(), &[(0, 1)]);
        assert_eq!(
            effects,
            [Output::AskCoordinator {
                request,
                transactional_id: TransactionalId::new("t"),
                producer: producer(7, 3),
                verify_only,
            }]
        );
        assert!(matches!(
            host.complete_verification(request, Ok(()))[..],
            [Output::Append(_)]
        ));
        assert_eq!(responses_in(&host.replicate_all()).len(), 1);
        let (_, effects) = host.send_staged(7, 3, MemberIdentity::anonymous(), &[(1, 1)]);
        assert!(matches!(effects[..], [Output::Append(_)]));
        assert_eq!(
            host.complete_verification(request, Ok(())),
            [],
            "already completed"
        );
    }
}

#[test]
fn verification_errors_are_translated_by_version() {
    // By version: 1, 3, 4, 5.
    let load = CoordinatorLoadInProgress;
    let gone = CoordinatorNotAvailable;
    let table = [
        (ProducerFenced, [InvalidProducerEpoch; 4]),
        (
            TransactionAbortable,
            [
                InvalidTxnState,
                InvalidTxnState,
                TransactionAbortable,
                TransactionAbortable,
            ],
        ),
        (InvalidProducerIdMapping, [InvalidProducerIdMapping; 4]),
        (NetworkException, [gone, load, load, load]),
        (CoordinatorLoadInProgress, [gone, load, load, load]),
        (CoordinatorNotAvailable, [gone; 4]),
        (ConcurrentTransactions, [ConcurrentTransactions; 4]),
    ];
    for (from_coordinator, to_client) in table {
        for (version, to_client) in [1, 3, 4, 5].into_iter().zip(to_client) {
            let mut host = Host::new();
            host.version = version;
            let (request, _) = host.send_staged(1, 0, MemberIdentity::anonymous(), &[(0, 1)]);
            assert_eq!(
                first_line(&host.complete_verification(request, Err(from_coordinator))),
                Err(to_client),
                "{from_coordinator:?} {version}"
            );
            assert_eq!(host.group.offsets().staged().count(), 0);
        }
    }
}

#[test]
fn offset_metadata_too_large_is_returned_per_partition() {
    let mut host = Host::new();
    let mut offsets = to_commit(&[(0, 1), (1, 2)]);
    offsets[0].metadata = "x".repeat(4097);
    offsets[1].metadata = "x".repeat(4096);
    let request = host.request();
    let commit = |offsets| OffsetCommit {
        request,
        group: GroupId::new(G),
        member: MemberIdentity::anonymous(),
        offsets,
    };
    host.step(Event::OffsetCommit {
        commit: commit(offsets.clone()),
        retention_ms: None,
    });
    let Some(Answer::OffsetCommit(lines)) = responses_in(&host.replicate_all()).pop() else {
        panic!("no response");
    };
    assert_eq!(
        [lines[0].1, lines[1].1],
        [Err(OffsetMetadataTooLarge), Ok(())]
    );
    assert_eq!(host.committed(), [(1, 2)]);
    // Nothing is left: nothing is appended.
    offsets.pop();
    let end = host.group.partition().log().end_offset();
    let effects = host.step(Event::OffsetCommit {
        commit: commit(offsets),
        retention_ms: None,
    });
    assert_eq!(first_line(&effects), Err(OffsetMetadataTooLarge));
    assert_eq!(host.group.partition().log().end_offset(), end);
}

#[test]
fn offset_fetch_without_partitions_returns_all_offsets() {
    let mut host = Host::new();
    host.commit(&[(2, 1), (0, 1)]);
    host.stage(1, 0, &[(1, 10)]);
    let mut list = |require_stable| {
        let request = host.request();
        let effects = host.step(Event::OffsetFetch(OffsetFetch {
            request,
            group: GroupId::new(G),
            partitions: None,
            require_stable,
        }));
        match responses_in(&effects).pop() {
            Some(Answer::OffsetFetch(Ok(lines))) => lines
                .into_iter()
                .map(|(partition, line)| (partition.partition, line.is_ok()))
                .collect::<Vec<_>>(),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(list(false), [(0, true), (2, true)]);
    assert_eq!(list(true), [(0, true), (2, true)]);
}

#[test]
fn the_later_offset_record_wins_regardless_of_commit_order() {
    // A pending offset, then a plain commit, then the transaction commits: the plain one was written later.
    let mut host = Host::new();
    host.stage(1, 0, &[(0, 10)]);
    host.commit(&[(0, 5)]);
    assert_eq!(host.fetch(0, false), Ok(Some(5)));
    host.mark(1, 0, Commit).unwrap();
    assert_eq!(host.fetch(0, true), Ok(Some(5)));
    // The other order.
    let mut host = Host::new();
    host.commit(&[(0, 5)]);
    host.stage(1, 0, &[(0, 10)]);
    host.mark(1, 0, Commit).unwrap();
    assert_eq!(host.fetch(0, true), Ok(Some(10)));
    // Two transactions: by their records, not by their markers.
    let mut host = Host::new();
    host.stage(1, 0, &[(0, 10)]);
    host.stage(2, 0, &[(0, 20)]);
    host.mark(2, 0, Commit).unwrap();
    assert_eq!(host.fetch(0, true), Err(UnstableOffsetCommit));
    host.mark(1, 0, Commit).unwrap();
    assert_eq!(host.fetch(0, true), Ok(Some(20)));
}

#[test]
fn offset_fetch_returns_replicated_offsets_and_require_stable_waits() {
    let mut host = Host::new();
    host.commit(&[(0, 1)]);
    let request = host.request();
    host.step(Event::OffsetCommit {
        commit: OffsetCommit {
            request,
            group: GroupId::new(G),
            member: MemberIdentity::anonymous(),
            offsets: to_commit(&[(0, 2)]),
        },
        retention_ms: None,
    });
    let mut fetch = |require_stable| {
        let request = host.request();
        responses_in(&host.step(Event::OffsetFetch(OffsetFetch {
            request,
            group: GroupId::new(G),
            partitions: Some(vec![TopicPartition::new("in", 0)]),
            require_stable,
        })))
    };
    let Some(Answer::OffsetFetch(Ok(lines))) = fetch(false).pop() else {
        panic!("no response");
    };
    assert_eq!(
        lines[0].1.as_ref().unwrap().as_ref().unwrap().value.offset,
        Offset::new(1)
    );
    assert_eq!(fetch(true), []);
    assert_eq!(responses_in(&host.replicate_all()).len(), 2);
}

#[test]
fn requests_are_rejected_while_loading_and_after_losing_leadership() {
    let mut host = Host::stable();
    host.commit_as(member(Some(1), "a", None), &[(0, 1)])
        .unwrap();
    let (parked, _) = host.send_staged(1, 0, MemberIdentity::anonymous(), &[(0, 1)]);
    let effects = host.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    assert_eq!(first_line(&effects), Err(NotCoordinator));
    assert_eq!(host.complete_verification(parked, Ok(())), []);
    assert_eq!(host.fetch(0, true), Err(NotCoordinator));
    assert_eq!(host.mark(1, 0, Commit), Err(NotLeaderOrFollower));
    let leader_epoch = LeaderEpoch::new(3);
    host.step(Event::BecomeLeader { leader_epoch });
    assert_eq!(host.fetch(0, true), Err(CoordinatorLoadInProgress));
    assert_eq!(host.beat("a", 1), Err(CoordinatorLoadInProgress));
    assert_eq!(host.mark(1, 0, Commit), Err(NotLeaderOrFollower));
    host.step(Event::Load {
        leader_epoch: LeaderEpoch::new(2),
    });
    assert_eq!(
        host.fetch(0, true),
        Err(CoordinatorLoadInProgress),
        "not this leadership"
    );
    host.step(Event::Load { leader_epoch });
    assert_eq!(host.fetch(0, true), Ok(Some(1)));
    assert_eq!(host.beat("a", 1), Ok(()));
}

#[test]
fn a_topic_that_is_recreated_during_verification_gets_no_offset() {
    let offsets = to_commit(&[(0, 7)]);
    let partition = offsets[0].partition.clone();
    let topics = |id| {
        let (mut topics, partitions) = (Topics::default(), 1);
        topics.insert(partition.topic.clone(), Topic { id, partitions });
        Event::TopicsChanged(topics)
    };
    let (mut host, now) = (Host::new(), Timestamp::from_millis(0));
    let request = host.request();
    let commit = Event::TxnOffsetCommitById {
        commit: TxnOffsetCommit {
            request,
            version: 6,
            transactional_id: TransactionalId::new("t"),
            producer: producer(1, 0),
            group: GroupId::new(G),
            member: MemberIdentity::anonymous(),
            offsets,
        },
        topic_ids: [(partition.topic.clone(), [1; 16])].into(),
    };
    host.group.handle(topics([1; 16]), now);
    let outputs = host.group.handle(commit, now);
    assert!(matches!(outputs[..], [Output::AskCoordinator { .. }]));
    host.group.handle(topics([2; 16]), now);
    let result = Ok(());
    let outputs = host.group.handle(
        Event::CoordinatorAnswered {
            request,
            answer: result,
        },
        now,
    );
    let rejected = vec![(partition, Err(TxnOffsetCommitError::UnknownTopicId))];
    let response = Response::TxnOffsetCommitById(rejected);
    assert_eq!(outputs, [Output::Reply { request, response }]);
}
