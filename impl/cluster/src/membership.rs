//! Operators' commands: adding, replacing and removing members, and transferring leadership.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use openraft::errors::{ClientWriteError, RaftError};
use openraft::{BasicNode, ChangeMembers, LogIdOptionExt};
use openraft_rt::WatchReceiver;
use tokio::sync::Mutex;
use uuid::Uuid;

use crate::api::{Command, CommandError};
use crate::identity::ReplicaId;
use crate::rpc::Rpc;
use crate::runtime::{sleep, timeout};
use crate::state_machine::Raft;
use crate::types::{Membership, Metrics};

pub(crate) struct Admin {
    raft: Raft,
    rpc: Rc<Rpc>,
    /// Held during a membership change.
    changing: Mutex<()>,
}

/// The number of entries that a member has fsynced, if this node leads and knows.
pub(crate) fn replicated(metrics: &Metrics, id: ReplicaId) -> Option<u64> {
    metrics
        .replication
        .as_ref()?
        .get(&id)?
        .map(|it| it.index + 1)
}

impl Admin {
    pub(crate) fn new(raft: Raft, rpc: Rc<Rpc>) -> Self {
        Self {
            raft,
            rpc,
            changing: Mutex::default(),
        }
    }

    pub(crate) async fn execute(&self, command: Command) -> Result<(), CommandError> {
        if !self.raft.is_leader() {
            return Err(CommandError::NotLeader);
        }
        let lock = || {
            self.changing.try_lock().map_err(|_| {
                CommandError::Pending("another membership change is in progress".to_owned())
            })
        };
        match command {
            Command::Add {
                node,
                directory,
                address,
                timeout,
            } => {
                let _changing = lock()?;
                let id = self.identify(node, directory, &address).await?;
                self.add(id, address, timeout).await
            }
            Command::Remove { node, directory } => {
                let _changing = lock()?;
                self.remove(node, directory).await
            }
            Command::TransferLeadership(to) => self.transfer(to).await,
        }
    }

    /// Completes a change whose leader failed between its two steps.
    pub(crate) async fn leave_joint_consensus(self: Rc<Self>) {
        loop {
            sleep(self.rpc.host.config.election_timeout).await;
            if self.raft.is_leader()
                && self.membership().get_joint_config().len() > 1
                && let Ok(_changing) = self.changing.try_lock()
            {
                // The next iteration retries.
                let _ = self
                    .change(ChangeMembers::AddVoterIds(BTreeSet::new()))
                    .await;
            }
        }
    }

    fn membership(&self) -> Membership {
        self.raft
            .metrics()
            .borrow_watched()
            .membership_config
            .membership()
            .clone()
    }

    /// During joint consensus, the new voters.
    fn voters(&self) -> BTreeSet<ReplicaId> {
        self.membership()
            .get_joint_config()
            .last()
            .cloned()
            .unwrap_or_default()
    }

    async fn identify(
        &self,
        node: i32,
        directory: Option<Uuid>,
        address: &str,
    ) -> Result<ReplicaId, CommandError> {
        let Some((peer, _)) = self.rpc.probe(address).await else {
            return Err(CommandError::Pending(format!(
                "no node responds at the peer address {address}"
            )));
        };
        let this = self.rpc.sender();
        let problem = if peer.cluster != this.cluster {
            format!(
                "has the cluster ID {:?}, not {:?}",
                peer.cluster, this.cluster
            )
        } else if peer.lineage.is_some() && peer.lineage != this.lineage {
            "has formed a cluster of its own. Initialise an empty directory with --join".to_owned()
        } else if peer.id.node != node || directory.is_some_and(|it| it != peer.id.directory) {
            format!(
                "is node {} with directory ID {}",
                peer.id.node, peer.id.directory
            )
        } else if self
            .voters()
            .iter()
            .any(|it| it.node == node && *it != peer.id && self.rpc.is_reachable(*it))
        {
            return Err(CommandError::Pending(format!(
                "another voter with node ID {node} is still running"
            )));
        } else {
            return Ok(peer.id);
        };
        Err(CommandError::Invalid(format!("{address} {problem}")))
    }

