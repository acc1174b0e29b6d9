//! Admin operations, and the effect of topic changes on offsets.

use itertools::{Itertools, iproduct};

use super::super::load;
use super::*;
use crate::error_code::ErrorCode::{
    NotCoordinator, OffsetMetadataTooLarge, UnknownTopicOrPartition,
};
use crate::types::TopicName;

const OLD: [u8; 16] = [1; 16];
const NEW: [u8; 16] = [2; 16];

fn topics(id: [u8; 16], partitions: i32) -> Topics {
    let mut topics = Topics::default();
    topics.insert(TopicName::new("in"), Topic { id, partitions });
    topics
}

fn now(host: &Host) -> Timestamp {
    Timestamp::from_millis(host.now)
}

/// A group of one consumer that reads the topic `in`.
fn reading() -> Host {
    let mut host = Host::new();
    let request = host.request();
    let mut first = join(request, "", "a");
    let subscription = Bytes::from_static(&[0, 0, 0, 0, 0, 1, 0, 2, b'i', b'n', 0, 0, 0, 0]);
    first.protocols = vec![("range".to_owned(), subscription)];
    host.step(Event::JoinGroup(first));
    host.sync("a", 1, &[("a", "0")]);
    host
}

/// Loses leadership and regains it.
fn reload(host: &mut Host) {
    host.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    let leader_epoch = LeaderEpoch::new(3);
    host.step(Event::BecomeLeader { leader_epoch });
    host.step(Event::Load { leader_epoch });
}

/// The offsets after a replay of the whole log.
fn reloaded(host: &Host) -> Offsets {
    let log = host.group.partition().log();
    let mut offsets = Offsets::default();
    for batch in log.batches_from(Offset::ZERO) {
        load::replay(batch, &no_codecs, &mut offsets, |_, _| {}).unwrap();
    }
    offsets
}

/// Deletes a group. Returns the number of appends.
fn delete_group(host: &mut Host, group: &str) -> Result<usize, GroupError> {
    let (request, group) = (host.request(), GroupId::new(group));
    let outputs = host.step(Event::DeleteGroup { request, group });
    let Response::DeleteGroup(result) = response_to(request, &host.group, &outputs) else {
        panic!("{outputs:?}");
    };
    result.map(|()| outputs.len())
}

/// Deletes offsets of the group. Returns the result for each partition.
fn delete_offsets(
    host: &mut Host,
    partitions: &[TopicPartition],
) -> Result<Vec<Result<(), GroupError>>, GroupError> {
    let request = host.request();
    let outputs = host.step(Event::DeleteOffsets {
        request,
        group: GroupId::new(G),
        partitions: partitions.to_vec(),
    });
    let Response::DeleteOffsets(results) = response_to(request, &host.group, &outputs) else {
        panic!("{outputs:?}");
    };
    Ok(results?.into_iter().map(|(_, result)| result).collect())
}

fn delete_topic(host: &mut Host, id: Option<[u8; 16]>) -> Vec<Output> {
    host.step(Event::TopicDeleted {
        name: TopicName::new("in"),
        id,
    })
}

#[test]
fn deleting_a_topic_deletes_its_offsets() {
    let mut host = Host::new();
    host.step(Event::TopicsChanged(topics(OLD, 3)));
    host.commit(&[(0, 5)]);
    host.stage(1, 0, &[(1, 6)]);
    // The ID of another topic with the same name: these offsets are unaffected.
    assert_eq!(delete_topic(&mut host, Some(NEW)), []);
    assert_eq!(delete_topic(&mut host, Some(OLD)).len(), 1);
    assert_eq!(host.group.offsets(), &Offsets::default());
    // A later marker does not restore them.
    host.mark(1, 0, TransactionResult::Commit).unwrap();
    assert_eq!(host.committed(), []);
    assert_eq!(reloaded(&host), Offsets::default());
}

#[test]
fn a_recreated_topic_does_not_inherit_offsets() {
    let mut host = Host::new();
    host.commit(&[(1, 4)]);
    host.step(Event::TopicsChanged(topics(OLD, 2)));
    host.commit(&[(0, 5)]);
    assert_eq!(host.fetch(0, true), Ok(Some(5)));
    host.step(Event::TopicsChanged(topics(NEW, 2)));
    assert_eq!(host.fetch(0, true), Ok(None));
    // An offset committed without a topic ID matches any topic of that name.
    assert_eq!(host.fetch(1, true), Ok(Some(4)));
    let request = host.request();
    let everything = host.step(Event::OffsetFetch(OffsetFetch {
        request,
        group: GroupId::new(G),
        partitions: None,
        require_stable: false,
    }));
    let Some(Answer::OffsetFetch(Ok(lines))) = responses_in(&everything).pop() else {
        panic!("{everything:?}");
    };
    assert_eq!(lines.len(), 1);
}

