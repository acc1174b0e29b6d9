//! Ports for servers that cannot bind port 0 themselves.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};

/// A currently unused loopback port. Another process may take it before the caller binds it.
///
/// # Errors
/// If no port can be bound.
pub fn free_address() -> io::Result<SocketAddr> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()
}
