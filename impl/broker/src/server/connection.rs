//! One connection: reads request frames and writes responses, within limits.

use std::future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tracing::debug;

use super::ServerConfig;
use super::checking::Checking;
use super::ending::Ending;
use super::exchange::Exchange;
use super::memory::Memory;
use super::message::Message;
use super::unsent::Response;
use crate::metrics::Metrics;
use crate::node::ConnectionId;
use crate::protocol::apis::Api;
use crate::protocol::split;
use crate::security::session::{ANONYMOUS, Session};

/// The most pipelined requests of a connection.
const AHEAD: u32 = 16;
/// A request's buffer grows in steps as bytes arrive, whatever length it announces.
const STEP: usize = 64 * 1024;
/// The read size while the length is unknown, so that a small request takes one system call.
const SMALL: usize = 1024;
/// The lowest accepted transfer rate of a request, in bytes per second.
const SLOWEST: usize = 256 * 1024;

/// The limits that all connections share.
#[derive(Clone, Debug)]
pub(super) struct Limits {
    max_request_bytes: usize,
    max_idle: Duration,
    max_stall: Duration,
    memory: Memory,
    checking: Checking,
    metrics: Option<Arc<Metrics>>,
}

impl Limits {
    pub(super) fn new(
        config: &ServerConfig,
        checking: Checking,
        metrics: Option<Arc<Metrics>>,
    ) -> Self {
        Self {
            max_request_bytes: config.max_request_bytes,
            max_idle: config.max_idle,
            max_stall: config.max_stall,
            memory: Memory::new(config.max_queued_bytes),
            checking,
            metrics,
        }
    }

    /// The deadline for the body of a request.
    fn max_body(&self, length: usize) -> Duration {
        self.max_stall + Duration::from_secs((length / SLOWEST) as u64)
    }
}

/// Serves a connection until either side ends it.
pub(super) async fn serve(
    connection: ConnectionId,
    stream: TcpStream,
    peer: SocketAddr,
    inbox: &mpsc::Sender<Message>,
    limits: &Limits,
) -> Ending {
    // A failure only costs latency.
    let _ = stream.set_nodelay(true);
    let (responses, outbox) = unbounded_channel();
    let opened = Message::Opened {
        connection,
        host: peer.ip(),
        responses,
    };
    if inbox.send(opened).is_err() {
        return Ending::Stopping;
    }
    let (read, write) = stream.into_split();
    let (in_flight, exchanges) = unbounded_channel();
    let permits = Arc::new(Semaphore::new(AHEAD as usize));
    let writer = ResponseWriter {
        peer,
        exchanges,
        permits: Arc::clone(&permits),
        max_stall: limits.max_stall,
        metrics: limits.metrics.as_deref(),
    };
    let reader = RequestReader {
        session: Arc::new(Session {
            principal: ANONYMOUS.to_owned(),
            address: Some(peer.ip().to_canonical()),
            listener: None,
        }),
        connection,
        inbox,
        in_flight,
        permits,
        limits,
    };
    // Whichever ends first ends the connection.
    let ending = tokio::select! {
        ending = writer.write(write, outbox) => ending,
        ending = reader.read(read) => ending,
    };
    let _ = inbox.send(Message::Closed(connection));
    ending
}

/// The half that reads requests.
struct RequestReader<'a> {
    session: Arc<Session>,
    connection: ConnectionId,
    inbox: &'a mpsc::Sender<Message>,
    in_flight: UnboundedSender<Exchange>,
    permits: Arc<Semaphore>,
    limits: &'a Limits,
}

impl RequestReader<'_> {
    async fn read(self, stream: OwnedReadHalf) -> Ending {
        let mut stream = Incoming {
            stream,
            ahead: BytesMut::new(),
        };
        loop {
            if self.take_permits(1, &mut stream).await.is_err() {
                return Ending::ByClient;
            }
            let (frame, memory) = match read_frame(&mut stream, self.limits).await {
                Ok(read) => read,
                Err(ending) => return ending,
            };
            if let Some(metrics) = &self.limits.metrics {
                metrics.asked(frame.len() + 4);
            }
            let exchange = Exchange::begin(&frame, Instant::now());
            // A Fetch response may be large, so nothing is pipelined with it.
            let permits = if exchange.is_fetch() { AHEAD } else { 1 };
            if self.take_permits(permits - 1, &mut stream).await.is_err() {
                return Ending::ByClient;
            }
            let api = exchange.api();
            // The writer returns the permits.
            let _ = self.in_flight.send(exchange.with_permits(permits));
            let Some(request) = self.limits.checking.request(frame, &self.session).await else {
                return Ending::Rejected(Some(api), "record validation panicked".to_owned());
            };
            let request = Message::Request {
                connection: self.connection,
                request,
                memory,
            };
            if self.inbox.send(request).is_err() {
                // The broker is stopping, and the writer may still have responses to send.
                return future::pending().await;
            }
        }
    }

    /// Waits until enough responses are written or the client disconnects.
    async fn take_permits(&self, count: u32, stream: &mut Incoming) -> io::Result<()> {
        tokio::select! {
            biased;
            permits = self.permits.acquire_many(count) => {
                permits.map_err(io::Error::other)?.forget();
                Ok(())
            }
            () = stream.gone() => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }
}

