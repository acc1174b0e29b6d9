//! A client connection. Responses arrive in request order.

use std::cell::Cell;
use std::future::poll_fn;
use std::io;
use std::marker::PhantomData;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::node::ConnectionId;
use fencepost_broker::protocol::client::{Encoder, decode};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{ApiKey, MetadataRequest};
use kafka_protocol::protocol::Request;

use super::Context;
use crate::event_queue::ScheduledEvent;
use crate::network::Cut;

pub(super) const CLIENT: Encoder = Encoder("simulated");
/// How long a client waits for a response before it closes the connection: `request.timeout.ms`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
/// Lets a client leave a paused leader that still has its request. Only TV2 makes that safe.
const SHORT_TIMEOUT: Duration = Duration::from_millis(1800);
/// During a cut between shards, a follower forwards these. The monitor still checks that the offsets are current.
const QUERIES: [ApiKey; 4] = [
    ApiKey::ListOffsets,
    ApiKey::OffsetFetch,
    ApiKey::DescribeGroups,
    ApiKey::ConsumerGroupDescribe,
];

/// Changes the version in a request's header.
pub(super) fn with_version(frame: &Bytes, version: i16) -> Bytes {
    [&frame[..2], &version.to_be_bytes(), &frame[4..]]
        .concat()
        .into()
}

/// A connection that its client considers open. Dropping it closes it.
#[derive(Debug)]
pub(crate) struct Connection {
    context: Context,
    id: ConnectionId,
    pub(super) node: i32,
    /// [`Sent::term`] of the last response.
    term: Cell<u64>,
}

/// An in-flight request.
#[derive(Debug)]
pub(super) struct Sent {
    until: Duration,
    /// The newest term that had a leader when it was sent, or 0 if any member may respond.
    term: u64,
}

/// An in-flight request of type `R`.
#[derive(Debug)]
pub(crate) struct PendingRequest<R>(Sent, i16, PhantomData<R>);

impl Connection {
    /// Connects to the leader, or sometimes to its predecessor, as a client does after metadata from a lagging broker.
    /// With shards, it connects to any node.
    pub(crate) fn open(context: &Context) -> Self {
        if context.topology().is_sharded() {
            return Self::to(context, context.any_node());
        }
        let [leader, previous] = context.leaders.get();
        let is_stale = leader != previous && context.below(5) == 0;
        Self::to(context, if is_stale { previous } else { leader })
    }

    pub(super) fn to(context: &Context, node: i32) -> Self {
        let mut shared = context.shared.borrow_mut();
        let shared = &mut *shared;
        let id = shared
            .network
            .connect(context.task, node, &mut shared.queue);
        Self {
            context: context.clone(),
            id,
            node,
            term: Cell::new(0),
        }
    }

    /// Sends a request. Its response follows those of earlier requests.
    ///
    /// # Panics
    /// If the request cannot be encoded at this version, which is a bug in the client.
    pub(crate) fn send_request<R: Request>(&self, version: i16, request: &R) -> PendingRequest<R> {
        let sent = self.send(CLIENT.encode(version, request));
        PendingRequest(sent, version, PhantomData)
    }

    /// Like [`Self::send_request`], for an encoded request.
    pub(super) fn send(&self, frame: io::Result<Bytes>) -> Sent {
        let frame = frame.expect("a valid request");
        let has_key = |key: &ApiKey| frame.starts_with(&(*key as i16).to_be_bytes());
        let needs_leader = !self.context.topology().is_sharded() || !QUERIES.iter().any(has_key);
        let frame = ScheduledEvent::Request(self.id, frame);
        let mut shared = self.context.shared.borrow_mut();
        let shared = &mut *shared;
        let network = &mut shared.network;
        network.send_there(self.id, frame, &mut shared.queue);
        let may_overtake = shared.leaders.is_some() && self.context.version.supports_epoch_bump();
        let timeout = if may_overtake {
            SHORT_TIMEOUT
        } else {
            REQUEST_TIMEOUT
        };
        Sent {
            until: shared.queue.now() + timeout,
            term: shared
                .leaders
                .as_ref()
                .filter(|_| needs_leader)
                .map_or(0, |it| it.newest(shared.topology.shard_of(self.node)).0),
        }
    }

    /// In a run that stalls TV1 requests, the next one may arrive after its retry.
    pub(super) fn may_stall(&self) {
        let shared = &mut *self.context.shared.borrow_mut();
        if shared.swarm.stalls_requests && !self.context.version.supports_epoch_bump() {
            shared.network.stall(self.id, &mut shared.queue);
        }
    }

