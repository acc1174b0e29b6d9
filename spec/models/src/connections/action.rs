//! The steps of the connections model, and their text.

use super::request::Request;
use super::state::Node;
use std::fmt;

/// One step. A number is the ID of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// The producer sends a request, after opening the connection if it is new.
    Send(u8, Request),
    /// A request arrives. If the producer still has the connection, it handles the response.
    Receive(u8, Request),
    /// A request arrives, and gets a retriable error before the fence or a state machine sees it, as when the disk is full.
    Reject(u8, Request),
    /// The producer leaves a connection with its requests in flight, and will retry.
    TimeOut(u8),
    /// The producer leaves a connection with a write in flight, and will abort.
    Abandon(u8),
    /// A follower becomes its shard's leader. Both nodes keep their connections.
    Elect(Node),
    /// A leader restarts, which closes its connections.
    Restart(Node),
    /// The partitions expire the producer's state.
    Evict,
}

/// The action's line in a trace file.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields = |id, request: &Request| {
            let (api, transaction) = (request.api.name(), request.transaction);
            let fields = format!("connection={id} api={api} transaction=P{transaction}");
            match request.batch.index {
                0 => fields,
                index => format!("{fields} batch={index}"),
            }
        };
        match self {
            Self::Send(id, request) => write!(f, "P send_request {}", fields(id, request)),
            Self::Receive(id, request) => {
                write!(f, "broker receive_request {}", fields(id, request))
            }
            Self::Reject(id, request) => write!(f, "broker reject_request {}", fields(id, request)),
            Self::TimeOut(id) => write!(f, "P leave_connection connection={id}"),
            Self::Abandon(id) => write!(f, "P abandon_write connection={id}"),
            Self::Elect(node) => write!(f, "broker change_leader node={node}"),
            Self::Restart(node) => write!(f, "broker restart_leader node={node}"),
            Self::Evict => write!(f, "broker evict"),
        }
    }
}

impl Action {
    /// The action in prose, after the name of its actor.
    pub fn sentence(&self) -> String {
        let message = |id, request: &Request| {
            format!("{request} of P{} on connection {id}", request.transaction)
        };
        match self {
            Self::Send(id, request) => format!("P: sends {}", message(id, request)),
            Self::Receive(id, request) => format!("broker: receives {}", message(id, request)),
            Self::Reject(id, request) => format!("broker: rejects {}", message(id, request)),
            Self::TimeOut(id) => format!("P: times out and leaves connection {id}, to retry"),
            Self::Abandon(id) => format!("P: abandons its write on connection {id}, to abort"),
            Self::Elect(node) => format!("broker: {node} becomes the leader"),
            Self::Restart(node) => format!("broker: {node} restarts"),
            Self::Evict => "broker: expires the state of P".to_owned(),
        }
    }

    /// The fault whose budget it spends.
    pub(crate) fn fault(&self) -> Option<&'static str> {
        match self {
            Self::Send(..) | Self::Receive(..) => None,
            Self::TimeOut(_) => Some("resent-request"),
            Self::Abandon(_) => Some("given-up-produce"),
            Self::Elect(_) => Some("election"),
            Self::Restart(_) => Some("broker-restart"),
            Self::Reject(..) => Some("rejected-request"),
            Self::Evict => Some("producer-eviction"),
        }
    }
}
