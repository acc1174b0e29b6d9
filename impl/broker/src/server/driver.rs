//! The node's task: it feeds messages to the node and passes responses through the commit gate.

use std::io;
use std::ops::ControlFlow;
use std::time::Instant;

use fencepost_storage::Position;
use tokio::sync::OwnedSemaphorePermit;
use tracing::warn;

use super::message::{Message, Messages};
use super::outbox::Outbox;
use super::unsent::{Response, Unsent};
use super::workers::Workers;
use super::writer::LocalJournal;
use crate::cluster::NodeTag;
use crate::commit::CommitGate;
use crate::metrics::{Measured, Stage, Stages};
use crate::node::{Clock, ConnectionId, Event, Node};
use crate::state::connections::{Action, Output};

/// A response, and the memory of its request, whose records stay in memory until they are committed.
struct Held {
    response: Response,
    _memory: Option<OwnedSemaphorePermit>,
    since: Option<Instant>,
}

pub(super) struct Driver {
    node: Node,
    started: Instant,
    outbox: Outbox,
    /// `None` for a broker without a data directory.
    gate: Option<CommitGate<LocalJournal, ConnectionId, Held>>,
    unsent: Unsent,
    workers: Workers,
    stages: Stages,
}

impl Driver {
    pub(super) fn new(
        node: Node,
        started: Instant,
        journal: Option<LocalJournal>,
        workers: Workers,
        stages: Stages,
    ) -> Self {
        Self {
            gate: journal.map(|journal| CommitGate::new(journal, node.recovered())),
            node,
            started,
            outbox: Outbox::default(),
            unsent: Unsent::default(),
            workers,
            stages,
        }
    }

    /// Runs until the server is stopped or storage fails.
    pub(super) async fn run(mut self, messages: &mut Messages) -> io::Result<()> {
        let mut batch = Vec::new();
        loop {
            self.propose()?;
            for job in self.node.take_jobs() {
                self.workers.submit(NodeTag::default(), job);
            }
            for problem in self.node.take_problems() {
                warn!("{problem}");
            }
            messages.receive(&mut batch, self.node.wakes()).await;
            if batch.is_empty() {
                self.step(Event::Wake);
            }
            // The rest of the batch may hold the commit that `drain` would wait for.
            let mut is_stopping = false;
            for message in batch.drain(..) {
                is_stopping |= self.handle(message)?.is_break();
            }
            if is_stopping {
                return self.drain(messages).await;
            }
        }
    }

    /// Commits what has been appended, and sends the last responses.
    async fn drain(mut self, messages: &mut Messages) -> io::Result<()> {
        if let Some(gate) = &mut self.gate {
            gate.journal().begin_shutdown();
        }
        self.propose()?;
        while self.gate.as_ref().is_some_and(CommitGate::is_in_flight) {
            match messages.next().await {
                Some(Message::Committed(position)) => self.commit(position),
                Some(Message::Failed(error)) => return Err(error),
                Some(_) => {}
                None => break,
            }
            self.propose()?;
        }
        self.node.flush_watch();
        Ok(())
    }

    fn handle(&mut self, message: Message) -> io::Result<ControlFlow<()>> {
        // A caller that has gone away needs no result, so failed sends are ignored.
        match message {
            Message::Opened {
                connection,
                host,
                responses,
            } => {
                self.outbox.open(connection, responses);
                self.step(Event::Opened { connection, host });
            }
            Message::Request {
                connection,
                request,
                memory,
                received,
                ..
            } => {
                self.stages.end(Stage::Queue, Some(received));
                let start = self.stages.start();
                self.outbox.hold_memory(connection, memory);
                self.step(Event::Request {
                    connection,
                    request,
                });
                self.stages.end(Stage::Handling, start);
            }
            Message::Closed(connection) => {
                self.outbox.close(connection);
                self.step(Event::Closed { connection });
            }
            Message::Engine(_) => unreachable!("a single node has no replication engine"),
            Message::Done(_, done) => self.step(Event::Done(done)),
            Message::Committed(position) => self.commit(position),
            Message::Maintained(report) => self.node.maintained(report),
            Message::Inject(fault, done) => {
                for output in self.node.inject(fault, Clock::system(self.started)) {
                    self.submit(output);
                }
                let _ = done.send(());
            }
            Message::Count(result) => _ = result.send(self.node.unanswered()),
            Message::Measure(result) => _ = result.send(Measured::of(self.node.state())),
            Message::Failed(error) => return Err(error),
            Message::Stop => return Ok(ControlFlow::Break(())),
        }
        Ok(ControlFlow::Continue(()))
    }

