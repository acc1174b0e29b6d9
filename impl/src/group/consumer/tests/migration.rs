//! Online migration of a group from the classic protocol to KIP-848, and back.

use super::multi_member::{Classic, MultiMember, of_a};
use super::*;
use crate::batch::no_codecs;
use crate::error_code::ErrorCode;
use crate::group::{GroupPhase, Member, MemberIdentity, SyncGroup};
use crate::records::assignment::ByTopic;
use crate::types::{GenerationId, Offset, RequestId};

fn group() -> GroupId {
    GroupId::new(G)
}

/// The partitions of `a` that are assigned to a KIP-848 member.
fn assigned_partitions(response: HeartbeatAnswer) -> Vec<i32> {
    let partitions = response.assignment.unwrap_or_default().into_values();
    partitions.flatten().collect()
}

fn numbers(partitions: &ByTopic) -> Vec<i32> {
    partitions.values().flatten().copied().collect()
}

#[test]
fn a_rejected_classic_join_logs_its_deletion_of_an_empty_group() {
    let mut setup = MultiMember::new(1);
    setup.send(&joining("new", "a")).expect("joins");
    // A tick would expire the empty group.
    setup.host.send(&beating("new", -1)).expect("leaves");
    let before = setup.host.group.partition().log().end_offset();
    let stale = Classic {
        id: "stale".to_owned(),
        ..Classic::default()
    };
    let effects = setup
        .host
        .step(Event::JoinGroup(stale.join("a", RequestId(1))));
    let logged = effects.iter().find_map(|effect| match effect {
        Output::Append(batch) => Some((batch.base_offset(), batch.next_offset())),
        _ => None,
    });
    assert_eq!(
        logged,
        Some((before, setup.host.group.partition().log().end_offset()))
    );
    setup.record_responses(effects);
    assert_eq!(
        setup.joined(RequestId(1)),
        Some(Err(ErrorCode::UnknownMemberId))
    );
}

/// A member is removed on a session or rebalance timeout, which can also downgrade the group.
#[test]
fn timed_out_members_are_removed_and_can_trigger_a_downgrade() {
    let mut setup = MultiMember::new(2);
    let mut old = setup.classic(&[&[0], &[1]]);
    setup.send(&joining("new", "a")).expect("joins");
    let (first, second) = old.split_at_mut(1);
    setup.catches_up(&mut first[0], "a");
    let late = setup.beats(&second[0]);
    assert_eq!(late, Err(ErrorCode::RebalanceInProgress));
    for _ in 0..4 {
        setup.pass(5000);
        let _ = (setup.beats(&first[0]), setup.beats(&second[0]));
        setup.send(&beating("new", 2)).expect("lives");
    }
    assert_eq!(setup.host.members().len(), 2, "20 seconds to join again");
    assert_eq!(setup.beats(&second[0]), Err(ErrorCode::UnknownMemberId));
    for _ in 0..9 {
        setup.pass(5000);
        if setup.beats(&first[0]) == Err(ErrorCode::RebalanceInProgress)
            && setup.host.group.is_consumer_group(&group())
        {
            setup.catches_up(&mut first[0], "a");
        }
    }
    let classic = setup.host.group.group(&group()).expect("a classic group");
    assert_eq!(classic.members().len(), 1);
}

#[test]
fn each_migration_policy_is_enforced() {
    for policy in MigrationPolicy::ALL {
        let (upgrades, downgrades) = match policy {
            MigrationPolicy::Bidirectional => (true, true),
            MigrationPolicy::Upgrade => (true, false),
            MigrationPolicy::Downgrade => (false, true),
            MigrationPolicy::Disabled => (false, false),
        };
        let mut setup = MultiMember::new(2);
        setup.host.configure(|it| it.migration = policy);
        setup.classic(&[&[0, 1]]);
        let joined = setup.send(&joining("new", "a"));
        assert_eq!(joined.is_ok(), upgrades, "{policy:?}");
        if let Err(rejected) = joined {
            assert_eq!(rejected.code(), 69, "GROUP_ID_NOT_FOUND");
            let text = rejected.to_string();
            assert!(text.contains("group.consumer.migration.policy"), "{text}");
        }

        let mut setup = MultiMember::new(2);
        setup.host.configure(|it| it.migration = policy);
        setup.host.join("new", "a");
        let request = setup.joins(&Classic::default(), "a");
        let joined = setup.joined(request).expect("a response");
        let Ok(joined) = joined else {
            assert_eq!(joined, Err(ErrorCode::InconsistentGroupProtocol));
            assert_eq!(policy, MigrationPolicy::Disabled);
            continue;
        };
        assert_ne!(policy, MigrationPolicy::Disabled);
        setup.send(&beating("new", -1)).expect("leaves");
        let is_classic = setup.host.group.group(&group()).is_some();
        assert_eq!(is_classic, downgrades, "{policy:?}");
        if !is_classic {
            // No member remains whose ConsumerGroupHeartbeat would compute the next assignment.
            let mut member = Classic {
                id: joined.member_id.as_str().to_owned(),
                generation: joined.generation.get(),
                ..Classic::default()
            };
            assert_eq!(setup.beats(&member), Err(ErrorCode::RebalanceInProgress));
            setup.catches_up(&mut member, "a");
            assert_eq!(member.has, of_a(&[0, 1]));
        }
    }
}

