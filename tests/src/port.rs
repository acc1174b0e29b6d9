//! Ports that no concurrent test can take.

use std::net::SocketAddr;

/// A free address below the system's ephemeral range, so that it is still free when a killed node restarts.
#[must_use]
pub fn free_address() -> SocketAddr {
    free_addresses(1)
}

/// The first of this many consecutive addresses, as [`free_address`].
#[must_use]
pub fn free_addresses(count: u16) -> SocketAddr {
    // Commands such as `fencepost bench` use the harness's own range meanwhile.
    fencepost_harness::free_addresses(10_000..20_000, count).expect("a free port")
}
