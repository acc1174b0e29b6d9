//! A node in memory with two producers, each in a transaction, and an idle connection.

use std::net::Ipv4Addr;

use bytes::Bytes;
use fencepost::types::TransactionVersion;
use fencepost_broker::node::{ConnectionId, Event, Node, Outgoing, Position, Reply, Unwatched};
use fencepost_broker::protocol::client::Encoder;
use fencepost_broker::protocol::producer::topic_name;
use fencepost_spec_models::connections::Api;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{CreateTopicsRequest, DescribeTransactionsRequest};

use crate::journal_replay::broker::{OBSERVER, START, run_node, text};
use crate::journal_replay::client::same;
use crate::journal_replay::request::{ClientRequest, Element, NO_PRODUCER, Producer};
use crate::journal_replay::settings::{LogLayout, node_config};
use crate::journal_replay::software::Software;

pub(super) const IDS: [&str; 2] = ["first", "second"];
pub(super) const GROUP: &str = "group";
const TOPICS: [&str; 3] = ["a", "b", "c"];
const PARTITIONS: i32 = 4;

/// Whether the node has this partition.
pub(super) fn exists(element: &Element) -> bool {
    TOPICS.contains(&element.topic) && (0..PARTITIONS).contains(&element.partition)
}

/// The requests that begin a transaction. It has the group, and every partition but the last of each topic.
pub(super) fn begin(id: &'static str, producer: Producer) -> [ClientRequest; 2] {
    let mut partitions = ClientRequest::new(Api::AddPartitionsToTxn, id, producer, GROUP);
    for topic in TOPICS {
        let elements = (0..PARTITIONS - 1).map(|partition| Element::new(topic, partition, 0));
        partitions.elements.extend(elements);
    }
    [
        partitions,
        ClientRequest::new(Api::AddOffsetsToTxn, id, producer, GROUP),
    ]
}

/// What the node has done with a request.
pub(super) struct Outcome {
    /// `None` without a response.
    pub codes: Option<Vec<i16>>,
    /// From InitProducerId.
    pub producer: Option<Producer>,
    pub is_fenced: bool,
}

pub(super) struct Fixture {
    pub node: Node,
    pub software: Software,
    /// Those of [`IDS`]. They have epoch 1, so that an earlier one exists.
    pub producers: [Producer; 2],
    /// The connection of [`Self::send`]. Nothing has retired it yet.
    connection: ConnectionId,
    last_connection: ConnectionId,
}

impl Fixture {
    pub(super) fn new(software: Software) -> Result<Self, String> {
        let config = node_config(TransactionVersion::V2, LogLayout::default(), 0);
        let mut fixture = Self {
            node: Node::new(config, START, Box::new(Unwatched)),
            software,
            producers: [NO_PRODUCER; 2],
            connection: OBSERVER,
            last_connection: OBSERVER,
        };
        fixture.reconnect()?;
        let topics = TOPICS.map(|name| {
            CreatableTopic::default()
                .with_name(topic_name(name))
                .with_num_partitions(PARTITIONS)
                .with_replication_factor(1)
        });
        let request = CreateTopicsRequest::default().with_topics(topics.into());
        fixture.exchange(
            fixture.connection,
            Encoder("").encode(5, &request).map_err(text)?,
        )?;
        for (index, id) in IDS.into_iter().enumerate() {
            let producer = fixture.initialize(id)?;
            fixture.producers[index] = producer;
            for request in begin(id, producer) {
                let codes = fixture.send(&request)?.codes.unwrap_or_default();
                same("the transaction begins", Some(0), codes.into_iter().max())?;
            }
        }
        fixture.reconnect()?;
        Ok(fixture)
    }

    fn initialize(&mut self, id: &'static str) -> Result<Producer, String> {
        let request = ClientRequest::new(Api::InitProducerId, id, NO_PRODUCER, GROUP);
        // The node's first InitProducerId may only make it allocate producer IDs.
        for _ in 0..3 {
            if let Some(producer @ (_, 1)) = self.send(&request)?.producer {
                return Ok(producer);
            }
        }
        Err(format!("`{id}` does not reach epoch 1"))
    }

    /// Makes [`Self::send`] use a new connection.
    pub(super) fn reconnect(&mut self) -> Result<(), String> {
        self.connection = self.open();
        self.exchange(self.connection, self.software.introduction()?)
            .map(drop)
    }

    /// Makes this node one that has the partitions and the groups, but not the transaction coordinator.
    pub(super) fn resign(&mut self) {
        self.node.coordinate(false, START);
    }

    pub(super) fn send(&mut self, request: &ClientRequest) -> Result<Outcome, String> {
        self.send_on(self.connection, request)
    }

    pub(super) fn send_on_new_connection(
        &mut self,
        request: &ClientRequest,
    ) -> Result<Outcome, String> {
        let connection = self.open();
        self.send_on(connection, request)
    }

    /// The position of the last append, which any response that reveals state waits for.
    pub(super) fn journal_end(&mut self) -> Result<Position, String> {
        let frame = Encoder("").encode(0, &DescribeTransactionsRequest::default());
        Ok(self.exchange(OBSERVER, frame.map_err(text)?)?.after)
    }

    fn open(&mut self) -> ConnectionId {
        self.last_connection.0 += 1;
        let (connection, host) = (self.last_connection, Ipv4Addr::LOCALHOST.into());
        self.node.step(Event::Opened { connection, host }, START);
        connection
    }

    fn send_on(
        &mut self,
        connection: ConnectionId,
        request: &ClientRequest,
    ) -> Result<Outcome, String> {
        let (call, fenced) = (request.encode()?, self.node.fenced_requests());
        let response = match self.exchange(connection, call.frame)?.reply {
            Reply::Frame(frame) => Some((call.decode)(frame)?),
            Reply::Nothing | Reply::Close => None,
        };
        Ok(Outcome {
            producer: response.as_ref().and_then(|it| it.producer),
            codes: response.map(|it| it.codes),
            is_fenced: self.node.fenced_requests() > fenced,
        })
    }

    fn exchange(&mut self, connection: ConnectionId, frame: Bytes) -> Result<Outgoing, String> {
        let event = Event::Request {
            connection,
            request: frame.into(),
        };
        let outgoing = run_node(&mut self.node, event, START);
        let [only] = outgoing
            .try_into()
            .map_err(|all| format!("expected one reply, got {all:?}"))?;
        Ok(only)
    }
}
