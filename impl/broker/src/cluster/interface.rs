//! The inputs and outputs of a member.

use fencepost_cluster as engine;

use crate::maintenance::Report;
use crate::node::{ConnectionId, Event, Job, JobDone};
use crate::protocol::ResponseFrame;

/// Identifies the node that created a job: the leader of this term, or the follower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeTag(pub(super) Option<u64>);

/// An input of [`super::Member::step`].
#[derive(Debug)]
pub enum Input {
    /// A connection's event, or [`Event::Wake`]. Every connection starts with [`Event::Opened`].
    Client(Event),
    /// The result of [`Output::Job`].
    Done(NodeTag, JobDone),
    /// An event of the replication engine.
    Engine(engine::Event),
    /// A report of the maintenance scheduler.
    Maintained(Report),
    /// Starts to hand over leadership. The node may exit once [`super::Member::has_stopped`].
    ShutDown,
}

/// An output of [`super::Member::poll`].
#[derive(Debug)]
pub enum Output {
    /// Ends the connection's oldest request, with this response if it has one.
    Respond(ConnectionId, Option<ResponseFrame>),
    /// Closes the connection for this reason.
    Close(ConnectionId, String),
    /// An input for the replication engine.
    Engine(engine::Input),
    /// Work for another thread.
    Job(NodeTag, Job),
}
