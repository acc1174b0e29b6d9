//! A proxy between the suite and a broker, which alters or drops responses.

use std::net::{SocketAddr, TcpStream};

use fencepost_harness::relay;

/// May alter the response to a request with this API key. Returns `false` to drop it.
pub(super) type Change = fn(i16, &mut Vec<u8>) -> bool;

/// Returns the proxy's address, which also replaces the broker's advertised one.
pub(super) fn start(broker: SocketAddr, change: Change) -> SocketAddr {
    let serve = move |client: TcpStream| {
        let own = client.local_addr().expect("an address");
        let on_response = |request: &[u8], response: &mut Vec<u8>| {
            rename(response, broker, own);
            Ok(change(
                i16::from_be_bytes([request[0], request[1]]),
                response,
            ))
        };
        let _ = relay::exchanges(&client, broker, |_| Ok(()), on_response);
    };
    relay::listen(serve).expect("a free port of 127.0.0.1")
}

/// FindCoordinator and Metadata name a host, then its port.
fn rename(answer: &mut [u8], from: SocketAddr, to: SocketAddr) {
    let named = |it: SocketAddr| {
        let port = u32::from(it.port()).to_be_bytes();
        [it.ip().to_string().as_bytes(), &port].concat()
    };
    replace(answer, &named(from), &named(to));
}

/// Replaces each occurrence of `old` with `new`, which has the same length.
pub(super) fn replace(bytes: &mut [u8], old: &[u8], new: &[u8]) {
    for at in 0..bytes.len().saturating_sub(old.len() - 1) {
        if bytes[at..].starts_with(old) {
            bytes[at..at + new.len()].copy_from_slice(new);
        }
    }
}