#[test]
fn a_rejected_upgrade_returns_group_id_not_found_with_the_reason() {
    let rejected = |change: fn(&mut MultiMember)| {
        let mut setup = MultiMember::new(2);
        setup.classic(&[&[0, 1], &[]]);
        change(&mut setup);
        let rejected = setup.send(&joining("new", "a")).expect_err("an error");
        assert_eq!(rejected.code(), 69, "GROUP_ID_NOT_FOUND");
        assert!(
            setup.host.group.group(&group()).is_some(),
            "it is as it was"
        );
        rejected.to_string()
    };
    let too_large = rejected(|it| it.host.configure(|it| it.max_size = 1));
    assert!(too_large.contains("group.consumer.max.size"), "{too_large}");
    fn change(setup: &mut MultiMember, change: fn(&mut Member)) {
        let classic = setup.host.group.groups.get_mut(&group()).expect("there");
        classic.members.values_mut().for_each(change);
    }
    let unreadable = rejected(|it| {
        change(it, |it| it.protocols[0].1 = bytes::Bytes::new());
    });
    assert!(unreadable.contains("cannot be parsed"), "{unreadable}");
    let with_data = rejected(|it| {
        change(it, |it| {
            let data = &[0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 7];
            it.assignment = bytes::Bytes::from_static(data);
        });
    });
    assert!(with_data.contains("user data"), "{with_data}");
    let others = rejected(|it| {
        let classic = it.host.group.groups.get_mut(&group()).expect("there");
        classic.protocol_type = "connect".to_owned();
    });
    assert!(others.contains("not consumer"), "{others}");
    let mut setup = MultiMember::new(2);
    setup.classic(&[&[0, 1]]);
    let late = setup.send(&beating("new", 7)).expect_err("an error");
    assert!(late.to_string().contains("epoch 0"), "{late}");
}

/// The instance ID identifies a member across both protocols.
#[test]
fn a_static_member_changes_its_protocol() {
    let mut setup = MultiMember::new(3);
    setup.host.join("other", "a");
    let mut member = Classic {
        instance: Some("i"),
        ..Classic::default()
    };
    setup.catches_up(&mut member, "a");
    setup.gives_up("other");
    setup.catches_up(&mut member, "a");
    let had = numbers(&member.has);
    assert!(!had.is_empty());
    let mut back = joining("new", "a");
    back.instance_id = Some(GroupInstanceId::new("i"));
    let response = setup.send(&back).expect("replaces the static member");
    assert_eq!(assigned_partitions(response), had);
    assert_eq!(setup.beats(&member), Err(ErrorCode::FencedInstanceId));
    // And back, without leaving first. The other member still uses KIP-848.
    member.id.clear();
    setup.catches_up(&mut member, "a");
    assert_eq!(numbers(&member.has), had);
    setup.send(&beating("other", -1)).expect("leaves");
    assert!(setup.host.group.group(&group()).is_some());
}

/// The last KIP-848 member rejoins with the classic protocol: the group downgrades before the member joins.
#[test]
fn the_last_static_kip_848_member_rejoining_as_classic_downgrades_the_group() {
    let mut setup = MultiMember::new(1);
    let mut first = joining("new", "a");
    first.instance_id = Some(GroupInstanceId::new("i"));
    setup.send(&first).expect("joins");
    let member = Classic {
        instance: Some("i"),
        ..Classic::default()
    };
    let request = setup.joins(&member, "a");
    assert_eq!(setup.host.group.consumer_group(&group()), None);
    (0..3).for_each(|_| setup.pass(3000));
    let joined = setup.joined(request).expect("told").expect("joins");
    assert_eq!(joined.members.len(), 1, "it leads");
}

