//! The classic group protocol. Between actions the group has at most one member, so that no request blocks.

use serde_json::{Value, json};

use super::fixture::{Action, Fixture, LONG_MS, Member};
use super::{offsets, transactions};
use crate::differential::client::request;
use crate::differential::session::{Session, Step};
use crate::differential::value::{find, int};

const MEMBER_ID_REQUIRED: i64 = 79;

pub(super) const ACTIONS: &[Action] = &[
    (4, join_group),
    (4, sync_group),
    (3, heartbeat),
    (1, rebalance),
    (1, transactions::txn_offset_commit),
    (1, transactions::end_txn),
    (2, leave_group),
];

fn join_request(f: &Fixture, member: &Member) -> Value {
    let topic = &f.partitions[0].topic;
    // Version 0 of the consumer protocol's subscription: one topic, empty user data.
    let subscription = format!(
        "\0\0\0\0\0\x01\0{}{topic}\0\0\0\0",
        char::from(topic.len() as u8)
    );
    json!({
        "GroupId": f.group, "MemberId": member.id, "GroupInstanceId": member.instance_id, "Reason": "test",
        "SessionTimeoutMs": LONG_MS, "RebalanceTimeoutMs": LONG_MS,
        "ProtocolType": "consumer", "Protocols": [{"Name": "range", "Metadata": subscription}],
    })
}

fn member_request(f: &Fixture, member: &Member) -> Value {
    json!({"GroupId": f.group, "GenerationId": member.epoch, "MemberId": member.id, "GroupInstanceId": member.instance_id})
}

fn sync_request(f: &Fixture, member: &Member) -> Value {
    let mut body = member_request(f, member);
    body["ProtocolType"] = json!("consumer");
    body["ProtocolName"] = json!("range");
    let members = f.members.iter().enumerate();
    body["Assignments"] = members
        .map(|(index, it)| json!({"MemberId": it.id, "Assignment": index.to_string()}))
        .collect();
    body
}

fn adopt(member: &mut Member, response: &Value) {
    member.id = response["MemberId"].as_str().unwrap_or_default().into();
    member.epoch = int(&response["GenerationId"]);
}

/// Boundary values are listed here, because an arbitrary one could add a second member and block.
fn join_group(s: &mut Session, f: &mut Fixture) -> Step {
    let version = s.version("JoinGroup");
    let instance_id = (version >= 5 && s.rng.bool()).then(|| "instance".into());
    let mut member = f.members.first().cloned().unwrap_or(Member {
        instance_id,
        ..Member::default()
    });
    if version >= 5 && member.instance_id.is_some() && s.rng.bool() {
        // KIP-345: a static member restarts.
        member.id.clear();
    }
    let mut body = join_request(f, &member);
    let (field, value) = s.mostly(
        ("Reason", Value::Null),
        &[
            ("GroupId", json!("")),
            ("MemberId", json!("unknown")),
            ("ProtocolType", json!("")),
            ("ProtocolType", json!("connect")),
            ("Protocols", json!([])),
            ("Protocols", json!([{"Name": "sticky"}, {"Name": "range"}])),
            ("SessionTimeoutMs", json!(-1)),
            ("SessionTimeoutMs", json!(5_999)),
            ("SessionTimeoutMs", json!(1_800_000)),
            ("SessionTimeoutMs", json!(1_800_001)),
        ],
    );
    // Kafka would keep a group whose first member it rejects.
    if !(f.members.is_empty() && (field == "ProtocolType" && value == "" || value == json!([]))) {
        body[field] = value;
    }
    let mut response = s.send_version("JoinGroup", version, body.clone())?;
    if response["ErrorCode"] == MEMBER_ID_REQUIRED {
        body["MemberId"] = response["MemberId"].clone();
        response = s.send_version("JoinGroup", version, body)?;
    }
    if response["ErrorCode"] == 0 {
        adopt(&mut member, &response);
        f.members = vec![member];
    }
    Ok(())
}

fn sync_group(s: &mut Session, f: &mut Fixture) -> Step {
    let body = sync_request(f, &f.member(s));
    s.fuzz("SyncGroup", body).map(drop)
}

fn heartbeat(s: &mut Session, f: &mut Fixture) -> Step {
    let body = member_request(f, &f.member(s));
    s.fuzz("Heartbeat", body).map(drop)
}

fn leave_group(s: &mut Session, f: &mut Fixture) -> Step {
    let it = f.member(s);
    let members = json!([{"MemberId": it.id, "GroupInstanceId": it.instance_id, "Reason": "test"}]);
    s.fuzz(
        "LeaveGroup",
        json!({"GroupId": f.group, "MemberId": it.id, "Members": members}),
    )?;
    let left = find(
        &s.send_version("DescribeGroups", 5, json!({"Groups": [f.group]}))?,
        "MemberId",
    );
    f.members.retain(|it| left.contains(&json!(it.id)));
    Ok(())
}

/// A second member joins and leaves, with other requests in each phase of the rebalance.
fn rebalance(s: &mut Session, f: &mut Fixture) -> Step {
    let probe = |s: &mut Session, f: &mut Fixture| {
        heartbeat(s, f)?;
        offsets::offset_commit(s, f)?;
        offsets::describe_groups(s, f)
    };
    if f.members.is_empty() {
        return Ok(());
    }
    let (version, mut second) = (s.version("JoinGroup").max(4), Member::default());
    let response = s.send_version("JoinGroup", version, join_request(f, &second))?;
    if response["ErrorCode"] != MEMBER_ID_REQUIRED {
        return Ok(());
    }
    adopt(&mut second, &response);
    let joining = s.begin("JoinGroup", version, join_request(f, &second));
    let describe = request("DescribeGroups", 5, json!({"Groups": [f.group]}));
    s.wait_for("the second member", &describe, |it| {
        find(it, "MemberId").len() == 2
    })?;
    probe(s, f)?;

    let response = s.send("JoinGroup", join_request(f, &f.members[0]))?;
    adopt(&mut f.members[0], &response);
    adopt(&mut second, &s.complete(joining)?);
    f.members.push(second.clone());
    probe(s, f)?;

    let version = s.version("SyncGroup");
    let syncing = s.begin("SyncGroup", version, sync_request(f, &second));
    s.send("SyncGroup", sync_request(f, &f.members[0]))?;
    s.complete(syncing)?;
    probe(s, f)?;

    f.members.pop();
    let body =
        json!({"GroupId": f.group, "MemberId": second.id, "Members": [{"MemberId": second.id}]});
    s.send("LeaveGroup", body).map(drop)
}
