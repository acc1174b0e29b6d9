//! The consumer group protocol of KIP-848.

use serde_json::{Value, json};

use super::fixture::{Action, Fixture, LONG_MS, Member};
use super::{offsets, transactions};
use crate::differential::session::{Session, Step};
use crate::differential::value::{int, items};

pub(super) const ACTIONS: &[Action] = &[
    (4, join),
    (10, heartbeat),
    (1, offsets::consumer_group_describe),
    (1, transactions::txn_offset_commit),
    (1, transactions::end_txn),
    (2, leave),
];

fn subscription(s: &mut Session) -> Value {
    s.pick::<&[_]>(&[&["a"], &["a", "b"], &["b", "missing"]])
        .iter()
        .map(|it| s.name(it))
        .collect()
}

fn join(s: &mut Session, f: &mut Fixture) -> Step {
    // These sort after any member ID that a broker generates.
    let (id, instance_id) = s.pick(&[
        ("~1", None),
        ("~2", None),
        ("~3", Some("static")),
        ("~4", Some("static")),
    ]);
    let member = Member {
        id: id.into(),
        instance_id: instance_id.map(Into::into),
        epoch: 0,
        assignment: json!([]),
    };
    let body = json!({
        "RebalanceTimeoutMs": s.mostly(LONG_MS, &[-1, i64::MAX]), "SubscribedTopicNames": subscription(s), "TopicPartitions": [],
        "ServerAssignor": s.pick(&[None, Some("range")]), "RackId": s.pick(&[None, Some("rack")]),
    });
    send(s, f, member, body)
}

fn heartbeat(s: &mut Session, f: &mut Fixture) -> Step {
    let member = f.member(s);
    let body = match s.rng.u8(..6) {
        0 => json!({}),
        1 => json!({"SubscribedTopicNames": subscription(s)}),
        _ => json!({"TopicPartitions": member.assignment}),
    };
    send(s, f, member, body)
}

fn leave(s: &mut Session, f: &mut Fixture) -> Step {
    let member = Member {
        epoch: s.pick(&[-1, -2]),
        ..f.member(s)
    };
    send(s, f, member, json!({}))
}

fn send(s: &mut Session, f: &mut Fixture, mut member: Member, mut body: Value) -> Step {
    body["GroupId"] = json!(f.group);
    body["MemberId"] = json!(member.id);
    body["MemberEpoch"] = json!(member.epoch);
    body["InstanceId"] = json!(member.instance_id);
    let response = s.fuzz("ConsumerGroupHeartbeat", body)?;
    if response["ErrorCode"] != 0 {
        return Ok(());
    }
    if response["MemberId"] != member.id {
        // Assignments follow the order of member IDs, so one that the broker may have generated must not stay.
        let body = json!({"GroupId": f.group, "MemberId": response["MemberId"], "MemberEpoch": -1});
        return s.send("ConsumerGroupHeartbeat", body).map(drop);
    }
    member.epoch = int(&response["MemberEpoch"]);
    if response["Assignment"].is_object() {
        let mut topics = items(&response["Assignment"]["TopicPartitions"]).to_vec();
        // Kafka's order changes from run to run, and the next request must not.
        topics.sort_by_key(|topic| {
            f.partitions
                .iter()
                .position(|it| it.topic_id == topic["TopicId"])
        });
        member.assignment = topics.into();
    }
    f.members.retain(|it| it.id != member.id);
    f.members.extend((member.epoch > 0).then_some(member));
    Ok(())
}
