//! Sockets and threads around a node. No protocol decision is made here.
//!
//! One task runs the node. Each connection has a task that reads requests and writes responses in order.

mod accept;
mod backpressure;
mod checking;
mod connection;
mod driver;
mod ending;
mod exchange;
mod guard;
mod incoming;
mod listener;
mod login;
mod maintenance;
mod memory;
mod message;
mod outbox;
mod placement;
pub(crate) mod replication;
mod runtime;
mod sending;
mod signals;
#[cfg(test)]
mod tests;
mod threads;
mod timer;
mod transport;
mod unsent;
mod workers;
mod writer;
mod zero_copy;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use fencepost_storage::{Background, Writer};
use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::time::timeout;
use tracing::info;

use crate::faults::Fault;
use crate::maintenance::Schedule;
use crate::metrics::{self, Metrics, Page};
use crate::node::{Clock, FaultCommand, InjectedError, Node};
pub(crate) use accept::Listeners;
use backpressure::Backpressure;
use checking::Checking;
use connection::Limits;
use message::{Inbox, Message, Messages};
use runtime::{Runtime, Runtimes};
pub(crate) use threads::{Threads, Wiring, start_single};

/// How long shutdown waits for clients to read their last responses.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The configuration of a server.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ServerConfig {
    /// The listen address. Port 0 chooses a free port.
    pub listen: SocketAddr,
    /// `max.connections`. Further connections are closed at once.
    pub max_connections: usize,
    /// `socket.request.max.bytes`.
    pub max_request_bytes: usize,
    /// `queued.max.request.bytes`: memory for requests that have no response yet.
    pub max_queued_bytes: usize,
    /// `connections.max.idle.ms`.
    pub max_idle: Duration,
    /// How long a partly transferred request or response may make no progress.
    pub max_stall: Duration,
    /// The number of network threads.
    pub threads: usize,
    /// `log.retention.check.interval.ms`.
    pub retention_check: Duration,
    /// `queued.max.requests`.
    pub(crate) max_queued_requests: usize,
    /// `log.cleaner.backoff.ms`. `None` disables compaction.
    pub(crate) cleaner_backoff: Option<Duration>,
}

impl ServerConfig {
    /// On this address, with Kafka's limits.
    #[must_use]
    pub fn new(listen: SocketAddr) -> Self {
        Self {
            listen,
            max_connections: 20_000,
            max_request_bytes: 100 * 1024 * 1024,
            max_queued_bytes: 256 * 1024 * 1024,
            max_idle: Duration::from_secs(600),
            max_stall: Duration::from_secs(30),
            max_queued_requests: 500,
            threads: 1,
            retention_check: Schedule::default().retention,
            cleaner_backoff: Schedule::default().compaction,
        }
    }
}

/// A running server; it stops when it is dropped.
#[derive(Debug)]
pub struct Server {
    address: SocketAddr,
    inbox: Inbox,
    runtimes: Option<Runtimes>,
    /// Its own thread, so that the second signal ends a process whose node hangs.
    signals: OnceLock<Runtime>,
    /// Disconnected without a result if the node panics.
    node: Option<oneshot::Receiver<io::Result<()>>>,
    /// The storage and worker threads.
    disk: Vec<JoinHandle<io::Result<()>>>,
    stop_maintenance: Option<mpsc::Sender<fencepost_cluster::Task>>,
    /// One permit for each connection that may be open.
    permits: Arc<Semaphore>,
    max_connections: usize,
    /// Stops the accept loop.
    stop_accepting: Arc<Notify>,
    /// The accept loop.
    listening: Option<tokio::task::JoinHandle<()>>,
}

impl Server {
    /// Starts a server. `node` builds the node once the address is known; `disk` is the writing side of its storage, if it has any.
    ///
    /// # Errors
    /// The address cannot be bound, a thread cannot be spawned, or `node` fails.
    pub fn start<E: From<io::Error>>(
        config: ServerConfig,
        disk: Option<(Writer, Background)>,
        node: impl FnOnce(SocketAddr, Clock) -> Result<Node, E>,
    ) -> Result<Self, E> {
        let listeners = Listeners::plaintext(config.listen)?;
        let address = listeners.address();
        Self::start_with(config, listeners, None, |wiring| {
            let node = node(address, wiring.clock())?;
            Ok(start_single(wiring, node, disk)?)
        })
    }

