//! A node with an authorizer, and requests from its users.

use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::consumer_group_heartbeat_request::ConsumerGroupHeartbeatRequest;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    CreateAclsRequest, DeleteAclsRequest, FetchRequest, GroupId, ProduceRequest,
};
use kafka_protocol::protocol::{Request as ApiRequest, StrBytes};

use super::support::{CLOCK, config, frame, response, step};
use crate::metrics::error_codes;
use crate::node::{Event, Node, NodeConfig, Outgoing, Reply, Request};
use crate::protocol::producer::topic_name;
use crate::security::authorization::acl::{Operation, PatternType, Permission, ResourceType};
use crate::security::session::Session;

pub(super) const ADMIN: &str = "User:admin";
pub(super) const ALICE: &str = "User:alice";
pub(super) const BOB: &str = "User:bob";

pub(super) fn secured() -> NodeConfig {
    let mut config = config();
    config.authorizer.is_enabled = true;
    config.authorizer.super_users = [ADMIN.to_owned()].into();
    config.consumer_groups.assignment_interval_ms = 0;
    config
}

pub(super) fn session(principal: &str) -> Arc<Session> {
    Arc::new(Session {
        principal: principal.to_owned(),
        address: None,
        listener: None,
    })
}

pub(super) fn text(it: &str) -> StrBytes {
    it.to_owned().into()
}

pub(super) fn allow(
    principal: &str,
    operation: Operation,
    resource: ResourceType,
    name: &str,
) -> AclCreation {
    AclCreation::default()
        .with_principal(text(principal))
        .with_host(text("*"))
        .with_operation(operation as i8)
        .with_permission_type(Permission::Allow as i8)
        .with_resource_type(resource as i8)
        .with_resource_name(text(name))
        .with_resource_pattern_type(PatternType::Literal as i8)
}

pub(super) fn filter(principal: Option<&str>, name: Option<&str>) -> DeleteAclsFilter {
    DeleteAclsFilter::default()
        .with_principal_filter(principal.map(text))
        .with_resource_name_filter(name.map(text))
        .with_host_filter(None)
        .with_resource_type_filter(ResourceType::Topic as i8)
        .with_operation(1)
        .with_permission_type(1)
}

pub(super) fn credential(user: &str) -> ScramCredentialUpsertion {
    ScramCredentialUpsertion::default()
        .with_name(text(user))
        .with_mechanism(1)
        .with_iterations(4096)
        .with_salted_password("p".into())
}

pub(super) fn configs(
    resource_type: i8,
    name: &str,
    pairs: &[(&str, &str)],
) -> AlterConfigsResource {
    let configs = pairs.iter().map(|(name, value)| {
        AlterableConfig::default()
            .with_name(text(name))
            .with_value(Some(text(value)))
    });
    AlterConfigsResource::default()
        .with_resource_type(resource_type)
        .with_resource_name(text(name))
        .with_configs(configs.collect())
}

pub(super) fn fetch(topic: &str) -> FetchRequest {
    let partition = FetchPartition::default().with_partition_max_bytes(1000);
    FetchRequest::default().with_topics(vec![
        FetchTopic::default()
            .with_topic(topic_name(topic))
            .with_partitions(vec![partition]),
    ])
}

pub(super) fn produce(topic: &str, records: &[u8]) -> ProduceRequest {
    let data = PartitionProduceData::default().with_records(Some(Bytes::copy_from_slice(records)));
    let topic = TopicProduceData::default()
        .with_name(topic_name(topic))
        .with_partition_data(vec![data]);
    ProduceRequest::default()
        .with_acks(-1)
        .with_topic_data(vec![topic])
}

/// Joins a KIP-848 group without a subscription.
pub(super) fn join(group: &str, member: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(GroupId(text(group)))
        .with_member_id(text(member))
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(Vec::new()))
        .with_topic_partitions(Some(Vec::new()))
}

impl Node {
    pub(super) fn run(&mut self, request: Request) -> Vec<Outgoing> {
        let mut outgoing = step(self, request);
        for job in self.take_jobs() {
            outgoing.extend(self.step(Event::Done(job.run()), CLOCK));
        }
        outgoing
    }

    pub(super) fn call<R: ApiRequest>(
        &mut self,
        principal: &str,
        version: i16,
        request: &R,
    ) -> R::Response {
        response::<R>(
            version,
            self.run(Request::new(frame(version, request), session(principal))),
        )
    }

    pub(super) fn codes<R: ApiRequest>(
        &mut self,
        principal: &str,
        version: i16,
        request: &R,
    ) -> Vec<i16> {
        match &self.run(Request::new(frame(version, request), session(principal)))[0].reply {
            Reply::Frame(frame) => error_codes(R::KEY, version, frame),
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn grant(&mut self, acls: impl IntoIterator<Item = AclCreation>) {
        let request = CreateAclsRequest::default().with_creations(acls.into_iter().collect());
        assert!(
            self.call(ADMIN, 3, &request)
                .results
                .iter()
                .all(|it| it.error_code == 0)
        );
    }

    /// Deletes a principal's ACLs on a topic.
    pub(super) fn revoke(&mut self, principal: &str, topic: &str) {
        let request =
            DeleteAclsRequest::default().with_filters(vec![filter(Some(principal), Some(topic))]);
        assert_ne!(
            self.call(ADMIN, 3, &request).filter_results[0].matching_acls,
            []
        );
    }
}
