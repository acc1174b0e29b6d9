//! Reports this node's view of the cluster to the broker.

use std::rc::Rc;

use openraft::LogIdOptionExt;
use openraft::type_config::alias::WatchReceiverOf;
use openraft_rt::{Instant as _, WatchReceiver};

use crate::api::{Event, ReplicaStatus, Status};
use crate::directory::corrupt;
use crate::membership::{NOT_A_MEMBER, replicated};
use crate::message::Health;
use crate::rpc::Rpc;
use crate::runtime::Instant;
use crate::space;
use crate::state_machine::{Raft, StateMachine};
use crate::types::{LogId, Metrics, Types};

pub(crate) struct Reporter {
    rpc: Rc<Rpc>,
    machine: StateMachine,
    metrics: WatchReceiverOf<Types, Metrics>,
    has_caught_up: bool,
    freshness: Freshness,
    /// When this node became the leader, while it is.
    leads_since: Option<Instant>,
    reported: Option<(Instant, Summary)>,
}

/// A change of these is reported at once.
#[derive(Clone, Copy, PartialEq)]
struct Summary {
    term: u64,
    leader: Option<i32>,
    membership: Option<LogId>,
    has_caught_up: bool,
    is_in_sync: bool,
}

/// How recent the applied state is. Under load a follower always trails the newest commit, so it pursues an earlier one.
#[derive(Default)]
struct Freshness {
    /// A commit that is not applied yet, and when it was the leader's newest.
    target: Option<(LogId, Instant)>,
    /// Everything that was committed by this time is applied.
    as_of: Option<Instant>,
}

impl Freshness {
    fn update(&mut self, applied: Option<LogId>, newest: Option<(LogId, Instant)>) {
        let is_applied = |(commit, _): &(LogId, Instant)| applied >= Some(*commit);
        let reached = self.target.take_if(|it| is_applied(it));
        if let Some((_, at)) = newest.filter(is_applied).or(reached) {
            self.as_of = Some(at);
        }
        self.target = self.target.or(newest.filter(|it| !is_applied(it)));
    }
}

impl Reporter {
    pub(crate) fn new(rpc: Rc<Rpc>, raft: &Raft, machine: StateMachine) -> Self {
        Self {
            rpc,
            machine,
            metrics: raft.metrics(),
            has_caught_up: false,
            freshness: Freshness::default(),
            leads_since: None,
            reported: None,
        }
    }

