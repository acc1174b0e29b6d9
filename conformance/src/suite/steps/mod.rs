//! The steps of which cases are written, by the part of the broker that they address. Each takes the case's `TestContext`.

pub(super) mod broker;
pub(super) mod classic;
pub(super) mod cleanup;
pub(super) mod compare;
pub(super) mod consumer;
mod controller;
pub(super) mod coordinator;
pub(super) mod fetch;
pub(super) mod group;
pub(super) mod group_admin;
pub(super) mod membership;
pub(super) mod migration;
pub(super) mod multi_member;
pub(super) mod observe;
pub(super) mod offset_query;
pub(super) mod partition;
pub(super) mod partition_log;
pub(super) mod pending_markers;
pub(super) mod setup;
pub(super) mod topics;
pub(super) mod unclean_election;
pub(super) mod unmodelled;

use kafka_protocol::messages::TopicName;

use super::context::TestContext;

/// The case's own topic, as requests name it.
pub(super) fn topic_name(s: &TestContext) -> TopicName {
    TopicName(s.topics.name().to_owned().into())
}
