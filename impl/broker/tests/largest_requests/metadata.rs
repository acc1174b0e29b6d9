//! The largest metadata changes. Generated requests are hardly ever valid for these APIs.

use itertools::Itertools;
use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterUserScramCredentialsRequest, ApiKey, DeleteAclsRequest,
    DescribeAclsRequest, DescribeUserScramCredentialsRequest, ListConfigResourcesRequest,
    MetadataRequest,
};

use crate::fixture::{Fixture, LITERAL, TOPIC};
use crate::protocol::limits::max_resources;
use crate::protocol::producer::topic_name;

const ANY: i8 = 1;
const GROUP: i8 = 32;
const INVALID_REQUEST: i16 = 42;

pub(crate) fn change_acls_users_and_configs() {
    let mut node = Fixture::new(1, false);
    let names = (0..max_resources(ApiKey::CreateAcls))
        .map(|it| format!("{it:x>500}"))
        .collect_vec();
    change_acls(&mut node, &names);
    create_users(&mut node, &names);
    configure_groups(&mut node, &names);
}

fn filter(principal: Option<&'static str>, name: Option<&str>) -> DeleteAclsFilter {
    DeleteAclsFilter::default()
        .with_principal_filter(principal.map(Into::into))
        .with_resource_name_filter(name.map(|it| it.to_owned().into()))
        .with_host_filter(None)
        .with_resource_type_filter(TOPIC)
        .with_operation(ANY)
        .with_permission_type(ANY)
}

fn change_acls(node: &mut Fixture, names: &[String]) {
    const DELETED: usize = 10_000;
    node.grant(names.iter().map(|it| (it.clone(), LITERAL)));
    let exact = names[..DELETED]
        .iter()
        .map(|it| filter(Some("User:alice"), Some(it)));
    for (filters, code) in [
        (vec![filter(None, None); names.len()], INVALID_REQUEST),
        (
            vec![filter(None, Some("absent")); names.len()],
            INVALID_REQUEST,
        ),
        (exact.collect(), 0),
    ] {
        let request = DeleteAclsRequest::default().with_filters(filters);
        let results = node.call(3, &request).filter_results;
        assert!(results.iter().all(|it| it.error_code == code));
    }
    let all = DescribeAclsRequest::default()
        .with_resource_type_filter(ANY)
        .with_resource_name_filter(None)
        .with_pattern_type_filter(ANY)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY);
    assert_eq!(node.call(3, &all).resources.len(), names.len() - DELETED);
}

fn create_users(node: &mut Fixture, names: &[String]) {
    let users = names.iter().map(|name| {
        ScramCredentialUpsertion::default()
            .with_name(name.clone().into())
            .with_mechanism(1)
            .with_iterations(4096)
            .with_salted_password("p".into())
    });
    node.call(
        0,
        &AlterUserScramCredentialsRequest::default().with_upsertions(users.collect()),
    );
    let all = DescribeUserScramCredentialsRequest::default().with_users(None);
    assert_eq!(node.call(0, &all).results.len(), names.len());
}

fn configure_groups(node: &mut Fixture, names: &[String]) {
    let timeout = AlterableConfig::default()
        .with_name("consumer.session.timeout.ms".into())
        .with_value(Some("50000".into()));
    let groups = names.iter().map(|name| {
        AlterConfigsResource::default()
            .with_resource_type(GROUP)
            .with_resource_name(name.clone().into())
            .with_configs(vec![timeout.clone()])
    });
    node.call(
        2,
        &AlterConfigsRequest::default().with_resources(groups.collect()),
    );
    let all = ListConfigResourcesRequest::default().with_resource_types(vec![GROUP]);
    assert_eq!(node.call(1, &all).config_resources.len(), names.len());
}

/// So many that a cost per topic which grows with the number of topics exceeds the CPU limit.
pub(crate) fn create_topics_automatically() {
    const TOPICS: usize = 50_000;
    let mut node = Fixture::new(1, false);
    for names in &(0..TOPICS).chunks(10_000) {
        let topics = names
            .map(|it| MetadataRequestTopic::default().with_name(Some(topic_name(&it.to_string()))));
        node.call(
            9,
            &MetadataRequest::default().with_topics(Some(topics.collect())),
        );
    }
    let topics = node
        .call(9, &MetadataRequest::default().with_topics(None))
        .topics;
    let of_users = topics.iter().filter(|it| !it.is_internal);
    assert_eq!(
        of_users.map(|it| it.partitions.len()).sum::<usize>(),
        TOPICS + 1
    );
}
