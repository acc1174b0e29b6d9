//! Connections between members. Each carries length-prefixed messages in one direction, and any failure just loses messages.

use std::collections::HashMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{Buf, Bytes};
use fencepost_cluster::Lane;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tracing::warn;

use super::dial::{Resolver, first_success};
use crate::descriptors::Priority;
use crate::own_user::is_own_user;
use crate::security::refreshed::Refreshed;
use crate::security::tls::{PeerTls, host_of};
use crate::server::ending::RateLimit;

/// Opens each connection, so that a Kafka client on the wrong port is recognised.
const PREAMBLE: &[u8; 8] = b"FPRAFT\0\x01";
/// For connecting, for the TLS handshake, and for sent data to be acknowledged.
const TIMEOUT: Duration = Duration::from_secs(3);
/// An unused connection is closed after this time.
const IDLE: Duration = Duration::from_secs(60);
const MAX_HANDSHAKES: usize = 256;
const MAX_QUEUED_TO_SEND: usize = 4096;
/// Per connection. A larger message is sent if it is the only one.
const MAX_QUEUED_BYTES: u32 = 256 << 20;
const MAX_QUEUED_RECEIVED: usize = 16;
/// A message's length is trusted for an allocation only up to this size.
const MAX_PREALLOCATED: usize = 8 << 20;

const NEEDS_TLS: &str = "peers outside the loopback interface need mutual TLS: map CONTROLLER to SSL in listener.security.protocol.map \
                         and set listener.name.controller.ssl.*";

const NEEDS_OWN_USER: &str =
    "without mutual TLS, the members of a secured cluster must run as one Unix user";

/// What keeps others from posing as a member.
pub(crate) enum PeerSecurity {
    Tls(Refreshed<PeerTls>),
    /// Only loopback addresses are used, and only with processes of this Unix user.
    OwnUser,
    /// Only loopback addresses are used.
    Loopback,
    /// Nothing.
    Plaintext,
}

impl PeerSecurity {
    fn check(&self, addresses: &[SocketAddr]) -> io::Result<()> {
        match self {
            Self::OwnUser | Self::Loopback if !is_loopback(addresses) => {
                Err(io::Error::new(io::ErrorKind::PermissionDenied, NEEDS_TLS))
            }
            Self::Tls(_) | Self::OwnUser | Self::Loopback | Self::Plaintext => Ok(()),
        }
    }

    /// It covers outgoing connections too, because another user can listen on the port of a stopped member.
    async fn check_user(&self, stream: &TcpStream) -> io::Result<()> {
        if !matches!(self, Self::OwnUser) {
            return Ok(());
        }
        let (local, peer) = (stream.local_addr()?, stream.peer_addr()?);
        let deadline = Instant::now() + TIMEOUT;
        // The other end has no owner until its process has accepted the connection.
        while !spawn_blocking(move || is_own_user(local, peer)).await?? {
            if Instant::now() >= deadline {
                return Err(io::Error::new(
                    io::ErrorKind::PermissionDenied,
                    NEEDS_OWN_USER,
                ));
            }
            sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }
}

fn is_loopback(addresses: &[SocketAddr]) -> bool {
    addresses.iter().all(|it| it.ip().is_loopback())
}

/// The bound peer address.
pub(crate) struct PeerListener {
    socket: std::net::TcpListener,
    security: PeerSecurity,
}

impl PeerListener {
    pub(crate) fn bind(address: &str, security: PeerSecurity) -> io::Result<Self> {
        let bind = || {
            let resolved: Vec<_> = address.to_socket_addrs()?.collect();
            security.check(&resolved)?;
            if matches!(security, PeerSecurity::Plaintext) && !is_loopback(&resolved) {
                warn!(
                    address,
                    "peers do not use TLS, so any host that reaches this address can read and change all data"
                );
            }
            let socket = std::net::TcpListener::bind(&resolved[..])?;
            socket.set_nonblocking(true).map(|()| socket)
        };
        let socket = bind().map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("cannot listen for peers on {address}: {error}"),
            )
        })?;
        Ok(Self { socket, security })
    }
}

struct Shared {
    security: PeerSecurity,
    resolver: Resolver,
    warnings: RateLimit,
    /// Separate, so that the failures which follow a rejected certificate do not suppress its cause.
    certificate_warnings: RateLimit,
}

