//! One connection: reads request frames and writes responses, within limits.

use std::future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use kafka_protocol::messages::ApiKey;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{
    UnboundedReceiver, UnboundedSender, WeakUnboundedSender, unbounded_channel,
};
use tokio::time::{sleep, timeout, timeout_at};
use tracing::debug;

use super::ServerConfig;
use super::backpressure::Backpressure;
use super::checking::Checking;
use super::ending::CloseReason;
use super::exchange::Exchange;
use super::incoming::{Frame, FrameLimits, Incoming};
use super::login::{ListenerContext, Login, Verdict};
use super::message::{Inbox, Message};
use super::outbox::Dispatcher;
use super::runtime::Runtimes;
use super::sending::Sender;
use super::transport::{self, WriteHalf};
use super::unsent::{Response, Unsent};
use crate::metrics::Metrics;
use crate::node::ConnectionId;
use crate::protocol::ResponseFrame;

/// The most pipelined requests of a connection.
const MAX_PIPELINED: u32 = 16;

/// The limits that all connections share.
#[derive(Clone, Debug)]
pub(super) struct Limits {
    frames: FrameLimits,
    /// `queued.max.requests`.
    queue: Arc<Semaphore>,
    dispatcher: Dispatcher,
    sender: Sender,
    checking: Checking,
    backpressure: Backpressure,
    pub(super) metrics: Option<Arc<Metrics>>,
}

impl Limits {
    pub(super) fn new(
        config: &ServerConfig,
        checking: Checking,
        backpressure: Backpressure,
        runtimes: &Runtimes,
        metrics: Option<Arc<Metrics>>,
    ) -> Self {
        Self {
            frames: FrameLimits::new(config),
            queue: Arc::new(Semaphore::new(config.max_queued_requests)),
            dispatcher: Dispatcher::start(runtimes.network.handle()),
            sender: Sender {
                bulk: runtimes.bulk.handle().clone(),
                max_stall: config.max_stall,
            },
            checking,
            backpressure,
            metrics,
        }
    }
}

/// Serves a connection until either side ends it.
pub(super) async fn serve(
    connection: ConnectionId,
    stream: TcpStream,
    peer: SocketAddr,
    listener: &ListenerContext,
    inbox: &Inbox,
    limits: &Limits,
) -> CloseReason {
    let mut login = Login::new(listener, peer, limits.metrics.as_deref());
    let (read, mut write, principal) = match transport::open(stream, &listener.security).await {
        Ok(opened) => opened,
        Err(reason) => return login.closed(reason),
    };
    login.connected(principal);
    let (responses, outbox) = unbounded_channel();
    let own_responses = responses.downgrade();
    let opened = Message::Opened {
        connection,
        host: peer.ip(),
        responses: limits.dispatcher.sender_for(responses),
    };
    if inbox.send(opened).is_err() {
        return CloseReason::Stopping;
    }
    let (in_flight, exchanges) = unbounded_channel();
    let permits = Arc::new(Semaphore::new(MAX_PIPELINED as usize));
    let writer = ResponseWriter {
        peer,
        exchanges,
        permits: Arc::clone(&permits),
        sender: &limits.sender,
        metrics: limits.metrics.as_deref(),
    };
    let mut reader = RequestReader {
        connection,
        stream: Incoming::new(read, &limits.frames),
        login,
        inbox,
        own_responses,
        in_flight,
        permits,
        limits,
        is_altering_credentials: false,
    };
    // Whichever ends first ends the connection.
    let reason = tokio::select! {
        ending = writer.write(&mut write, outbox) => ending,
        ending = reader.read() => ending,
    };
    let _ = inbox.send(Message::Closed(connection));
    let reason = reader.login.closed(reason);
    // Sends TLS's close_notify, unless that would block.
    let _ = timeout(Duration::ZERO, write.shutdown()).await;
    reason
}

/// The half that reads requests.
struct RequestReader<'a> {
    connection: ConnectionId,
    stream: Incoming<'a>,
    login: Login<'a>,
    inbox: &'a Inbox,
    /// For SASL responses. Weak, because the node ends a connection by dropping its sender.
    own_responses: WeakUnboundedSender<Response>,
    in_flight: UnboundedSender<Exchange>,
    permits: Arc<Semaphore>,
    limits: &'a Limits,
    /// Whether the only request in flight is an AlterUserScramCredentials.
    is_altering_credentials: bool,
}

