//! The thread that runs Raft, its journal and the peer connections, so that a quorum round crosses no other thread.

use std::io;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use fencepost_cluster::{Engine, Input, Output, Replica, Task};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::yield_now;
use tokio::time::sleep_until;
use tracing::warn;

use super::peers::{PeerListener, Peers};
use crate::metrics::Metrics;
use crate::server::message::{Inbox, Message};

/// A slower fsync is logged.
const SLOW: Duration = Duration::from_millis(500);

pub(super) struct EngineThread {
    pub(super) started: Instant,
    pub(super) metrics: Option<Arc<Metrics>>,
    /// Closed when the node has stopped.
    pub(super) inputs: UnboundedReceiver<Input>,
    pub(super) tasks: mpsc::Sender<Task>,
    pub(super) node: Inbox,
}

impl EngineThread {
    pub(super) fn run(mut self, replica: Replica, listener: PeerListener) -> io::Result<()> {
        let sockets = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let _inside = sockets.enter();
        let mut peers = Peers::start(listener)?;
        let mut engine = Engine::new(replica, self.started.elapsed())?;
        // The engine steps outside `block_on`, where tokio's task budget does not apply to its channels.
        while let Some(input) = sockets.block_on(self.next_input(&mut peers, engine.wakes())) {
            self.deliver(engine.step(input, self.started.elapsed())?, &mut peers);
            while engine.needs_flush() {
                // Sends first, so that followers fsync at the same time as the leader.
                sockets.block_on(yield_now());
                self.deliver(self.flush(&mut engine)?, &mut peers);
            }
        }
        engine.shut_down()
    }

    async fn next_input(&mut self, peers: &mut Peers, wakes: Duration) -> Option<Input> {
        // Lets the connections make progress even if inputs never run out.
        yield_now().await;
        tokio::select! {
            biased;
            message = peers.receive() => message.map(Input::Message),
            input = self.inputs.recv() => input,
            () = sleep_until((self.started + wakes).into()) => Some(Input::Wake),
        }
    }

    fn flush(&self, engine: &mut Engine) -> io::Result<Vec<Output>> {
        let began = Instant::now();
        let outputs = engine.step(Input::Flush, self.started.elapsed())?;
        let took = began.elapsed();
        if let Some(metrics) = &self.metrics {
            metrics.written(took, 1);
        }
        if took >= SLOW {
            warn!(
                ?took,
                "slow fsync: it delays heartbeats and can cause an election"
            );
        }
        Ok(outputs)
    }

    fn deliver(&self, outputs: Vec<Output>, peers: &mut Peers) {
        // If a receiver has stopped, so will this thread.
        for output in outputs {
            match output {
                Output::Send {
                    address,
                    lane,
                    message,
                } => peers.send(address, lane, message),
                Output::Task(task) => _ = self.tasks.send(task),
                Output::Event(event) => _ = self.node.send(Message::Engine(event)),
            }
        }
    }
}
