//! A follower without room for a snapshot deletes its outdated checkpoint and segments.
//!
//! It keeps its log and its vote, so elections are as safe as before. It must not lead without data, and it cannot: it discards
//! only while its log lacks a committed entry, and accepts no entries until a snapshot is installed. A leader that could still
//! send entries purges them instead; see [`crate::retention`].

use std::io;
use std::rc::Rc;

use fencepost_storage::replica::ReplicaStore;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::RwLock;

use crate::host::Host;
use crate::log_store::LogStore;
use crate::message::Response;
use crate::runtime::sleep;
use crate::state_machine::{Raft, StateMachine};
use crate::types::{Base, Types};

/// The response to entries while the data is discarded.
pub(crate) const NEEDS_SNAPSHOT: &str = "this member needs a snapshot";

/// Decides between appending entries and discarding the data.
pub(crate) struct Discarder {
    host: Rc<Host>,
    store: LogStore,
    machine: StateMachine,
    /// Appends share it, so that none extends the log after the decision to discard.
    appends: RwLock<()>,
}

impl Discarder {
    pub(crate) fn new(host: Rc<Host>, store: LogStore, machine: StateMachine) -> Self {
        Self {
            host,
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
        let rejects = self.machine.is_discarded() && !request.entries.is_empty();
        if rejects {
            request.entries.clear();
        }
        let result = raft.append_entries(request).await.ok()?;
        drop(appending);
        if rejects && result.is_ok() {
            // The leader would resend the entries at once.
            sleep(self.host.config.heartbeat()).await;
            return Some(Response::Failed(NEEDS_SNAPSHOT.to_owned()));
        }
        Some(Response::Append(result.into()))
    }

    pub(crate) fn has_discarded(&self) -> bool {
        self.machine.is_discarded()
    }

    /// Deletes the data, unless the log already reaches the snapshot's base.
    pub(crate) async fn free_space_for(&self, snapshot: &Base) -> io::Result<()> {
        let deciding = self.appends.write().await;
        if self.has_discarded() || snapshot.last.is_none_or(|it| self.store.log().holds(it)) {
            return Ok(());
        }
        self.machine.stop_applying();
        drop(deciding);
        tracing::warn!(
            node = self.host.identity.id.node,
            "the disk has no room for a snapshot beside this node's outdated data, so that data is deleted first"
        );
        self.machine.reopen(ReplicaStore::discard).await
    }
}
