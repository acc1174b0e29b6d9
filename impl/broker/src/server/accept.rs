//! The client listeners, and the loop that accepts their connections.

use std::future::poll_fn;
use std::io;
use std::net::{self, SocketAddr};
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tracing::{info, warn};

use super::connection::{self, Limits};
use super::ending::RateLimit;
use super::listener::{self, ListenerQuota, Quotas};
use super::login::ListenerContext;
use super::message::Inbox;
use crate::descriptors::Priority;
use crate::node::ConnectionId;
use crate::security::listener::ListenerSecurity;
use crate::security::session::Endpoint;
use crate::settings::Settings;
use crate::settings::listeners::Listener;
use crate::settings::sockets::SocketSettings;

/// At least one bound socket.
pub(crate) struct Listeners {
    bound: Vec<(net::TcpListener, ListenerContext, ListenerQuota)>,
    sockets: SocketSettings,
}

impl Listeners {
    pub(crate) fn bind(
        listeners: Vec<(Listener, ListenerSecurity)>,
        settings: &Settings,
    ) -> io::Result<Self> {
        let sockets = &settings.sockets;
        let descriptors = Priority::Client.limit();
        if descriptors < settings.max_connections as u64 {
            info!(
                "the limit on open files allows fewer than {descriptors} connections, which is below max.connections"
            );
        }
        let mut bound = Vec::new();
        for (listener, security) in listeners {
            let (socket, address) = bind(listener.address, sockets)?;
            let Listener {
                name,
                protocol,
                advertised: (host, port),
                ..
            } = listener;
            let port = if port == 0 { address.port() } else { port };
            info!(listener = %name, protocol = %protocol.name(), %address, advertised = %format_args!("{host}:{port}"), "listening");
            if !address.ip().is_loopback() && security.admits_anonymous() {
                warn!(%address, "other machines can connect, and listener {name} has no authentication");
            } else if !address.ip().is_loopback() && security.tls.is_none() {
                warn!(%address, "other machines can connect, and listener {name} does not encrypt credentials or records");
            }
            let quota =
                ListenerQuota::new(settings.security.connection_limits(&name), Instant::now());
            let endpoint = Some(Endpoint { name, host, port });
            bound.push((
                socket,
                ListenerContext {
                    address,
                    endpoint,
                    security,
                },
                quota,
            ));
        }
        Ok(Self {
            bound,
            sockets: sockets.clone(),
        })
    }

    /// One plaintext listener that advertises the node's own address.
    pub(crate) fn plaintext(address: SocketAddr) -> io::Result<Self> {
        let sockets = SocketSettings::default();
        let (socket, address) = bind(address, &sockets)?;
        let context = ListenerContext {
            address,
            endpoint: None,
            security: ListenerSecurity::default(),
        };
        Ok(Self {
            bound: vec![(
                socket,
                context,
                ListenerQuota::new([u32::MAX; 2], Instant::now()),
            )],
            sockets,
        })
    }

    /// The bound address of the first listener.
    pub(crate) fn address(&self) -> SocketAddr {
        self.bound[0].1.address
    }

    /// The advertised and the bound address of each named listener.
    pub(crate) fn endpoints(&self) -> Vec<(Endpoint, SocketAddr)> {
        self.bound
            .iter()
            .filter_map(|(_, it, _)| Some((it.endpoint.clone()?, it.address)))
            .collect()
    }

    /// The accept loop, which takes a permit for each connection. Call this inside the runtime.
    pub(super) fn serve(
        self,
        limits: Limits,
        permits: Arc<Semaphore>,
        inbox: Inbox,
    ) -> io::Result<impl Future<Output = ()>> {
        if let Some(metrics) = &limits.metrics {
            for (endpoint, _) in self.endpoints() {
                metrics.add_listener(&endpoint.name);
            }
        }
        let bound = self.bound.into_iter().map(|(socket, context, quota)| {
            Ok((TcpListener::from_std(socket)?, Arc::new(context), quota))
        });
        let quotas = Quotas::new(self.sockets, Instant::now());
        Ok(accept(
            bound.collect::<io::Result<_>>()?,
            quotas,
            limits,
            permits,
            inbox,
        ))
    }
}