    /// Waits for the response to the oldest in-flight request.
    pub(crate) async fn receive_response<R: Request>(
        &self,
        pending: &PendingRequest<R>,
    ) -> Result<R::Response, Cut> {
        let PendingRequest(sent, version, _) = pending;
        self.response(sent, |it| decode::<R>(*version, it)).await
    }

    /// Like [`Self::receive_response`], with the caller's decoder.
    pub(super) async fn response<T>(
        &self,
        sent: &Sent,
        decode: impl FnOnce(Bytes) -> io::Result<T>,
    ) -> Result<T, Cut> {
        let response = self.receive(sent, decode).await;
        if response.is_err() {
            // As real clients do, it backs off from the node that has failed.
            self.refresh_metadata_except(Some(self.node)).await;
        }
        response
    }

    /// Takes the error code of a response that only the leader may give. On a redirect the caller must reconnect.
    pub(crate) async fn expect_leader(&self, code: i16) -> Result<(), Cut> {
        use ResponseError::*;
        let error = ResponseError::try_from_code(code);
        match (&mut self.context.shared.borrow_mut().leaders, error) {
            (None, _) => return Ok(()),
            (
                Some(_),
                Some(
                    NotLeaderOrFollower
                    | NotCoordinator
                    | NotController
                    | CoordinatorNotAvailable
                    | UnknownTopicOrPartition,
                ),
            ) => {}
            (Some(leaders), _) => {
                leaders.responded(self.node, self.term.get(), code);
                return Ok(());
            }
        }
        self.refresh_metadata().await;
        Err(Cut)
    }

    /// Sends Metadata to a random node of the cluster. With shards, it only invalidates the routes to this node.
    pub(super) async fn refresh_metadata(&self) {
        self.refresh_metadata_except(None).await;
    }

    async fn refresh_metadata_except(&self, failed: Option<i32>) {
        let context = &self.context;
        if context.topology().is_sharded() {
            return context.routes.borrow_mut().retain(|_, it| *it != self.node);
        }
        if context.shared.borrow().leaders.is_none() {
            return;
        }
        let nodes = Vec::from_iter(context.topology().nodes().filter(|it| Some(*it) != failed));
        let connection = Self::to(context, nodes[context.below(nodes.len() as u64) as usize]);
        let request = MetadataRequest::default().with_topics(None);
        let sent = connection.send(CLIENT.encode(12, &request));
        let decode = |frame| decode::<MetadataRequest>(12, frame);
        if let Ok(metadata) = connection.receive(&sent, decode).await {
            let partition = metadata.topics.iter().flat_map(|it| &it.partitions).next();
            let leader = partition.map_or(metadata.controller_id, |it| it.leader_id);
            let [known, _] = context.leaders.get();
            if leader.0 != known && metadata.brokers.iter().any(|it| it.node_id == leader) {
                context.leaders.set([leader.0, known]);
            }
        }
    }

    async fn receive<T>(
        &self,
        sent: &Sent,
        decode: impl FnOnce(Bytes) -> io::Result<T>,
    ) -> Result<T, Cut> {
        self.term.set(sent.term);
        let began = self.context.now();
        let frame = self.next(sent.until).await;
        if self.context.now() >= began + REQUEST_TIMEOUT {
            self.context.shared.borrow_mut().abandoned_requests += 1;
        }
        let frame = frame?;
        decode(frame.slice(size_of::<i32>()..)).map_err(|_| Cut)
    }

    /// Sends a request and waits for its response.
    pub(crate) async fn call<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, Cut> {
        self.receive_response(&self.send_request(version, request))
            .await
    }

    async fn next(&self, until: Duration) -> Result<Bytes, Cut> {
        self.context.look_at(until);
        poll_fn(|_| {
            let mut shared = self.context.shared.borrow_mut();
            match shared.network.take(self.id) {
                Some(response) => Poll::Ready(response),
                None if shared.queue.now() >= until => Poll::Ready(Err(Cut)),
                None => Poll::Pending,
            }
        })
        .await
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // The borrow fails only while the simulation itself is being dropped, when there is no need to close.
        if let Ok(mut shared) = self.context.shared.try_borrow_mut() {
            let shared = &mut *shared;
            shared.network.close(self.id, &mut shared.queue);
        }
    }
}
