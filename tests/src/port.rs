//! Ports that no concurrent test can take.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering};

/// A free address below the system's ephemeral range, so that it is still free when a killed node restarts.
///
/// It is probed by connecting. A socket bound for the probe could be inherited by another thread's child process until its exec.
#[must_use]
pub fn free_address() -> SocketAddr {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    loop {
        let offset = std::process::id() * 503 + NEXT.fetch_add(1, Ordering::Relaxed);
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 10_000 + (offset % 10_000) as u16));
        if TcpStream::connect(address).is_err() {
            return address;
        }
    }
}