fn bind(
    address: SocketAddr,
    sockets: &SocketSettings,
) -> io::Result<(net::TcpListener, SocketAddr)> {
    let socket = listener::bind(address, sockets).map_err(|error| {
        io::Error::new(error.kind(), format!("cannot listen on {address}: {error}"))
    })?;
    socket.set_nonblocking(true)?;
    let address = socket.local_addr()?;
    Ok((socket, address))
}

type Accepting = (TcpListener, Arc<ListenerContext>, ListenerQuota);

/// The next connection to a listener that is within its creation rate, with that listener's index.
async fn next(listeners: &mut [Accepting]) -> io::Result<(TcpStream, SocketAddr, usize)> {
    // A busy listener must not starve the others.
    listeners.rotate_left(1);
    loop {
        let now = Instant::now();
        let paused_until = |(_, _, quota): &Accepting| quota.paused_until(now);
        let accepted = poll_fn(|cx| {
            let active = listeners
                .iter()
                .enumerate()
                .filter(|(_, it)| paused_until(it).is_none());
            let mut polls = active.map(|(index, (socket, ..))| {
                socket
                    .poll_accept(cx)
                    .map_ok(|(stream, peer)| (stream, peer, index))
            });
            polls.find(Poll::is_ready).unwrap_or(Poll::Pending)
        });
        let Some(resume) = listeners.iter().filter_map(paused_until).min() else {
            return accepted.await;
        };
        if let Ok(accepted) = tokio::time::timeout_at(resume.into(), accepted).await {
            return accepted;
        }
    }
}

async fn accept(
    mut listeners: Vec<Accepting>,
    mut quotas: Quotas,
    limits: Limits,
    permits: Arc<Semaphore>,
    inbox: Inbox,
) {
    let warnings = RateLimit::new(1, Duration::from_secs(10));
    let endings = Arc::new(RateLimit::new(10, Duration::from_secs(1)));
    for number in 0..=u64::MAX {
        if let Some(resume) = quotas.paused_until() {
            tokio::time::sleep_until(resume.into()).await;
        }
        let (stream, peer, index) = match next(&mut listeners).await {
            Ok(accepted) => accepted,
            Err(error) => {
                if let Some(suppressed) = warnings.now(Instant::now()) {
                    warn!(%error, suppressed, "failed to accept a connection");
                }
                // Usually the process is out of file descriptors, until connections close.
                tokio::time::sleep(Duration::from_millis(10)).await;
                continue;
            }
        };
        if !Priority::Client.admits(&stream) {
            if let Some(suppressed) = warnings.now(Instant::now()) {
                warn!(%peer, suppressed, "connection rejected: the remaining file descriptors are reserved; raise the limit on open files");
            }
            continue;
        }
        let (_, listener, quota) = &mut listeners[index];
        let permit = Arc::clone(&permits).try_acquire_owned().ok();
        let Some(permit) = permit.filter(|_| !quota.is_full()) else {
            if let Some(suppressed) = warnings.now(Instant::now()) {
                warn!(%peer, suppressed, "connection rejected: max.connections reached");
            }
            continue;
        };
        let Some(slot) = quotas.admit(peer.ip(), Instant::now()) else {
            if let Some(suppressed) = warnings.now(Instant::now()) {
                warn!(%peer, suppressed, "connection rejected: max.connections.per.ip reached");
            }
            continue;
        };
        let (listener, on_listener) = (Arc::clone(listener), quota.admit(Instant::now()));
        let (inbox, limits, endings) = (inbox.clone(), limits.clone(), Arc::clone(&endings));
        tokio::spawn(async move {
            let id = ConnectionId(number);
            let reason = connection::serve(id, stream, peer, &listener, &inbox, &limits).await;
            reason.log(peer, &endings);
            drop((permit, slot, on_listener));
        });
    }
}