    pub(crate) fn report(&mut self) {
        let (metrics, host) = (self.metrics.borrow_watched(), &self.rpc.host);
        if let Err(error) = &metrics.running_state {
            return host.fail(std::io::Error::other(format!(
                "replication has failed: {error}"
            )));
        }
        // Consumers could never pass the corrupt batch here, so an intact replica must take over.
        if let Some(problem) = self.machine.corruption()
            && self.is_dispensable(&metrics)
        {
            return host.fail(corrupt(&problem));
        }
        // A new leader's commit index is a lower bound until it reaches that leader's own term.
        let committed = metrics
            .cluster_committed
            .filter(|it| it.leader_id.term == metrics.current_term);
        let has_data = !self.machine.is_discarded();
        self.has_caught_up &= has_data;
        if has_data && committed.is_some() && metrics.last_applied >= committed {
            self.machine.caught_up();
            self.has_caught_up = true;
        }
        let leader = self.leader(&metrics);
        let contact = match leader == Some(metrics.id.node) {
            true => Some(Instant::now()),
            false => self.rpc.leader_seen.get(),
        };
        self.freshness
            .update(metrics.last_applied, committed.zip(contact));
        let is_recent = |at: Instant| at.elapsed() < host.config.unreachable_after();
        let summary = Summary {
            term: metrics.current_term,
            leader,
            membership: *metrics.membership_config.log_id(),
            has_caught_up: self.has_caught_up,
            is_in_sync: has_data && leader.is_some() && self.freshness.as_of.is_some_and(is_recent),
        };
        if !self.rpc.has_lost_space.take()
            && self
                .reported
                .is_some_and(|(at, last)| last == summary && at.elapsed() < host.config.heartbeat())
        {
            return;
        }
        self.reported = Some((Instant::now(), summary));
        let membership = &metrics.membership_config;
        self.rpc.addresses.replace(
            membership
                .nodes()
                .map(|(id, node)| (*id, node.addr.clone()))
                .collect(),
        );
        // While it has a leader, a new member replays memberships from before it joined.
        if leader.is_none()
            && membership.log_id().is_some()
            && membership.get_node(&metrics.id).is_none()
        {
            host.warn(NOT_A_MEMBER.to_owned());
        }
        self.leads_since = metrics
            .state
            .is_leader()
            .then(|| self.leads_since.unwrap_or_else(Instant::now));
        if self.leads_since.is_some_and(|it| !is_recent(it)) {
            for (id, node) in membership
                .nodes()
                .filter(|(id, _)| !self.rpc.is_reachable(**id))
            {
                host.warn(format!(
                    "node {} at {} does not respond",
                    id.node, node.addr
                ));
            }
        }
        self.rpc.set_spare_bytes(self.machine.free_space().spare());
        let of_quorum = metrics
            .state
            .is_leader()
            .then(|| self.spare_bytes_of_quorum(&metrics));
        let spare_bytes = of_quorum.map(|spare| spare.min(self.rpc.health.get().spare_bytes));
        self.rpc.health.update(|health| Health {
            needs_reserves: spare_bytes == Some(0),
            ..health
        });
        let transfers = self.rpc.transfers.borrow();
        let replicas = membership.nodes().map(|(id, node)| ReplicaStatus {
            id: *id,
            address: node.addr.clone(),
            is_voter: membership.voter_ids().any(|it| it == *id),
            replicated: replicated(&metrics, *id),
            is_reachable: self.rpc.is_reachable(*id),
            silent_for: self.rpc.silent_for(*id),
            supports_shards: self.rpc.supports_shards(*id),
            supports_additions: self.rpc.supports_additions(*id),
            is_low_on_space: self.rpc.health_of(*id).is_some_and(Health::is_low_on_space),
            transfer: transfers.get(id).map(|transfer| transfer.status.clone()),
        });
        host.emit(Event::Status(Status {
            term: summary.term,
            leader: summary.leader,
            committed: metrics.local_committed.next_index(),
            has_caught_up: summary.has_caught_up,
            is_in_sync: summary.is_in_sync,
            replicas: replicas.collect(),
            lineage: self.rpc.sender().lineage,
            spare_bytes,
        }));
    }

    fn spare_bytes_of_quorum(&self, metrics: &Metrics) -> u64 {
        let quorums = metrics
            .membership_config
            .get_joint_config()
            .iter()
            .map(|voters| {
                let mut counted =
                    Vec::from_iter(voters.iter().filter(|id| self.rpc.is_replicating(**id)));
                // The quorum then depends on a voter that rejects entries, perhaps for lack of space.
                if counted.len() <= voters.len() / 2 {
                    counted =
                        Vec::from_iter(voters.iter().filter(|id| self.rpc.is_reachable(**id)));
                }
                let spare = counted
                    .into_iter()
                    .map(|id| self.rpc.health_of(*id).unwrap_or_default().spare_bytes);
                space::of_majority(voters.len(), spare.collect())
            });
        quorums.min().unwrap_or(u64::MAX)
    }

    /// Whether the other voters that accept entries are a majority.
    fn is_dispensable(&self, metrics: &Metrics) -> bool {
        metrics
            .membership_config
            .get_joint_config()
            .iter()
            .all(|voters| {
                let others = voters.iter().filter(|it| **it != metrics.id);
                others.filter(|it| self.rpc.is_replicating(**it)).count() > voters.len() / 2
            })
    }

    /// An isolated openraft leader does not resign, and its followers keep naming it while they hold pre-votes.
    fn leader(&self, metrics: &Metrics) -> Option<i32> {
        let leader = metrics.current_leader?;
        let is_in_contact = if leader == metrics.id {
            let mut quorums = metrics.membership_config.get_joint_config().iter();
            metrics.state.is_leader()
                && quorums.all(|voters| {
                    voters
                        .iter()
                        .filter(|it| self.rpc.is_reachable(**it))
                        .count()
                        > voters.len() / 2
                })
        } else {
            self.rpc.leader_seen.get()?.elapsed() < self.rpc.host.config.unreachable_after()
        };
        is_in_contact.then_some(leader.node)
    }
}
