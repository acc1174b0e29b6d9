//! Open connections. As in Kafka, each has one request in progress at a time, or a later batch could overtake an earlier one.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

use bytes::Bytes;
use fencepost::connection_fence::{self, ConnectionFence, Verdict};
use fencepost_storage::Position;

use super::checks::Request;
use super::software::Software;
use crate::protocol::ResponseFrame;
use crate::protocol::rejection::RequestError;

/// Identifies a connection. The caller of the node chooses the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// How a request ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Send this response.
    Frame(Bytes),
    /// The request has no response.
    Nothing,
    /// Close the connection.
    Close,
}

/// The node's output for a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    /// The connection.
    pub connection: ConnectionId,
    /// The action to take on the connection.
    pub reply: Reply,
    /// The journal position that must be committed first.
    pub after: Position,
}

/// A [`Reply`] whose records have not been copied into one buffer.
#[derive(Debug)]
pub(crate) enum Action {
    Send(ResponseFrame),
    Nothing,
    Close,
}

impl From<&Action> for Reply {
    fn from(action: &Action) -> Self {
        match action {
            Action::Send(frame) => Self::Frame(frame.contiguous()),
            Action::Nothing => Self::Nothing,
            Action::Close => Self::Close,
        }
    }
}

impl From<Reply> for Action {
    fn from(reply: Reply) -> Self {
        match reply {
            Reply::Frame(frame) => Self::Send(frame.into()),
            Reply::Nothing => Self::Nothing,
            Reply::Close => Self::Close,
        }
    }
}

/// An [`Outgoing`] with an [`Action`].
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) connection: ConnectionId,
    pub(crate) action: Action,
    pub(crate) after: Position,
}

impl From<Output> for Outgoing {
    fn from(output: Output) -> Self {
        Self {
            connection: output.connection,
            reply: Reply::from(&output.action),
            after: output.after,
        }
    }
}

#[derive(Debug, Default)]
struct Connection {
    host: Option<IpAddr>,
    software: Option<Software>,
    in_fence: connection_fence::Connection,
    is_busy: bool,
    /// Requests that still arrive are discarded.
    is_closing: bool,
    close_reason: Option<RequestError>,
    queued: VecDeque<Request>,
}

/// The queued requests and the unsent output of all connections.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    open: BTreeMap<ConnectionId, Connection>,
    /// Connections whose next request may start.
    ready: VecDeque<ConnectionId>,
    outputs: Vec<Output>,
    pub(crate) fence: ConnectionFence,
}

impl Connections {
    pub(crate) fn opened(&mut self, id: ConnectionId, host: IpAddr) {
        let connection = self.open.entry(id).or_default();
        connection.host = Some(host);
        connection.in_fence = self.fence.accept();
    }

    pub(crate) fn closed(&mut self, id: ConnectionId) {
        self.open.remove(&id);
    }

    /// Notes a request, and returns the client's software if this node has seen its ApiVersions request.
    pub(crate) fn track_software(&mut self, id: ConnectionId, frame: &Bytes) -> Option<Software> {
        let connection = self.open.get_mut(&id)?;
        connection.software = Software::of(frame).or(connection.software);
        connection.software
    }

    pub(crate) fn host(&self, id: ConnectionId) -> Option<IpAddr> {
        self.open.get(&id)?.host
    }

    /// Passes a request through the connection fence.
    pub(super) fn admit(
        &mut self,
        id: ConnectionId,
        admit: impl FnOnce(&mut ConnectionFence, &mut connection_fence::Connection) -> Verdict,
    ) -> Verdict {
        match self.open.get_mut(&id) {
            Some(connection) => admit(&mut self.fence, &mut connection.in_fence),
            // A connection that closed while its batch was being validated counts as the oldest.
            None => admit(&mut self.fence, &mut Default::default()),
        }
    }

    pub(crate) fn enqueue(&mut self, id: ConnectionId, request: Request) {
        let connection = self.open.entry(id).or_default();
        if !connection.is_closing {
            connection.queued.push_back(request);
            self.ready.push_back(id);
        }
    }

    /// The next request that may start. Its connection is busy until [`Self::respond`].
    pub(crate) fn next(&mut self) -> Option<(ConnectionId, Request)> {
        while let Some(id) = self.ready.pop_front() {
            if let Some(connection) = self.open.get_mut(&id)
                && !connection.is_busy
                && let Some(request) = connection.queued.pop_front()
            {
                connection.is_busy = true;
                return Some((id, request));
            }
        }
        None
    }

    pub(crate) fn respond(&mut self, output: Output) {
        if let Some(connection) = self.open.get_mut(&output.connection) {
            connection.is_busy = false;
            if !connection.queued.is_empty() {
                self.ready.push_back(output.connection);
            }
        }
        self.outputs.push(output);
    }

    /// Closes a connection and discards its queued requests.
    pub(crate) fn close(&mut self, id: ConnectionId, reason: RequestError) {
        if let Some(connection) = self.open.get_mut(&id) {
            connection.queued.clear();
            connection.is_closing = true;
        }
        self.set_close_reason(id, reason);
        self.outputs.push(Output {
            connection: id,
            action: Action::Close,
            after: Position::default(),
        });
    }

    pub(crate) fn set_close_reason(&mut self, id: ConnectionId, reason: RequestError) {
        if let Some(connection) = self.open.get_mut(&id) {
            connection.close_reason.get_or_insert(reason);
        }
    }

    pub(crate) fn close_reason(&self, id: ConnectionId) -> Option<&RequestError> {
        self.open.get(&id)?.close_reason.as_ref()
    }

    pub(crate) fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn next(connections: &mut Connections) -> Option<Bytes> {
        connections.next().map(|(_, request)| request.frame)
    }

    #[test]
    fn a_connection_has_one_request_in_progress_at_a_time() {
        let mut connections = Connections::default();
        let (a, b) = (ConnectionId(1), ConnectionId(2));
        let response = || Output {
            connection: a,
            action: Action::Nothing,
            after: Position::default(),
        };
        for (id, frame) in [(a, "1"), (a, "2"), (b, "3")] {
            connections.enqueue(id, Bytes::from(frame).into());
        }
        assert_eq!(next(&mut connections).unwrap(), "1");
        assert_eq!(next(&mut connections).unwrap(), "3");
        assert_eq!(next(&mut connections), None, "a is busy");
        connections.respond(response());
        assert_eq!(next(&mut connections).unwrap(), "2");
        connections.enqueue(a, Bytes::from("4").into());
        connections.close(a, RequestError::Unsupported);
        connections.enqueue(a, Bytes::from("5").into());
        connections.respond(response());
        assert_eq!(next(&mut connections), None);
    }
}
