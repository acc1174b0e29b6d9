//! Routes responses from the node's task to each connection's task.

use std::collections::{HashMap, VecDeque};

use tokio::runtime::Handle;
use tokio::sync::OwnedSemaphorePermit;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::unsent::Response;
use crate::node::ConnectionId;

/// A task on the network thread that passes responses on to the connections, in order.
///
/// Waking a task from another thread costs a system call. When the node has its own thread, it therefore wakes this one task for
/// a whole group of commits, instead of each connection.
#[derive(Clone, Debug)]
pub(super) struct Dispatcher(UnboundedSender<(UnboundedSender<Response>, Response)>);

impl Dispatcher {
    pub(super) fn start(network: &Handle) -> Self {
        let (sender, mut queue) = unbounded_channel();
        let dispatcher = Self(sender);
        network.spawn(async move {
            while let Some((connection, response)) = queue.recv().await {
                // The client may have disconnected.
                let _ = connection.send(response);
            }
        });
        dispatcher
    }

    pub(super) fn sender_for(&self, connection: UnboundedSender<Response>) -> ResponseSender {
        ResponseSender {
            dispatcher: self.clone(),
            connection,
        }
    }
}

/// The node's end of a connection. Dropping it ends the connection after the responses that were sent.
#[derive(Debug)]
pub(super) struct ResponseSender {
    dispatcher: Dispatcher,
    connection: UnboundedSender<Response>,
}

impl ResponseSender {
    fn send(&self, response: Response) {
        // This fails only if the network thread has stopped.
        let _ = self.dispatcher.0.send((self.connection.clone(), response));
    }
}

struct Connection {
    responses: ResponseSender,
    /// The memory of each request that has no response yet, oldest first.
    memory: VecDeque<OwnedSemaphorePermit>,
}

/// The open connections. Anything for a closed one is discarded.
#[derive(Default)]
pub(super) struct Outbox(HashMap<ConnectionId, Connection>);

impl Outbox {
    pub(super) fn open(&mut self, id: ConnectionId, responses: ResponseSender) {
        self.0.insert(
            id,
            Connection {
                responses,
                memory: VecDeque::new(),
            },
        );
    }

    pub(super) fn close(&mut self, id: ConnectionId) {
        self.0.remove(&id);
    }

    pub(super) fn hold_memory(&mut self, id: ConnectionId, memory: OwnedSemaphorePermit) {
        if let Some(open) = self.0.get_mut(&id) {
            open.memory.push_back(memory);
        }
    }

    /// The memory of the oldest request.
    pub(super) fn take_memory(&mut self, id: ConnectionId) -> Option<OwnedSemaphorePermit> {
        self.0.get_mut(&id)?.memory.pop_front()
    }

    pub(super) fn send(&self, id: ConnectionId, response: Response) {
        if let Some(open) = self.0.get(&id) {
            open.responses.send(response);
        }
    }
}
