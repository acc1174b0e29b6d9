//! Snapshot transfer, one chunk at a time. A lost chunk or a broken connection costs one retry, not the transfer.

use std::io;

use fencepost_storage::replica::ReplicaStore;
use openraft_rt::WatchReceiver;

use crate::api::Lane;
use crate::discard::Discarder;
use crate::host::Host;
use crate::identity::ReplicaId;
use crate::message::{Chunk, Request, Response};
use crate::rpc::{Peer, Rpc};
use crate::runtime::sleep;
use crate::state_machine::Raft;
use crate::types::{Base, Vote};

/// A transfer holds back compaction and deletion, so it is abandoned when the receiver is silent for this many election timeouts.
const MAX_SILENCE: u32 = 60;
/// The election timeouts between two transfers that fail at the sender. Each starts from the beginning.
const RETRY_DELAY: u32 = 60;

/// Returns the receiver's vote, or `None` if the transfer must start again.
pub(crate) async fn send(rpc: &Rpc, peer: &Peer, vote: Vote, base: Base) -> Option<Vote> {
    // A leader whose transfer of leadership has failed sends no heartbeats, and this member may be its only successor.
    if !rpc.is_reachable(peer.id) && !rpc.ping(peer, Lane::Control).await {
        return None;
    }
    tracing::info!(
        node = rpc.host.identity.id.node,
        to = peer.id.node,
        "sending a snapshot"
    );
    let problem = match send_chunks(rpc, peer, vote, base).await {
        Ok(vote) => return vote,
        Err(error) => format!("cannot read this replica for a snapshot: {error}"),
    };
    if rpc.is_only_voter() {
        rpc.host.warn(format!("{problem}. No member can be added until that segment is repaired, or its records are deleted"));
        sleep(rpc.host.config.election_timeout * RETRY_DELAY).await;
    } else {
        // It stops, so that an intact replica takes over.
        rpc.host.fail(io::Error::other(problem));
    }
    None
}

async fn send_chunks(rpc: &Rpc, peer: &Peer, vote: Vote, base: Base) -> io::Result<Option<Vote>> {
    let (host, config) = (&rpc.host, rpc.host.config);
    let mut export = host.with_store(|store| store.export()).await?;
    let mut chunk = Chunk {
        vote,
        base,
        transfer: rpc.unique_id(),
        sequence: 0,
        bytes: Default::default(),
    };
    loop {
        let read = host.with_store(move |_| match export.is_outdated() {
            true => Ok(None),
            false => Ok(Some((export.next_chunk(config.message_bytes)?, export))),
        });
        let Some(next) = read.await? else {
            return Ok(None);
        };
        (chunk.bytes, export) = next;
        let mut response = None;
        while response.is_none()
            && rpc.silent_for(peer.id) < Some(config.election_timeout * MAX_SILENCE)
        {
            response = rpc
                .call(peer, Lane::Snapshot, Request::Snapshot(chunk.clone()))
                .await;
        }
        match response {
            Some(Response::Accepted) => chunk.sequence += 1,
            Some(Response::SnapshotEnded(vote)) => return Ok(Some(vote)),
            Some(Response::Failed(reason)) => {
                host.warn(format!(
                    "node {} rejected a snapshot: {reason:?}",
                    peer.id.node
                ));
                drop(export);
                sleep(config.election_timeout).await;
                return Ok(None);
            }
            _ => return Ok(None),
        }
    }
}

/// The receiving side.
#[derive(Default)]
pub(crate) struct Receiver {
    /// The sender and its transfer ID.
    transfer: Option<(ReplicaId, u64)>,
    /// The sequence number of the last chunk and its response, for retries.
    last: Option<(u64, Response)>,
}

impl Receiver {
    pub(crate) async fn receive(
        &mut self,
        host: &Host,
        raft: &Raft,
        discarder: &Discarder,
        from: ReplicaId,
        chunk: Chunk,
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
        let base = chunk.base.clone();
        // A full disk would also fail the journal, so room is made before that.
        let is_low_on_space = host.with_store(|store| store.background().is_low_on_space());
        if is_low_on_space.await.unwrap_or(false) {
            free_space(host, discarder, &base).await;
        }
        let response = match import(host, raft, chunk).await {
            Ok(response) => response,
            Err(error) => {
                reject(host, discarder, &base, &error).await;
                Response::Failed(error.to_string())
            }
        };
        if !matches!(response, Response::Accepted)
            && let Err(error) = host
                .with_store(ReplicaStore::remove_other_generations)
                .await
        {
            host.warn(format!("cannot remove an obsolete snapshot: {error}"));
        }
        (self.transfer, self.last) = (transfer, Some((sequence, response.clone())));
        response
    }
}

async fn free_space(host: &Host, discarder: &Discarder, snapshot: &Base) {
    if let Err(error) = discarder.free_space_for(snapshot).await {
        host.fail(error);
    }
}

async fn reject(host: &Host, discarder: &Discarder, snapshot: &Base, error: &io::Error) {
    match error.kind() {
        // Every further transfer would fail in the same way.
        io::ErrorKind::StorageFull if discarder.has_discarded() => host.fail(io::Error::new(
            error.kind(),
            "the disk is too small for the leader's data. Free space or enlarge the disk, then start this node again",
        )),
        io::ErrorKind::StorageFull => free_space(host, discarder, snapshot).await,
        _ => host.warn(format!("cannot receive a snapshot: {error}")),
    }
}

async fn import(host: &Host, raft: &Raft, chunk: Chunk) -> io::Result<Response> {
    let imported = host.with_store(move |store| {
        if chunk.sequence == 0 {
            store.begin_import()?;
        }
        store.import(chunk.bytes)
    });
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
