//! Snapshot transfer, in rounds of one chunk at a time. A lost chunk costs one retry. A new round, also from another leader, sends
//! only what the receiver still lacks.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use fencepost_storage::is_environmental;
use fencepost_storage::replica::{ReplicaStore, SnapshotFit};
use openraft_rt::{Instant as _, WatchReceiver};

use crate::api::Lane;
use crate::discard::Discarder;
use crate::host::Host;
use crate::identity::ReplicaId;
use crate::message::{Chunk, Request, Response};
use crate::rpc::{Peer, Rpc};
use crate::runtime::{Instant, sleep};
use crate::state_machine::Raft;
use crate::transfers::Transfer;
use crate::types::{Base, Vote};

/// A round holds back compaction and deletion, so it is abandoned when the receiver is silent for this many election timeouts.
const MAX_SILENCE: u32 = 60;
/// The election timeouts between two rounds that fail.
const RETRY_DELAY: u32 = 4;

/// Sends one round. Returns the receiver's vote, or `None` if another round is needed.
pub(crate) async fn send(rpc: &Rpc, peer: &Peer, vote: Vote, base: Base) -> Option<Vote> {
    let (host, config, to) = (&rpc.host, rpc.host.config, peer.id.node);
    // A leader whose transfer of leadership has failed sends no heartbeats, and this member may be its only successor.
    if !rpc.is_reachable(peer.id) && !rpc.ping(peer, Lane::Control).await {
        return None;
    }
    rpc.transfers
        .borrow_mut()
        .entry(peer.id)
        .or_insert_with(|| {
            tracing::info!(node = host.identity.id.node, to, "sending a snapshot");
            Transfer::default()
        });
    let next = Chunk {
        vote,
        base,
        transfer: rpc.unique_id(),
        sequence: 0,
        bytes: Bytes::new(),
    };
    let mut round = Round { rpc, peer, next };
    let problem = match round.run().await {
        Ok(Some(Response::SnapshotEnded(vote))) => {
            rpc.transfers.borrow_mut().remove(&peer.id);
            return Some(vote);
        }
        Ok(Some(Response::Failed(reason))) => Some(format!(
            "node {to} rejected a snapshot: {}",
            reason.replace(char::is_control, " ")
        )),
        Ok(_) => None,
        Err(error) => {
            rpc.needs_other_sender.set(true);
            Some(format!(
                "node {} cannot read its data for a snapshot: {error}. Replace it after another voter has sent the rest. If none can, stop the voters and run `fencepost cluster recover --drop-corrupt-records` on its directory",
                host.identity.id.node
            ))
        }
    };
    let timeouts = if problem.is_some() { RETRY_DELAY } else { 1 };
    problem
        .iter()
        .for_each(|problem| host.warn(problem.clone()));
    round.update(|transfer| transfer.status.problem = problem);
    // `retention` purges the log meanwhile, so the next round has a later base.
    rpc.rejecting.borrow_mut().insert(peer.id);
    sleep(config.election_timeout * timeouts + config.heartbeat() / 2).await;
    None
}

struct Round<'a> {
    rpc: &'a Rpc,
    peer: &'a Peer,
    next: Chunk,
}

impl Round<'_> {
    /// Returns the response that has ended it, if any.
    async fn run(&mut self) -> io::Result<Option<Response>> {
        let (host, config) = (&self.rpc.host, self.rpc.host.config);
        let exported = host.with_store(|store| {
            store
                .export()
                .map(|export| (export.manifest(), export.total_bytes(), export))
        });
        let (manifest, total_bytes, mut export) = exported.await?;
        let can_resume = self.rpc.supports_manifests(self.peer.id);
        if can_resume {
            let inventory = match self.call(Request::Manifest, manifest).await {
                Some(Response::Inventory(inventory)) => inventory,
                other => return Ok(other),
            };
            export = host
                .with_store(move |_| export.skip(inventory).map(|()| export))
                .await?;
        }
        let timeouts =
            self.update(|transfer| transfer.begin_round(total_bytes, export.remaining_bytes()));
        let limit = if can_resume {
            config.election_timeout * timeouts
        } else {
            Duration::MAX
        };
        let began = Instant::now();
        while began.elapsed() < limit {
            let read = host.with_store(move |_| match export.is_outdated() {
                true => Ok(None),
                false => Ok(Some((export.next_chunk(config.message_bytes)?, export))),
            });
            let Some((bytes, rest)) = read.await? else {
                return Ok(None);
            };
            export = rest;
            match self.call(Request::Snapshot, bytes).await {
                Some(Response::Accepted) => {
                    self.update(|transfer| transfer.advance(export.remaining_bytes()))
                }
                other => return Ok(other),
            }
        }
        self.update(Transfer::expire);
        Ok(None)
    }

    async fn call(&mut self, request: fn(Chunk) -> Request, bytes: Bytes) -> Option<Response> {
        let chunk = Chunk {
            bytes,
            ..self.next.clone()
        };
        self.next.sequence += 1;
        let mut response = None;
        while response.is_none()
            && self.rpc.silent_for(self.peer.id)
                < Some(self.rpc.host.config.election_timeout * MAX_SILENCE)
        {
            response = self
                .rpc
                .call(self.peer, Lane::Snapshot, request(chunk.clone()))
                .await;
        }
        response
    }

    fn update<T>(&self, change: impl FnOnce(&mut Transfer) -> T) -> T {
        change(
            self.rpc
                .transfers
                .borrow_mut()
                .entry(self.peer.id)
                .or_default(),
        )
    }
}

