//! Messages to the node's thread.

use std::io;
use std::net::IpAddr;
use std::sync::mpsc;

use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::unsent::Response;
use crate::cluster::NodeTag;
use crate::faults::Fault;
use crate::maintenance::Report;
use crate::metrics::Measured;
use crate::node::{ConnectionId, JobDone, Position, Request};

#[derive(Debug)]
pub(super) enum Message {
    Opened {
        connection: ConnectionId,
        host: IpAddr,
        responses: UnboundedSender<Response>,
    },
    /// A request, with its share of `queued.max.request.bytes`.
    Request {
        connection: ConnectionId,
        request: Request,
        memory: OwnedSemaphorePermit,
        /// Its slot of `queued.max.requests`. Dropping the message frees it, so a long poll holds none.
        _slot: OwnedSemaphorePermit,
    },
    Closed(ConnectionId),
    Done(NodeTag, JobDone),
    /// On a cluster member only.
    Engine(fencepost_cluster::Event),
    /// The journal is committed up to this position.
    Committed(Position),
    Maintained(Report),
    /// Storage has failed. No held response may be sent.
    Failed(io::Error),
    /// Acknowledged when the fault is in effect.
    Inject(Fault, mpsc::Sender<()>),
    /// Queries the number of requests in progress.
    Count(mpsc::Sender<usize>),
    Measure(oneshot::Sender<Measured>),
    Stop,
}
