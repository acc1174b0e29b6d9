//! The sample's ACLs, SCRAM credentials and dynamic configs, which exist from format 2.

use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteAclsRequest,
    DescribeAclsRequest, DescribeConfigsRequest, DescribeUserScramCredentialsRequest,
};

use super::client::Client;

const ANY: i8 = 1;
/// The resource type, pattern type, operation and permission.
const ALLOW_TOPIC_READ: [i8; 4] = [2, 3, 3, 3];
const DENY_GROUP_PREFIX_DELETE: [i8; 4] = [3, 4, 6, 2];
/// The resource type and name, and one config: for all brokers, for one broker, and for a group.
const CONFIGS: [(i8, &str, &str, &str); 3] = [
    (4, "", "message.max.bytes", "70000"),
    (4, "1", "log.index.interval.bytes", "8000"),
    (32, "billing", "consumer.session.timeout.ms", "50000"),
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
    create_acl(broker, ["User:alice", "*", "orders"], ALLOW_TOPIC_READ);
    create_acl(broker, ["User:revoked", "*", "orders"], ALLOW_TOPIC_READ);
    create_user(broker, "alice", 1, 4096);
    for (kind, resource, name, value) in CONFIGS {
        let config = AlterableConfig::default()
            .with_name(name.into())
            .with_value(Some(value.into()));
        let resource = AlterConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(resource.into())
            .with_configs(vec![config]);
        let request = AlterConfigsRequest::default().with_resources(vec![resource]);
        assert_eq!(broker.call(2, &request).responses[0].error_code, 0);
    }
}

pub(crate) fn write_after_checkpoint(broker: &mut impl Client) {
    create_acl(
        broker,
        ["User:bob", "127.0.0.2", "bill"],
        DENY_GROUP_PREFIX_DELETE,
    );
    create_user(broker, "bob", 2, 8192);
    let filter = DeleteAclsFilter::default()
        .with_principal_filter(Some("User:revoked".into()))
        .with_resource_name_filter(None)
        .with_host_filter(None)
        .with_resource_type_filter(ANY)
        .with_operation(ANY)
        .with_permission_type(ANY);
    let response = broker.call(3, &DeleteAclsRequest::default().with_filters(vec![filter]));
    assert_eq!(response.filter_results[0].matching_acls.len(), 1);
}

fn create_acl(
    broker: &mut impl Client,
    [principal, host, name]: [&'static str; 3],
    [resource, pattern, operation, permission]: [i8; 4],
) {
    let acl = AclCreation::default()
        .with_principal(principal.into())
        .with_host(host.into())
        .with_resource_name(name.into())
        .with_resource_type(resource)
        .with_resource_pattern_type(pattern)
        .with_operation(operation)
        .with_permission_type(permission);
    let request = CreateAclsRequest::default().with_creations(vec![acl]);
    assert_eq!(broker.call(3, &request).results[0].error_code, 0);
}

fn create_user(broker: &mut impl Client, name: &'static str, mechanism: i8, iterations: i32) {
    let user = ScramCredentialUpsertion::default()
        .with_name(name.into())
        .with_mechanism(mechanism)
        .with_iterations(iterations)
        .with_salt("salt".into())
        .with_salted_password("sample".into());
    let request = AlterUserScramCredentialsRequest::default().with_upsertions(vec![user]);
    assert_eq!(broker.call(0, &request).results[0].error_code, 0);
}

/// What an admin client sees, in the form of [`EXPECTED`].
pub(crate) fn describe(broker: &mut impl Client) -> Vec<String> {
    let mut lines = Vec::new();
    let all = DescribeAclsRequest::default()
        .with_principal_filter(None)
        .with_resource_name_filter(None)
        .with_host_filter(None)
        .with_resource_type_filter(ANY)
        .with_pattern_type_filter(ANY)
        .with_operation(ANY)
        .with_permission_type(ANY);
    for resource in broker.call(3, &all).resources {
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
    for (kind, resource, name, value) in CONFIGS {
        let resource = DescribeConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(resource.into())
            .with_configuration_keys(Some(vec![name.into()]));
        let response = broker.call(
            4,
            &DescribeConfigsRequest::default().with_resources(vec![resource]),
        );
        if response.results[0]
            .configs
            .iter()
            .any(|it| it.value.as_deref() == Some(value))
        {
            lines.push(format!("config {name}={value}"));
        }
    }
    lines
}