/// What a chunk holds.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    Manifest,
    Files,
}

/// The receiving side.
#[derive(Default)]
pub(crate) struct Receiver {
    /// The sender and its transfer ID.
    transfer: Option<(ReplicaId, u64)>,
    /// The sequence number of the last chunk and its response, for retries.
    last: Option<(u64, Response)>,
    /// Whether the disk is known to hold nothing of an unfinished or a replaced snapshot.
    is_clean: bool,
}

impl Receiver {
    pub(crate) async fn receive(
        &mut self,
        host: &Host,
        raft: &Raft,
        discarder: &Discarder,
        from: ReplicaId,
        (part, chunk): (Part, Chunk),
    ) -> Response {
        let vote = raft.metrics().borrow_watched().vote;
        if vote > chunk.vote {
            return Response::SnapshotEnded(vote);
        }
        let (transfer, sequence) = (Some((from, chunk.transfer)), chunk.sequence);
        match self.last.as_ref().filter(|_| self.transfer == transfer) {
            Some((last, response)) if sequence <= *last => return response.clone(),
            Some((last, _)) if sequence == last + 1 => {}
            None if sequence == 0 => {}
            Some(_) | None => return Response::Failed("the transfer was interrupted".to_owned()),
        }
        self.is_clean = false;
        let result = match part {
            // The response to an earlier round was lost.
            Part::Manifest
                if discarder.is_beyond(&chunk.base).await
                    && raft.metrics().borrow_watched().vote == chunk.vote =>
            {
                Ok(Response::SnapshotEnded(chunk.vote))
            }
            Part::Manifest => begin_round(host, discarder, chunk).await,
            Part::Files => import(host, raft, discarder, chunk).await,
        };
        let response = match result {
            Ok(response) => response,
            Err(error) => {
                host.warn(format!("cannot receive a snapshot: {error}"));
                // Files that do not pass a start's checks would fail every round.
                if !is_environmental(&error) {
                    self.clean(host).await;
                }
                Response::Failed(error.to_string())
            }
        };
        if matches!(response, Response::SnapshotEnded(_)) {
            self.clean(host).await;
        }
        (self.transfer, self.last) = (transfer, Some((sequence, response.clone())));
        response
    }

    pub(crate) fn is_clean(&self) -> bool {
        self.is_clean
    }

    /// Deletes any unfinished or replaced snapshot.
    pub(crate) async fn clean(&mut self, host: &Host) {
        self.is_clean = true;
        if let Err(error) = host
            .with_store(ReplicaStore::remove_other_generations)
            .await
        {
            host.warn(format!("cannot remove an obsolete snapshot: {error}"));
        }
    }
}

async fn free_space(host: &Host, discarder: &Discarder, snapshot: &Base, manifest: Option<Bytes>) {
    if let Err(error) = discarder.free_space_for(snapshot, manifest).await {
        host.fail(error);
    }
}

fn too_small(problem: &str) -> io::Error {
    let message = format!("its disk {problem}. Delete records, free space or enlarge the disk");
    io::Error::new(io::ErrorKind::StorageFull, message)
}

async fn begin_round(host: &Host, discarder: &Discarder, chunk: Chunk) -> io::Result<Response> {
    let manifest = chunk.bytes.clone();
    match host.with_store(|store| store.fit(manifest)).await? {
        SnapshotFit::Beside => {}
        SnapshotFit::Instead => {
            free_space(host, discarder, &chunk.base, Some(chunk.bytes.clone())).await
        }
        SnapshotFit::Lacks(bytes) => {
            return Err(too_small(&format!(
                "lacks {} MiB for the leader's data",
                bytes.div_ceil(1 << 20)
            )));
        }
    }
    let inventory = host.with_store(|store| store.begin_round(chunk.bytes));
    inventory.await.map(Response::Inventory)
}

async fn import(
    host: &Host,
    raft: &Raft,
    discarder: &Discarder,
    chunk: Chunk,
) -> io::Result<Response> {
    if chunk.sequence == 0 {
        host.with_store(ReplicaStore::begin_import).await?;
    }
    // The sender may have offered no manifest, and other programs can fill the disk too.
    if !discarder.can_receive(&chunk.bytes) {
        free_space(host, discarder, &chunk.base, None).await;
        if !discarder.can_receive(&chunk.bytes) {
            return Err(too_small("is full"));
        }
    }
    let imported = host.with_store(move |store| store.import(chunk.bytes));
    let Some(generation) = imported.await? else {
        return Ok(Response::Accepted);
    };
    let snapshot = Base {
        generation,
        ..chunk.base
    }
    .into_snapshot();
    let installed = raft
        .install_full_snapshot(chunk.vote, snapshot)
        .await
        .map_err(|it| io::Error::other(it.to_string()))?;
    Ok(Response::SnapshotEnded(installed.vote))
}
