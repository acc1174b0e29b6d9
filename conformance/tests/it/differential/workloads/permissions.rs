//! The matrix of every API and every permission. It knows nothing of which API needs which: Kafka decides.

use serde_json::{Value, json};

use super::acls::{self, ALL, ALLOW, CLUSTER, DENY, GROUP, TOPIC, TRANSACTIONAL_ID, acl};
use super::fixture::{EPOCH_MS, Fixture, LONG_MS, Producer};
use super::log::fetch_topic;
use crate::differential::session::{Session, Step};

/// The operations of each resource type, from Read (3) to TwoPhaseCommit (15).
const OPERATIONS: [(i64, &[i64]); 4] = [
    (TOPIC, &[ALL, 3, 4, 5, 6, 7, 8, 10, 11]),
    (GROUP, &[ALL, 3, 6, 8, 10, 11]),
    (CLUSTER, &[ALL, 5, 6, 7, 8, 9, 10, 11, 12]),
    (TRANSACTIONAL_ID, &[ALL, 4, 8, 15]),
];
/// The rows that use every version of each API. The others use the oldest and the newest.
const FULL_ROWS: u64 = 2;
pub(super) const ROWS: u64 = FULL_ROWS + 2 * 28;

type Requests = Vec<(&'static str, Value)>;

/// No permission; some resources denied; each permission as the only one and as the only missing one; then random subsets.
fn row(s: &mut Session, number: u64) -> Vec<Value> {
    let prefix = s.name("");
    let but = |denied: &[Value]| {
        [
            &OPERATIONS.map(|(resource, _)| acl(ALLOW, ALL, resource, &prefix))[..],
            denied,
        ]
        .concat()
    };
    let each = |permission| {
        let prefix = &prefix;
        OPERATIONS.iter().flat_map(move |(resource, all)| {
            all.iter()
                .map(move |it| acl(permission, *it, *resource, prefix))
        })
    };
    let some = [
        (TOPIC, "b"),
        (GROUP, "h"),
        (TRANSACTIONAL_ID, "q"),
        (CLUSTER, ""),
    ];
    let mut rows = vec![
        Vec::new(),
        but(&some.map(|(resource, name)| acl(DENY, ALL, resource, &s.name(name)))),
    ];
    rows.extend(each(ALLOW).map(|it| vec![it]));
    rows.extend(each(DENY).map(|it| but(&[it])));
    assert_eq!(rows.len() as u64, ROWS);
    rows.into_iter()
        .nth(number as usize)
        .unwrap_or_else(|| each(ALLOW).filter(|_| s.rng.u8(..3) == 0).collect())
}

pub(super) fn run(s: &mut Session, number: u64) -> Step {
    acls::clear(s);
    let f = Fixture::new(s)?;
    let requests = [
        log(s, &f),
        groups(s, &f),
        transactions(s, &f),
        administration(s, &f),
    ]
    .concat();
    let as_administrator = |s: &mut Session, apis: &[(&'static str, i16)]| {
        apis.iter().try_for_each(|(api, version)| {
            let (_, body) = requests.iter().find(|it| it.0 == *api).expect("a request");
            s.send_version(api, *version, body.clone()).map(drop)
        })
    };
    as_administrator(
        s,
        &[
            ("OffsetCommit", 8),
            ("ConsumerGroupHeartbeat", 1),
            ("AddPartitionsToTxn", 3),
        ],
    )?;
    let creations = row(s, number);
    s.send("CreateAcls", json!({"Creations": creations}))?;

    for api in s.advertised.keys() {
        assert!(
            // The `voters` workload has DescribeQuorum.
            requests.iter().any(|it| it.0 == api)
                || api.starts_with("Sasl")
                || api == "DescribeQuorum",
            "{api} is not in the authorization matrix"
        );
    }
    for (api, body) in &requests {
        let mut versions: Vec<_> = s.advertised[*api]
            .clone()
            .filter(|it| *api != "Produce" || *it >= 3)
            .collect();
        if (FULL_ROWS..ROWS).contains(&number) && versions.len() > 2 {
            versions.drain(1..versions.len() - 1);
        }
        for version in versions.into_iter().rev() {
            s.send_as_user(api, version, body.clone())?;
        }
    }
    // A denied request must have changed nothing.
    let state = [
        ("Metadata", 12),
        ("ListOffsets", 8),
        ("ListGroups", 5),
        ("OffsetFetch", 8),
        ("DescribeTransactions", 0),
        ("DescribeConfigs", 4),
        ("DescribeAcls", 3),
    ];
    as_administrator(s, &state)
}

/// An entry for each of two existing topics and a missing one.
fn topics(s: &Session, key: &str, fields: Value) -> Value {
    let entries = ["a", "b", "missing"].map(|it| with(&fields, json!({key: s.name(it)})));
    json!(entries)
}

fn with(base: &Value, more: Value) -> Value {
    [base, &more]
        .into_iter()
        .filter_map(Value::as_object)
        .flatten()
        .map(|(key, value)| (key, value.clone()))
        .collect()
}

fn log(s: &mut Session, f: &Fixture) -> Requests {
    let (a, b) = (&f.partitions[0], &f.partitions[2]);
    let batch = Producer::anonymous().batch(s, a, *EPOCH_MS);
    let data =
        [a, b].map(|it| Producer::anonymous().produce_request(it, &batch)["TopicData"][0].clone());
    let mut absent = a.clone();
    absent.index = 9;
    let operations = json!({"IncludeClusterAuthorizedOperations": true, "IncludeTopicAuthorizedOperations": true, "AllowAutoTopicCreation": false});
    vec![
        ("Metadata", with(&operations, json!({"Topics": null}))),
        (
            "Metadata",
            with(
                &operations,
                json!({"Topics": [{"Name": a.topic}, {"Name": b.topic}, {"Name": s.name("?")}]}),
            ),
        ),
        (
            "Metadata",
            with(
                &operations,
                json!({"Topics": [{"Name": null, "TopicId": b.topic_id}]}),
            ),
        ),
        (
            "Metadata",
            json!({"Topics": [{"Name": s.name("automatic")}]}),
        ),
        (
            "Produce",
            json!({"Acks": -1, "TimeoutMs": LONG_MS, "TopicData": data}),
        ),
        (
            "Fetch",
            json!({"Topics": ([a, b].map(|it| fetch_topic(it, 0, 1 << 20)))}),
        ),
        ("Fetch", json!({"Topics": [fetch_topic(&absent, 0, 1)]})),
        (
            "Fetch",
            json!({"ReplicaId": 7, "Topics": [fetch_topic(&absent, 0, 1)]}),
        ),
        (
            "ListOffsets",
            json!({"ReplicaId": -1, "Topics": topics(s, "Name", json!({"Partitions": [{"Timestamp": -1}]}))}),
        ),
        (
            "OffsetForLeaderEpoch",
            json!({"Topics": topics(s, "Topic", json!({"Partitions": [{}]}))}),
        ),
        (
            "DescribeProducers",
            json!({"Topics": topics(s, "Name", json!({"PartitionIndexes": [0]}))}),
        ),
        (
            "DeleteRecords",
            json!({"Topics": topics(s, "Name", json!({"Partitions": [{"Offset": -1}]})), "TimeoutMs": LONG_MS}),
        ),
    ]
}

fn groups(s: &Session, f: &Fixture) -> Requests {
    let all = [f.group.clone(), s.name("h"), s.name("consumers")];
    let member = json!({"GroupId": f.group, "MemberId": "unknown"});
    let offset_fetch = |topics: Value| {
        let groups = all
            .each_ref()
            .map(|it| json!({"GroupId": it, "Topics": topics}));
        ("OffsetFetch", with(&groups[0], json!({"Groups": groups})))
    };
    let partitions = topics(s, "Name", json!({"Partitions": [{}]}));
    vec![
        (
            "FindCoordinator",
            json!({"Key": f.group, "CoordinatorKeys": all}),
        ),
        (
            "JoinGroup",
            with(
                &member,
                json!({"SessionTimeoutMs": LONG_MS, "ProtocolType": "consumer", "Protocols": [{"Name": "range"}]}),
            ),
        ),
        (
            "SyncGroup",
            with(
                &member,
                json!({"ProtocolType": "consumer", "ProtocolName": "range"}),
            ),
        ),
        ("Heartbeat", member.clone()),
        (
            "LeaveGroup",
            with(&member, json!({"Members": [{"MemberId": "unknown"}]})),
        ),
        (
            "ConsumerGroupHeartbeat",
            json!({
                "GroupId": all[2], "MemberId": "member", "RebalanceTimeoutMs": LONG_MS, "TopicPartitions": [],
                "SubscribedTopicNames": [s.name("a"), s.name("b")],
            }),
        ),
        (
            "ShareGroupHeartbeat",
            json!({"GroupId": all[2], "MemberId": "member"}),
        ),
        (
            "ConsumerGroupDescribe",
            json!({"GroupIds": all, "IncludeAuthorizedOperations": true}),
        ),
        (
            "DescribeGroups",
            json!({"Groups": all, "IncludeAuthorizedOperations": true}),
        ),
        (
            "OffsetCommit",
            json!({"GroupId": f.group, "Topics": partitions}),
        ),
        (
            "OffsetCommit",
            json!({"GroupId": s.name("new"), "Topics": partitions}),
        ),
        offset_fetch(Value::Null),
        offset_fetch(topics(s, "Name", json!({"PartitionIndexes": [0]}))),
        ("ListGroups", json!({})),
        (
            "OffsetDelete",
            json!({"GroupId": f.group, "Topics": partitions}),
        ),
        (
            "DeleteGroups",
            json!({"GroupsNames": [s.name("new"), all[1], all[2]]}),
        ),
    ]
}

fn transactions(s: &mut Session, f: &Fixture) -> Requests {
    let (p, a, all) = (
        &f.transactional[0],
        &f.partitions[0],
        [s.name("p"), s.name("q"), s.name("r")],
    );
    let producer = json!({"TransactionalId": all[0], "ProducerId": p.id, "ProducerEpoch": p.epoch});
    let partitions = ["a", "b"].map(|it| json!({"Name": s.name(it), "Partitions": [0]}));
    let produce = p.produce_request(a, &p.batch(s, a, *EPOCH_MS));
    let mut offsets = topics(s, "Name", json!({"Partitions": [{"CommittedOffset": 7}]}));
    offsets[0]["TopicId"] = a.topic_id.clone();
    offsets[1]["TopicId"] = f.partitions[2].topic_id.clone();
    let marker = json!({"ProducerId": f.idempotent.id, "Topics": topics(s, "Name", json!({"PartitionIndexes": [0]}))});
    vec![
        (
            "FindCoordinator",
            json!({"KeyType": 1, "Key": all[0], "CoordinatorKeys": all}),
        ),
        ("InitProducerId", json!({"TransactionalId": null})),
        (
            "InitProducerId",
            json!({"TransactionalId": s.name("2pc"), "TransactionTimeoutMs": LONG_MS, "Enable2Pc": true}),
        ),
        (
            "AddPartitionsToTxn",
            json!({
                "V3AndBelowTransactionalId": all[0], "V3AndBelowProducerId": p.id, "V3AndBelowProducerEpoch": p.epoch,
                "V3AndBelowTopics": partitions, "Transactions": [with(&producer, json!({"Topics": partitions}))],
            }),
        ),
        ("Produce", with(&produce, json!({"TransactionalId": null}))),
        ("Produce", produce),
        (
            "AddOffsetsToTxn",
            with(&producer, json!({"GroupId": f.group})),
        ),
        (
            "TxnOffsetCommit",
            with(&producer, json!({"GroupId": f.group, "Topics": offsets})),
        ),
        ("DescribeTransactions", json!({"TransactionalIds": all})),
        ("ListTransactions", json!({})),
        ("EndTxn", with(&producer, json!({"Committed": true}))),
        ("WriteTxnMarkers", json!({"Markers": [marker]})),
    ]
}

fn administration(s: &Session, f: &Fixture) -> Requests {
    let configs = [
        (2, s.name("a"), "retention.ms"),
        (2, s.name("b"), "retention.ms"),
        (2, s.name("missing"), "retention.ms"),
        (32, f.group.clone(), "consumer.session.timeout.ms"),
        (4, "1".to_owned(), "message.max.bytes"),
    ];
    let resources = |more: fn(&str) -> Value| {
        configs.each_ref().map(|(kind, name, key)| {
            with(
                &json!({"ResourceType": kind, "ResourceName": name}),
                more(key),
            )
        })
    };
    let alter = json!({"Resources": resources(|key| json!({"Configs": [{"Name": key, "Value": "50000"}]})), "ValidateOnly": true});
    let new = ["a", "b2", "new"]
        .map(|it| json!({"Name": s.name(it), "NumPartitions": 1, "ReplicationFactor": 1}));
    let feature = json!({"Feature": "transaction.version", "MaxVersionLevel": 2});
    let partition = json!([{"Topic": s.name("a"), "Partitions": [1]}]);
    vec![
        (
            "ApiVersions",
            json!({"ClientSoftwareName": "a", "ClientSoftwareVersion": "1"}),
        ),
        (
            "DescribeCluster",
            json!({"IncludeClusterAuthorizedOperations": true}),
        ),
        ("DescribeLogDirs", json!({"Topics": partition})),
        (
            "AlterReplicaLogDirs",
            json!({"Dirs": [{"Path": "/missing", "Topics": [{"Name": s.name("a"), "Partitions": [1]}]}]}),
        ),
        ("ListConfigResources", json!({"ResourceTypes": [2]})),
        (
            "DescribeTopicPartitions",
            json!({"Topics": topics(s, "Name", json!({}))}),
        ),
        ("DescribeTopicPartitions", json!({"Topics": []})),
        ("ElectLeaders", json!({"TopicPartitions": partition})),
        ("ElectLeaders", json!({"TopicPartitions": null})),
        (
            "AlterPartitionReassignments",
            json!({"Topics": [{"Name": s.name("a"), "Partitions": [{"Replicas": [1]}]}]}),
        ),
        (
            "ListPartitionReassignments",
            json!({"Topics": [{"Name": s.name("a"), "PartitionIndexes": [1]}]}),
        ),
        (
            "UpdateFeatures",
            json!({"FeatureUpdates": [feature], "ValidateOnly": true}),
        ),
        (
            "CreateAcls",
            json!({"Creations": [with(&acl(ALLOW, ALL, TOPIC, "a"), json!({"Principal": "User:bob"}))]}),
        ),
        ("DescribeAcls", acls::filter(None)),
        (
            "DeleteAcls",
            json!({"Filters": [acls::filter(Some("User:bob"))]}),
        ),
        (
            "AlterUserScramCredentials",
            json!({"Upsertions": [{"Name": s.name("u"), "Mechanism": 1, "Iterations": 4096, "Salt": "s", "SaltedPassword": "p"}]}),
        ),
        (
            "DescribeUserScramCredentials",
            json!({"Users": [{"Name": s.name("u")}]}),
        ),
        (
            "DescribeConfigs",
            json!({"Resources": resources(|key| json!({"ConfigurationKeys": [key]}))}),
        ),
        (
            "DescribeClientQuotas",
            json!({"Components": [{"EntityType": "user", "Match": "alice"}]}),
        ),
        ("AlterConfigs", alter.clone()),
        ("IncrementalAlterConfigs", alter),
        ("CreateTopics", json!({"Topics": new})),
        (
            "CreatePartitions",
            json!({"Topics": topics(s, "Name", json!({"Count": 3, "Assignments": null})), "TimeoutMs": LONG_MS, "ValidateOnly": true}),
        ),
        (
            "DeleteTopics",
            json!({
                "Topics": [{"TopicId": f.partitions[2].topic_id}, {"Name": s.name("missing")}],
                "TopicNames": [s.name("b"), s.name("new")], "TimeoutMs": LONG_MS,
            }),
        ),
    ]
}
