//! Shows and changes the members of a Fencepost cluster.
//!
//! A cluster without shards is described as its shard 0. Changes are retried through elections.

mod balance;
mod client;
mod clock;
mod preview;
mod status;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use fencepost_client::Endpoint;
use kafka_protocol::messages::{
    AddRaftVoterRequest, EndQuorumEpochRequest, RemoveRaftVoterRequest, add_raft_voter_request,
    end_quorum_epoch_request,
};

use crate::error::Error;
use client::{QuorumClient, check, quorum_topic};
pub use preview::{Preview, StoredTopic, preview};
use status::ShardStatus;
pub use status::Status;

/// How long one AddRaftVoter waits for the new member.
const ADD_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_SHARDS: u16 = 64;
const BACKOFF: Duration = Duration::from_millis(100);

/// [`Error::Unreachable`] is retriable, and every other failure is final.
pub struct Admin {
    client: QuorumClient,
    timeout: Duration,
}

impl Admin {
    /// `endpoints` must not be empty. An operation fails once it has made no progress for `timeout`.
    pub fn new(endpoints: Vec<Endpoint>, timeout: Duration) -> Self {
        Self {
            client: QuorumClient::new(endpoints),
            timeout,
        }
    }

    /// Every shard, as its leader sees it.
    pub fn status(&mut self) -> Result<Status, Error> {
        self.restart_timeout();
        let status = self.describe_all()?;
        Ok(self.with_clocks(status))
    }

    /// Adds the clock skew of each member that this host reaches.
    fn with_clocks(&self, mut status: Status) -> Status {
        // Without a leader, Metadata waits for an election.
        if status.shards.iter().all(|shard| shard.leader.is_none()) {
            return status;
        }
        let brokers = self.client.brokers().unwrap_or_default();
        std::thread::scope(|scope| {
            for member in status
                .shards
                .iter_mut()
                .flat_map(|shard| &mut shard.members)
            {
                if let Some((_, broker)) = brokers.iter().find(|(id, _)| *id == member.node_id) {
                    scope.spawn(move || member.clock_skew_ms = clock::skew_ms(broker));
                }
            }
        });
        status
    }

    fn restart_timeout(&mut self) {
        self.client.time_out_after(self.timeout);
    }

    /// Sleeps until the next attempt. Returns false if the timeout passes first.
    fn back_off(&self) -> bool {
        std::thread::sleep(BACKOFF.min(self.client.remaining()));
        !self.client.remaining().is_zero()
    }

    fn describe_all(&mut self) -> Result<Status, Error> {
        let mut shards = vec![self.describe(0)?];
        for shard in 1..MAX_SHARDS {
            match self.client.describe(shard)? {
                Some(status) => shards.push(status),
                None => break,
            }
        }
        let shards = shards.into_iter().map(|shard| self.client.confirm(shard));
        Ok(Status {
            shards: shards.collect(),
        })
    }

    /// Waits until the cluster [is healthy](Status::is_healthy), and every voter has responded to its leader and has what was
    /// committed when the wait began. Returns whether that happened in time, and the last status.
    pub fn await_voters(&mut self, timeout: Duration) -> Result<(bool, Status), Error> {
        self.client.time_out_after(timeout);
        let (mut goals, mut last) = (BTreeMap::new(), None);
        loop {
            let requested = Instant::now();
            let result = self.describe_all().map(|status| {
                let mut is_done = status.is_healthy();
                for shard in status.shards.iter().filter(|it| it.leader.is_some()) {
                    let (entries, since) = *goals
                        .entry(shard.shard)
                        .or_insert((shard.committed_entries, Instant::now()));
                    is_done &= shard.have_voters_replicated(
                        entries,
                        requested.saturating_duration_since(since),
                    );
                }
                (is_done, status)
            });
            match result {
                Ok((false, status)) if self.back_off() => last = Some((false, status)),
                Err(Error::Unreachable(_)) if self.back_off() => {}
                // The deadline may have cut this attempt short.
                Err(error @ Error::Unreachable(_)) => return last.ok_or(error),
                Ok((is_done, status)) => return Ok((is_done, self.with_clocks(status))),
                Err(error) => return Err(error),
            }
        }
    }

