//! A broker's address with the credentials for it.

use std::fmt;
use std::io;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::Duration;

use super::client_config::ClientConfig;
use super::sasl::Session;
use super::stream::Stream;

/// Where and how to connect. The host stays a name: TLS verifies it, and load balancers route by it.
#[derive(Clone, Debug)]
pub struct Endpoint {
    host: String,
    port: u16,
    config: ClientConfig,
}

impl Endpoint {
    /// `host` is a name or an IP address. It is resolved for each connection.
    #[must_use]
    pub fn new(host: &str, port: u16, config: &ClientConfig) -> Self {
        Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port,
            config: config.clone(),
        }
    }

    /// Another broker of the same cluster.
    #[must_use]
    pub fn sibling(&self, host: &str, port: u16) -> Self {
        Self::new(host, port, &self.config)
    }

    /// The host and the port.
    #[must_use]
    pub fn address(&self) -> (String, u16) {
        (self.host.clone(), self.port)
    }

    /// The security settings.
    #[must_use]
    pub const fn config(&self) -> &ClientConfig {
        &self.config
    }

    /// Connects and authenticates. `timeout` stays in force for each read and write.
    #[doc(hidden)]
    pub fn open(&self, timeout: Duration) -> io::Result<(Stream, Session)> {
        let mut socket = Err(io::Error::other("the host has no address"));
        for address in self.address().to_socket_addrs()? {
            socket = socket.or_else(|_| TcpStream::connect_timeout(&address, timeout));
        }
        let socket = socket?;
        socket.set_read_timeout(Some(timeout))?;
        socket.set_write_timeout(Some(timeout))?;
        socket.set_nodelay(true)?;
        let stream = match self.config.tls() {
            Some(tls) => Stream::tls(socket, &self.host, tls)?,
            None => Stream::plaintext(socket),
        };
        let mut session = Session::new(self.config.credentials());
        session.authenticate_on(&stream)?;
        Ok((stream, session))
    }
}

/// A plaintext listener.
impl From<SocketAddr> for Endpoint {
    fn from(address: SocketAddr) -> Self {
        let host = match address {
            SocketAddr::V6(it) if it.scope_id() != 0 => format!("{}%{}", it.ip(), it.scope_id()),
            _ => address.ip().to_string(),
        };
        Self::new(&host, address.port(), &ClientConfig::default())
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}
