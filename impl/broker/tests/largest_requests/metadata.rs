//! The largest metadata changes. Generated requests are hardly ever valid for these APIs.

use itertools::Itertools;
use kafka_protocol::ResponseError::InvalidRequest;
use kafka_protocol::messages::*;

use crate::fixture::{LITERAL, grant, populated};
use crate::test_support::requests::*;
use crate::test_support::{Client, Fixture};
use fencepost_codec::limits::max_resources;

pub(crate) fn change_acls_users_and_configs() {
    let mut node = populated(1, false);
    let names = (0..max_resources(ApiKey::CreateAcls))
        .map(|number| format!("{number:x>500}"))
        .collect_vec();
    change_acls(&mut node, &names);
    create_users(&mut node, &names);
    configure_groups(&mut node, &names);
}

fn change_acls(node: &mut Fixture, names: &[String]) {
    const DELETED: usize = 10_000;
    const TOPIC: i8 = 2;
    let filter = |principal, name| {
        let filter = delete_acls(principal, name).filters.remove(0);
        filter.with_resource_type_filter(TOPIC)
    };
    grant(node, names.iter().map(|name| (name.clone(), LITERAL)));
    let exact = names[..DELETED]
        .iter()
        .map(|name| filter(Some("User:alice"), Some(name)));
    let rejected = InvalidRequest.code();
    for (filters, code) in [
        (vec![filter(None, None); names.len()], rejected),
        (vec![filter(None, Some("absent")); names.len()], rejected),
        (exact.collect(), 0),
    ] {
        let request = DeleteAclsRequest::default().with_filters(filters);
        let results = node.call(3, &request).filter_results;
        assert!(results.iter().all(|result| result.error_code == code));
    }
    let left = node.call(3, &describe_all_acls()).resources;
    assert_eq!(left.len(), names.len() - DELETED);
}

fn create_users(node: &mut Fixture, names: &[String]) {
    let users = names
        .iter()
        .flat_map(|name| upsert_credential(name).upsertions);
    node.call(0, &upsert_credential("").with_upsertions(users.collect()));
    let all = DescribeUserScramCredentialsRequest::default().with_users(None);
    assert_eq!(node.call(0, &all).results.len(), names.len());
}

fn configure_groups(node: &mut Fixture, names: &[String]) {
    let timeout = [("consumer.session.timeout.ms", "50000")];
    let groups = names
        .iter()
        .flat_map(|name| replace_configs((GROUP_CONFIG, name), &timeout).resources);
    let request = AlterConfigsRequest::default().with_resources(groups.collect());
    node.call(2, &request);
    let all = ListConfigResourcesRequest::default().with_resource_types(vec![GROUP_CONFIG]);
    assert_eq!(node.call(1, &all).config_resources.len(), names.len());
}

/// So many that a cost per topic which grows with the number of topics exceeds the CPU limit.
pub(crate) fn create_topics_automatically() {
    const TOPICS: usize = 50_000;
    let mut node = populated(1, false);
    for numbers in &(0..TOPICS).chunks(10_000) {
        let topics = numbers.flat_map(|number| metadata(&number.to_string()).topics.unwrap());
        node.call(9, &all_metadata().with_topics(Some(topics.collect())));
    }
    let topics = node.call(9, &all_metadata()).topics;
    let of_users = topics.iter().filter(|topic| !topic.is_internal);
    let partitions = of_users.map(|topic| topic.partitions.len());
    assert_eq!(partitions.sum::<usize>(), TOPICS + 1);
}
