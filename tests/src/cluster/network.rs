//! Proxies in front of the members' peer listeners, which can cut the link between any two nodes in either direction.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;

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

#[derive(Default)]
struct Links {
    addresses: BTreeMap<i32, String>,
    /// Sender and receiver.
    cut: BTreeSet<(i32, i32)>,
}

/// The peer network. Its threads last as long as the test process.
#[derive(Default)]
pub struct Network {
    links: Mutex<Links>,
    healed: Condvar,
}

impl Network {
    /// Holds back messages in one direction. As with TCP, they arrive late once the link heals. TLS links cannot be cut.
    pub fn cut(&self, from: i32, to: i32) {
        self.links().cut.insert((from, to));
    }

    /// Cuts all links between these nodes and the others.
    pub fn isolate(&self, nodes: &[i32]) {
        let all: Vec<_> = self.links().addresses.keys().copied().collect();
        for other in all.into_iter().filter(|it| !nodes.contains(it)) {
            for node in nodes {
                self.cut(*node, other);
                self.cut(other, *node);
            }
        }
    }

    /// Restores all links.
    pub fn heal(&self) {
        self.links().cut.clear();
        self.healed.notify_all();
    }

    /// Starts a proxy to the node's peer listener, and returns its address.
    pub(super) fn attach(self: &Arc<Self>, node: i32, target: SocketAddr) -> SocketAddr {
        let address = free_address();
        let listener = TcpListener::bind(address).expect("the address is free");
        self.links().addresses.insert(node, address.to_string());
        let network = self.clone();
        thread::spawn(move || {
            for inbound in listener.incoming().flatten() {
                let network = network.clone();
                thread::spawn(move || network.relay(&inbound, node, target));
            }
        });
        address
    }

    fn relay(&self, mut inbound: &TcpStream, to: i32, target: SocketAddr) -> io::Result<()> {
        let outbound = TcpStream::connect(target)?;
        outbound.set_nodelay(true)?;
        // An error only means that a node has closed its end.
        thread::scope(|scope| {
            let outbound = &outbound;
            scope.spawn(move || {
                let _ = io::copy(&mut &*outbound, &mut inbound);
                inbound.shutdown(Shutdown::Both)
            });
            let _ = self.forward(inbound, outbound, to);
            outbound.shutdown(Shutdown::Both)
        })
    }

    fn forward(
        &self,
        mut inbound: &TcpStream,
        mut outbound: &TcpStream,
        to: i32,
    ) -> io::Result<()> {
        let (mut buffer, mut from) = (vec![0; 1 << 16], None);
        while let length @ 1.. = inbound.read(&mut buffer)? {
            from = from.or_else(|| self.sender(&buffer[..length]));
            let is_cut =
                |links: &mut Links| from.is_some_and(|from| links.cut.contains(&(from, to)));
            drop(self.healed.wait_while(self.links(), is_cut));
            outbound.write_all(&buffer[..length])?;
        }
        Ok(())
    }

    /// The first peer address in a message is its sender's.
    fn sender(&self, message: &[u8]) -> Option<i32> {
        let (message, links) = (String::from_utf8_lossy(message), self.links());
        let found = links
            .addresses
            .iter()
            .filter_map(|(node, it)| Some((message.find(it)?, *node)));
        found.min().map(|(_, node)| node)
    }

    fn links(&self) -> MutexGuard<'_, Links> {
        self.links.lock().expect("no proxy panics")
    }
}
