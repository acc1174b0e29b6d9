//! Loopback ports for servers that bind them later, or again after a restart.
//!
//! They lie below the system's ephemeral range. The system may hand out a port of that range again while a JVM is starting.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::ops::Range;
use std::sync::atomic::{AtomicU16, Ordering};

/// A currently unused loopback port. Another process may take it before the caller binds it.
///
/// # Errors
/// If no port is free.
pub fn free_address() -> io::Result<SocketAddr> {
    free_addresses(20_000..30_000, 1)
}

/// The first of `count` consecutive unused addresses. A process goes through all of `ports` before it repeats one.
///
/// They are probed by connecting. A socket bound for the probe could be inherited by another thread's child process until its exec.
///
/// # Errors
/// If no port is free.
pub fn free_addresses(ports: Range<u16>, count: u16) -> io::Result<SocketAddr> {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    for _ in ports.clone() {
        let next = usize::from(NEXT.fetch_add(count, Ordering::Relaxed));
        let first = ports.start + ((std::process::id() as usize * 503 + next) % ports.len()) as u16;
        if (first..first + count).all(|it| TcpStream::connect(address(it)).is_err()) {
            return Ok(address(first));
        }
    }
    Err(io::ErrorKind::AddrInUse.into())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    #[test]
    fn a_port_that_is_not_bound_yet_is_not_returned_again() {
        let addresses = (0..1000).map(|_| super::free_address().unwrap());
        assert_eq!(BTreeSet::from_iter(addresses).len(), 1000);
    }
}
