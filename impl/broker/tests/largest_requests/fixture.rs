//! A node in memory, which authorizes every request and allows it.

use std::time::Duration;

use bytes::Bytes;
use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_broker::error_codes;
use fencepost_broker::node::{
    Clock, ConnectionId, Event, Node, NodeConfig, Outgoing, Position, Reply, Unwatched,
};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::{CreateAclsRequest, MetadataRequest};
use kafka_protocol::protocol::Request;

use crate::known;
use crate::protocol::client::{Encoder, decode};

const CLOCK: Clock = Clock {
    now: Timestamp::from_millis(0),
    elapsed: Duration::ZERO,
};
/// The size of a response's length prefix.
const PREFIX: usize = 4;
pub(crate) const TOPIC: i8 = 2;
pub(crate) const LITERAL: i8 = 3;
pub(crate) const PREFIXED: i8 = 4;

pub(crate) struct Fixture {
    node: Node,
    connections: u64,
}

impl Fixture {
    /// With the topic, the group and the transaction of [`known`].
    pub(crate) fn new(partitions: i32, is_member: bool) -> Self {
        let mut config = NodeConfig::new(("localhost".into(), 9092), TransactionVersion::V2);
        config.enable_authorizer("User:admin");
        config.allow_everyone_without_acl();
        config.consumer_groups.assignment_interval_ms = 0;
        config.coordinator.offsets_partitions = 1;
        config.coordinator.transaction_log_partitions = 1;
        config.group.initial_rebalance_delay_ms = 0;
        if is_member {
            config.join_empty_cluster();
        }
        let mut fixture = Self {
            node: Node::new(config, CLOCK, Box::new(Unwatched)),
            connections: 0,
        };
        let empty = fixture.position();
        known::populate(partitions, |key, version, frame| {
            let Some(Reply::Frame(response)) = fixture.serve(frame) else {
                panic!("no response to API {key}");
            };
            error_codes(key, version, &response)
        });
        assert!(fixture.position() > empty);
        fixture
    }

    /// Serves a request on a new connection. `None` if it has no response yet.
    pub(crate) fn serve(&mut self, frame: Bytes) -> Option<Reply> {
        self.step(frame).map(|it| it.reply)
    }

    fn step(&mut self, frame: Bytes) -> Option<Outgoing> {
        self.connections += 1;
        let (connection, request) = (ConnectionId(self.connections), frame.into());
        let mut outgoing = self.node.step(
            Event::Request {
                connection,
                request,
            },
            CLOCK,
        );
        for job in self.node.take_jobs() {
            outgoing.extend(self.node.step(Event::Done(job.run()), CLOCK));
        }
        self.node.step(Event::Closed { connection }, CLOCK);
        outgoing.into_iter().find(|it| it.connection == connection)
    }

    pub(crate) fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        match self.serve(Encoder("").encode(version, request).unwrap()) {
            Some(Reply::Frame(frame)) => decode::<R>(version, frame.slice(PREFIX..)).unwrap(),
            other => panic!("{other:?}"),
        }
    }

    /// The end of the journal, for which a Metadata response waits. Panics if the node does not respond.
    pub(crate) fn position(&mut self) -> Position {
        let request = Encoder("").encode(9, &MetadataRequest::default());
        let response = self.step(request.unwrap()).expect("a response");
        assert!(matches!(response.reply, Reply::Frame(_)));
        response.after
    }

    /// Allows alice to read these topics, each with its pattern type.
    pub(crate) fn grant(&mut self, topics: impl Iterator<Item = (String, i8)>) {
        let (read, allow) = (3, 3);
        let acls = topics.map(|(name, pattern_type)| {
            AclCreation::default()
                .with_principal("User:alice".into())
                .with_host("*".into())
                .with_operation(read)
                .with_permission_type(allow)
                .with_resource_type(TOPIC)
                .with_resource_name(name.into())
                .with_resource_pattern_type(pattern_type)
        });
        let request = CreateAclsRequest::default().with_creations(acls.collect());
        let results = self.call(3, &request).results;
        assert!(results.iter().all(|it| it.error_code == 0));
    }
}
