//! Requests and responses on top of one-way messages, and what they reveal about other members.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use openraft_rt::{AsyncRuntime, Instant as _, Select2};
use tokio::sync::oneshot;

use crate::api::{Lane, Output};
use crate::host::Host;
use crate::identity::ReplicaId;
use crate::log_store::LogStore;
use crate::message::{Body, Health, Message, Request, Response, Sender};
use crate::runtime::{Instant, SteppedRuntime, sleep, timeout};
use crate::transfers::Transfer;
use crate::versions::{self, Versions};

/// Before a request is reported as slow, its timeout grows by a second for this many bytes.
const EXPECTED_BYTES_PER_SECOND: f64 = 2e6;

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
    started: Instant,
    versions: RefCell<Versions>,
    /// From the last message of each member that reports it.
    peer_health: RefCell<BTreeMap<ReplicaId, Health>>,
    pub(crate) health: Cell<Health>,
    /// Set when a member's spare bytes halve at once, as when another program fills its disk.
    pub(crate) has_lost_space: Cell<bool>,
    /// From the newest membership. They take precedence, because openraft's clients keep the address that they started with.
    pub(crate) addresses: RefCell<BTreeMap<ReplicaId, String>>,
    /// The first index that some member still needs. The leader computes it and sends it along with its appends.
    pub(crate) needed_from: Cell<u64>,
    /// The members that need none of this node's entries, because they lack space or data, or will get a later snapshot.
    pub(crate) rejecting: RefCell<BTreeSet<ReplicaId>>,
    pub(crate) transfers: RefCell<BTreeMap<ReplicaId, Transfer>>,
    /// Set when a snapshot needs a file that this node cannot read.
    pub(crate) needs_other_sender: Cell<bool>,
    /// When this node last accepted an append or a heartbeat.
    pub(crate) leader_seen: Cell<Option<Instant>>,
}

impl Rpc {
    pub(crate) fn new(host: Rc<Host>, store: LogStore) -> Self {
        // A late response to a request from before a restart must not match a new request.
        let first_id = u64::from(store.log().starts().cast_unsigned()) << 44;
        Self {
            started: Instant::now(),
            versions: RefCell::default(),
            peer_health: RefCell::default(),
            health: Cell::default(),
            has_lost_space: Cell::new(false),
            addresses: RefCell::default(),
            host,
            store,
            last_id: Cell::new(first_id),
            pending: RefCell::default(),
            responded: RefCell::default(),
            needed_from: Cell::new(0),
            rejecting: RefCell::default(),
            transfers: RefCell::default(),
            needs_other_sender: Cell::new(false),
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
            address: self.address_of(Some(identity.id), &identity.address),
        }
    }

    fn address_of(&self, id: Option<ReplicaId>, otherwise: &str) -> String {
        let known = id.and_then(|it| self.addresses.borrow().get(&it).cloned());
        known.unwrap_or_else(|| otherwise.to_owned())
    }

    /// Returns the size of the message.
    pub(crate) fn send(
        &self,
        to: Option<ReplicaId>,
        address: &str,
        lane: Lane,
        body: Body,
    ) -> usize {
        let version = to.map_or(0, |it| self.versions.borrow().towards(it));
        let message = Message {
            group: self.host.identity.sharding.shard.into(),
            from: self.sender(),
            to,
            body,
        }
        .seal(version, self.health.get());
        let bytes = message.len();
        self.host.output(Output::Send {
            address: address.to_owned(),
            lane,
            message,
        });
        bytes
    }

    /// Notes what an admitted message reveals about its sender.
    pub(crate) fn received(&self, from: &Sender, version: u8, health: Option<Health>) {
        if let Some(health) = health {
            let before = self.peer_health.borrow_mut().insert(from.id, health);
            self.compare_space(before.unwrap_or(health), health.spare_bytes);
        }
        let offers = self
            .versions
            .borrow_mut()
            .learn(from.id, version, self.started.elapsed());
        if offers {
            self.send(
                Some(from.id),
                &from.address,
                Lane::Control,
                Body::Offer(versions::NEWEST),
            );
        }
    }

