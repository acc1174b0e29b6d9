//! Discovery and cluster administration.

use serde_json::json;

use super::fixture::{Action, Fixture};
use crate::differential::session::{Session, Step};

pub(super) const ACTIONS: &[Action] = &[
    (1, |s, _| {
        s.fuzz(
            "ApiVersions",
            json!({"ClientSoftwareName": "a-b", "ClientSoftwareVersion": "1.0"}),
        )
        .map(drop)
    }),
    (1, |s, _| {
        s.fuzz("SaslHandshake", json!({"Mechanism": "PLAIN"}))
            .map(drop)
    }),
    (1, |s, _| {
        s.fuzz("SaslAuthenticate", json!({"AuthBytes": "a"}))
            .map(drop)
    }),
    (2, find_coordinator),
    (1, describe_cluster),
    (1, describe_log_dirs),
    (1, acls),
    (3, scram),
    (1, elect_leaders),
    (1, reassignments),
    (2, update_features),
];

/// The response never varies, so it is not one of the random actions.
pub(super) fn share_group_heartbeat(s: &mut Session) -> Step {
    let body = json!({"GroupId": s.name("g"), "MemberId": "member", "SubscribedTopicNames": [s.name("a")]});
    s.send("ShareGroupHeartbeat", body).map(drop)
}

fn find_coordinator(s: &mut Session, f: &mut Fixture) -> Step {
    let body = json!({"Key": f.group, "KeyType": s.rng.u8(..2), "CoordinatorKeys": [f.group, s.name("p")]});
    s.fuzz("FindCoordinator", body).map(drop)
}

fn describe_cluster(s: &mut Session, _: &mut Fixture) -> Step {
    let body = json!({"IncludeClusterAuthorizedOperations": s.rng.bool(), "EndpointType": 1, "IncludeFencedBrokers": false});
    s.fuzz("DescribeCluster", body).map(drop)
}

fn describe_log_dirs(s: &mut Session, _: &mut Fixture) -> Step {
    s.fuzz(
        "DescribeLogDirs",
        json!({"Topics": [{"Topic": s.name("a"), "Partitions": [1]}]}),
    )
    .map(drop)
}

fn acls(s: &mut Session, _: &mut Fixture) -> Step {
    let filter = json!({
        "ResourceTypeFilter": 2, "ResourceNameFilter": "a", "PatternTypeFilter": 3, "PrincipalFilter": "User:a", "HostFilter": "*",
        "Operation": 3, "PermissionType": 3,
    });
    let binding = json!({
        "ResourceType": 2, "ResourceName": "a", "ResourcePatternType": 3, "Principal": "User:a", "Host": "*",
        "Operation": 3, "PermissionType": 3,
    });
    s.fuzz("CreateAcls", json!({"Creations": [binding]}))?;
    s.fuzz("DeleteAcls", json!({"Filters": [filter]}))?;
    s.fuzz("DescribeAcls", filter).map(drop)
}

fn scram(s: &mut Session, _: &mut Fixture) -> Step {
    // Kafka's broker can lose an upsertion that comes with the deletion of its mechanism's last user.
    let mechanism = s.rng.u8(1..3);
    let users = ["u", "v", "w"].map(|it| s.name(it));
    let body = json!({
        "Deletions": [{"Name": s.pick(&users), "Mechanism": 3 - mechanism}],
        "Upsertions": [{
            "Name": s.pick(&users), "Mechanism": mechanism, "Iterations": s.pick(&[4096, 16384]), "Salt": "s", "SaltedPassword": "p",
        }],
    });
    s.fuzz("AlterUserScramCredentials", body)?;
    s.send(
        "DescribeClientQuotas",
        json!({"Components": [{"EntityType": "user", "Match": "alice"}]}),
    )?;
    s.fuzz(
        "DescribeUserScramCredentials",
        json!({"Users": users.map(|it| json!({"Name": it}))}),
    )
    .map(drop)
}

fn elect_leaders(s: &mut Session, _: &mut Fixture) -> Step {
    let body = json!({"ElectionType": s.rng.u8(..2), "TopicPartitions": [{"Topic": s.name("a"), "Partitions": [1]}]});
    s.fuzz("ElectLeaders", body).map(drop)
}

fn reassignments(s: &mut Session, _: &mut Fixture) -> Step {
    let topic =
        json!({"Name": s.name("a"), "Partitions": [{"PartitionIndex": 1, "Replicas": [1]}]});
    s.fuzz(
        "AlterPartitionReassignments",
        json!({"AllowReplicationFactorChange": true, "Topics": [topic]}),
    )?;
    s.fuzz(
        "ListPartitionReassignments",
        json!({"Topics": [{"Name": s.name("a"), "PartitionIndexes": [1]}]}),
    )
    .map(drop)
}

/// Never changes a level, which would affect later sequences on Kafka.
fn update_features(s: &mut Session, _: &mut Fixture) -> Step {
    let update = json!({
        "Feature": s.mostly("transaction.version", &["", "unknown.version", "group.version"]),
        "MaxVersionLevel": s.rng.i8(-1..4), "AllowDowngrade": false, "UpgradeType": s.rng.u8(..5),
    });
    let updates = vec![update; s.mostly(1, &[0, 2])];
    s.send(
        "UpdateFeatures",
        json!({"FeatureUpdates": updates, "ValidateOnly": true}),
    )
    .map(drop)
}