impl Shared {
    fn report(&self, peer: &str, result: io::Result<()>) {
        let Err(error) = result else { return };
        let (limit, error) = match error.downcast::<rustls::Error>() {
            Ok(error @ rustls::Error::InvalidCertificate(_)) => {
                (&self.certificate_warnings, fencepost_tls::describe(&error))
            }
            Ok(error) => (&self.warnings, fencepost_tls::describe(&error)),
            Err(error) => (&self.warnings, error.to_string()),
        };
        if let Some(suppressed) = limit.now(Instant::now()) {
            warn!(peer, %error, suppressed, "a peer connection failed");
        }
    }
}

/// A message with its share of [`MAX_QUEUED_BYTES`].
type Queued = (Bytes, OwnedSemaphorePermit);

pub(super) struct Peers {
    shared: Arc<Shared>,
    outbound: HashMap<(String, Lane), (mpsc::Sender<Queued>, Arc<Semaphore>)>,
    inbound: mpsc::Receiver<Bytes>,
}

impl Peers {
    pub(super) fn start(PeerListener { socket, security }: PeerListener) -> io::Result<Self> {
        let shared = Arc::new(Shared {
            security,
            resolver: Resolver::default(),
            warnings: RateLimit::new(2, Duration::from_secs(10)),
            certificate_warnings: RateLimit::new(2, Duration::from_secs(10)),
        });
        let (received, inbound) = mpsc::channel(MAX_QUEUED_RECEIVED);
        tokio::spawn(accept(
            TcpListener::from_std(socket)?,
            shared.clone(),
            received,
        ));
        Ok(Self {
            shared,
            outbound: HashMap::new(),
            inbound,
        })
    }

    pub(super) async fn receive(&mut self) -> Option<Bytes> {
        self.inbound.recv().await
    }

    pub(super) fn send(&mut self, address: String, lane: Lane, message: Bytes) {
        self.outbound.retain(|_, (queue, _)| !queue.is_closed());
        let (queue, capacity) =
            self.outbound
                .entry((address, lane))
                .or_insert_with_key(|(address, _)| {
                    let (shared, address, (queue, queued)) = (
                        self.shared.clone(),
                        address.clone(),
                        mpsc::channel(MAX_QUEUED_TO_SEND),
                    );
                    tokio::spawn(async move {
                        shared.report(&address, connect(&shared, &address, queued).await)
                    });
                    (queue, Arc::new(Semaphore::new(MAX_QUEUED_BYTES as usize)))
                });
        let bytes = message.len().min(MAX_QUEUED_BYTES as usize) as u32;
        // Raft retries what is dropped.
        if let Ok(permit) = capacity.clone().try_acquire_many_owned(bytes) {
            let _ = queue.try_send((message, permit));
        }
    }
}

fn timed_out(stage: &str) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, format!("{stage} timed out"))
}

/// Logs a failure, and then returns no address.
async fn look_up(shared: Arc<Shared>, peer: String) -> Vec<SocketAddr> {
    let began = Instant::now();
    match lookup_host(&peer).await {
        Ok(addresses) => {
            let took = began.elapsed();
            if took > TIMEOUT
                && let Some(suppressed) = shared.warnings.now(Instant::now())
            {
                warn!(
                    peer,
                    ?took,
                    suppressed,
                    "resolving a peer's name is slow; check the name servers"
                );
            }
            addresses.collect()
        }
        Err(error) => {
            shared.report(
                &peer,
                Err(io::Error::other(format!("resolving its name: {error}"))),
            );
            Vec::new()
        }
    }
}

async fn connect_to(address: SocketAddr) -> io::Result<TcpStream> {
    let stage = format!("connecting to {address}");
    match timeout(TIMEOUT, TcpStream::connect(address)).await {
        Ok(connected) => connected.map_err(|error| io::Error::other(format!("{stage}: {error}"))),
        Err(_) => Err(timed_out(&stage)),
    }
}

