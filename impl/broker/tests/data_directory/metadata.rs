//! The sample's ACLs, SCRAM credentials and dynamic configs, which exist from format 2.

use fencepost_broker::test_support::Client;
use fencepost_broker::test_support::requests::*;
use kafka_protocol::messages::DescribeUserScramCredentialsRequest;

/// One config for all brokers, for one broker, and for a group.
const CONFIGS: [(ConfigResource<'_>, &str, &str); 3] = [
    ((BROKER_CONFIG, ""), "message.max.bytes", "70000"),
    ((BROKER_CONFIG, "1"), "log.index.interval.bytes", "8000"),
    (
        (GROUP_CONFIG, "billing"),
        "consumer.session.timeout.ms",
        "50000",
    ),
];

pub(crate) const EXPECTED: &str = "
acl User:alice * orders [2, 3, 3, 3]
acl User:bob 127.0.0.2 bill [3, 4, 6, 2]
user alice mechanism 1, 4096 iterations
user bob mechanism 2, 8192 iterations
config message.max.bytes=70000
config log.index.interval.bytes=8000
config consumer.session.timeout.ms=50000";

pub(crate) fn write_before_checkpoint(broker: &mut impl Client) {
    const READ: i8 = 3;
    const TOPIC: i8 = 2;
    for principal in ["User:alice", "User:revoked"] {
        broker.succeed(3, &create_acls([acl(principal, READ, TOPIC, "orders")]));
    }
    create_user(broker, "alice", 1, 4096);
    for (resource, name, value) in CONFIGS {
        broker.succeed(2, &replace_configs(resource, &[(name, value)]));
    }
}

pub(crate) fn write_after_checkpoint(broker: &mut impl Client) {
    const DELETE: i8 = 6;
    const GROUP: i8 = 3;
    const PREFIXED: i8 = 4;
    const DENY: i8 = 2;
    let denial = acl("User:bob", DELETE, GROUP, "bill")
        .with_host(name("127.0.0.2"))
        .with_resource_pattern_type(PREFIXED)
        .with_permission_type(DENY);
    broker.succeed(3, &create_acls([denial]));
    create_user(broker, "bob", 2, 8192);
    let response = broker.succeed(3, &delete_acls(Some("User:revoked"), None));
    assert_eq!(response.filter_results[0].matching_acls.len(), 1);
}

fn create_user(broker: &mut impl Client, name: &str, mechanism: i8, iterations: i32) {
    let mut request = upsert_credential(name);
    request.upsertions[0].mechanism = mechanism;
    request.upsertions[0].iterations = iterations;
    broker.succeed(0, &request);
}

/// What an admin client sees, in the form of [`EXPECTED`].
pub(crate) fn describe(broker: &mut impl Client) -> Vec<String> {
    let mut lines = Vec::new();
    for resource in broker.call(3, &describe_all_acls()).resources {
        lines.extend(resource.acls.iter().map(|it| {
            let codes = [
                resource.resource_type,
                resource.pattern_type,
                it.operation,
                it.permission_type,
            ];
            format!(
                "acl {} {} {} {codes:?}",
                it.principal, it.host, resource.resource_name
            )
        }));
    }
    let all = DescribeUserScramCredentialsRequest::default().with_users(None);
    for user in broker.call(0, &all).results {
        let credentials = user.credential_infos.iter();
        lines.extend(credentials.map(|it| {
            format!(
                "user {} mechanism {}, {} iterations",
                user.user, it.mechanism, it.iterations
            )
        }));
    }
    for (resource, name, value) in CONFIGS {
        let configs = &broker.call(4, &describe_config(resource, name)).results[0].configs;
        if configs
            .iter()
            .any(|config| config.value.as_deref() == Some(value))
        {
            lines.push(format!("config {name}={value}"));
        }
    }
    lines
}
