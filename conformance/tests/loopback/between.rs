//! A proxy between the suite and a broker, which alters or drops responses.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;

/// May alter the response to a request with this API key. Returns `false` to drop it.
pub type Change = fn(i16, &mut Vec<u8>) -> bool;

/// Returns the proxy's address, which also replaces the broker's advertised one.
pub fn start(broker: SocketAddr, change: Change) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port of 127.0.0.1");
    let own = listener.local_addr().expect("an address");
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            thread::spawn(move || pass(client, broker, own, change));
        }
    });
    own
}

/// Forwards one request at a time, until either side disconnects.
fn pass(mut client: TcpStream, broker: SocketAddr, own: SocketAddr, change: Change) -> Option<()> {
    let mut broker_side = TcpStream::connect(broker).ok()?;
    loop {
        let request = frame(&mut client)?;
        send(&mut broker_side, &request)?;
        let mut answer = frame(&mut broker_side)?;
        rename(&mut answer, broker, own);
        if change(i16::from_be_bytes([request[0], request[1]]), &mut answer) {
            send(&mut client, &answer)?;
        }
    }
}

fn frame(from: &mut TcpStream) -> Option<Vec<u8>> {
    let mut length = [0; 4];
    from.read_exact(&mut length).ok()?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    from.read_exact(&mut frame).ok()?;
    Some(frame)
}

fn send(to: &mut TcpStream, frame: &[u8]) -> Option<()> {
    let length = u32::try_from(frame.len()).ok()?;
    to.write_all(&[&length.to_be_bytes(), frame].concat()).ok()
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
pub fn replace(bytes: &mut [u8], old: &[u8], new: &[u8]) {
    for at in 0..bytes.len().saturating_sub(old.len() - 1) {
        if bytes[at..].starts_with(old) {
            bytes[at..at + new.len()].copy_from_slice(new);
        }
    }
}
