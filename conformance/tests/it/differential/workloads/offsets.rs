//! Committed offsets and group administration, for both group protocols.

use serde_json::{Value, json};

use super::fixture::{Action, Fixture, LONG_MS};
use crate::differential::session::{Session, Step};

pub(super) const ACTIONS: &[Action] = &[
    (4, offset_commit),
    (4, offset_fetch),
    (2, describe_groups),
    (2, consumer_group_describe),
    (2, list_groups),
    (2, offset_delete),
    (1, |s, f| {
        s.fuzz("DeleteGroups", json!({"GroupsNames": [f.group]}))
            .map(drop)
    }),
];

/// The fields that OffsetCommit and TxnOffsetCommit share.
pub(super) fn commit_request(s: &mut Session, f: &Fixture) -> Value {
    let (member, it) = (f.member(s), s.pick(&f.partitions));
    // Kafka would keep a new group whose first commit it rejects.
    let lengths = if f.members.is_empty() {
        [0, 0, 100, 4000]
    } else {
        [0, 0, 4096, 4097]
    };
    json!({
        "GroupId": f.group, "GenerationIdOrMemberEpoch": member.epoch, "MemberId": member.id, "GroupInstanceId": member.instance_id,
        "Topics": [{"Name": it.topic, "TopicId": it.topic_id, "Partitions": [{
            "PartitionIndex": it.index, "CommittedOffset": s.rng.i64(0..100), "CommittedLeaderEpoch": s.rng.i64(-1..2),
            "CommittedMetadata": "m".repeat(s.mostly(1, &lengths)),
        }]}],
    })
}

pub(super) fn offset_commit(s: &mut Session, f: &mut Fixture) -> Step {
    let mut body = commit_request(s, f);
    body["RetentionTimeMs"] = s.pick(&[-1, LONG_MS]).into();
    s.fuzz("OffsetCommit", body).map(drop)
}

pub(super) fn offset_fetch(s: &mut Session, f: &mut Fixture) -> Step {
    let member = f.member(s);
    let topics = s.pick(&[
        Value::Null,
        json!([{"Name": f.partitions[0].topic, "PartitionIndexes": [0, 1]}]),
    ]);
    let id = Some(member.id).filter(|it| !it.is_empty());
    let body = json!({
        "GroupId": f.group, "Topics": topics, "RequireStable": s.rng.bool(),
        "Groups": [{"GroupId": f.group, "MemberId": id, "MemberEpoch": member.epoch, "Topics": topics}],
    });
    s.fuzz("OffsetFetch", body).map(drop)
}

pub(super) fn describe_groups(s: &mut Session, f: &mut Fixture) -> Step {
    let body = json!({"Groups": [f.group], "IncludeAuthorizedOperations": s.rng.bool()});
    s.fuzz("DescribeGroups", body).map(drop)
}

pub(super) fn consumer_group_describe(s: &mut Session, f: &mut Fixture) -> Step {
    let body = json!({"GroupIds": [f.group], "IncludeAuthorizedOperations": s.rng.bool()});
    s.fuzz("ConsumerGroupDescribe", body).map(drop)
}

fn list_groups(s: &mut Session, _: &mut Fixture) -> Step {
    let body = json!({
        "StatesFilter": s.pick::<&[_]>(&[&[], &["Stable"], &["EMPTY", " reconciling "]]),
        "TypesFilter": s.pick::<&[_]>(&[&[], &["classic"], &["Consumer", "share"]]),
    });
    s.fuzz("ListGroups", body).map(drop)
}

fn offset_delete(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.partitions);
    let body = json!({"GroupId": f.group, "Topics": [{"Name": it.topic, "Partitions": [{"PartitionIndex": it.index}]}]});
    s.fuzz("OffsetDelete", body).map(drop)
}
