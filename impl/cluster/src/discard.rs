//! A follower without room for a snapshot deletes its outdated checkpoint and segments.
//!
//! It keeps its log and its vote, so elections are as safe as before. It must not lead without data, and it cannot: it discards
//! only while its log lacks a committed entry, and accepts no entries until a snapshot is installed. A leader that could still
//! send entries purges them instead; see [`crate::retention`].

use std::io;
use std::rc::Rc;

use bytes::Bytes;
use openraft::EntryPayload;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::RwLock;

use crate::log_store::LogStore;
use crate::message::Response;
use crate::rpc::Rpc;
use crate::runtime::sleep;
use crate::state_machine::{Raft, StateMachine};
use crate::types::{Base, Types};

/// The response to entries while the data is discarded or the disk is full. The deletions that would free a full disk come later in
/// the log, so only a snapshot can bring them.
pub(crate) const NEEDS_SNAPSHOT: &str = "this member needs a snapshot";

/// Decides between appending entries and discarding the data.
pub(crate) struct Discarder {
    rpc: Rc<Rpc>,
    store: LogStore,
    machine: StateMachine,
    /// Appends share it, so that none extends the log after the decision to discard.
    appends: RwLock<()>,
}

impl Discarder {
    pub(crate) fn new(rpc: Rc<Rpc>, store: LogStore, machine: StateMachine) -> Self {
        Self {
            rpc,
            store,
            machine,
            appends: RwLock::default(),
        }
    }

    /// Serves an append. Returns `None` if Raft has stopped.
    pub(crate) async fn append(
        &self,
        raft: &Raft,
        mut request: AppendEntriesRequest<Types>,
    ) -> Option<Response> {
        let appending = self.appends.read().await;
        let rejects = !request.entries.is_empty()
            && (self.machine.is_discarded() || !self.has_space_for(&request));
        if rejects {
            request.entries.clear();
        }
        let result = raft.append_entries(request).await.ok()?;
        drop(appending);
        if rejects && result.is_ok() {
            // The leader would resend the entries at once.
            sleep(self.rpc.host.config.heartbeat()).await;
            return Some(Response::Failed(NEEDS_SNAPSHOT.to_owned()));
        }
        Some(Response::Append(result.into()))
    }

    fn has_space_for(&self, request: &AppendEntriesRequest<Types>) -> bool {
        let sizes = request.entries.iter().map(|entry| match &entry.payload {
            EntryPayload::Normal(group) => group.bytes.len() as u64,
            EntryPayload::Blank | EntryPayload::Membership(_) => 0,
        });
        let (bytes, space) = (sizes.sum::<u64>(), self.machine.free_space());
        self.rpc
            .set_spare_bytes(space.spare().saturating_sub(2 * bytes));
        let leader = self
            .rpc
            .health_of(request.vote.leader_id.voted_for)
            .unwrap_or_default();
        let is_needed = leader.needs_reserves
            && request.entries.last().map(|entry| entry.log_id) > request.leader_commit;
        let fits = bytes == 0 || space.can_store(bytes) || (is_needed && space.can_log(bytes));
        if !fits {
            self.rpc.host.warn(
                "the disk is full, so this node does not replicate until it has space".to_owned(),
            );
        }
        fits
    }

    /// Whether this node has its data, and a durable log that reaches the snapshot's base.
    pub(crate) async fn is_beyond(&self, snapshot: &Base) -> bool {
        !self.has_discarded()
            && snapshot
                .last
                .is_some_and(|last| self.store.log().holds(last))
            && self.store.durable().await.is_ok()
    }

    /// Whether a snapshot chunk leaves space for votes.
    pub(crate) fn can_receive(&self, chunk: &Bytes) -> bool {
        self.machine.free_space().can_write(chunk.len() as u64)
    }

    fn has_discarded(&self) -> bool {
        self.machine.is_discarded()
    }

    /// Deletes the data, unless the log already reaches the snapshot's base.
    pub(crate) async fn free_space_for(
        &self,
        snapshot: &Base,
        manifest: Option<Bytes>,
    ) -> io::Result<()> {
        let deciding = self.appends.write().await;
        if self.has_discarded() || snapshot.last.is_none_or(|it| self.store.log().holds(it)) {
            return Ok(());
        }
        self.machine.stop_applying();
        drop(deciding);
        tracing::warn!(
            node = self.rpc.host.identity.id.node,
            "the disk has no room for a snapshot beside this node's outdated data, so that data is deleted first"
        );
        self.machine.reopen(|store| store.discard(manifest)).await
    }
}