#[test]
fn an_offset_of_an_unknown_partition_is_rejected_and_opens_no_transaction() {
    let mut host = Host::new();
    host.step(Event::TopicsChanged(topics(OLD, 1)));
    let commit = |host: &mut Host, partitions: &[i32]| {
        let offsets: Vec<(i32, i64)> = partitions.iter().map(|it| (*it, 7)).collect();
        let request = host.request();
        let effects = host.step(Event::TxnOffsetCommit(TxnOffsetCommit {
            request,
            version: 5,
            transactional_id: TransactionalId::new("t"),
            producer: producer(1, 0),
            group: GroupId::new(G),
            member: MemberIdentity::anonymous(),
            offsets: to_commit(&offsets),
        }));
        (request, effects)
    };
    let (_, unknown) = commit(&mut host, &[1]);
    assert_eq!(unknown.len(), 1, "no verification request");
    assert_eq!(first_line(&unknown), Err(UnknownTopicOrPartition));
    // Offsets of existing partitions become pending, and the response keeps the order of the request.
    let (request, requested) = commit(&mut host, &[1, 0]);
    assert!(matches!(requested[..], [Output::AskCoordinator { .. }]));
    let mut effects = host.complete_verification(request, Ok(()));
    effects.extend(host.replicate_all());
    let Some(Answer::TxnOffsetCommit(lines)) = responses_in(&effects).pop() else {
        panic!("{effects:?}");
    };
    let results: Vec<_> = lines.iter().map(|(_, result)| *result).collect();
    assert_eq!(results, [Err(UnknownTopicOrPartition), Ok(())]);
    let plain = host.commit_as(MemberIdentity::anonymous(), &[(9, 1)]);
    assert_eq!(plain, Err(UnknownTopicOrPartition));
}

#[test]
fn metadata_is_counted_in_utf16_units() {
    let config = GroupConfig {
        offset_metadata_max_bytes: 4,
        ..GroupConfig::default()
    };
    let mut host = Host::with(config);
    let mut commit = |metadata: &str| {
        let mut offsets = to_commit(&[(0, 1)]);
        offsets[0].metadata = metadata.to_owned();
        let request = host.request();
        let mut effects = host.step(Event::OffsetCommit {
            commit: OffsetCommit {
                request,
                group: GroupId::new(G),
                member: MemberIdentity::anonymous(),
                offsets,
            },
            retention_ms: None,
        });
        effects.extend(host.replicate_all());
        first_line(&effects)
    };
    assert_eq!(commit("éééé"), Ok(()));
    assert_eq!(commit("éé😀"), Ok(()));
    assert_eq!(commit("ééé😀"), Err(OffsetMetadataTooLarge));
}

#[test]
fn a_group_without_members_can_be_deleted() {
    let mut host = Host::stable();
    let delete = |host: &mut Host| delete_group(host, G);
    assert_eq!(delete(&mut host), Err(GroupError::NotEmpty));
    host.leave("a");
    host.commit(&[(0, 5)]);
    host.stage(1, 0, &[(1, 6)]);
    assert_eq!(delete(&mut host), Ok(1));
    assert_eq!(delete(&mut host), Err(GroupError::NotFound));
    assert_eq!(reloaded(&host), Offsets::default());
    assert_eq!(host.group.list_groups(), Ok(vec![]));
    let unnamed = delete_group(&mut host, "");
    assert_eq!(unnamed, Err(GroupError::NotFound));
}

#[test]
fn a_deletion_that_fails_leaves_the_group_as_it_was() {
    let mut host = Host::stable();
    host.leave("a");
    host.commit(&[(0, 5)]);
    let (before, end) = (host.clone(), host.group.partition().log().end_offset());
    delete_group(&mut host, G).unwrap();
    let mut joined = host.clone();
    host.step(Event::AppendFailed { from: end });
    assert_eq!(host.group, before.group);
    // A member is about to join under the same group ID when the append fails. The new group has no record of its own,
    // and its deletion leaves no record of the first group.
    let request = joined.request();
    let mut first = join(request, "", "b");
    first.require_known_member_id = true;
    joined.step(Event::JoinGroup(first));
    joined.step(Event::AppendFailed { from: end });
    delete_group(&mut joined, G).unwrap();
    joined.replicate_all();
    reload(&mut joined);
    assert_eq!(joined.group.list_groups(), Ok(vec![]));
}