    /// Adds a voter, by default to the shard that has its ID, or else to shard 0.
    ///
    /// Calls `on_progress` with the leader's notices before each attempt while the node is catching up.
    pub fn add(
        &mut self,
        node: i32,
        address: &str,
        shard: Option<u16>,
        on_progress: impl Fn(&[String]),
    ) -> Result<Status, Error> {
        self.restart_timeout();
        let shard = match shard {
            Some(shard) => shard,
            None => self.shard_of(node)?.unwrap_or(0),
        };
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let listener = add_raft_voter_request::Listener::default()
            .with_name(format!("SHARD_{shard}").into())
            .with_host(host.trim_matches(['[', ']']).to_owned().into())
            .with_port(port.parse().unwrap_or_default());
        let request = AddRaftVoterRequest::default()
            .with_cluster_id(None)
            .with_timeout_ms(ADD_TIMEOUT.min(self.timeout / 4).as_millis() as i32)
            .with_voter_id(node)
            .with_listeners(vec![listener]);
        self.prepare(shard)?;
        self.with_leader(shard, |admin, status| {
            if status.is_catching_up(node) {
                on_progress(&status.notices);
                admin.restart_timeout();
            }
            let response = admin.client.call(0, &request)?;
            check(response.error_code, response.error_message)
        })?;
        let changed = self.with_leader(shard, |_, status| Ok(status))?;
        self.status_with(changed)
    }

    pub fn remove(&mut self, node: i32) -> Result<Status, Error> {
        self.restart_timeout();
        let shard = self.shard_of(node)?.unwrap_or(0);
        if !self.prepare(shard)?.has(node) {
            return Err(Error::Rejected(format!(
                "node {node} is not a member of the cluster"
            )));
        }
        let changed = self.with_leader(shard, |admin, status| {
            if status.has(node) {
                let response = admin.client.call(
                    0,
                    &RemoveRaftVoterRequest::default()
                        .with_cluster_id(None)
                        .with_voter_id(node),
                )?;
                check(response.error_code, response.error_message)?;
            } else if status.leader != Some(node) {
                return Ok(status);
            }
            Err(Error::Unreachable(format!("node {node} has not left yet")))
        })?;
        self.status_with(changed)
    }

    /// The shard defaults to that of the successor, or else to shard 0.
    pub fn transfer_leader(
        &mut self,
        to: Option<i32>,
        shard: Option<u16>,
    ) -> Result<Status, Error> {
        self.restart_timeout();
        let shard = match (shard, to) {
            (None, Some(node)) => self.shard_of(node)?,
            _ => shard,
        };
        let mut changed = self.transfer(shard.unwrap_or(0), to)?;
        // At first the new leader has no response from any follower, which would look like a failure.
        for _ in 0..3 {
            if changed.have_voters_replicated(0, Duration::MAX) || !self.back_off() {
                break;
            }
            changed = self
                .describe(changed.shard)
                .and_then(require_leader)
                .unwrap_or(changed);
        }
        self.status_with(changed)
    }

    /// Spreads the leaders over the hosts of the peer addresses, leaving out shards that have none. Calls `on_transfer` with
    /// the shard and its new leader after each transfer.
    pub fn balance(&mut self, on_transfer: impl Fn(u16, i32)) -> Result<Status, Error> {
        self.restart_timeout();
        let mut shards = self.retry(Self::describe_all)?.shards;
        shards.retain(|it| !it.eligible_leaders().is_empty());
        let eligible: Vec<_> = shards.iter().map(ShardStatus::eligible_leaders).collect();
        let hosts: Vec<_> = eligible
            .iter()
            .map(|nodes| nodes.iter().map(|it| it.host()).collect())
            .collect();
        for ((shard, nodes), host) in shards.iter().zip(&eligible).zip(balance::plan(&hosts)) {
            let node = nodes
                .iter()
                .find(|it| it.host() == host)
                .map(|it| it.node_id);
            if let Some(node) = node.filter(|_| node != shard.leader) {
                self.transfer(shard.shard, Some(node))?;
                self.restart_timeout();
                on_transfer(shard.shard, node);
            }
        }
        self.retry(Self::describe_all)
    }

