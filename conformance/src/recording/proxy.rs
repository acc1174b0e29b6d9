//! A TCP proxy with one listener per broker, which records the requests and responses that the model covers.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::own_user::is_own_user;
use fencepost_client::{Endpoint, Session, Stream};
use fencepost_harness::relay;
use kafka_protocol::protocol::StrBytes;

use super::event::{Event, RecordedRequest, RecordedResponse};
use super::{TopicNames, decode, rewrite};

/// The largest frame that is passed on, in bytes.
const MAX_FRAME: usize = 128 * 1024 * 1024;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
const SASL_HANDSHAKE: i16 = 17;

/// A broker's advertised host and port. It is resolved for each connection: the name of a stopped broker may not resolve.
type Address = (String, u16);

/// A running proxy. Dropping it closes its listeners.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    shared: Arc<Shared>,
}

/// Sees frames before a [`Proxy`] forwards them. A method may block to delay its frame, and returns `false` to close the connection.
pub trait Interceptor: Send + Sync {
    /// Called first for every request, with its header and body.
    fn inspect(&self, _api_key: i16, _version: i16, _frame: &Bytes) {}
    /// Called for every request. `recorded` has the exchange number and the content of those that the model covers.
    fn request(&self, api_key: i16, recorded: Option<(u64, &RecordedRequest)>) -> bool;
    /// Called for the response to a recorded request.
    fn response(&self, exchange: u64, response: &RecordedResponse) -> bool;
    /// If this returns the broker's topic names, the proxy offers every request version that the broker does.
    #[doc(hidden)]
    fn topic_names(&self) -> Option<Arc<TopicNames>> {
        None
    }
}

struct Shared {
    interceptor: Option<Arc<dyn Interceptor>>,
    names: Arc<TopicNames>,
    caps_versions: bool,
    host: IpAddr,
    bootstrap: Endpoint,
    listeners: Mutex<BTreeMap<Address, SocketAddr>>,
    out: Mutex<Box<dyn Write + Send>>,
    exchanges: AtomicU64,
    stopped: AtomicBool,
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared")
            .field("host", &self.host)
            .finish_non_exhaustive()
    }
}

/// A request whose response is still to come.
enum Pending {
    Request {
        key: i16,
        version: i16,
        recorded: Option<u64>,
    },
    /// A client's SASL token, which has no header after SaslHandshake v0.
    Token,
    /// The proxy's own re-authentication.
    Reauthentication,
}

/// A client's connection, and the one to its broker.
struct Link {
    client: Stream,
    broker: Stream,
    pending: Mutex<VecDeque<Pending>>,
}

impl Proxy {
    /// Listens on `listen` for clients of `bootstrap`, and writes events to `out`.
    ///
    /// # Errors
    /// If the address cannot be bound.
    pub fn start(
        listen: SocketAddr,
        bootstrap: SocketAddr,
        out: Box<dyn Write + Send>,
    ) -> io::Result<Self> {
        Self::on(TcpListener::bind(listen)?, bootstrap, out)
    }

    /// Starts the proxy on an address that is bound already.
    ///
    /// # Errors
    /// If the listener has no address or cannot be made non-blocking.
    pub fn on(
        listener: TcpListener,
        bootstrap: SocketAddr,
        out: Box<dyn Write + Send>,
    ) -> io::Result<Self> {
        Self::for_endpoint(listener, &bootstrap.into(), out)
    }

    /// Starts the proxy with the endpoint's TLS and SASL settings towards the brokers. Clients connect in plaintext, and
    /// act as the endpoint's principal. If it has one, the proxy serves only local processes of its own Unix user.
    ///
    /// # Errors
    /// If the listener has no address or cannot be made non-blocking.
    pub fn for_endpoint(
        listener: TcpListener,
        bootstrap: &Endpoint,
        out: Box<dyn Write + Send>,
    ) -> io::Result<Self> {
        Self::new(listener, bootstrap, out, None)
    }

    /// A proxy that passes the traffic to an interceptor instead of recording it.
    ///
    /// # Errors
    /// If the listener has no address or cannot be made non-blocking.
    pub fn intercepted(
        listener: TcpListener,
        bootstrap: SocketAddr,
        interceptor: Arc<dyn Interceptor>,
    ) -> io::Result<Self> {
        Self::new(
            listener,
            &bootstrap.into(),
            Box::new(io::sink()),
            Some(interceptor),
        )
    }

