//! The listening socket, and the quotas on new connections (KIP-402, KIP-612).

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use socket2::{Domain, Socket, Type};

use crate::settings::sockets::SocketSettings;

const WINDOW: Duration = Duration::from_secs(1);

/// Accepted connections inherit the buffer sizes.
pub(super) fn bind(address: SocketAddr, settings: &SocketSettings) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    // On Windows this option would let a second process take over the port.
    socket.set_reuse_address(cfg!(unix))?;
    if let Ok(bytes) = usize::try_from(settings.receive_buffer_bytes) {
        socket.set_recv_buffer_size(bytes)?;
    }
    if let Ok(bytes) = usize::try_from(settings.send_buffer_bytes) {
        socket.set_send_buffer_size(bytes)?;
    }
    socket.bind(&address.into())?;
    socket.listen(settings.backlog)?;
    Ok(socket.into())
}

/// `max.connection.creation.rate`, counted in fixed windows.
struct CreationRate {
    limit: u32,
    window_end: Instant,
    accepted: u32,
}

impl CreationRate {
    fn new(limit: u32, now: Instant) -> Self {
        Self {
            limit,
            window_end: now,
            accepted: 0,
        }
    }

    fn count(&mut self, now: Instant) {
        if now >= self.window_end {
            (self.window_end, self.accepted) = (now + WINDOW, 0);
        }
        self.accepted += 1;
    }

    fn paused_until(&self) -> Option<Instant> {
        (self.accepted >= self.limit).then_some(self.window_end)
    }
}

/// The limits of one listener.
pub(super) struct ListenerQuota {
    max_connections: u32,
    /// Each open connection holds one more reference.
    open: Arc<()>,
    rate: CreationRate,
}

impl ListenerQuota {
    pub(super) fn new([max_connections, rate]: [u32; 2], now: Instant) -> Self {
        Self {
            max_connections,
            open: Arc::default(),
            rate: CreationRate::new(rate, now),
        }
    }

    pub(super) fn paused_until(&self, now: Instant) -> Option<Instant> {
        self.rate.paused_until().filter(|it| *it > now)
    }

    pub(super) fn is_full(&self) -> bool {
        Arc::strong_count(&self.open) > self.max_connections as usize
    }

    /// Counts a connection until the result is dropped.
    pub(super) fn admit(&mut self, now: Instant) -> Arc<()> {
        self.rate.count(now);
        Arc::clone(&self.open)
    }
}

/// The limits that all listeners share.
pub(super) struct Quotas {
    settings: SocketSettings,
    /// Each open connection holds one strong reference.
    open: HashMap<IpAddr, Weak<()>>,
    rate: CreationRate,
    next_purge: Instant,
}

impl Quotas {
    pub(super) fn new(settings: SocketSettings, now: Instant) -> Self {
        Self {
            rate: CreationRate::new(settings.creation_rate, now),
            settings,
            open: HashMap::new(),
            next_purge: now,
        }
    }

    /// When to accept again, if `max.connection.creation.rate` is used up.
    pub(super) fn paused_until(&self) -> Option<Instant> {
        self.rate.paused_until()
    }

    /// Counts a connection until the result is dropped. `None` if its address is at `max.connections.per.ip`.
    pub(super) fn admit(&mut self, ip: IpAddr, now: Instant) -> Option<Arc<()>> {
        if now >= self.next_purge {
            self.next_purge = now + WINDOW;
            self.open.retain(|_, it| it.strong_count() > 0);
        }
        let open = self.open.entry(ip).or_default();
        if open.strong_count() >= self.settings.max_connections_from(ip) as usize {
            return None;
        }
        self.rate.count(now);
        let slot = open.upgrade().unwrap_or_default();
        *open = Arc::downgrade(&slot);
        Some(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Settings;

    fn settings(file: &str) -> SocketSettings {
        let mut settings = Settings::default();
        assert_eq!(settings.take_properties(file.as_bytes(), "test"), []);
        settings.sockets
    }

    #[test]
    fn each_address_has_its_own_connection_limit() {
        let now = Instant::now();
        let file = "max.connections.per.ip=1\nmax.connections.per.ip.overrides=127.0.0.2:3, ::1:0";
        let mut quotas = Quotas::new(settings(file), now);
        for (ip, limit) in [
            ("127.0.0.1", 1),
            ("::ffff:127.0.0.2", 3),
            ("::1", 0),
            ("127.0.0.1", 1),
        ] {
            let open: Vec<_> = (0..5)
                .filter_map(|second| quotas.admit(ip.parse().unwrap(), now + WINDOW * second))
                .collect();
            assert_eq!(open.len(), limit, "{ip}");
        }
    }

    #[test]
    fn accepting_pauses_at_the_creation_rate() {
        let now = Instant::now();
        let mut quotas = Quotas::new(settings("max.connection.creation.rate=2"), now);
        for (at, paused_until) in [(now, None), (now, Some(now + WINDOW)), (now + WINDOW, None)] {
            assert!(quotas.admit([127, 0, 0, 1].into(), at).is_some());
            assert_eq!(quotas.paused_until(), paused_until);
        }
    }

    #[test]
    fn connections_get_the_configured_buffer_sizes() -> io::Result<()> {
        let settings =
            settings("socket.send.buffer.bytes=20000\nsocket.receive.buffer.bytes=50000");
        let listener = bind(([127, 0, 0, 1], 0).into(), &settings)?;
        let _client = std::net::TcpStream::connect(listener.local_addr()?)?;
        let accepted = Socket::from(listener.accept()?.0);
        // Linux reports twice the requested size.
        assert!((20_000..=40_000).contains(&accepted.send_buffer_size()?));
        assert!((50_000..=100_000).contains(&accepted.recv_buffer_size()?));
        Ok(())
    }
}
