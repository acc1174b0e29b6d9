//! Random ACLs: their administration, and the decisions that follow from them.

use serde_json::{Value, json};

use super::fixture::{Action, Fixture};
use crate::differential::session::{Session, Step};

pub(super) const ANY: i64 = 1;
pub(super) const ALL: i64 = 2;
pub(super) const TOPIC: i64 = 2;
pub(super) const GROUP: i64 = 3;
pub(super) const CLUSTER: i64 = 4;
pub(super) const TRANSACTIONAL_ID: i64 = 5;
pub(super) const LITERAL: i64 = 3;
pub(super) const PREFIXED: i64 = 4;
pub(super) const DENY: i64 = 2;
pub(super) const ALLOW: i64 = 3;

pub(super) const ACTIONS: &[Action] = &[
    (4, |s, _| {
        let body = json!({"Creations": [random_acl(s), random_acl(s)]});
        s.fuzz("CreateAcls", body).map(drop)
    }),
    (3, |s, _| {
        let body = random_filter(s);
        s.fuzz("DescribeAcls", body).map(drop)
    }),
    (1, |s, _| {
        let body = json!({"Filters": [random_filter(s), random_filter(s)]});
        s.fuzz("DeleteAcls", body).map(drop)
    }),
    (3, decisions),
];

const NAMES: [&str; 6] = ["", "a", "ab", "abc", "b", "*"];
const PRINCIPALS: [&str; 6] = [
    "User:alice",
    "User:alice",
    "User:*",
    "User:*",
    "User:Alice",
    "Group:*",
];
const HOSTS: [&str; 9] = [
    "*",
    "*",
    "127.0.0.1",
    "127.0.0.2",
    "127.0.0.0/31",
    "127.0.0.2/31",
    "0.0.0.0/0",
    "::/0",
    "localhost",
];

/// An ACL for the unprivileged user, on the cluster or on every name with this prefix.
pub(super) fn acl(permission: i64, operation: i64, resource: i64, prefix: &str) -> Value {
    let (name, pattern) = if resource == CLUSTER {
        ("kafka-cluster", LITERAL)
    } else {
        (prefix, PREFIXED)
    };
    json!({
        "ResourceType": resource, "ResourceName": name, "ResourcePatternType": pattern, "Principal": "User:alice", "Host": "*",
        "Operation": operation, "PermissionType": permission,
    })
}

pub(super) fn filter(principal: Option<&str>) -> Value {
    json!({
        "ResourceTypeFilter": ANY, "ResourceNameFilter": null, "PatternTypeFilter": ANY, "PrincipalFilter": principal, "HostFilter": null,
        "Operation": ANY, "PermissionType": ANY,
    })
}

/// Kafka's ACLs outlive a sequence.
pub(super) fn clear(s: &mut Session) {
    s.reset_kafka("DeleteAcls", json!({"Filters": [filter(None)]}));
}

fn name(s: &mut Session) -> String {
    match s.pick(&NAMES) {
        "*" => "*".to_owned(),
        suffix => s.name(suffix),
    }
}

fn random_acl(s: &mut Session) -> Value {
    let operation = s.rng.i64(ALL..16);
    let mut acl = acl(
        s.pick(&[ALLOW, ALLOW, DENY]),
        s.pick(&[operation, operation, 4]),
        s.pick(&[TOPIC, TOPIC, GROUP, CLUSTER]),
        &name(s),
    );
    acl["ResourcePatternType"] = s.pick(&[LITERAL, PREFIXED]).into();
    acl["Principal"] = s.pick(&PRINCIPALS).into();
    let host = s.pick(&HOSTS);
    acl["Host"] = s
        .mostly(host, &[host, host, "127.0.0.1/33", "::/129", "a/8"])
        .into();
    acl
}

fn random_filter(s: &mut Session) -> Value {
    json!({
        "ResourceTypeFilter": s.pick(&[ANY, TOPIC, GROUP]), "ResourceNameFilter": s.rng.bool().then(|| name(s)),
        "PatternTypeFilter": s.rng.i64(ANY..=PREFIXED), "PrincipalFilter": s.rng.bool().then(|| s.pick(&PRINCIPALS)),
        "HostFilter": s.pick(&[None, None, Some("*")]), "Operation": s.pick(&[ANY, ANY, ANY, ALL, 4]),
        "PermissionType": s.pick(&[ANY, ANY, ALLOW, DENY]),
    })
}

fn decisions(s: &mut Session, _: &mut Fixture) -> Step {
    let names = NAMES.map(|it| s.name(it));
    let metadata = json!({
        "Topics": names.each_ref().map(|it| json!({"Name": it})), "AllowAutoTopicCreation": false,
        "IncludeClusterAuthorizedOperations": true, "IncludeTopicAuthorizedOperations": true,
    });
    s.send_as_user("Metadata", 10, metadata)?;
    s.send_as_user(
        "DescribeGroups",
        5,
        json!({"Groups": names, "IncludeAuthorizedOperations": true}),
    )?;
    s.send_as_user("InitProducerId", 4, json!({"TransactionalId": null}))
        .map(drop)
}