    async fn add(
        &self,
        id: ReplicaId,
        address: String,
        limit: Duration,
    ) -> Result<(), CommandError> {
        let is_replaced = |it: &ReplicaId| it.node == id.node && *it != id;
        let membership = self.membership();
        if membership.get_node(&id).is_none() {
            self.change(ChangeMembers::Batch(vec![
                ChangeMembers::RemoveNodes(membership.learner_ids().filter(is_replaced).collect()),
                ChangeMembers::AddNodes([(id, BasicNode { addr: address })].into()),
            ]))
            .await?;
        }
        let behind =
            |_| CommandError::Pending(format!("node {} is catching up as a learner", id.node));
        timeout(limit, self.catch_up(id)).await.map_err(behind)?;
        let voters = self.voters().into_iter().filter(|it| !is_replaced(it));
        self.set_voters(voters.chain([id]).collect()).await
    }

    /// Waits until a member replicates all that is committed within one heartbeat interval (Raft dissertation, section 4.2.1).
    async fn catch_up(&self, id: ReplicaId) {
        let mut metrics = self.raft.metrics();
        while self.raft.is_leader() {
            let target = Some(metrics.borrow_watched().local_committed.next_index());
            let reached = metrics.wait_until(|it| replicated(it, id) >= target);
            if timeout(self.rpc.host.config.heartbeat(), reached)
                .await
                .is_ok()
            {
                return;
            }
        }
    }

    async fn remove(&self, node: i32, directory: Option<Uuid>) -> Result<(), CommandError> {
        let is_removed =
            |it: &ReplicaId| it.node == node && directory.is_none_or(|id| id == it.directory);
        let membership = self.membership();
        let learners: BTreeSet<_> = membership.learner_ids().filter(is_removed).collect();
        if membership.voter_ids().any(|it| is_removed(&it)) {
            self.set_voters(
                self.voters()
                    .into_iter()
                    .filter(|it| !is_removed(it))
                    .collect(),
            )
            .await?;
        } else if learners.is_empty() {
            return Err(CommandError::NotFound(node));
        }
        if !learners.is_empty() {
            self.change(ChangeMembers::RemoveNodes(learners)).await?;
        }
        Ok(())
    }

    async fn set_voters(&self, voters: BTreeSet<ReplicaId>) -> Result<(), CommandError> {
        let reachable = voters
            .iter()
            .filter(|it| self.rpc.is_reachable(**it))
            .count();
        if reachable <= voters.len() / 2 {
            return Err(CommandError::Invalid(format!(
                "the cluster would lose its majority: {reachable} of the {} remaining voters respond",
                voters.len()
            )));
        }
        self.change(ChangeMembers::ReplaceAllVoters(voters)).await
    }

    async fn change(
        &self,
        change: ChangeMembers<ReplicaId, BasicNode>,
    ) -> Result<(), CommandError> {
        match self.raft.change_membership(change, false).await {
            Ok(_) => Ok(()),
            Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error))) => {
                Err(CommandError::Pending(error.to_string()))
            }
            Err(_) => Err(CommandError::NotLeader),
        }
    }

    async fn transfer(&self, to: Option<i32>) -> Result<(), CommandError> {
        let this = self.rpc.host.identity.id;
        if to == Some(this.node) {
            return Ok(());
        }
        let metrics = self.raft.metrics().borrow_watched().clone();
        let candidates = self.voters().into_iter().filter(|it| {
            *it != this && to.is_none_or(|node| node == it.node) && self.rpc.is_reachable(*it)
        });
        let Some(successor) = candidates.max_by_key(|it| {
            (
                replicated(&metrics, *it),
                std::cmp::Reverse(self.rpc.silent_for(*it)),
            )
        }) else {
            return Err(CommandError::Invalid(match to {
                Some(node) => format!("node {node} is not a voter, or does not respond"),
                None => "no other voter responds".to_owned(),
            }));
        };
        // The cluster accepts no writes during a transfer, so the successor catches up first.
        let behind = |_| CommandError::Pending(format!("node {} is catching up", successor.node));
        timeout(
            self.rpc.host.config.unreachable_after(),
            self.catch_up(successor),
        )
        .await
        .map_err(behind)?;
        self.raft
            .trigger()
            .transfer_leader(successor)
            .await
            .map_err(|_| CommandError::NotLeader)
    }
}