/// The read half, with bytes that were read beyond the last request.
struct Incoming {
    stream: OwnedReadHalf,
    ahead: BytesMut,
}

impl Incoming {
    /// Completes when the client disconnects, unless unread bytes hide that.
    async fn gone(&mut self) {
        if !self.ahead.is_empty() || matches!(self.stream.peek(&mut [0]).await, Ok(1..)) {
            future::pending().await
        }
    }

    /// Reads the length prefix.
    async fn length(&mut self) -> io::Result<i32> {
        while self.ahead.len() < size_of::<i32>() {
            if self.ahead.is_empty() {
                // An idle connection holds no buffer.
                self.ahead = BytesMut::new();
            }
            self.stream.readable().await?;
            self.ahead.reserve(SMALL);
            if self.stream.read_buf(&mut self.ahead).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(self.ahead.get_i32())
    }
}

/// The next request, with its share of the memory for requests.
async fn read_frame(
    stream: &mut Incoming,
    limits: &Limits,
) -> Result<(Bytes, OwnedSemaphorePermit), Ending> {
    let length = timeout(limits.max_idle, stream.length())
        .await
        .map_err(|_| Ending::Idle)?
        .map_err(|_| Ending::ByClient)?;
    let length = usize::try_from(length)
        .ok()
        .filter(|length| *length <= limits.max_request_bytes)
        .ok_or(Ending::NoRequestLength(length))?;
    match timeout(limits.max_body(length), read_body(stream, length, limits)).await {
        Ok(Ok(read)) => Ok(read),
        Ok(Err(error)) if error.kind() == io::ErrorKind::TimedOut => Err(Ending::SlowRequest),
        Ok(Err(_)) => Err(Ending::ByClient),
        Err(_) => Err(Ending::SlowRequest),
    }
}

async fn read_body(
    Incoming { stream, ahead }: &mut Incoming,
    length: usize,
    limits: &Limits,
) -> io::Result<(Bytes, OwnedSemaphorePermit)> {
    let mut memory = limits.memory.begin(length.min(STEP)).await;
    let mut frame = BytesMut::with_capacity(length.min(STEP));
    frame.extend_from_slice(&ahead.split_to(length.min(ahead.len())));
    while frame.len() < length {
        let missing = length - frame.len();
        if frame.len() == frame.capacity() {
            let more = missing.min(STEP.max(frame.len()));
            if !frame.is_empty() {
                memory.grow(more).await;
            }
            frame.reserve(more);
        }
        let mut part = (&mut *stream).take(missing as u64);
        if timeout(limits.max_stall, part.read_buf(&mut frame)).await?? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    let frame = frame.freeze();
    if length > STEP
        && let Some(bytes) = decoded_bytes(&frame)
    {
        memory.grow(bytes).await;
    }
    Ok((frame, memory.keep()))
}

/// A request can wait in decoded form, which may be much larger than its frame. `None` if the node will reject it.
fn decoded_bytes(frame: &Bytes) -> Option<usize> {
    let (head, body) = split(frame.clone()).ok()?;
    let size = Api::find(head.api_key, head.version)?
        .check(head.version, &body)
        .ok()?;
    Some(size.decoded_bytes())
}

/// The half that writes responses.
struct ResponseWriter<'a> {
    peer: SocketAddr,
    exchanges: UnboundedReceiver<Exchange>,
    permits: Arc<Semaphore>,
    max_stall: Duration,
    metrics: Option<&'a Metrics>,
}

impl ResponseWriter<'_> {
    async fn write(
        mut self,
        mut stream: OwnedWriteHalf,
        mut outbox: UnboundedReceiver<Response>,
    ) -> Ending {
        while let Some(response) = outbox.recv().await {
            // There is one response for each request, in order.
            let exchange = self.exchanges.try_recv().ok();
            let frame = match &response {
                Response::Frame(frame) => Some(&frame.bytes),
                Response::Nothing => None,
                Response::Close(reason) => {
                    return Ending::Rejected(exchange.map(|it| it.api()), reason.clone());
                }
            };
            for part in frame.into_iter().flat_map(|bytes| bytes.chunks(STEP)) {
                match timeout(self.max_stall, stream.write_all(part)).await {
                    Ok(Ok(())) => {}
                    Ok(Err(_)) => return Ending::ByClient,
                    Err(_) => return Ending::UnreadResponse,
                }
            }
            if let Some(exchange) = exchange {
                self.completed(&exchange, frame);
            }
        }
        Ending::Stopping
    }

    fn completed(&self, exchange: &Exchange, frame: Option<&Bytes>) {
        let (api, took) = (exchange.api(), exchange.took());
        debug!(peer = %self.peer, %api, client = exchange.client(), ?took, "answered");
        if let Some(metrics) = self.metrics {
            metrics.answered(api.key, api.version, frame, took);
        }
        self.permits.add_permits(exchange.permits() as usize);
    }
}
