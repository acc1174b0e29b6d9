//! Ports that no concurrent test can take.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering};

/// A free address below the system's ephemeral range, so that it is still free when a killed node restarts.
///
/// It is probed by connecting. A socket bound for the probe could be inherited by another thread's child process until its exec.
#[must_use]
pub fn free_address() -> SocketAddr {
    free_addresses(1)
}

/// The first of this many consecutive addresses, as [`free_address`].
#[must_use]
pub fn free_addresses(count: u32) -> SocketAddr {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    loop {
        let offset = std::process::id() * 503 + NEXT.fetch_add(count, Ordering::Relaxed);
        let address = |index| {
            SocketAddr::from((
                Ipv4Addr::LOCALHOST,
                10_000 + (offset % 10_000 + index) as u16,
            ))
        };
        if (0..count).all(|it| TcpStream::connect(address(it)).is_err()) {
            return address(0);
        }
    }
}