async fn connect(
    shared: &Arc<Shared>,
    address: &str,
    queued: mpsc::Receiver<Queued>,
) -> io::Result<()> {
    let fresh = look_up(shared.clone(), address.to_owned());
    let resolved = shared.resolver.resolve(address, fresh).await;
    if resolved.is_empty() {
        // The look-up has logged why.
        return Ok(());
    }
    shared.security.check(&resolved)?;
    let stream = first_success(resolved.into_iter().map(connect_to).collect()).await?;
    stream.set_nodelay(true)?;
    // After a partition heals, a new connection is much faster than TCP's retransmission back-off.
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(&stream).set_tcp_user_timeout(Some(TIMEOUT))?;
    let PeerSecurity::Tls(tls) = &shared.security else {
        shared.security.check_user(&stream).await?;
        return write_messages(stream, queued).await;
    };
    let name = ServerName::try_from(host_of(address).to_owned()).map_err(io::Error::other)?;
    let stream = timeout(
        TIMEOUT,
        TlsConnector::from(tls.get().client.clone()).connect(name, stream),
    )
    .await
    .map_err(|_| timed_out("the TLS handshake"))??;
    write_messages(stream, queued).await
}

async fn write_messages(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    mut queued: mpsc::Receiver<Queued>,
) -> io::Result<()> {
    stream.write_all(PREAMBLE).await?;
    loop {
        let message = tokio::select! {
            biased;
            // The receiver never writes, so this is how its restart or its TLS alert is noticed.
            closed = stream.read_u8() => return unless_closed(closed.map(drop)),
            message = timeout(IDLE, queued.recv()) => message,
        };
        let Ok(Some((message, _permit))) = message else {
            return Ok(());
        };
        let length = u32::try_from(message.len())
            .map_err(io::Error::other)?
            .to_be_bytes();
        let write = async {
            stream
                .write_all_buf(&mut Buf::chain(&length[..], message))
                .await?;
            stream.flush().await
        };
        timeout(IDLE, write)
            .await
            .map_err(|_| timed_out("sending a message"))??;
    }
}

async fn accept(listener: TcpListener, shared: Arc<Shared>, received: mpsc::Sender<Bytes>) {
    let handshakes = Arc::new(Semaphore::new(MAX_HANDSHAKES));
    while let Ok(permit) = handshakes.clone().acquire_owned().await {
        match listener.accept().await {
            Ok((stream, peer)) if !Priority::Internal.admits(&stream) => {
                let error = io::Error::other(
                    "too few file descriptors are left; raise the limit on open files",
                );
                shared.report(&peer.to_string(), Err(error));
            }
            Ok((stream, peer)) => {
                let (shared, received) = (shared.clone(), received.clone());
                tokio::spawn(async move {
                    shared.report(
                        &peer.to_string(),
                        unless_closed(serve(&shared, stream, permit, received).await),
                    )
                });
            }
            Err(error) => {
                shared.report("unknown", Err(error));
                // Usually the process is out of file descriptors.
                sleep(Duration::from_millis(10)).await;
            }
        }
    }
}

async fn serve(
    shared: &Shared,
    stream: TcpStream,
    permit: OwnedSemaphorePermit,
    received: mpsc::Sender<Bytes>,
) -> io::Result<()> {
    let PeerSecurity::Tls(tls) = &shared.security else {
        shared.security.check_user(&stream).await?;
        return read_messages(stream, permit, received).await;
    };
    let stream = timeout(
        TIMEOUT,
        TlsAcceptor::from(tls.get().server.clone()).accept(stream),
    )
    .await
    .map_err(|_| timed_out("the TLS handshake"))??;
    read_messages(stream, permit, received).await
}

async fn read_messages(
    stream: impl AsyncRead + Unpin,
    handshake: OwnedSemaphorePermit,
    received: mpsc::Sender<Bytes>,
) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    if timeout(TIMEOUT, stream.read_u64()).await??.to_be_bytes() != *PREAMBLE {
        return Err(io::Error::other(
            "not a cluster member with the same TLS setting; clients must use a client listener",
        ));
    }
    drop(handshake);
    loop {
        let length = timeout(2 * IDLE, stream.read_u32()).await?? as usize;
        let mut message = Vec::with_capacity(length.min(MAX_PREALLOCATED));
        timeout(
            IDLE,
            (&mut stream).take(length as u64).read_to_end(&mut message),
        )
        .await??;
        if message.len() < length || received.send(message.into()).await.is_err() {
            return Ok(());
        }
    }
}

fn unless_closed(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| {
        if error.kind() == io::ErrorKind::UnexpectedEof {
            Ok(())
        } else {
            Err(error)
        }
    })
}
