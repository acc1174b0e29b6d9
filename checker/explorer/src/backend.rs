//! The connection to stateright's web server, which a browser reaches only through [`guard`](crate::guard).
//!
//! That server accepts any `Host` header, and can listen only on TCP.

use http::StatusCode;
use std::env;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

/// How long a running server may take to respond.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum response size, in bytes.
const MAX_RESPONSE_BYTES: u64 = 256 << 20;

/// The status and the body of a response.
pub(crate) type Reply = (StatusCode, Vec<u8>);

/// A free port on a random loopback address. DNS rebinding has to name that address, so a web page cannot find the server by
/// trying ports.
pub(crate) fn hidden_address() -> io::Result<SocketAddr> {
    let [a, b, c, ..] = RandomState::new().hash_one(()).to_le_bytes();
    TcpListener::bind((Ipv4Addr::new(127, a.max(1), b, c.clamp(1, 254)), 0))
        // macOS has only this address.
        .or_else(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))?
        .local_addr()
}

/// Leaves the user's directory, because stateright's server prefers the files of a directory `ui` there to its own.
pub(crate) fn leave_working_directory() -> io::Result<()> {
    let program = env::current_exe()?;
    env::set_current_dir(program.parent().ok_or(io::ErrorKind::NotFound)?)
}

/// The response is always read to its end, because a client that disconnects early can terminate stateright's server.
pub(crate) fn get(address: SocketAddr, path: &str, timeout: Duration) -> io::Result<Reply> {
    let mut server = TcpStream::connect(address)?;
    server.set_read_timeout(Some(timeout))?;
    // Under HTTP/1.0 the body is not chunked, and the connection ends with it.
    server.write_all(format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n").as_bytes())?;
    let mut bytes = Vec::new();
    server.take(MAX_RESPONSE_BYTES).read_to_end(&mut bytes)?;
    parse(&bytes).ok_or_else(|| io::Error::other("its response is incomplete"))
}

fn parse(bytes: &[u8]) -> Option<Reply> {
    let mut headers = [httparse::EMPTY_HEADER; 16];
    let mut head = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(start) = head.parse(bytes).ok()? else {
        return None;
    };
    let mut headers = head.headers.iter();
    let length = headers.find(|it| it.name.eq_ignore_ascii_case("content-length"))?;
    let length: usize = str::from_utf8(length.value).ok()?.parse().ok()?;
    let status = StatusCode::from_u16(head.code?).ok()?;
    Some((status, bytes[start..].get(..length)?.to_vec()))
}
