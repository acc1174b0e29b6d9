//! A proxy between Kafka's or Fencepost's nodes that delays selected messages. It never alters or invents one.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, Weak};
use std::thread;

use bytes::Bytes;
use fencepost_cluster::{ReplicaId, Wire};
use fencepost_harness::relay;
use fencepost_storage::FormatError;
use kafka_protocol::messages::ApiKey;
use uuid::Uuid;

use super::wait::wait_until;

/// The messages to delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Traffic {
    Markers,
    VerificationRequests,
    VerificationResponses,
    /// Broker 2's fetches of the metadata log.
    Metadata,
    /// Kafka's followers' fetches, and all messages within a Fencepost shard.
    Replication,
}

impl Traffic {
    fn of_request(frame: &[u8]) -> Option<Self> {
        let api_key = i16::from_be_bytes(frame.get(..2)?.try_into().ok()?);
        let from_client_id = frame.get(10..)?;
        match ApiKey::try_from(api_key).ok()? {
            ApiKey::WriteTxnMarkers => Some(Self::Markers),
            ApiKey::AddPartitionsToTxn => Some(Self::VerificationRequests),
            ApiKey::Fetch if from_client_id.starts_with(b"raft-client") => Some(Self::Metadata),
            ApiKey::Fetch => Some(Self::Replication),
            _ => None,
        }
    }

    /// The sender and the kind of a message between Fencepost's members. The `wire!` declarations of `Message`,
    /// `ShardPeerMessage`, `Packet` and `ShardMessage` define the layout.
    fn of_peer_message(mut frame: Bytes) -> Result<(i32, Option<Self>), FormatError> {
        const BODY_SHARD: u8 = 4;
        const STREAM: u8 = 1;
        let _checksum_version_and_shard = <(u32, (u8, u32))>::take(&mut frame)?;
        let _cluster_and_lineage = <(String, Option<Uuid>)>::take(&mut frame)?;
        let sender = ReplicaId::take(&mut frame)?.node;
        let _address_and_receiver = <(String, Option<ReplicaId>)>::take(&mut frame)?;
        if u8::take(&mut frame)? != BODY_SHARD {
            return Ok((sender, Some(Self::Replication)));
        }
        let mut payload = <Bytes as Wire>::take(&mut frame)?;
        if u8::take(&mut payload)? != STREAM {
            return Ok((sender, None));
        }
        let _term_and_sequence = <(u64, u64)>::take(&mut payload)?;
        let _receiver_and_count = <((u16, (Uuid, u64)), u32)>::take(&mut payload)?;
        let kinds = [
            Self::VerificationRequests,
            Self::VerificationResponses,
            Self::Markers,
        ];
        Ok((
            sender,
            kinds.get(usize::from(u8::take(&mut payload)?)).copied(),
        ))
    }
}

#[derive(Clone, Default)]
pub(super) struct Proxy {
    gates: Arc<Mutex<Vec<Weak<Gate>>>>,
}

impl Proxy {
    /// Opens a loopback port that forwards to a Kafka node.
    pub(super) fn listen(&self, node: i32, address: SocketAddr) -> io::Result<SocketAddr> {
        let proxy = self.clone();
        relay::listen(move |client| drop(proxy.forward(&client, node, address)))
    }

    /// Opens a loopback port that forwards to a Fencepost member.
    pub(super) fn listen_for_peers(&self, node: i32, address: SocketAddr) -> SocketAddr {
        let proxy = self.clone();
        relay::listen(move |peer| drop(proxy.forward_to_member(&peer, node, address))).unwrap()
    }

    /// Delays `traffic` until the result is dropped.
    pub(super) fn delay(&self, traffic: Traffic) -> Delay {
        println!("  proxy: delays {traffic:?}");
        self.add_gate(traffic, None)
    }

    /// Delays `traffic` at one node: the follower of Kafka's fetches, either end within a shard, and otherwise the receiver.
    pub(super) fn delay_at(&self, traffic: Traffic, node: i32) -> Delay {
        println!("  proxy: delays {traffic:?} at broker {node}");
        self.add_gate(traffic, Some(node))
    }

    fn add_gate(&self, traffic: Traffic, node: Option<i32>) -> Delay {
        let gate = Arc::new(Gate {
            traffic,
            node,
            state: Mutex::default(),
            released: Condvar::new(),
        });
        self.gates.lock().unwrap().push(Arc::downgrade(&gate));
        Delay(gate)
    }

