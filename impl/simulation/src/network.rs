//! The simulated network between clients and the broker.
//!
//! A connection delivers frames in order. After a disconnect, in-flight requests may still arrive but responses never do, so a
//! client cannot know whether its request took effect.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::node::{ConnectionId, Reply};
use fencepost_storage::Random;

use crate::event_queue::{EventQueue, ScheduledEvent, TaskId};

/// The maximum latency of a normal frame, in microseconds.
const MAX_LATENCY: u64 = 1500;
/// The maximum latency of a frame that is delayed in a queue, in microseconds.
const MAX_QUEUED_LATENCY: u64 = 800_000;

/// One connection.
#[derive(Debug)]
struct Link {
    /// The task to wake when something arrives.
    client: TaskId,
    /// The node that it connects to.
    node: i32,
    /// The broker's process that accepted it.
    process: Option<u64>,
    /// Responses that the client has not read yet.
    responses: VecDeque<Bytes>,
    /// Whether the client still considers it open.
    is_open: bool,
    /// Whether the client has received a response on it.
    has_responded: bool,
    /// Whether it still delivers requests and responses, respectively.
    carries: (bool, bool),
    /// The arrival time of the last frame in each direction: to the broker, and to the client.
    last: (Duration, Duration),
}

/// All connections of a run, including closed ones.
#[derive(Debug)]
pub(crate) struct Network {
    links: BTreeMap<ConnectionId, Link>,
    next: u64,
    random: Random,
    /// Whether a request may arrive after its client has closed the connection and retried on another. Before
    /// `transaction.version` 2, that is safe only on a connection that the broker has accepted, so it is left to [`Self::stall`].
    late_copies: bool,
    /// The additional one-way delay, and the time per byte.
    link: (Duration, Duration),
}

impl Network {
    pub(crate) fn new(random: Random, late_copies: bool, link: (Duration, Duration)) -> Self {
        Self {
            links: BTreeMap::new(),
            next: 0,
            random,
            late_copies,
            link,
        }
    }

    fn latency(&mut self) -> Duration {
        let slow = self.late_copies && self.random.chance(1);
        let most = if slow {
            MAX_QUEUED_LATENCY
        } else {
            MAX_LATENCY
        };
        Duration::from_micros(50 + self.random.below(most)) + self.link.0
    }

    /// Opens a connection. The client learns later whether a broker is listening.
    pub(crate) fn connect(
        &mut self,
        client: TaskId,
        node: i32,
        queue: &mut EventQueue,
    ) -> ConnectionId {
        self.next += 1;
        let id = ConnectionId(self.next);
        let arrives = queue.now() + self.latency();
        let link = Link {
            client,
            node,
            process: None,
            responses: VecDeque::new(),
            is_open: true,
            has_responded: false,
            carries: (true, true),
            last: (arrives, arrives),
        };
        self.links.insert(id, link);
        queue.at(arrives, ScheduledEvent::Opened(id));
        id
    }

    pub(crate) fn node_of(&self, id: ConnectionId) -> i32 {
        self.links[&id].node
    }

    /// A broker process accepts a connection.
    pub(crate) fn accept(&mut self, id: ConnectionId, process: u64) {
        if let Some(link) = self.links.get_mut(&id) {
            link.process = Some(process);
        }
    }

    /// Sends a request or a close to the broker.
    pub(crate) fn send_there(
        &mut self,
        id: ConnectionId,
        what: ScheduledEvent,
        queue: &mut EventQueue,
    ) {
        let latency = self.latency();
        if let Some(link) = self.links.get_mut(&id) {
            let bytes = match &what {
                ScheduledEvent::Request(_, frame) => frame.len(),
                _ => 0,
            };
            link.last.0 = link.last.0.max(queue.now() + latency) + self.link.1 * bytes as u32;
            queue.at(link.last.0, what);
        }
    }

    /// Whether this process has accepted a connection.
    pub(crate) fn is_of(&self, id: ConnectionId, process: u64) -> bool {
        let link = self.links.get(&id);
        link.is_some_and(|it| it.process == Some(process))
    }

    /// Whether an arriving request is still delivered to this process.
    pub(crate) fn reaches(&self, id: ConnectionId, process: u64) -> bool {
        let link = self.links.get(&id);
        link.is_some_and(|it| it.carries.0) && self.is_of(id, process)
    }

    /// The broker's end of a connection sees it closed. What the client sends before it learns of a cut no longer arrives.
    pub(crate) fn stop_reading(&mut self, id: ConnectionId) {
        if let Some(link) = self.links.get_mut(&id) {
            link.carries.0 = false;
        }
    }

