//! The inputs of a node.

use std::net::IpAddr;

use crate::state::checks::Request;
use crate::state::connections::ConnectionId;
use crate::state::jobs::JobDone;

/// An input of [`super::Node::step`].
#[derive(Debug)]
pub enum Event {
    /// A client connected.
    Opened {
        /// The connection.
        connection: ConnectionId,
        /// The client's address.
        host: IpAddr,
    },
    /// A request arrived.
    Request {
        /// The connection.
        connection: ConnectionId,
        /// The request.
        request: Request,
    },
    /// A connection was closed.
    Closed {
        /// The connection.
        connection: ConnectionId,
    },
    /// A job from [`super::Node::take_jobs`] finished.
    Done(JobDone),
    /// Time has passed.
    Wake,
}