    fn new(
        listener: TcpListener,
        bootstrap: &Endpoint,
        out: Box<dyn Write + Send>,
        interceptor: Option<Arc<dyn Interceptor>>,
    ) -> io::Result<Self> {
        let names = interceptor.as_ref().and_then(|it| it.topic_names());
        let shared = Arc::new(Shared {
            caps_versions: names.is_none(),
            names: names.unwrap_or_default(),
            interceptor,
            bootstrap: bootstrap.clone(),
            host: listener.local_addr()?.ip(),
            listeners: Mutex::new(BTreeMap::new()),
            out: Mutex::new(out),
            exchanges: AtomicU64::new(0),
            stopped: AtomicBool::new(false),
        });
        let mut listeners = lock(&shared.listeners);
        let address = shared.serve_all(listener, bootstrap.address())?;
        listeners.insert(bootstrap.address(), address);
        drop(listeners);
        Ok(Self { address, shared })
    }

    /// Where clients connect.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Writes out what is buffered.
    ///
    /// # Errors
    /// If the recording cannot be written.
    pub fn flush(&self) -> io::Result<()> {
        lock(&self.shared.out).flush()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.stopped.store(true, Ordering::Relaxed);
        // `drop` cannot report an error.
        let _ = self.flush();
    }
}

fn endpoint(address: SocketAddr) -> Address {
    (address.ip().to_string(), address.port())
}

fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Shared {
    /// Finds or creates the listener for one broker.
    fn listen(self: &Arc<Self>, broker: Address) -> io::Result<SocketAddr> {
        // Held while it binds, so that two clients do not get a listener each.
        let mut listeners = lock(&self.listeners);
        if let Some(address) = listeners.get(&broker) {
            return Ok(*address);
        }
        let mut resolved = broker.to_socket_addrs().into_iter().flatten();
        let address = match resolved.find_map(|it| listeners.get(&endpoint(it))) {
            // The bootstrap broker under its advertised name keeps the port that the user chose. Under TLS, the name matters.
            Some(address) if !self.bootstrap.config().uses_tls() => *address,
            _ => self.serve_all(TcpListener::bind((self.host, 0))?, broker.clone())?,
        };
        listeners.insert(broker, address);
        Ok(address)
    }

    /// Forwards each accepted connection to a broker.
    fn serve_all(
        self: &Arc<Self>,
        listener: TcpListener,
        broker: Address,
    ) -> io::Result<SocketAddr> {
        let address = listener.local_addr()?;
        let broker = self.bootstrap.sibling(&broker.0, broker.1);
        let (watched, shared) = (Arc::clone(self), Arc::clone(self));
        relay::accept_until(
            listener,
            move || watched.stopped.load(Ordering::Relaxed),
            move |client| warn_if_misconfigured(shared.serve(client, &broker)),
        )?;
        Ok(address)
    }

    fn serve(self: &Arc<Self>, client: TcpStream, broker: &Endpoint) -> io::Result<()> {
        if broker.config().has_login() {
            check_user(&client)?;
        }
        client.set_nodelay(true)?;
        let (broker, session) = broker.open(CONNECT_TIMEOUT)?;
        broker.socket().set_read_timeout(None)?;
        broker.socket().set_write_timeout(None)?;
        let link = Link {
            client: Stream::plaintext(client),
            broker,
            pending: Mutex::default(),
        };
        let (sender, sasl_responses) = mpsc::channel();
        relay::duplex(
            link.client.socket(),
            link.broker.socket(),
            || warn_if_misconfigured(self.requests(&link, session, &sasl_responses)),
            || warn_if_misconfigured(self.responses(&link, sender)),
        );
        for lost in lock(&link.pending).drain(..) {
            if let Pending::Request { recorded, .. } = lost {
                self.write(recorded.map(|exchange| Event::Lost { exchange }));
            }
        }
        Ok(())
    }

    fn requests(
        &self,
        link: &Link,
        mut session: Session,
        sasl_responses: &mpsc::Receiver<Bytes>,
    ) -> io::Result<()> {
        let mut handshake_v0: Option<Bytes> = None;
        loop {
            let frame = link.client.read_frame(MAX_FRAME)?;
            // The number of tokens depends on the mechanism. The first request after them repeats the client ID.
            handshake_v0.take_if(|it| client_id(it) == client_id(&frame));
            if handshake_v0.is_some() {
                lock(&link.pending).push_back(Pending::Token);
                link.broker.write_frame(&frame)?;
                continue;
            }
            if frame.len() < 8 {
                return Err(io::ErrorKind::InvalidData.into());
            }
            let key = i16::from_be_bytes([frame[0], frame[1]]);
            let version = i16::from_be_bytes([frame[2], frame[3]]);
            if key == SASL_HANDSHAKE {
                if self.bootstrap.config().uses_sasl() {
                    let cause = "the proxy has authenticated already; set the client's security.protocol to PLAINTEXT";
                    return Err(io::Error::new(io::ErrorKind::InvalidData, cause));
                }
                handshake_v0 = (version == 0).then(|| frame.clone());
            }
            session.authenticate(|request| {
                lock(&link.pending).push_back(Pending::Reauthentication);
                link.broker.write_frame(request)?;
                sasl_responses.recv().map_err(io::Error::other)
            })?;
            if let Some(interceptor) = &self.interceptor {
                interceptor.inspect(key, version, &frame);
            }
            let request = decode::request(key, version, frame.clone(), &self.names);
            let recorded = request
                .is_some()
                .then(|| self.exchanges.fetch_add(1, Ordering::Relaxed));
            if let Some(interceptor) = &self.interceptor
                && !interceptor.request(key, recorded.zip(request.as_ref()))
            {
                return Ok(());
            }
            self.write(
                recorded
                    .zip(request)
                    .map(|(exchange, request)| Event::Asked { exchange, request }),
            );
            if decode::expects_no_response(key, version, frame.clone()) {
                self.write(recorded.map(|exchange| Event::Lost { exchange }));
            } else {
                lock(&link.pending).push_back(Pending::Request {
                    key,
                    version,
                    recorded,
                });
            }
            link.broker.write_frame(&frame)?;
        }
    }

    fn responses(
        self: &Arc<Self>,
        link: &Link,
        sasl_responses: mpsc::Sender<Bytes>,
    ) -> io::Result<()> {
        let via = link.client.socket().local_addr()?.ip().to_canonical();
        loop {
            let frame = link.broker.read_frame(MAX_FRAME)?;
            let pending = lock(&link.pending)
                .pop_front()
                .ok_or(io::ErrorKind::InvalidData)?;
            let (key, version, recorded) = match pending {
                Pending::Request {
                    key,
                    version,
                    recorded,
                } => (key, version, recorded),
                Pending::Token => {
                    link.client.write_frame(&frame)?;
                    continue;
                }
                Pending::Reauthentication => {
                    sasl_responses.send(frame).map_err(io::Error::other)?;
                    continue;
                }
            };
            if let Some(exchange) = recorded {
                let response = decode::response(key, version, frame.clone(), &self.names);
                if let (Some(interceptor), Some(response)) = (&self.interceptor, &response)
                    && !interceptor.response(exchange, response)
                {
                    return Ok(());
                }
                self.write(Some(match response {
                    Some(response) => Event::Answered {
                        exchange,
                        answer: response,
                    },
                    None => Event::Lost { exchange },
                }));
            }
            let redirect = |host: &mut StrBytes, port: &mut i32| self.redirect(via, host, port);
            let frame = rewrite::response(key, version, frame, self.caps_versions, redirect).inspect_err(|error| {
                let _ = writeln!(
                    io::stderr(),
                    "warning: closing a connection: cannot rewrite a response of API {key} v{version}: {error}"
                );
            })?;
            link.client.write_frame(&frame)?;
        }
    }

    fn write(&self, event: Option<Event>) {
        let Some(event) = event else {
            return;
        };
        if let Ok(line) = serde_json::to_string(&event) {
            // A write error must not stop the traffic; `flush` reports it.
            let _ = writeln!(lock(&self.out), "{line}");
        }
    }

    /// Replaces a broker's address with that of its listener, on the interface that the client has reached.
    fn redirect(
        self: &Arc<Self>,
        via: IpAddr,
        host: &mut StrBytes,
        port: &mut i32,
    ) -> io::Result<()> {
        // An error response has no address.
        let Ok(number @ 1..) = u16::try_from(*port) else {
            return Ok(());
        };
        *port = i32::from(self.listen((host.to_string(), number))?.port());
        *host = StrBytes::from_string(via.to_string());
        Ok(())
    }
}

