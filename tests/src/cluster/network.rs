//! Proxies in front of the members' peer listeners, which can slow down all links, and cut the one between any two nodes in
//! either direction.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use fencepost_harness::relay;

use crate::port::free_address;

/// How many reads of a connection can be under way.
const IN_TRANSIT: usize = 64;

#[derive(Default)]
struct Links {
    addresses: BTreeMap<i32, String>,
    /// Sender and receiver.
    cut: BTreeSet<(i32, i32)>,
    delay: Duration,
    time_per_byte: Duration,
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

    /// Delays every message by this time, and limits each connection to this rate.
    pub fn slow_down(&self, delay: Duration, bytes_per_second: u32) {
        let mut links = self.links();
        (links.delay, links.time_per_byte) = (delay, Duration::from_secs(1) / bytes_per_second);
    }

    /// Restores all links that are cut.
    pub fn heal(&self) {
        self.links().cut.clear();
        self.healed.notify_all();
    }

    /// Starts a proxy to the node's peer listener in place of any earlier one, and returns its address.
    pub(super) fn attach(self: &Arc<Self>, node: i32, target: SocketAddr) -> SocketAddr {
        let address = free_address();
        let listener = TcpListener::bind(address).expect("the address is free");
        self.links().addresses.insert(node, address.to_string());
        let network = self.clone();
        // An error only means that a node has closed its end.
        relay::accept(listener, move |inbound| {
            if network.links().addresses[&node] == address.to_string() {
                let _ = network.relay(&inbound, node, target);
            }
        });
        address
    }

    fn relay(&self, inbound: &TcpStream, to: i32, target: SocketAddr) -> io::Result<()> {
        let outbound = TcpStream::connect(target)?;
        outbound.set_nodelay(true)?;
        relay::duplex(
            inbound,
            &outbound,
            || _ = self.forward(inbound, &outbound, to),
            || _ = io::copy(&mut &outbound, &mut &*inbound),
        );
        Ok(())
    }

    fn forward(
        &self,
        mut inbound: &TcpStream,
        mut outbound: &TcpStream,
        to: i32,
    ) -> io::Result<()> {
        thread::scope(|scope| {
            let (send, in_transit) = mpsc::sync_channel::<(Instant, Vec<u8>)>(IN_TRANSIT);
            scope.spawn(move || {
                in_transit.into_iter().try_for_each(|(arrives, bytes)| {
                    thread::sleep(arrives.saturating_duration_since(Instant::now()));
                    outbound.write_all(&bytes)
                })
            });
            let (mut buffer, mut from) = (vec![0; 1 << 16], None);
            while let length @ 1.. = inbound.read(&mut buffer)? {
                from = from.or_else(|| self.sender(&buffer[..length]));
                let is_cut =
                    |links: &mut Links| from.is_some_and(|from| links.cut.contains(&(from, to)));
                let links = self
                    .healed
                    .wait_while(self.links(), is_cut)
                    .expect("no proxy panics");
                let (delay, transmission) = (links.delay, links.time_per_byte * length as u32);
                drop(links);
                thread::sleep(transmission);
                send.send((Instant::now() + delay, buffer[..length].to_vec()))
                    .map_err(io::Error::other)?;
            }
            Ok(())
        })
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
