//! A node in memory, which authorizes every request and allows it.

use fencepost_broker::node::{Position, Reply};
use kafka_protocol::messages::MetadataRequest;

use crate::known;
use crate::test_support::requests::{acl, create_acls};
use crate::test_support::{Client, Fixture};

pub(crate) const LITERAL: i8 = 3;
pub(crate) const PREFIXED: i8 = 4;

/// With the topic, the group and the transaction of [`known`].
pub(crate) fn populated(partitions: i32, is_member: bool) -> Fixture {
    let mut node = Fixture::in_memory(|config| {
        config.enable_authorizer("User:admin");
        config.allow_everyone_without_acl();
        if is_member {
            config.join_empty_cluster();
        }
    });
    let empty = position(&mut node);
    known::populate(&mut node, partitions);
    assert!(position(&mut node) > empty);
    node
}

/// The end of the journal, for which a Metadata response waits. Panics if the node does not respond.
pub(crate) fn position(node: &mut Fixture) -> Position {
    let connection = node.send(9, &MetadataRequest::default());
    let response = node.close(connection).expect("a response");
    assert!(matches!(response.reply, Reply::Frame(_)));
    response.after
}

/// Allows alice to read these topics, each with its pattern type.
pub(crate) fn grant(node: &mut Fixture, topics: impl Iterator<Item = (String, i8)>) {
    const READ: i8 = 3;
    const TOPIC: i8 = 2;
    let acls = topics.map(|(name, pattern)| {
        acl("User:alice", READ, TOPIC, &name).with_resource_pattern_type(pattern)
    });
    node.succeed(3, &create_acls(acls));
}