#[test]
fn a_deleted_group_is_not_resurrected_after_a_failed_append() {
    let mut host = Host::stable();
    let end = host.group.partition().log().end_offset();
    host.leave("a");
    host.step(Event::AppendFailed { from: end });
    let deleted = delete_group(&mut host, G);
    assert!(deleted.is_ok());
    host.replicate_all();
    reload(&mut host);
    assert_eq!(host.group.list_groups(), Ok(vec![]));
}

#[test]
fn offset_delete_rejects_a_subscribed_topic() {
    let mut host = reading();
    let partitions = ["in", "out"].map(|topic| TopicPartition::new(topic, 0));
    let mut offsets = to_commit(&[(0, 1), (0, 2)]);
    offsets[1].partition = partitions[1].clone();
    let request = host.request();
    host.step(Event::OffsetCommit {
        commit: OffsetCommit {
            request,
            group: GroupId::new(G),
            member: member(Some(1), "a", None),
            offsets,
        },
        retention_ms: None,
    });
    let delete = |host: &mut Host| delete_offsets(host, &partitions);
    let expected: Vec<_> = vec![Err(GroupError::SubscribedToTopic), Ok(())];
    assert_eq!(delete(&mut host), Ok(expected));
    assert_eq!(host.committed(), [(0, 1)]);
    host.leave("a");
    assert_eq!(delete(&mut host), Ok(vec![Ok(()), Ok(())]));
    assert_eq!(host.committed(), []);
    // Members of another protocol type: their subscriptions are unknown.
    let mut host = Host::new();
    let request = host.request();
    let mut worker = join(request, "", "w");
    worker.protocol_type = "connect".to_owned();
    host.step(Event::JoinGroup(worker));
    host.sync("w", 1, &[]);
    assert_eq!(delete(&mut host), Err(GroupError::NotEmpty));
}

#[test]
fn groups_are_listed_and_described() {
    let mut host = Host::stable();
    let id = GroupId::new(G);
    let described = host.group.describe_group(&id).unwrap();
    assert_eq!(described.phase.name(), "Stable");
    assert_eq!(described.protocol, "range");
    let member = &described.members[0];
    assert_eq!(
        (&member.subscription[..], &member.assignment[..]),
        (&b"s"[..], &b"0"[..])
    );
    // During a rebalance only the previous assignment is reported.
    host.join("", "b");
    let described = host.group.describe_group(&id).unwrap();
    assert_eq!(described.phase, GroupPhase::PreparingRebalance);
    assert_eq!((&described.protocol[..], described.members.len()), ("", 2));
    assert!(
        described
            .members
            .iter()
            .all(|it| it.subscription.is_empty())
    );
    assert_eq!(&described.members[0].assignment[..], b"0");
    // A group that only commits offsets is one too.
    let request = host.request();
    host.step(Event::OffsetCommit {
        commit: OffsetCommit {
            request,
            group: GroupId::new("only-offsets"),
            member: MemberIdentity::anonymous(),
            offsets: to_commit(&[(0, 1), (1, 1)]),
        },
        retention_ms: None,
    });
    let listed = host.group.list_groups().unwrap();
    let listed: Vec<_> = listed
        .iter()
        .map(|it| (it.group.as_str(), &it.protocol_type[..], it.phase.name()))
        .collect();
    assert_eq!(
        listed,
        [
            (G, "consumer", "PreparingRebalance"),
            ("only-offsets", "", "Empty")
        ]
    );
    let missing = host.group.describe_group(&GroupId::new("x"));
    assert_eq!(missing.map_err(GroupError::code), Err(69));
    host.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    assert_eq!(host.group.list_groups(), Err(NotCoordinator));
}

#[test]
fn a_full_group_admits_only_existing_members() {
    let mut host = Host::stable();
    let send = |host: &Host, id: &str, max_size| {
        let join = join(RequestId(99), id, "x");
        host.group.has_room(&join, max_size)
    };
    assert_eq!((send(&host, "", 1), send(&host, "", 2)), (false, true));
    assert!(send(&host, "a", 1));
    // It rebalances, and only b has joined.
    host.join("", "b");
    assert_eq!((send(&host, "b", 1), send(&host, "a", 1)), (true, false));
    assert!(host.group.has_group(&GroupId::new(G)));
    assert!(!host.group.has_group(&GroupId::new("x")));
}

#[test]
fn session_expiry_does_not_expire_offsets() {
    let mut host = Host::stable();
    host.commit_as(member(Some(1), "a", None), &[(0, 5)])
        .unwrap();
    host.now = i64::MAX / 2;
    host.step(Event::ExpireMembers);
    assert_eq!(host.phase(), GroupPhase::Empty);
    assert_eq!(host.committed(), [(0, 5)]);
}

