//! Messages from other members: which are admitted, and how requests are served.

use std::rc::Rc;

use bytes::Bytes;
use openraft::raft::TransferLeaderRequest;
use openraft_rt::{Instant as _, WatchReceiver};
use tokio::sync::Mutex;

use crate::api::{Event, Lane, ShardSender};
use crate::discard::Discarder;
use crate::identity::ReplicaId;
use crate::log_store::LogStore;
use crate::membership::NOT_A_MEMBER;
use crate::message::{AppendResponse, Body, Chunk, Message, Request, Response};
use crate::rpc::Rpc;
use crate::runtime::{Instant, spawn};
use crate::snapshot::{self, Part};
use crate::state_machine::{Raft, StateMachine};
use crate::types::Vote;

pub(crate) struct Inbound {
    raft: Raft,
    rpc: Rc<Rpc>,
    store: LogStore,
    discarder: Discarder,
    snapshots: Mutex<snapshot::Receiver>,
}

impl Inbound {
    pub(crate) fn new(raft: Raft, rpc: Rc<Rpc>, store: LogStore, machine: StateMachine) -> Self {
        Self {
            discarder: Discarder::new(rpc.clone(), store.clone(), machine),
            raft,
            rpc,
            store,
            snapshots: Mutex::default(),
        }
    }

    pub(crate) fn receive(self: &Rc<Self>, bytes: Bytes) {
        let unsealed = Message::unseal(bytes).map_err(|it| it.to_string());
        let admitted = unsealed
            .and_then(|(message, version, health)| Ok((self.admit(message)?, version, health)));
        let (
            Message {
                group, from, body, ..
            },
            version,
            health,
        ) = match admitted {
            Ok(admitted) => admitted,
            Err(reason) => {
                return self
                    .rpc
                    .host
                    .warn(format!("ignoring a peer's message: {reason}"));
            }
        };
        // Probes and their responses also come from nodes that are not in this cluster.
        if from.lineage.is_some() && from.lineage == self.store.log().state().lineage {
            let offered = if let Body::Offer(it) = body {
                it
            } else {
                version
            };
            self.rpc.received(&from, offered, health);
        }
        let shard = self.rpc.host.identity.sharding.shard;
        match body {
            Body::Offer(_) => {}
            Body::Response(id, Response::Probe(..)) if group != u32::from(shard) => {
                let reason = format!("is in shard {group}, not {shard}; check --shard");
                self.rpc.complete(from.id, id, Response::Failed(reason));
            }
            Body::Response(id, response) => self.rpc.complete(from.id, id, response),
            Body::Broker(payload) => {
                if self.is_member(from.id) {
                    self.rpc.host.emit(Event::Received(from.id.node, payload));
                }
            }
            Body::Shard(payload) => {
                if let Some((shard, lineage)) = group.try_into().ok().zip(from.lineage) {
                    let sender = ShardSender {
                        shard,
                        lineage,
                        node: from.id.node,
                        address: from.address,
                    };
                    self.rpc.host.emit(Event::FromShard(sender, payload));
                }
            }
            // The only voter probes its own new address, and a response would go to the old one.
            Body::Request(id, Request::Probe) if from.id == self.rpc.host.identity.id => {
                self.rpc.complete(from.id, id, self.probe_response())
            }
            Body::Request(id, request) => {
                let this = self.clone();
                spawn(async move {
                    if let Some(response) = this.serve(from.id, request).await {
                        this.rpc.send(
                            Some(from.id),
                            &from.address,
                            Lane::Control,
                            Body::Response(id, response),
                        );
                    }
                });
            }
        }
    }

