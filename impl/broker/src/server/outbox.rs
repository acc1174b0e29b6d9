//! Routes responses from the node's task to each connection's task.

use std::collections::{HashMap, VecDeque};

use tokio::sync::OwnedSemaphorePermit;
use tokio::sync::mpsc::UnboundedSender;

use super::unsent::Response;
use crate::node::ConnectionId;

struct Connection {
    responses: UnboundedSender<Response>,
    /// The memory of each request that has no response yet, oldest first.
    memory: VecDeque<OwnedSemaphorePermit>,
}

/// The open connections. Anything for a closed one is discarded.
#[derive(Default)]
pub(super) struct Outbox(HashMap<ConnectionId, Connection>);

impl Outbox {
    pub(super) fn open(&mut self, id: ConnectionId, responses: UnboundedSender<Response>) {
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
            // The client may have disconnected.
            let _ = open.responses.send(response);
        }
    }
}