    fn forward(&self, client: &TcpStream, node: i32, address: SocketAddr) -> io::Result<()> {
        let pass = |traffic, node| Gate::pass(&self.gates(traffic, &[node]), client);
        let on_request = |request: &[u8]| match Traffic::of_request(request) {
            // The client ID is `broker-N-fetcher-0`.
            traffic @ Some(Traffic::Replication) => {
                pass(traffic, i32::from(request[17]) - i32::from(b'0'))
            }
            traffic => pass(traffic, node),
        };
        relay::exchanges(client, address, on_request, |request, _| {
            if Traffic::of_request(request) == Some(Traffic::VerificationRequests) {
                pass(Some(Traffic::VerificationResponses), node)?;
            }
            Ok(true)
        })
    }

    /// One connection carries all kinds of messages, so the others overtake a delayed one, as they may after a reconnection.
    fn forward_to_member(
        &self,
        mut peer: &TcpStream,
        node: i32,
        address: SocketAddr,
    ) -> io::Result<()> {
        let mut member = TcpStream::connect(address)?;
        member.set_nodelay(true)?;
        let mut preamble = [0; 8];
        peer.read_exact(&mut preamble)?;
        member.write_all(&preamble)?;
        let member = Arc::new(Mutex::new(member));
        loop {
            let frame = Bytes::from(relay::read_frame(peer)?);
            let (sender, traffic) =
                Traffic::of_peer_message(frame.clone()).expect("a peer message");
            let gates = self.gates(traffic, &[sender, node]);
            let member = Arc::clone(&member);
            let deliver = move || relay::write_frame(&*member.lock().unwrap(), &frame);
            if gates.is_empty() {
                deliver()?;
                continue;
            }
            let peer = peer.try_clone()?;
            thread::spawn(move || Gate::pass(&gates, &peer).and_then(|()| deliver()));
        }
    }

    /// The gates that delay a message.
    fn gates(&self, traffic: Option<Traffic>, nodes: &[i32]) -> Vec<Arc<Gate>> {
        let applies = |gate: &Arc<Gate>| {
            let state = gate.state();
            let is_closed = !state.admits_retries && !state.is_released;
            is_closed
                && Some(gate.traffic) == traffic
                && gate.node.is_none_or(|node| nodes.contains(&node))
        };
        let gates = self.gates.lock().unwrap();
        gates
            .iter()
            .filter_map(Weak::upgrade)
            .filter(applies)
            .collect()
    }
}

struct Gate {
    traffic: Traffic,
    node: Option<i32>,
    state: Mutex<GateState>,
    released: Condvar,
}

#[derive(Default)]
struct GateState {
    /// The connections that have a delayed message.
    clients: Vec<TcpStream>,
    admits_retries: bool,
    is_released: bool,
}

impl Gate {
    /// Blocks until all are released.
    fn pass(gates: &[Arc<Self>], client: &TcpStream) -> io::Result<()> {
        for gate in gates {
            let mut state = gate.state();
            state.clients.push(client.try_clone()?);
            drop(gate.released.wait_while(state, |state| !state.is_released));
        }
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, GateState> {
        self.state.lock().unwrap()
    }
}

/// Dropping this delivers the delayed messages.
pub(super) struct Delay(Arc<Gate>);

impl Delay {
    /// Waits until a message is being delayed.
    pub(super) fn wait(&self) {
        let what = format!("{:?} at the proxy", self.0.traffic);
        wait_until(&what, || !self.0.state().clients.is_empty());
    }

    /// Closes the sender's connection, and lets its retry overtake the delayed request.
    pub(super) fn force_retry(&self) {
        self.wait();
        println!("  proxy: disconnects the sender of {:?}", self.0.traffic);
        let mut state = self.0.state();
        state.admits_retries = true;
        for client in &state.clients {
            // The sender may have timed out and disconnected already.
            let _ = client.shutdown(Shutdown::Both);
        }
    }
}

impl Drop for Delay {
    fn drop(&mut self) {
        println!("  proxy: delivers {:?}", self.0.traffic);
        self.0.state().is_released = true;
        self.0.released.notify_all();
    }
}