#[test]
fn a_classic_member_commits_with_its_generation_id() {
    let mut setup = MultiMember::new(2);
    let [mut old] = <[Classic; 1]>::try_from(setup.classic(&[&[0, 1]])).expect("one");
    setup.send(&joining("new", "a")).expect("joins");
    setup.catches_up(&mut old, "a");
    let may = |generation: i32, partition: i32| {
        let member = MemberIdentity {
            generation: GenerationId::from_wire(generation),
            member_id: MemberId::new(&old.id),
            instance_id: None,
        };
        let offset = crate::group::OffsetToCommit {
            partition: crate::types::TopicPartition::new("a", partition),
            offset: Offset::ZERO,
            leader_epoch: None,
            metadata: String::new(),
        };
        let topics = Some(&setup.host.topics);
        setup.host.value().may_commit(&member, &[&offset], topics)
    };
    let kept = numbers(&old.has)[0];
    assert_eq!(may(2, kept), Ok(()));
    assert_eq!(may(1, kept), Ok(()), "it has had it since then: KIP-1251");
    assert_eq!(may(1, 1 - kept), Err(ErrorCode::IllegalGeneration));
    assert_eq!(may(3, kept), Err(ErrorCode::IllegalGeneration));
    let fetches = |epoch| {
        let member = MemberId::new(&old.id);
        let checked = setup
            .host
            .group
            .may_fetch_offsets(&group(), Some(&member), epoch);
        checked.map_err(ConsumerGroupError::code)
    };
    assert_eq!((fetches(2), fetches(1)), (Ok(()), Err(22)));
}

pub(super) fn read_again(setup: &MultiMember) -> GroupCoordinator {
    let partition = setup.host.group.partition().clone();
    let mut again = GroupCoordinator::of(GroupConfig::default(), partition);
    let leader_epoch = LeaderEpoch::new(2);
    let now = Timestamp::from_millis(setup.host.now);
    again.handle(Event::BecomeLeader { leader_epoch }, now);
    let log = setup.host.group.partition().log();
    let batches: Vec<_> = log.batches_from(Offset::ZERO).cloned().collect();
    again
        .replay(leader_epoch, &batches, &no_codecs)
        .expect("a valid log");
    again.loaded(leader_epoch, now);
    again.handle(
        Event::TopicsChanged(setup.host.topics.clone()),
        Timestamp::from_millis(0),
    );
    again
}

#[test]
fn a_migrated_group_survives_a_restart() {
    let mut setup = MultiMember::new(2);
    let mut old = setup.classic(&[&[0], &[1]]);
    setup.send(&joining("new", "a")).expect("joins");
    setup.catches_up(&mut old[0], "a");
    setup.host.group = read_again(&setup);
    assert_eq!(setup.host.group.group(&group()), None);
    assert_eq!(setup.beats(&old[0]), Ok(()));
    assert_eq!(setup.beats(&old[1]), Err(ErrorCode::RebalanceInProgress));
    setup.pass(10_000);
    assert_eq!(
        setup.host.members(),
        ["new"],
        "classic members keep their session timeouts"
    );
    // The members of a just-downgraded group must still rejoin, or the departed member's partitions stay unassigned.
    let mut setup = MultiMember::new(2);
    setup.classic(&[&[0], &[1]]);
    setup.send(&joining("new", "a")).expect("joins");
    setup.send(&beating("new", -1)).expect("leaves");
    setup.host.group = read_again(&setup);
    let phase = |setup: &MultiMember| setup.host.group.group(&group()).map(|it| it.phase());
    assert_eq!(phase(&setup), Some(GroupPhase::PreparingRebalance));
    setup.pass(20_000);
    assert_eq!(
        phase(&setup),
        None,
        "no member rejoined, so the group was removed"
    );
}

/// The group's first record survives the loss of its second, so the upgrade must still write a tombstone.
#[test]
fn an_upgrade_after_a_failed_append_deletes_the_classic_record() {
    let mut setup = MultiMember::new(1);
    let old = setup.classic(&[&[0]]);
    let from = setup.host.group.partition().log().end_offset();
    setup
        .host
        .step(Event::JoinGroup(old[0].join("a", RequestId(98))));
    setup.host.step(Event::SyncGroup(SyncGroup {
        request: RequestId(99),
        group: group(),
        member_id: MemberId::new(&old[0].id),
        instance_id: None,
        generation: GenerationId::new(old[0].generation + 1),
        assignments: Vec::new(),
    }));
    assert!(setup.host.group.partition().log().end_offset() > from);
    setup.host.step(Event::AppendFailed { from });
    setup.send(&joining("new", "a")).expect("joins");
    assert_eq!(read_again(&setup).group(&group()), None);
}