impl RequestReader<'_> {
    async fn read(&mut self) -> CloseReason {
        let credential = loop {
            if let Err(reason) = self.next_in_time().await {
                return reason;
            }
            if let Some(credential) = self.login.take_credential() {
                break credential;
            }
        };
        // A revocation also drops the responses that are due, because a waiting Fetch would deliver later records.
        tokio::select! {
            biased;
            () = credential.revoked() => {}
            reason = self.read_rest() => return reason,
        }
        // An administrator who changes their own password still gets the result.
        if self.is_altering_credentials {
            let _ = self.take_permits(1).await;
        }
        CloseReason::Revoked
    }

    async fn read_rest(&mut self) -> CloseReason {
        loop {
            if let Err(reason) = self.next_in_time().await {
                return reason;
            }
        }
    }

    /// Handles one frame, within the limits of an authentication that is in progress.
    async fn next_in_time(&mut self) -> Result<(), CloseReason> {
        match self.login.restrictions() {
            None => self.next(None).await,
            // A timeout alone would not stop a client that always has another frame ready.
            Some((_, deadline)) if deadline <= Instant::now() => {
                Err(CloseReason::authentication_timeout())
            }
            Some((limit, deadline)) => timeout_at(deadline.into(), self.next(Some(limit)))
                .await
                .unwrap_or_else(|_| Err(CloseReason::authentication_timeout())),
        }
    }

    /// Handles one frame. Authentication sees it before anything is decoded or decompressed.
    async fn next(&mut self, login_limit: Option<usize>) -> Result<(), CloseReason> {
        self.take_permits(1).await?;
        self.is_altering_credentials = false;
        let (frame, memory) = self.stream.frame(login_limit).await?;
        if let Some(metrics) = &self.limits.metrics {
            metrics.record_request(frame.len() + 4);
        }
        let exchange = match self.login.expects_raw() {
            true => Exchange::raw_sasl(Instant::now()),
            false => Exchange::begin(&frame, Instant::now()),
        };
        self.login.await_credentials().await;
        match self.login.receive(&frame) {
            Verdict::Forward => self.forward(exchange, (frame, memory)).await,
            Verdict::Respond(response) => self.respond(exchange, response).await,
            Verdict::Close {
                delay,
                response,
                ending,
            } => {
                drop((frame, memory));
                sleep(delay).await;
                if let Some(response) = response {
                    self.respond(exchange, response).await?;
                }
                // Waits until all responses are written.
                self.take_permits(MAX_PIPELINED - 1).await?;
                Err(ending)
            }
        }
    }

    async fn forward(
        &mut self,
        exchange: Exchange,
        (frame, memory): Frame,
    ) -> Result<(), CloseReason> {
        let (api, received) = (exchange.api(), exchange.began());
        let alters_credentials = api.key == ApiKey::AlterUserScramCredentials as i16;
        // Nothing is pipelined with a Fetch, whose response may be large, with a request that may end the session, or before
        // authentication.
        let is_alone =
            exchange.is_fetch() || alters_credentials || self.login.restrictions().is_some();
        self.track(exchange, if is_alone { MAX_PIPELINED } else { 1 })
            .await?;
        let Some(request) = self
            .limits
            .checking
            .request(frame, self.login.session())
            .await
        else {
            return Err(CloseReason::Rejected(
                Some(api),
                "record validation panicked".to_owned(),
            ));
        };
        if api.key == ApiKey::Produce as i16 {
            self.limits.backpressure.wait().await;
        }
        let slot = Arc::clone(&self.limits.queue).acquire_owned().await;
        let request = Message::Request {
            connection: self.connection,
            request,
            memory,
            received,
            _slot: slot.map_err(|_| CloseReason::Stopping)?,
        };
        if self.inbox.send(request).is_err() {
            // The broker is stopping, and the writer may still have responses to send.
            return future::pending().await;
        }
        self.is_altering_credentials = alters_credentials;
        Ok(())
    }

    /// Responds without the node. Holding all permits keeps the response behind those to earlier requests.
    async fn respond(&mut self, exchange: Exchange, response: Bytes) -> Result<(), CloseReason> {
        self.track(exchange, MAX_PIPELINED).await?;
        let responses = self.own_responses.upgrade().ok_or(CloseReason::Stopping)?;
        responses
            .send(Unsent::default().add(response))
            .map_err(|_| CloseReason::Stopping)
    }

    /// Passes a request to the writer, which returns its permits. One of them is already taken.
    async fn track(&mut self, exchange: Exchange, permits: u32) -> Result<(), CloseReason> {
        self.take_permits(permits - 1).await?;
        let _ = self.in_flight.send(exchange.with_permits(permits));
        Ok(())
    }

    /// Waits until enough responses are written or the client disconnects.
    async fn take_permits(&mut self, count: u32) -> Result<(), CloseReason> {
        tokio::select! {
            biased;
            permits = self.permits.acquire_many(count) => {
                permits.map_err(|_| CloseReason::Stopping)?.forget();
                Ok(())
            }
            () = self.stream.gone() => Err(CloseReason::ByClient),
        }
    }
}

/// The half that writes responses.
struct ResponseWriter<'a> {
    peer: SocketAddr,
    exchanges: UnboundedReceiver<Exchange>,
    permits: Arc<Semaphore>,
    sender: &'a Sender,
    metrics: Option<&'a Metrics>,
}

impl ResponseWriter<'_> {
    async fn write(
        mut self,
        stream: &mut WriteHalf,
        mut outbox: UnboundedReceiver<Response>,
    ) -> CloseReason {
        while let Some(response) = outbox.recv().await {
            // There is one response for each request, in order.
            let exchange = self.exchanges.try_recv().ok();
            let frame = match &response {
                Response::Frame(counted) => Some(&counted.frame),
                Response::Nothing => None,
                Response::Close(reason) => {
                    return CloseReason::Rejected(exchange.map(|it| it.api()), reason.clone());
                }
            };
            if let Some(frame) = frame
                && let Err(close_reason) = self.sender.send(stream, frame).await
            {
                return close_reason;
            }
            if let Some(exchange) = exchange {
                self.completed(&exchange, frame);
            }
        }
        CloseReason::Stopping
    }

    fn completed(&self, exchange: &Exchange, frame: Option<&ResponseFrame>) {
        let (api, took) = (exchange.api(), exchange.took());
        debug!(peer = %self.peer, %api, client = exchange.client(), ?took, "request completed");
        if let Some(metrics) = self.metrics {
            let frame = frame.filter(|_| exchange.has_header());
            metrics.record_response(api.key, api.version, frame, took);
        }
        self.permits.add_permits(exchange.permits() as usize);
    }
}
