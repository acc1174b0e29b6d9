//! Requests and responses on top of one-way messages, and what they reveal about other members.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use openraft_rt::Instant as _;
use tokio::sync::oneshot;

use crate::api::{Lane, Output};
use crate::host::Host;
use crate::identity::ReplicaId;
use crate::log_store::LogStore;
use crate::message::{Body, Message, Request, Response, Sender};
use crate::runtime::{Instant, timeout};

/// A request's timeout grows by a second for this many bytes.
const SLOWEST_BYTES_PER_SECOND: f64 = 2e6;

/// The destination of a message.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    pub(crate) id: ReplicaId,
    pub(crate) address: String,
}

pub(crate) struct Rpc {
    pub(crate) host: Rc<Host>,
    store: LogStore,
    last_id: Cell<u64>,
    pending: RefCell<BTreeMap<u64, oneshot::Sender<Response>>>,
    responded: RefCell<BTreeMap<ReplicaId, Instant>>,
    /// The first index that some member still needs. The leader computes it and sends it along with its appends.
    pub(crate) needed_from: Cell<u64>,
    /// When this node last accepted an append or a heartbeat.
    pub(crate) leader_seen: Cell<Option<Instant>>,
}

impl Rpc {
    pub(crate) fn new(host: Rc<Host>, store: LogStore) -> Self {
        // A late response to a request from before a restart must not match a new request.
        let first_id = u64::from(store.log().starts().cast_unsigned()) << 44;
        Self {
            host,
            store,
            last_id: Cell::new(first_id),
            pending: RefCell::default(),
            responded: RefCell::default(),
            needed_from: Cell::new(0),
            leader_seen: Cell::new(None),
        }
    }

    pub(crate) fn unique_id(&self) -> u64 {
        self.last_id.update(|it| it.wrapping_add(1));
        self.last_id.get()
    }

    /// This node, as its messages describe it.
    pub(crate) fn sender(&self) -> Sender {
        let identity = &self.host.identity;
        Sender {
            cluster: identity.cluster.clone(),
            lineage: self.store.log().state().lineage,
            id: identity.id,
            address: identity.address.clone(),
        }
    }

    /// Returns the size of the message.
    pub(crate) fn send(
        &self,
        to: Option<ReplicaId>,
        address: &str,
        lane: Lane,
        body: Body,
    ) -> usize {
        let message = Message {
            from: self.sender(),
            to,
            body,
        }
        .seal();
        let bytes = message.len();
        self.host.output(Output::Send {
            address: address.to_owned(),
            lane,
            message,
        });
        bytes
    }

    /// Returns `None` after a timeout.
    pub(crate) async fn call(&self, peer: &Peer, lane: Lane, request: Request) -> Option<Response> {
        self.exchange(Some(peer.id), &peer.address, lane, request)
            .await
    }

    /// Finds out which node listens at an address, and its list of founders.
    pub(crate) async fn probe(&self, address: &str) -> Option<(Sender, String)> {
        match self
            .exchange(None, address, Lane::Control, Request::Probe)
            .await?
        {
            Response::Probe(sender, founders) => Some((sender, founders)),
            _ => None,
        }
    }

    async fn exchange(
        &self,
        to: Option<ReplicaId>,
        address: &str,
        lane: Lane,
        request: Request,
    ) -> Option<Response> {
        let (id, (sender, response)) = (self.unique_id(), oneshot::channel());
        self.pending
            .borrow_mut()
            .retain(|_, caller| !caller.is_closed());
        self.pending.borrow_mut().insert(id, sender);
        let bytes = self.send(to, address, lane, Body::Request(id, request));
        let limit = self.host.config.election_timeout
            + Duration::from_secs_f64(bytes as f64 / SLOWEST_BYTES_PER_SECOND);
        timeout(limit, response).await.ok()?.ok()
    }

    pub(crate) fn complete(&self, from: ReplicaId, id: u64, response: Response) {
        self.responded.borrow_mut().insert(from, Instant::now());
        if let Some(caller) = self.pending.borrow_mut().remove(&id) {
            // The caller may have timed out.
            let _ = caller.send(response);
        }
    }

    /// The time since a member's last response.
    pub(crate) fn silent_for(&self, id: ReplicaId) -> Option<Duration> {
        match id == self.host.identity.id {
            true => Some(Duration::ZERO),
            false => self.responded.borrow().get(&id).map(Instant::elapsed),
        }
    }

    /// Meaningful on the leader, which sends heartbeats to all members.
    pub(crate) fn is_reachable(&self, id: ReplicaId) -> bool {
        self.silent_for(id)
            .is_some_and(|it| it < self.host.config.unreachable_after())
    }
}
