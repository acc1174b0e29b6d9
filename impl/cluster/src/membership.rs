//! Operators' commands: adding, replacing and removing members, and transferring leadership.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::{BasicNode, ChangeMembers, LogIdOptionExt, ReadPolicy};
use openraft_rt::WatchReceiver;
use tokio::sync::Mutex;
use uuid::Uuid;

use crate::api::{Command, CommandError, Lane};
use crate::identity::ReplicaId;
use crate::leadership;
use crate::rpc::{Peer, Rpc};
use crate::runtime::{sleep, timeout};
use crate::state_machine::Raft;
use crate::types::{Membership, Metrics};

pub(crate) const NOT_A_MEMBER: &str = "this node is not a member of the cluster: it was removed or replaced. Stop it, or run `fencepost cluster add`";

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
                needs_shards,
            } => {
                let _changing = lock()?;
                let id = self.identify(node, directory, &address).await?;
                if needs_shards && self.membership().get_node(&id).is_none() {
                    self.check_supports_shards(id, &address).await?;
                }
                self.add(id, address, timeout).await
            }
            Command::Remove { node, directory } => {
                let _changing = lock()?;
                self.remove(node, directory).await
            }
            Command::TransferLeadership(to) => self.transfer(to).await,
            Command::RaiseTerm(min) => leadership::raise_term(&self.raft, min)
                .await
                .ok_or(CommandError::NotLeader),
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

    /// A leader that is low on space rejects Produce, although the other voters could commit without it.
    pub(crate) async fn hand_over_when_full(self: Rc<Self>) {
        let (rpc, host) = (&self.rpc, &self.rpc.host);
        loop {
            sleep(host.config.election_timeout).await;
            if !(rpc.health.get().is_low_on_space() && self.raft.is_leader()) {
                continue;
            }
            let has_space = |id| rpc.health_of(id).is_some_and(|it| !it.is_low_on_space());
            match self.successor(has_space) {
                Some(successor) => {
                    host.warn(format!(
                        "the disk is nearly full, so node {} is asked to lead",
                        successor.node
                    ));
                    // The next iteration retries.
                    let _ = self.transfer_to(successor).await;
                }
                None => host.warn(
                    "the disk is nearly full, and no other voter is known to have space".to_owned(),
                ),
            }
        }
    }

    /// The receiver of a snapshot keeps its files, so another leader needs to supply only what this one cannot read.
    pub(crate) async fn hand_over_when_unreadable(self: Rc<Self>) {
        let (rpc, host) = (&self.rpc, &self.rpc.host);
        let mut pause = host.config.election_timeout * 10;
        loop {
            sleep(host.config.election_timeout).await;
            if rpc.needs_other_sender.take()
                && self.raft.is_leader()
                && let Some(successor) = self.successor(|id| rpc.is_replicating(id))
                && self.transfer_to(successor).await.is_ok()
            {
                // If no voter can read the file, elections must become rare.
                sleep(pause).await;
                pause = (pause * 2).min(Duration::from_secs(600));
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
        let Some(response) = self.rpc.probe(address).await else {
            return Err(CommandError::Pending(format!(
                "no node responds at the peer address {address}"
            )));
        };
        let invalid = |problem| CommandError::Invalid(format!("{address} {problem}"));
        let (peer, _) = response.map_err(invalid)?;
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
        Err(invalid(problem))
    }

    /// A node acknowledges entries before it applies them, so one of an earlier release could become a voter and then stop.
    async fn check_supports_shards(
        &self,
        id: ReplicaId,
        address: &str,
    ) -> Result<(), CommandError> {
        // It offers its version before it responds. The offer can be lost, so the error is retriable.
        let peer = Peer {
            id,
            address: address.to_owned(),
        };
        self.rpc.ping(&peer, Lane::Control).await;
        match self.rpc.supports_shards(id) {
            true => Ok(()),
            false => Err(CommandError::Pending(format!(
                "node {} runs a release without shards, or does not respond",
                id.node
            ))),
        }
    }

    async fn add(
        &self,
        id: ReplicaId,
        address: String,
        limit: Duration,
    ) -> Result<(), CommandError> {
        let is_replaced = |it: &ReplicaId| it.node == id.node && *it != id;
        let membership = self.membership();
        let node = BasicNode { addr: address };
        match membership.get_node(&id) {
            Some(known) if *known == node => {}
            // Messages name the directory ID, so no other node can stand in for this one at either address.
            Some(_) => {
                self.change(ChangeMembers::SetNodes([(id, node)].into()))
                    .await?
            }
            None => {
                self.change(ChangeMembers::Batch(vec![
                    ChangeMembers::RemoveNodes(
                        membership
                            .non_write_voter_ids()
                            .filter(is_replaced)
                            .collect(),
                    ),
                    ChangeMembers::AddNodes([(id, node)].into()),
                ]))
                .await?;
            }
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
        let learners: BTreeSet<_> = membership
            .non_write_voter_ids()
            .filter(is_removed)
            .collect();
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
        // A voter that has just stopped still counts as reachable, so each is probed.
        let membership = &self.membership();
        let responds = |&id| async move {
            let peer = membership.get_node(&id).map(|it| Peer {
                id,
                address: it.addr.clone(),
            });
            match peer {
                _ if id == self.rpc.host.identity.id => true,
                Some(peer) => {
                    self.rpc.ping(&peer, Lane::Control).await
                        || self.rpc.ping(&peer, Lane::Control).await
                }
                None => false,
            }
        };
        let reachable = join_all(voters.iter().map(responds))
            .await
            .into_iter()
            .filter(|it| *it)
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
        // Without a committed entry of its own term, two leaders could leave one joint membership towards disjoint quorums.
        // openraft waits for one only from 0.10.2.
        let confirmed = self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await;
        confirmed.map_err(|_| CommandError::NotLeader)?;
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
        let Some(successor) = self.successor(|it| to.is_none_or(|node| node == it.node)) else {
            return Err(CommandError::Invalid(match to {
                Some(node) => format!("node {node} is not a voter, or does not respond"),
                None => "no other voter responds".to_owned(),
            }));
        };
        self.transfer_to(successor).await
    }

    /// The most up-to-date of the other voters that respond and are eligible.
    fn successor(&self, is_eligible: impl Fn(ReplicaId) -> bool) -> Option<ReplicaId> {
        let metrics = self.raft.metrics().borrow_watched().clone();
        self.voters()
            .into_iter()
            .filter(|it| *it != metrics.id && is_eligible(*it) && self.rpc.is_reachable(*it))
            .max_by_key(|it| {
                (
                    replicated(&metrics, *it),
                    std::cmp::Reverse(self.rpc.silent_for(*it)),
                )
            })
    }

    async fn transfer_to(&self, successor: ReplicaId) -> Result<(), CommandError> {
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
