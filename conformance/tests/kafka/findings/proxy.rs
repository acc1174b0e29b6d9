//! A proxy between Kafka's nodes that delays selected messages. It never alters or invents one.

use std::io;
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, Weak};

use fencepost_harness::relay;
use kafka_protocol::messages::ApiKey;

use super::wait::wait_until;

/// The messages to delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Traffic {
    Markers,
    VerificationRequests,
    VerificationResponses,
    /// Broker 2's fetches of the metadata log.
    Metadata,
    /// Followers' fetches.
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
}

#[derive(Clone, Default)]
pub(super) struct Proxy {
    gates: Arc<Mutex<Vec<Weak<Gate>>>>,
}

impl Proxy {
    /// Opens a loopback port that forwards to `node`.
    pub(super) fn listen(&self, node: SocketAddr) -> io::Result<SocketAddr> {
        let proxy = self.clone();
        relay::listen(move |client| drop(proxy.forward(&client, node)))
    }

    /// Delays `traffic` until the result is dropped.
    pub(super) fn delay(&self, traffic: Traffic) -> Delay {
        println!("  proxy: delays {traffic:?}");
        let gate = Arc::new(Gate {
            traffic,
            state: Mutex::default(),
            released: Condvar::new(),
        });
        self.gates.lock().unwrap().push(Arc::downgrade(&gate));
        Delay(gate)
    }

    fn forward(&self, client: &TcpStream, node: SocketAddr) -> io::Result<()> {
        let on_request = |request: &[u8]| {
            Traffic::of_request(request).map_or(Ok(()), |traffic| self.pass(traffic, client))
        };
        relay::exchanges(client, node, on_request, |request, _| {
            if Traffic::of_request(request) == Some(Traffic::VerificationRequests) {
                self.pass(Traffic::VerificationResponses, client)?;
            }
            Ok(true)
        })
    }

    /// Blocks while `traffic` is delayed.
    fn pass(&self, traffic: Traffic, client: &TcpStream) -> io::Result<()> {
        let gates = Vec::from_iter(self.gates.lock().unwrap().iter().filter_map(Weak::upgrade));
        for gate in gates.iter().filter(|it| it.traffic == traffic) {
            let mut state = gate.state();
            if !state.admits_retries {
                state.clients.push(client.try_clone()?);
                drop(gate.released.wait_while(state, |it| !it.is_released));
            }
        }
        Ok(())
    }
}

struct Gate {
    traffic: Traffic,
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
