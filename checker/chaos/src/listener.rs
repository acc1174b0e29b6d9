//! The fixed address of `--listen`.
//!
//! It relays each connection to the newest instance's proxy. Responses advertise that proxy's own port, so an instance's later
//! connections are still told apart from another's.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};

use fencepost_harness::relay;

use crate::error::{Error, Result};

/// Dropping it closes the port.
#[derive(Debug)]
pub(crate) struct Listener {
    target: Arc<Mutex<Option<SocketAddr>>>,
}

impl Listener {
    pub(crate) fn bind(address: SocketAddr) -> Result<Self> {
        let socket = TcpListener::bind(address)
            .map_err(|error| Error::Setup(format!("cannot listen on {address}: {error}")))?;
        let target = Arc::<Mutex<Option<SocketAddr>>>::default();
        let (watched, shared) = (Arc::downgrade(&target), Arc::downgrade(&target));
        relay::accept_until(
            socket,
            move || watched.strong_count() == 0,
            move |client| {
                let target = shared.upgrade();
                let target =
                    target.and_then(|it| *it.lock().unwrap_or_else(PoisonError::into_inner));
                // The client sees a failure as a closed connection, and retries.
                let _ = target.map(|it| forward(&client, it));
            },
        )?;
        Ok(Self { target })
    }

    /// Sets where new connections go.
    pub(crate) fn point_at(&self, target: SocketAddr) {
        *self.target.lock().unwrap_or_else(PoisonError::into_inner) = Some(target);
    }
}

fn forward(client: &TcpStream, mut target: SocketAddr) -> io::Result<()> {
    // The proxy advertises the interface on which it is reached.
    if target.ip().is_unspecified() {
        target.set_ip(client.local_addr()?.ip());
    }
    let server = &TcpStream::connect(target)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let copy = |mut from: &TcpStream, mut to: &TcpStream| drop(io::copy(&mut from, &mut to));
    relay::duplex(
        client,
        server,
        || copy(client, server),
        || copy(server, client),
    );
    Ok(())
}
