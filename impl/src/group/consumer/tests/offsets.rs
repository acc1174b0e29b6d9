//! Offsets of consumer groups: plain and transactional commits, fetches and deletion.

use super::*;
use crate::error_code::ErrorCode;
use crate::group::{Answer, GroupError, MemberIdentity, OffsetCommit, OffsetToCommit};
use crate::types::{GenerationId, Offset, RequestId, TopicPartition};

fn commit(host: &mut Host, member: &str, epoch: i32, partition: i32) -> Result<(), ErrorCode> {
    let commit = OffsetCommit {
        request: RequestId(1),
        group: GroupId::new(G),
        member: MemberIdentity {
            generation: GenerationId::from_wire(epoch),
            member_id: MemberId::new(member),
            instance_id: None,
        },
        offsets: vec![OffsetToCommit {
            partition: TopicPartition::new("a", partition),
            offset: Offset::ZERO,
            leader_epoch: None,
            metadata: String::new(),
        }],
    };
    let mut effects = host.step(Input::OffsetCommit(commit));
    let up_to = host.group.partition().log().end_offset();
    effects.extend(host.step(Input::Replicated { up_to }));
    let response = effects.into_iter().find_map(|effect| match effect {
        Effect::Reply {
            answer: Answer::OffsetCommit(lines),
            ..
        } => Some(lines[0].1),
        _ => None,
    });
    response.expect("a response")
}

#[test]
fn an_older_member_epoch_can_commit_only_partitions_owned_since_then() {
    let mut host = Host::new(&[('a', 2)]);
    host.join("m", "a");
    host.join("n", "a");
    host.settle();
    assert_eq!(host.member("m").current.epoch, 3);
    assert_eq!(commit(&mut host, "m", 3, 0), Ok(()));
    // `m` has owned partition 0 since epoch 2. Partition 1 now belongs to `n`, but only since epoch 3.
    assert_eq!(commit(&mut host, "m", 2, 0), Ok(()));
    assert_eq!(
        commit(&mut host, "m", 2, 1),
        Err(ErrorCode::IllegalGeneration)
    );
    assert_eq!(
        commit(&mut host, "n", 2, 1),
        Err(ErrorCode::IllegalGeneration)
    );
    assert_eq!(
        commit(&mut host, "m", 4, 0),
        Err(ErrorCode::IllegalGeneration)
    );
    assert_eq!(
        commit(&mut host, "o", 3, 0),
        Err(ErrorCode::UnknownMemberId)
    );
    assert_eq!(
        commit(&mut host, "", -1, 0),
        Err(ErrorCode::UnknownMemberId)
    );
}

#[test]
fn offset_fetch_validates_the_member_epoch() {
    let mut host = Host::new(&[('a', 1)]);
    host.join("m", "a");
    let group = GroupId::new(G);
    let member = MemberId::new("m");
    assert_eq!(host.group.may_fetch_offsets(&group, None, -1), Ok(()));
    assert_eq!(
        host.group.may_fetch_offsets(&group, Some(&member), 2),
        Ok(())
    );
    let stale = host.group.may_fetch_offsets(&group, Some(&member), 3);
    assert_eq!(stale, Err(ConsumerGroupError::StaleMemberEpoch));
    let unknown = host
        .group
        .may_fetch_offsets(&group, Some(&MemberId::new("n")), 1);
    assert_eq!(unknown, Err(ErrorCode::UnknownMemberId.into()));
}

#[test]
fn a_group_is_deleted_with_its_offsets() {
    let mut host = Host::new(&[('a', 1), ('b', 1)]);
    host.join("m", "a");
    assert_eq!(commit(&mut host, "m", 2, 0), Ok(()));
    let (id, now) = (GroupId::new(G), Timestamp::from_millis(0));
    assert_eq!(host.group.delete_group(&id, now), Err(GroupError::NotEmpty));
    let read = [TopicPartition::new("a", 0), TopicPartition::new("b", 0)];
    let deleted = host.group.delete_offsets(&id, &read, now).expect("a group");
    let results: Vec<_> = deleted
        .results
        .into_iter()
        .map(|(_, result)| result)
        .collect();
    assert_eq!(results, [Err(GroupError::SubscribedToTopic), Ok(())]);
    host.send(&beating("m", -1)).expect("leaves");
    host.group.delete_group(&id, now).expect("no members");
    assert!(!host.group.has_group(&id));
}

#[test]
fn offsets_expire_after_the_last_member_leaves() {
    let mut host = Host::new(&[('a', 1)]);
    host.join("m", "a");
    assert_eq!(commit(&mut host, "m", 2, 0), Ok(()));
    let id = GroupId::new(G);
    host.send(&beating("m", -1)).expect("leaves");
    host.now = GroupConfig::default().offsets_retention_ms;
    host.step(Input::Tick);
    assert!(host.group.has_group(&id));
    host.now += 1;
    host.step(Input::Tick);
    assert!(!host.group.has_group(&id));
}