/// The proxy's login is for the user who could read its credentials anyway.
fn check_user(client: &TcpStream) -> io::Result<()> {
    let ends = client
        .local_addr()
        .and_then(|local| Ok((local, client.peer_addr()?)));
    let cause = match ends.and_then(|(local, peer)| is_own_user(local, peer)) {
        Ok(true) => return Ok(()),
        Ok(false) => "the client has left, or runs as another Unix user".to_owned(),
        Err(error) => format!("cannot determine the client's Unix user: {error}"),
    };
    Err(io::Error::new(
        io::ErrorKind::PermissionDenied,
        format!("{cause}; the proxy's login is only for its own user"),
    ))
}

/// The client ID in a request header, with its length.
fn client_id(frame: &[u8]) -> Option<&[u8]> {
    let field = frame.get(8..)?;
    let length = i16::from_be_bytes(*field.first_chunk()?);
    field.get(..2 + usize::try_from(length).unwrap_or(0))
}

/// Closed and refused connections are routine, and stay silent.
fn warn_if_misconfigured(result: io::Result<()>) {
    if let Err(error) = result
        && matches!(
            error.kind(),
            io::ErrorKind::PermissionDenied | io::ErrorKind::InvalidData
        )
    {
        let _ = writeln!(io::stderr(), "warning: closing a connection: {error}");
    }
}