    /// Admits only messages of this cluster for this data directory. A new node joins the first cluster that addresses it.
    fn admit(&self, message: Message) -> Result<Message, String> {
        let (identity, from) = (&self.rpc.host.identity, &message.from);
        let (shard, is_between_shards) = (
            identity.sharding.shard,
            matches!(message.body, Body::Shard(_)),
        );
        let is_probe = matches!(
            (message.to, &message.body),
            (None, Body::Request(_, Request::Probe)) | (_, Body::Response(_, Response::Probe(..)))
        );
        if !is_probe && is_between_shards == (message.group == u32::from(shard)) {
            return Err(format!(
                "node {} at {:?} is in shard {}, and is mistaken about the shard of this node, which is {shard}",
                from.id.node, from.address, message.group
            ));
        }
        if message.to.is_none() && matches!(message.body, Body::Request(_, Request::Probe)) {
            return Ok(message);
        }
        if message.to != Some(identity.id) && !is_between_shards {
            return Err(format!(
                "node {} at {:?} addresses another data directory of this node. Either that node runs on an old directory, or \
                 this one replaces a lost one and needs `fencepost cluster add {}@{}`",
                from.id.node, from.address, identity.id.node, identity.address
            ));
        }
        if matches!(message.body, Body::Response(_, Response::Probe(..))) {
            return Ok(message);
        }
        let lineage = self.store.log().state().lineage;
        if from.cluster != identity.cluster {
            return Err(format!(
                "{:?} belongs to another cluster, with ID {:?}",
                from.address, from.cluster
            ));
        }
        // The broker compares the lineage with its registry of shards.
        if is_between_shards {
            return Ok(message);
        }
        if lineage.is_some_and(|it| Some(it) != from.lineage) {
            return Err(format!(
                "node {} at {:?} belongs to another cluster with the same ID. After `fencepost cluster recover`, stop the old \
                 members and delete their directories: they can still acknowledge writes",
                from.id.node, from.address
            ));
        }
        if lineage.is_none() {
            self.store
                .log()
                .update(|state| state.lineage = from.lineage);
        }
        Ok(message)
    }

    fn is_member(&self, id: ReplicaId) -> bool {
        self.raft
            .metrics()
            .borrow_watched()
            .membership_config
            .get_node(&id)
            .is_some()
    }

    fn own_vote(&self) -> Vote {
        self.raft.server_metrics().borrow_watched().vote
    }

    fn probe_response(&self) -> Response {
        Response::Probe(self.rpc.sender(), self.rpc.host.identity.founders_text())
    }

    async fn receive_chunk(&self, from: ReplicaId, part: Part, chunk: Chunk) -> Option<Response> {
        let mut receiver = self.snapshots.try_lock().ok()?;
        Some(
            receiver
                .receive(
                    &self.rpc.host,
                    &self.raft,
                    &self.discarder,
                    from,
                    (part, chunk),
                )
                .await,
        )
    }

    /// Returns `None` if the sender must retry.
    async fn serve(self: &Rc<Self>, from: ReplicaId, request: Request) -> Option<Response> {
        let Self { raft, rpc, .. } = &**self;
        match request {
            Request::Probe => Some(self.probe_response()),
            Request::Append(request, needed_from) => {
                let has_entries = !request.entries.is_empty();
                let response = self.discarder.append(raft, request).await?;
                // Another leader still had the entries for which a snapshot was begun.
                if has_entries
                    && matches!(response, Response::Append(AppendResponse::Success))
                    && self
                        .snapshots
                        .try_lock()
                        .is_ok_and(|receiver| !receiver.is_clean())
                {
                    let this = self.clone();
                    spawn(async move { this.snapshots.lock().await.clean(&this.rpc.host).await });
                }
                if !matches!(response, Response::Append(AppendResponse::HigherVote(_))) {
                    rpc.needed_from.set(needed_from);
                    rpc.leader_seen.set(Some(Instant::now()));
                }
                Some(response)
            }
            // The leader stops sending to a node when it appends its removal, so the node may never receive that entry.
            Request::PreVote(_) if raft.is_leader() && !self.is_member(from) => {
                Some(Response::Failed(NOT_A_MEMBER.to_owned()))
            }
            Request::PreVote(candidacy) => {
                let request = candidacy.into_request(self.own_vote());
                raft.pre_vote(request).await.ok().map(Response::Vote)
            }
            Request::Vote(candidacy) => {
                let request = candidacy.into_request(self.own_vote());
                raft.vote(request).await.ok().map(Response::Vote)
            }
            Request::TransferLeader(vote, to, last) => {
                let result = raft
                    .handle_transfer_leader(TransferLeaderRequest::new(vote, to, last))
                    .await
                    .ok()?;
                Some(result.map_or_else(
                    |error| Response::Failed(error.to_string()),
                    |()| Response::Accepted,
                ))
            }
            // Retries are dropped while a chunk is being written, so at most one is in memory.
            Request::Snapshot(chunk) => self.receive_chunk(from, Part::Files, chunk).await,
            Request::Manifest(chunk) => self.receive_chunk(from, Part::Manifest, chunk).await,
        }
    }
}