    /// Serves clients and metrics in front of the threads that `start` spawns.
    pub(crate) fn start_with<E: From<io::Error>>(
        config: ServerConfig,
        listeners: Listeners,
        measured: Option<(metrics::Listener, Metrics)>,
        start: impl FnOnce(Wiring) -> Result<Threads, E>,
    ) -> Result<Self, E> {
        let address = listeners.address();
        let started = Instant::now();
        let (inbox, messages) = Messages::channel(started);
        let placement = messages.placement();
        let (endpoint, metrics) = match measured {
            Some((endpoint, metrics)) => (Some(endpoint), Some(Arc::new(metrics))),
            None => (None, None),
        };
        let backpressure = Backpressure::default();
        let threads = start(Wiring {
            backpressure: backpressure.clone(),
            inbox: inbox.clone(),
            messages,
            started,
            metrics: metrics.clone(),
            schedule: Schedule {
                retention: config.retention_check,
                compaction: config.cleaner_backoff,
                ..Schedule::default()
            },
        })?;
        let checking = Checking::new(threads.checks);
        let runtimes = Runtimes::start(config.threads)?;
        let node = runtimes.spawn_node(threads.node, placement);
        let runtime = runtimes.network.handle();
        let permits = Arc::new(Semaphore::new(config.max_connections));
        let inside = runtime.enter();
        if let Some((endpoint, metrics)) = endpoint.zip(metrics.clone()) {
            let (inbox, permits) = (inbox.clone(), Arc::clone(&permits));
            let text = move |page| {
                let open = config.max_connections - permits.available_permits();
                render(page, inbox.clone(), Arc::clone(&metrics), open)
            };
            runtime.spawn(metrics::serve(endpoint, text)?);
        }
        let limits = Limits::new(&config, checking, backpressure, &runtimes, metrics);
        let stop_accepting = Arc::new(Notify::new());
        let accepted = listeners.serve(limits, Arc::clone(&permits), inbox.clone())?;
        let stopped = Arc::clone(&stop_accepting);
        let listening = runtime.spawn(async move {
            tokio::select! {
                () = accepted => {}
                () = stopped.notified() => {}
            }
        });
        drop(inside);
        Ok(Self {
            address,
            inbox,
            runtimes: Some(runtimes),
            signals: OnceLock::new(),
            node: Some(node),
            disk: threads.others,
            stop_maintenance: threads.stop_maintenance,
            permits,
            max_connections: config.max_connections,
            stop_accepting,
            listening: Some(listening),
        })
    }

    /// Serves until [`Self::stopper`] is called or storage fails.
    ///
    /// # Errors
    /// The storage error. Pending requests get no response; acknowledged writes are durable.
    pub fn wait(mut self) -> io::Result<()> {
        self.end()
    }

    /// Shuts down on SIGINT, SIGTERM or SIGHUP. A second signal ends the process at once, which loses no acknowledged write.
    ///
    /// # Errors
    /// The signal handlers cannot be installed.
    pub fn stop_on_signals(&self) -> io::Result<()> {
        let started = Runtime::start("fencepost-signals", 1)?;
        let runtime = self.signals.get_or_init(|| started).handle();
        let _inside = runtime.enter();
        runtime.spawn(signals::handle(signals::Signals::listen()?, self.stopper()));
        Ok(())
    }

    /// Waits for the node, then for the last responses, then for the storage threads.
    fn end(&mut self) -> io::Result<()> {
        let Some((runtimes, node)) = self.runtimes.take().zip(self.node.take()) else {
            return Ok(());
        };
        let listening = self.listening.take();
        let stopped = async {
            let ended = node.await;
            self.stop_accepting.notify_one();
            if let Some(listening) = listening {
                // However the task ends, it releases the address.
                let _ = listening.await;
            }
            // A connection closes once the node has stopped and its responses are written.
            let all = u32::try_from(self.max_connections).unwrap_or(u32::MAX);
            if timeout(DRAIN_TIMEOUT, self.permits.acquire_many(all))
                .await
                .is_err()
            {
                info!("some clients have not read their last responses");
            }
            ended.ok()
        };
        // The caller may be a task of another runtime, where blocking on this one would panic.
        let runtime = runtimes.network.handle();
        let ended = thread::scope(|scope| scope.spawn(|| runtime.block_on(stopped)).join());
        let ended = ended.ok().flatten();
        let mut ended = ended.unwrap_or_else(|| Err(io::Error::other("the node thread panicked")));
        // Dropping the sender makes the maintenance thread write its last checkpoint.
        self.stop_maintenance = None;
        for thread in self.disk.drain(..) {
            // A failure of the last fsync or checkpoint comes after the node has stopped.
            ended = ended.and(thread.join().unwrap_or(Ok(())));
        }
        ended
    }