#[test]
fn offset_retention_starts_when_the_group_becomes_empty_or_at_a_later_commit() {
    const WEEK: i64 = 7 * 24 * 60 * 60 * 1000;
    let mut host = Host::stable();
    host.commit_as(member(Some(1), "a", None), &[(0, 5)])
        .unwrap();
    host.now = 10;
    host.leave("a");
    host.now = WEEK / 2;
    // An admin tool commits when the group is already empty.
    host.commit(&[(1, 6)]);
    for (now, expected) in [
        (WEEK + 9, &[(0, 5), (1, 6)][..]),
        (WEEK + 10, &[(1, 6)]),
        (WEEK / 2 + WEEK - 1, &[(1, 6)]),
        (WEEK / 2 + WEEK, &[]),
    ] {
        host.now = now;
        host.step(Event::Tick);
        assert_eq!(host.committed(), expected, "at {now}");
    }
}

#[test]
fn an_offset_expires_by_the_retention_time_of_its_commit() {
    let mut host = Host::new();
    let request = host.request();
    let commit = OffsetCommit {
        request,
        group: GroupId::new(G),
        member: MemberIdentity::anonymous(),
        offsets: to_commit(&[(0, 1)]),
    };
    host.step(Event::OffsetCommit {
        commit,
        retention_ms: Some(1000),
    });
    assert_eq!(&reloaded(&host), host.group.offsets());
    host.now = 999;
    host.step(Event::Tick);
    assert_eq!(host.committed(), [(0, 1)]);
    host.now = 1000;
    host.step(Event::Tick);
    assert_eq!(host.committed(), []);
}

#[test]
fn negative_offsets_are_stored() {
    let mut host = Host::new();
    host.commit(&[(0, -1), (1, -2)]);
    host.stage(1, 0, &[(2, i64::MIN)]);
    host.mark(1, 0, TransactionResult::Commit).unwrap();
    reload(&mut host);
    assert_eq!(host.committed(), [(0, -1), (1, -2), (2, i64::MIN)]);
    assert_eq!(host.fetch(1, true), Ok(Some(-2)));
}

#[test]
fn a_group_outlives_the_deletion_of_its_last_offset() {
    let mut host = Host::new();
    host.commit(&[(0, 5)]);
    let group = GroupId::new(G);
    let mut by_topic = host.clone();
    delete_offsets(&mut host, &[key(0).partition]).unwrap();
    delete_topic(&mut by_topic, None);
    for mut host in [host, by_topic] {
        assert_eq!(host.committed(), []);
        let mut expired = host.clone();
        assert!(delete_group(&mut host, G).is_ok());
        assert!(!host.group.has_group(&group));
        expired.step(Event::Tick);
        assert!(!expired.group.has_group(&group));
    }
}

#[test]
fn a_recreated_topic_is_found_by_its_new_id_only() {
    let (before, name) = (topics(OLD, 1), TopicName::new("in"));
    let mut after = before.clone();
    after.insert(
        name.clone(),
        Topic {
            id: NEW,
            partitions: 1,
        },
    );
    assert_eq!(
        [after.name_of(&OLD), after.name_of(&NEW)],
        [None, Some(&name)]
    );
    assert_eq!(after.changed_since(&before).collect::<Vec<_>>(), [&name]);
    after.remove(&name);
    assert_eq!(after, Topics::default());
}

/// A plain commit and two open transactions, in every order and with every outcome.
#[test]
fn lowered_offsets_behave_as_if_they_had_been_committed_at_the_limit() {
    const LIMIT: i64 = 5;
    let results = [TransactionResult::Commit, TransactionResult::Abort];
    let offsets = [1, 2, LIMIT, 8, 9].into_iter().permutations(3);
    for (order, offsets, first, second) in
        iproduct!((0..3).permutations(3), offsets, results, results)
    {
        let [mut lowered, mut expected] = [i64::MAX, LIMIT].map(|limit| {
            let mut host = Host::new();
            for (&producer, &offset) in order.iter().zip(&offsets) {
                match producer {
                    0 => host.commit(&[(0, offset.min(limit))]),
                    _ => host.stage(producer, 7, &[(0, offset.min(limit))]),
                }
            }
            host
        });
        let lower = Event::LowerOffsets(vec![(key(0), Offset::new(LIMIT))]);
        lowered.group.handle(lower, now(&lowered));
        for (producer, result) in [(1, first), (2, second)] {
            for host in [&mut lowered, &mut expected] {
                assert_eq!(host.mark(producer, 7, result), Ok(()));
            }
            assert_eq!(
                lowered.committed(),
                expected.committed(),
                "{order:?} {offsets:?}"
            );
            assert_eq!(&reloaded(&lowered), lowered.group.offsets());
        }
    }
}
