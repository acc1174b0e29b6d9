//! The node's task of a cluster member.

use std::io;
use std::time::Instant;

use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::watch;

use crate::cluster::{Input, Member, Output};
use crate::metrics::{Measured, Stage, Stages};
use crate::node::{Checks, Clock, Event, Node};
use crate::server::message::{Message, Messages};
use crate::server::outbox::Outbox;
use crate::server::unsent::{Response, Unsent};
use crate::server::workers::Workers;

pub(super) struct MemberDriver {
    member: Member,
    started: Instant,
    engine: UnboundedSender<fencepost_cluster::Input>,
    workers: Workers,
    /// The validator of the node that serves clients now.
    checks: watch::Sender<Checks>,
    outbox: Outbox,
    unsent: Unsent,
    stages: Stages,
    /// When the last quorum round was proposed.
    round: Option<Instant>,
}

impl MemberDriver {
    pub(super) fn new(
        member: Member,
        started: Instant,
        engine: UnboundedSender<fencepost_cluster::Input>,
        workers: Workers,
        checks: watch::Sender<Checks>,
        stages: Stages,
    ) -> Self {
        Self {
            member,
            started,
            engine,
            workers,
            checks,
            outbox: Outbox::default(),
            unsent: Unsent::default(),
            stages,
            round: None,
        }
    }

    /// Runs until the server is stopped or storage fails.
    pub(super) async fn run(mut self, messages: &mut Messages) -> io::Result<()> {
        let mut batch = Vec::new();
        while !self.member.has_stopped() {
            messages.receive(&mut batch, self.member.wakes()).await;
            if batch.is_empty() {
                self.step(Input::Client(Event::Wake))?;
            }
            batch.drain(..).try_for_each(|it| self.handle(it))?;
            for output in self.member.poll() {
                self.output(output);
            }
            let leader = self.member.leader_node();
            for time in leader.map(Node::take_shard_times).unwrap_or_default() {
                self.stages.record(Stage::Shard, time);
            }
        }
        Ok(())
    }

    fn handle(&mut self, message: Message) -> io::Result<()> {
        match message {
            Message::Opened {
                connection,
                host,
                responses,
            } => {
                self.outbox.open(connection, responses);
                self.step(Input::Client(Event::Opened { connection, host }))?;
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
                self.step(Input::Client(Event::Request {
                    connection,
                    request,
                }))?;
                self.stages.end(Stage::Handling, start);
            }
            Message::Closed(connection) => {
                self.outbox.close(connection);
                self.step(Input::Client(Event::Closed { connection }))?;
            }
            Message::Engine(event) => {
                if matches!(event, fencepost_cluster::Event::Committed) {
                    self.stages.end(Stage::Quorum, self.round.take());
                }
                self.step(Input::Engine(event))?;
                self.checks.send_replace(self.member.node().checks());
            }
            Message::Done(tag, done) => self.step(Input::Done(tag, done))?,
            Message::Maintained(report) => self.step(Input::Maintained(report))?,
            Message::Stop => self.step(Input::ShutDown)?,
            Message::Failed(error) => return Err(error),
            // A caller that has gone away needs no result.
            Message::Count(result) => _ = result.send(self.member.node().unanswered()),
            Message::Measure(result) => _ = result.send(Measured::of(self.member.node().state())),
            // Injected elections would use up the epochs of later terms, so the caller gets an error.
            Message::Inject(..) => {}
            Message::Committed(_) => unreachable!("a member has no local journal"),
        }
        Ok(())
    }

    fn step(&mut self, input: Input) -> io::Result<()> {
        self.member
            .limit_fetches(self.unsent.available_for_fetches());
        self.member
            .step(input, Clock::system(self.started))
            .map_err(io::Error::other)
    }

    fn output(&mut self, output: Output) {
        match output {
            Output::Respond(connection, frame) => {
                self.outbox.take_memory(connection);
                self.outbox.send(
                    connection,
                    frame.map_or(Response::Nothing, |it| self.unsent.add(it)),
                );
            }
            Output::Close(connection, reason) => {
                self.outbox.send(connection, Response::Close(reason))
            }
            Output::Engine(input) => {
                if matches!(input, fencepost_cluster::Input::Propose { .. }) {
                    self.round = self.stages.start();
                }
                // An engine that has stopped sends `Message::Failed`.
                let _ = self.engine.send(input);
            }
            Output::Job(tag, job) => self.workers.submit(tag, job),
        }
    }
}