    /// Sends a response.
    pub(crate) fn send_back(&mut self, id: ConnectionId, reply: Reply, queue: &mut EventQueue) {
        let latency = self.latency();
        if let Some(link) = self.links.get_mut(&id) {
            let bytes = match &reply {
                Reply::Frame(frame) => frame.len(),
                Reply::Nothing | Reply::Close => 0,
            };
            link.last.1 = link.last.1.max(queue.now() + latency) + self.link.1 * bytes as u32;
            queue.at(link.last.1, ScheduledEvent::Reply(id, reply));
        }
    }

    /// Delivers a response. Returns the task to wake.
    pub(crate) fn arrived(&mut self, id: ConnectionId, reply: Reply) -> Option<TaskId> {
        let link = self.links.get_mut(&id)?;
        if !link.carries.1 {
            return None;
        }
        match reply {
            Reply::Frame(bytes) => {
                link.has_responded = true;
                link.responses.push_back(bytes);
            }
            Reply::Nothing => return None,
            Reply::Close => (link.is_open, link.carries.1) = (false, false),
        }
        Some(link.client)
    }

    /// Delivers a disconnect to the client. Returns the task to wake.
    pub(crate) fn ended(&mut self, id: ConnectionId) -> Option<TaskId> {
        let link = self.links.get_mut(&id)?;
        link.is_open = false;
        link.carries.1 = false;
        Some(link.client)
    }

    /// Takes the next response, if one has arrived. Returns an error if none ever will.
    pub(crate) fn take(&mut self, id: ConnectionId) -> Option<Result<Bytes, Cut>> {
        let link = self.links.get_mut(&id)?;
        match link.responses.pop_front() {
            Some(response) => Some(Ok(response)),
            None if link.is_open => None,
            None => Some(Err(Cut)),
        }
    }

    /// Closes a connection from the client's side.
    pub(crate) fn close(&mut self, id: ConnectionId, queue: &mut EventQueue) {
        if let Some(link) = self.links.get_mut(&id) {
            (link.is_open, link.carries.1) = (false, false);
            self.send_there(id, ScheduledEvent::ClosedByClient(id), queue);
        }
    }

    /// Closes every connection to a process that has ended.
    pub(crate) fn process_ended(&mut self, process: u64, queue: &mut EventQueue) {
        for (id, link) in &mut self.links {
            if link.process == Some(process) && link.is_open {
                link.carries = (false, false);
                queue.after(
                    Duration::from_micros(100 + self.random.below(MAX_LATENCY)),
                    ScheduledEvent::ClosedByBroker(*id),
                );
            }
        }
    }

    /// Sometimes disconnects the client at once, and delays the request that it is about to send.
    pub(crate) fn stall(&mut self, id: ConnectionId, queue: &mut EventQueue) {
        // A real client has exchanged ApiVersions, so the broker has accepted its connection.
        if let Some(link) = self.links.get_mut(&id)
            && link.has_responded
            && self.random.chance(10)
        {
            let delay = Duration::from_micros(self.random.below(MAX_QUEUED_LATENCY));
            link.last.0 = link.last.0.max(queue.now() + delay);
            link.carries.1 = false;
            queue.after(Duration::from_micros(1), ScheduledEvent::ClosedByBroker(id));
        }
    }

    /// Drops a random active connection. In-flight responses are lost, and requests may be.
    pub(crate) fn cut(&mut self, queue: &mut EventQueue) -> bool {
        let in_use = |(id, link): (&ConnectionId, &Link)| {
            (link.is_open && link.carries.1 && link.process.is_some()).then_some(*id)
        };
        let open: Vec<ConnectionId> = self.links.iter().filter_map(in_use).collect();
        if open.is_empty() {
            return false;
        }
        let id = open[self.random.below(open.len() as u64) as usize];
        let requests_arrive = self.random.chance(60);
        let waits = !self.late_copies || self.random.chance(50);
        if let Some(link) = self.links.get_mut(&id) {
            link.carries = (requests_arrive, false);
            let last = link.last.0.max(queue.now());
            let closed_at = if waits { last } else { queue.now() };
            let closed = ScheduledEvent::ClosedByBroker(id);
            queue.at(closed_at + Duration::from_micros(1), closed);
            queue.at(last, ScheduledEvent::ClosedByClient(id));
        }
        true
    }
}

/// The connection was lost, so the outcome of its in-flight requests is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cut;