    fn step(&mut self, event: Event) {
        self.node.limit_fetches(self.unsent.available_for_fetches());
        for output in self.node.handle(event, Clock::system(self.started)) {
            self.submit(output);
        }
    }

    fn propose(&mut self) -> io::Result<()> {
        if let Some(gate) = &mut self.gate {
            gate.propose(|| self.node.take_group());
            if let Some(written) = gate.journal().take_written() {
                self.commit(written?);
            }
        }
        Ok(())
    }

    fn commit(&mut self, position: Position) {
        let released = self.gate.as_mut().map(|gate| gate.commit(position));
        for (connection, held) in released.unwrap_or_default() {
            self.stages.end(Stage::Disk, held.since);
            self.outbox.send(connection, held.response);
        }
    }

    fn submit(
        &mut self,
        Output {
            connection,
            action,
            after,
        }: Output,
    ) {
        let response = match action {
            Action::Send(frame) => self.unsent.add(frame),
            Action::Nothing => Response::Nothing,
            Action::Close => {
                let reason = self.node.state().connections.close_reason(connection);
                Response::Close(reason.map(ToString::to_string).unwrap_or_default())
            }
        };
        let held = Held {
            response,
            _memory: self.outbox.take_memory(connection),
            since: self.stages.start(),
        };
        let released = match &mut self.gate {
            Some(gate) => gate.submit(connection, after, held),
            None => Some((connection, held)),
        };
        if let Some((connection, held)) = released {
            self.outbox.send(connection, held.response);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};
    use std::sync::Arc;

    use bytes::Bytes;
    use fencepost::types::TransactionVersion;
    use tokio::runtime::Handle;
    use tokio::sync::{Semaphore, mpsc::unbounded_channel};

    use super::*;
    use crate::node::{NodeConfig, Unwatched};
    use crate::server::outbox::Dispatcher;

    /// FindCoordinator 0 for the group "g", and JoinGroup 0 of it, which waits for more members.
    const FIND: &[u8] = b"\0\x0a\0\0\0\0\0\x01\xff\xff\0\x01g";
    const JOIN: &[u8] =
        b"\0\x0b\0\0\0\0\0\x02\xff\xff\0\x01g\0\0\x27\x10\0\0\0\x01c\0\0\0\x01\0\x01r\0\0\0\0";

    #[tokio::test]
    async fn a_request_keeps_its_memory_until_it_has_a_response() {
        let began = Instant::now();
        let config = NodeConfig::new(("localhost".to_owned(), 9092), TransactionVersion::V2);
        let node = Node::new(config, Clock::system(began), Box::new(Unwatched));
        let (inbox, _events) = Messages::channel(began);
        let (workers, _threads) = Workers::start(false, &inbox).expect("a thread");
        let mut driver = Driver::new(node, began, None, workers, Stages::default());
        let (responses, _received) = unbounded_channel();
        let responses = Dispatcher::start(&Handle::current()).sender_for(responses);
        let connection = ConnectionId(1);
        let host = IpAddr::from(Ipv4Addr::LOCALHOST);
        let _ = driver.handle(Message::Opened {
            connection,
            host,
            responses,
        });
        let queue = Arc::new(Semaphore::new(1));
        let all = Arc::new(Semaphore::new(10));
        for (frame, free) in [(FIND, 10), (JOIN, 9), (FIND, 8)] {
            let memory = Arc::clone(&all).try_acquire_owned().expect("memory");
            let _ = driver.handle(Message::Request {
                connection,
                request: Bytes::from_static(frame).into(),
                memory,
                received: began,
                _slot: Arc::clone(&queue)
                    .try_acquire_owned()
                    .expect("a handled request has left the queue"),
            });
            assert_eq!(all.available_permits(), free);
        }
        let _ = driver.handle(Message::Closed(connection));
        assert_eq!(all.available_permits(), 10);
    }
}
