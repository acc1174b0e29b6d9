//! The loops of a TCP proxy. Frames exclude their length prefix.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

/// How often a stoppable listener looks for a connection.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(20);

/// Listens on a free loopback port, as [`accept`]. Returns the address.
///
/// # Errors
/// If no port can be bound.
pub fn listen(serve: impl Fn(TcpStream) + Send + Sync + 'static) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    accept(listener, serve);
    Ok(address)
}

/// Serves each connection on its own thread, until the process exits.
pub fn accept(listener: TcpListener, serve: impl Fn(TcpStream) + Send + Sync + 'static) {
    spawn_acceptor(listener, || false, serve);
}

/// Serves each connection on its own thread, and closes the listener once `is_stopped` returns true. Open connections continue.
///
/// # Errors
/// If the listener cannot be made non-blocking.
pub fn accept_until(
    listener: TcpListener,
    is_stopped: impl Fn() -> bool + Send + 'static,
    serve: impl Fn(TcpStream) + Send + Sync + 'static,
) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    spawn_acceptor(listener, is_stopped, serve);
    Ok(())
}

fn spawn_acceptor(
    listener: TcpListener,
    is_stopped: impl Fn() -> bool + Send + 'static,
    serve: impl Fn(TcpStream) + Send + Sync + 'static,
) {
    let serve = Arc::new(serve);
    thread::spawn(move || {
        while !is_stopped() {
            let Ok((client, _)) = listener.accept() else {
                thread::sleep(ACCEPT_INTERVAL);
                continue;
            };
            let serve = Arc::clone(&serve);
            // On some systems a socket inherits the listener's non-blocking mode.
            thread::spawn(move || client.set_nonblocking(false).map(|()| serve(client)));
        }
    });
}

/// Runs both directions of a proxied connection. When one ends, its destination is shut down, which ends the other.
pub fn duplex(
    client: &TcpStream,
    server: &TcpStream,
    to_server: impl FnOnce(),
    to_client: impl FnOnce() + Send,
) {
    // A shutdown fails only if the peer has already closed its end.
    thread::scope(|scope| {
        scope.spawn(|| {
            to_client();
            let _ = client.shutdown(Shutdown::Both);
        });
        to_server();
        let _ = server.shutdown(Shutdown::Both);
    });
}

/// Forwards one Kafka request at a time, which is also how Kafka serves a connection.
///
/// `on_request` may block to delay its request. `on_response` gets the request and its response, may block or alter the
/// response, and returns false to drop it.
///
/// # Errors
/// Always: when either side disconnects, or a hook fails.
pub fn exchanges(
    client: &TcpStream,
    server: SocketAddr,
    mut on_request: impl FnMut(&[u8]) -> io::Result<()>,
    mut on_response: impl FnMut(&[u8], &mut Vec<u8>) -> io::Result<bool>,
) -> io::Result<()> {
    let server = TcpStream::connect(server)?;
    loop {
        let request = read_frame(client)?;
        on_request(&request)?;
        write_frame(&server, &request)?;
        let mut response = read_frame(&server)?;
        if on_response(&request, &mut response)? {
            write_frame(client, &response)?;
        }
    }
}

/// Reads a frame from a trusted peer: the length is not limited.
///
/// # Errors
/// If the stream fails or ends.
pub fn read_frame(mut from: impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    from.read_exact(&mut frame)?;
    Ok(frame)
}

/// Writes a frame and its length prefix at once.
///
/// # Errors
/// If the stream fails, or the frame exceeds 4 GiB.
pub fn write_frame(mut to: impl Write, frame: &[u8]) -> io::Result<()> {
    let length = u32::try_from(frame.len()).map_err(io::Error::other)?;
    to.write_all(&[&length.to_be_bytes(), frame].concat())
}

/// Replaces the broker's address with the proxy's in a response, such as that of Metadata. Both must have the same host.
pub fn advertise(response: &mut [u8], broker: SocketAddr, proxy: SocketAddr) {
    let [old, new] = [broker, proxy].map(|address| {
        let port = i32::from(address.port()).to_be_bytes();
        [address.ip().to_string().as_bytes(), &port].concat()
    });
    replace(response, &old, &new);
}

/// Replaces each occurrence of `old` with `new`, which has the same length.
pub fn replace(frame: &mut [u8], old: &[u8], new: &[u8]) {
    for at in 0..frame.len().saturating_sub(old.len() - 1) {
        if frame[at..].starts_with(old) {
            frame[at..at + new.len()].copy_from_slice(new);
        }
    }
}