    /// A function that stops the server from any thread.
    pub fn stopper(&self) -> impl Fn() + Send + 'static {
        let (inbox, stop_accepting) = (self.inbox.clone(), Arc::clone(&self.stop_accepting));
        move || {
            stop_accepting.notify_one();
            // The node may have stopped already.
            let _ = inbox.send(Message::Stop);
        }
    }

    /// The listen address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The node's gauges, or `None` if it has stopped. It blocks.
    pub(crate) fn measure(&self) -> Option<metrics::Measured> {
        let (sender, measured) = oneshot::channel();
        self.inbox.send(Message::Measure(sender)).ok()?;
        measured.blocking_recv().ok()
    }

    /// The number of requests in progress.
    ///
    /// # Errors
    /// The node has stopped.
    pub fn unanswered(&self) -> io::Result<usize> {
        self.call(Message::Count)
    }

    /// Injects a fault and waits until it is in effect.
    ///
    /// # Errors
    /// The node has stopped.
    pub fn operate(&self, command: FaultCommand) -> io::Result<()> {
        self.call(|done| Message::Inject(Fault::Command(command), done))
    }

    /// Rejects future requests, or drops their responses.
    ///
    /// # Errors
    /// The node has stopped.
    pub fn refuse(&self, injected: InjectedError) -> io::Result<()> {
        self.call(|done| Message::Inject(Fault::Error(injected), done))
    }

    /// A function that moves the transaction coordinator away (`false`) or back. It fails if the node has stopped.
    pub fn coordinator(&self) -> impl Fn(bool) -> io::Result<()> + Send + 'static {
        let inbox = self.inbox.clone();
        move |is_available| {
            call(&inbox, |done| {
                Message::Inject(Fault::Coordinates(is_available), done)
            })
        }
    }

    pub(crate) fn injector(&self) -> crate::faults::Inject {
        let inbox = self.inbox.clone();
        Box::new(move |fault| call(&inbox, |done| Message::Inject(fault, done)))
    }

    fn call<T>(&self, message: impl FnOnce(mpsc::Sender<T>) -> Message) -> io::Result<T> {
        call(&self.inbox, message)
    }
}

fn call<T>(inbox: &Inbox, message: impl FnOnce(mpsc::Sender<T>) -> Message) -> io::Result<T> {
    let (done, result) = mpsc::channel();
    let ended = || io::Error::other("the node thread has stopped");
    inbox.send(message(done)).map_err(|_| ended())?;
    result.recv().map_err(|_| ended())
}

impl Drop for Server {
    fn drop(&mut self) {
        // Callers that want the result use `wait`.
        let _ = self.inbox.send(Message::Stop);
        let _ = self.end();
    }
}

/// Renders the metrics, off the network threads.
async fn render(
    page: Page,
    inbox: Inbox,
    metrics: Arc<Metrics>,
    connections: usize,
) -> metrics::Content {
    const STOPPING: &str = "the broker is stopping";
    let (sender, node) = oneshot::channel();
    inbox.send(Message::Measure(sender)).map_err(|_| STOPPING)?;
    let node = node.await.map_err(|_| STOPPING)?;
    match page {
        Page::Metrics => {
            let text = tokio::task::spawn_blocking(move || metrics.text(&node, connections));
            text.await.ok().and_then(Result::ok).ok_or(STOPPING)
        }
        Page::Live => Ok("ok\n".to_owned()),
        Page::Ready => {
            node.topology.readiness()?;
            let lines = ["ok".to_owned()]
                .into_iter()
                .chain(node.topology.warnings())
                .chain(
                    node.rejections
                        .iter()
                        .map(|rejection| rejection.message().to_owned()),
                );
            Ok(lines.map(|line| line + "\n").collect())
        }
    }
}
