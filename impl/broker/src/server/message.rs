//! Messages to the node's task.

use std::io;
use std::net::IpAddr;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::outbox::ResponseSender;
use super::placement::{Load, Placement};
use super::timer::Timer;
use crate::cluster::NodeTag;
use crate::faults::Fault;
use crate::maintenance::Report;
use crate::metrics::Measured;
use crate::node::{ConnectionId, JobDone, Position, Request};

/// The most messages that are handled before their appends are proposed.
const BATCH: usize = 256;

pub(super) type Inbox = UnboundedSender<Message>;

/// The receiving end of an [`Inbox`].
pub(super) struct Messages {
    receiver: UnboundedReceiver<Message>,
    /// The origin of the node's monotonic clock.
    started: Instant,
    timer: Timer,
    load: Load,
}

impl Messages {
    pub(super) fn channel(started: Instant) -> (Inbox, Self) {
        let (inbox, receiver) = unbounded_channel();
        let timer = Timer::default();
        (
            inbox,
            Self {
                receiver,
                started,
                timer,
                load: Load::new(started),
            },
        )
    }

    /// Adds the queued messages to `batch`. It adds none if the node's clock reaches `deadline` first.
    pub(super) async fn receive(&mut self, batch: &mut Vec<Message>, deadline: Duration) {
        let received = self.receiver.recv_many(batch, BATCH);
        if self.timer.timeout(self.started, deadline, received).await == Some(0) {
            batch.push(Message::Stop);
        }
        for message in batch {
            if let Message::Request {
                connection,
                received,
                ..
            } = message
            {
                self.load.record(*connection, *received);
            }
        }
    }

    pub(super) fn placement(&self) -> Placement {
        self.load.placement()
    }

    pub(super) async fn next(&mut self) -> Option<Message> {
        self.receiver.recv().await
    }

    /// Drops all messages, also one that is being sent, so that no caller waits for a result for ever.
    pub(super) async fn close(mut self) {
        self.receiver.close();
        while self.next().await.is_some() {}
    }
}

#[derive(Debug)]
pub(super) enum Message {
    Opened {
        connection: ConnectionId,
        host: IpAddr,
        responses: ResponseSender,
    },
    /// A request, with its share of `queued.max.request.bytes`.
    Request {
        connection: ConnectionId,
        request: Request,
        memory: OwnedSemaphorePermit,
        received: Instant,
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