    fn transfer(&mut self, shard: u16, to: Option<i32>) -> Result<ShardStatus, Error> {
        let from = self.prepare(shard)?.leader;
        self.with_leader(shard, |admin, status| {
            if to.map_or(status.leader != from, |_| status.leader == to) {
                return Ok(status);
            }
            let partition = end_quorum_epoch_request::PartitionData::default()
.with_partition_index(shard.into())
.with_leader_epoch(status.term)
                .with_preferred_successors(to.into_iter().collect());
            let topic = end_quorum_epoch_request::TopicData::default()
                .with_topic_name(quorum_topic())
                .with_partitions(vec![partition]);
            let code = admin.client
                .call(
                    0,
                    &EndQuorumEpochRequest::default().with_topics(vec![topic]),
                )?
                .error_code;
            // The leader also rejects an outdated term, which the next attempt corrects.
            if code != 0 && admin.describe(shard)?.term == status.term {
                let reason = "the successor must be another voter of the shard that responds and has caught up";
                check(code, Some(reason.into()))?;
            }
            Err(Error::Unreachable(
                "leadership has not moved yet".to_owned(),
            ))
        })
    }

    /// Describing a shard without a leader is slow, so this stops at the node's shard, and waits there for its leader.
    fn shard_of(&mut self, node: i32) -> Result<Option<u16>, Error> {
        self.retry(|admin| {
            for shard in 0..MAX_SHARDS {
                match admin.client.describe(shard)? {
                    Some(status) if status.has(node) => {
                        return require_leader(status).map(|_| Some(shard));
                    }
                    Some(_) => {}
                    None => break,
                }
            }
            Ok(None)
        })
    }

    /// Waits for the shard's leader, and learns its other members' addresses.
    fn prepare(&mut self, shard: u16) -> Result<ShardStatus, Error> {
        self.with_leader(shard, |admin, status| {
            admin.client.discover(&status).map(|()| status)
        })
    }

    /// The cluster's status, with the view that confirmed a change.
    fn status_with(&mut self, changed: ShardStatus) -> Result<Status, Error> {
        let mut status = self.retry(Self::describe_all)?;
        if let Some(shard) = status.shards.get_mut(usize::from(changed.shard)) {
            *shard = changed;
        }
        Ok(status)
    }

    /// Runs `attempt` with the current view of the shard's leader until it succeeds.
    fn with_leader<T>(
        &mut self,
        shard: u16,
        attempt: impl Fn(&mut Self, ShardStatus) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.retry(|admin| {
            let status = require_leader(admin.describe(shard)?)?;
            attempt(admin, status)
        })
    }

    fn retry<T>(&mut self, attempt: impl Fn(&mut Self) -> Result<T, Error>) -> Result<T, Error> {
        loop {
            match attempt(self) {
                Err(Error::Unreachable(_)) if self.back_off() => {}
                result => return result,
            }
        }
    }

    fn describe(&mut self, shard: u16) -> Result<ShardStatus, Error> {
        let status = self.client.describe(shard)?;
        status.ok_or_else(|| Error::Rejected(format!("the cluster has no shard {shard}")))
    }
}

fn require_leader(status: ShardStatus) -> Result<ShardStatus, Error> {
    match status.leader {
        Some(_) => Ok(status),
        None if status.is_indirect => Err(Error::Unreachable(format!(
            "shard {} has no leader, or is cut off; if so, use --bootstrap with one of its brokers",
            status.shard
        ))),
        None => Err(Error::Unreachable(format!(
            "shard {} has no leader",
            status.shard
        ))),
    }
}