    pub(crate) fn supports_shards(&self, id: ReplicaId) -> bool {
        id == self.host.identity.id || self.versions.borrow().towards(id) >= versions::SHARDS
    }

    pub(crate) fn supports_additions(&self, id: ReplicaId) -> bool {
        id == self.host.identity.id || self.versions.borrow().towards(id) >= versions::ADDITIONS
    }

    pub(crate) fn supports_manifests(&self, id: ReplicaId) -> bool {
        self.versions.borrow().towards(id) >= versions::DISKS
    }

    /// `None` for a member whose version does not report it.
    pub(crate) fn health_of(&self, id: ReplicaId) -> Option<Health> {
        match id == self.host.identity.id {
            true => Some(self.health.get()),
            false => self.peer_health.borrow().get(&id).copied(),
        }
    }

    fn compare_space(&self, before: Health, spare_bytes: u64) {
        if spare_bytes < before.spare_bytes / 2 {
            self.has_lost_space.set(true);
        }
    }

    pub(crate) fn set_spare_bytes(&self, spare_bytes: u64) {
        self.compare_space(self.health.get(), spare_bytes);
        self.health.update(|health| Health {
            spare_bytes,
            ..health
        });
    }

    /// Whether a member responds to this leader and accepts its entries.
    pub(crate) fn is_replicating(&self, id: ReplicaId) -> bool {
        self.is_reachable(id)
            && !self.rejecting.borrow().contains(&id)
            && !self.transfers.borrow().contains_key(&id)
    }

    /// Returns `None` if the request or its response is lost.
    pub(crate) async fn call(&self, peer: &Peer, lane: Lane, request: Request) -> Option<Response> {
        let (response, bytes) = self.begin(Some(peer.id), &peer.address, lane, request);
        match SteppedRuntime::select2(response, self.until_lost(peer, lane, bytes)).await {
            Select2::First(response) => response.ok(),
            Select2::Second(()) => None,
        }
    }

    /// A large request may still be in transit after any timeout, and a retry would only queue behind it. A probe on the same
    /// connection arrives after the request, so the request is lost only if that probe has a response, or the member is silent.
    async fn until_lost(&self, peer: &Peer, lane: Lane, bytes: usize) {
        let limit = self.host.config.election_timeout;
        sleep(limit + Duration::from_secs_f64(bytes as f64 / EXPECTED_BYTES_PER_SECOND)).await;
        while lane != Lane::Control && self.is_reachable(peer.id) {
            if self.ping(peer, lane).await {
                // The member responds to a probe at once, and to the request after an fsync.
                return sleep(limit).await;
            }
            self.host.warn(format!(
                "the link to node {} is slow or congested",
                peer.id.node
            ));
        }
    }

    /// Whether a member responds now, after everything that was sent on this lane.
    pub(crate) async fn ping(&self, peer: &Peer, lane: Lane) -> bool {
        let (response, _) = self.begin(Some(peer.id), &peer.address, lane, Request::Probe);
        timeout(self.host.config.election_timeout, response)
            .await
            .is_ok()
    }

    /// Finds out which node listens at an address, and its list of founders. The error describes a node of another shard.
    pub(crate) async fn probe(&self, address: &str) -> Option<Result<(Sender, String), String>> {
        let (response, _) = self.begin(None, address, Lane::Control, Request::Probe);
        match timeout(self.host.config.election_timeout, response)
            .await
            .ok()?
            .ok()?
        {
            Response::Probe(sender, founders) => Some(Ok((sender, founders))),
            Response::Failed(reason) => Some(Err(reason)),
            _ => None,
        }
    }

    /// Sends a request, and returns its size too.
    fn begin(
        &self,
        to: Option<ReplicaId>,
        address: &str,
        lane: Lane,
        request: Request,
    ) -> (oneshot::Receiver<Response>, usize) {
        let (id, (sender, response)) = (self.unique_id(), oneshot::channel());
        self.pending
            .borrow_mut()
            .retain(|_, caller| !caller.is_closed());
        self.pending.borrow_mut().insert(id, sender);
        let address = self.address_of(to, address);
        (
            response,
            self.send(to, &address, lane, Body::Request(id, request)),
        )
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
