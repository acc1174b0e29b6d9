//! A node on a simulated disk, and shortcuts to drive it.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::partition::{self, Acks, TransactionSupport};
use fencepost::types::{Offset, RequestId, Timestamp, TopicPartition, TransactionVersion};
use fencepost_storage::{Background, Config, Options, SimDisk, Storage, Writer};
use kafka_protocol::messages::RequestHeader;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request as ApiRequest};

use crate::clock::Clock;
use crate::node::{Event, Node, Request, Unwatched};
use crate::state::config::NodeConfig;
use crate::state::connections::{ConnectionId, Outgoing, Reply};
use crate::state::queue::Work;

const CLIENT: ConnectionId = ConnectionId(1);
pub(super) const NOW: Timestamp = Timestamp::from_millis(0);

pub(super) const CLOCK: Clock = Clock {
    now: NOW,
    elapsed: Duration::ZERO,
};

/// A node that evicts every batch as soon as it is in a segment.
pub(super) fn open(disk: &SimDisk) -> (Node, Writer, Background) {
    open_with(disk, Options::default())
}

pub(super) fn config() -> NodeConfig {
    NodeConfig::new(("localhost".into(), 9092), TransactionVersion::V2)
}

pub(super) fn in_memory(config: NodeConfig) -> Node {
    Node::new(config, CLOCK, Box::new(Unwatched))
}

pub(super) fn open_with(disk: &SimDisk, options: Options) -> (Node, Writer, Background) {
    open_with_cache(disk, options, 0)
}

pub(super) fn open_with_cache(
    disk: &SimDisk,
    options: Options,
    held_bytes: usize,
) -> (Node, Writer, Background) {
    let (storage, recovered) = Storage::open(Arc::new(disk.clone()), options).unwrap();
    let config = NodeConfig {
        held_bytes,
        ..config()
    };
    let ends = (storage.journal, storage.reader);
    let node = Node::open(config, CLOCK, Box::new(Unwatched), ends, recovered).unwrap();
    (node, storage.writer, storage.background)
}

/// One record with this value.
pub(super) fn batch(value: &'static str) -> NewBatch {
    NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![NewRecord::new(NOW, None, Some(Bytes::from(value)))],
    }
}

pub(super) fn frame<R: ApiRequest>(version: i16, request: &R) -> Bytes {
    let header = RequestHeader::default()
        .with_request_api_key(R::KEY)
        .with_request_api_version(version);
    let mut frame = BytesMut::new();
    let version_of_header = R::header_version(version);
    header.encode(&mut frame, version_of_header).unwrap();
    request.encode(&mut frame, version).unwrap();
    frame.freeze()
}

pub(super) fn response<R: ApiRequest>(version: i16, outgoing: Vec<Outgoing>) -> R::Response {
    let [Outgoing { reply, .. }] = &outgoing[..] else {
        panic!("{outgoing:?}");
    };
    let Reply::Frame(frame) = reply else {
        panic!("{reply:?}");
    };
    // Length, correlation id, and the tagged fields of a flexible header, which are empty.
    let head = 8 + usize::from(R::Response::header_version(version) > 0);
    R::Response::decode(&mut frame.slice(head..), version).unwrap()
}

pub(super) fn step(node: &mut Node, request: impl Into<Request>) -> Vec<Outgoing> {
    let request = request.into();
    let event = Event::Request {
        connection: CLIENT,
        request,
    };
    node.step(event, CLOCK)
}

impl Node {
    pub(super) fn create(&mut self, name: &str) {
        self.topic_admin().create(name, 1, Config::new()).unwrap();
    }

    pub(super) fn compact(&mut self, name: &str) {
        self.topic_admin()
            .configure(name, [("cleanup.policy".into(), "compact".into())].into());
    }

    pub(super) fn delete(&mut self, name: &str) {
        self.topic_admin().delete(name).unwrap();
    }

    pub(super) fn produce(&mut self, name: &str, value: &'static str) {
        self.produce_to(TopicPartition::new(name, 0), value);
    }

    pub(super) fn produce_to(&mut self, at: TopicPartition, value: &'static str) {
        let produce = partition::Input::Produce(partition::Produce {
            request: RequestId(0),
            transactional_id: None,
            support: TransactionSupport::Verify,
            acks: Acks::All,
            records: batch(value).write().unwrap().bytes().clone(),
        });
        self.router().run_with(Work::Partition(at, produce.into()));
    }

    /// Appends a batch to the journal only, for the next start to find.
    pub(super) fn plant(&mut self, at: &TopicPartition, batch: &NewBatch) {
        self.state
            .store
            .append(&self.state.replicas.topics, at, batch.write().unwrap());
    }

    pub(super) fn held_from(&self, name: &str) -> i64 {
        self.state
            .replicas
            .get(&TopicPartition::new(name, 0))
            .unwrap()
            .log()
            .held_from()
            .get()
    }
}
