//! The state of the replicas, their leaders and the clients.

use super::action::Topic;
use super::catalogue::Scenario;
use super::faults::Faults;
use super::replica_set::{Follower, Log, ReplicaSet};
use super::txn_log::TxnLog;
use fencepost_spec::actors::partition::{Partition, ProducerHistory};
use fencepost_spec::clone_in_place;
use fencepost_spec::system::{self, System};
use fencepost_spec::trace::{self, Fact};

/// A state of the replicas model.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The clients, the leaders and the network.
    pub world: system::State,
    /// The remaining budgets.
    pub faults: Faults,
    pub(super) data: ReplicaSet<Partition>,
    pub(super) txn: ReplicaSet<TxnLog>,
    /// The leader's transaction log, while it has followers. The protocol model keeps only each ID's last record.
    pub(super) txn_leader: TxnLog,
    /// One bit for each producer whose fatal error, received or in flight, was justified by a transaction log that has since been rolled back.
    pub(super) ghost_excused: u8,
}

clone_in_place!(State {
    values: [faults, ghost_excused],
    lists: [],
    others: [world, data, txn, txn_leader],
});

impl State {
    pub(super) fn new(system: &System, scenario: &Scenario) -> Self {
        let mut world = system.initial();
        world.partitions[0].producer_history = ProducerHistory::for_cleaner(&system.rules);
        world.partitions[0].seal();
        let followers = |topic| u8::from(scenario.topic == topic) * (scenario.replicas - 1);
        Self {
            faults: scenario.faults,
            data: ReplicaSet::new(&*world.partitions[0], followers(Topic::Data)),
            txn: ReplicaSet::new(&TxnLog::EMPTY, followers(Topic::TransactionState)),
            txn_leader: TxnLog::EMPTY,
            ghost_excused: 0,
            world,
        }
    }

    /// Copies everything but the actors.
    pub(super) fn copy_replicas(&mut self, source: &Self) {
        let Self {
            world: _,
            faults,
            data,
            txn,
            txn_leader,
            ghost_excused,
        } = source;
        self.faults = *faults;
        self.data.clone_from(data);
        self.txn.clone_from(txn);
        self.txn_leader.clone_from(txn_leader);
        self.ghost_excused = *ghost_excused;
    }

    /// The followers of data partition 0. There are none once no election can expose them.
    #[doc(hidden)]
    pub fn data_followers(&self) -> &[Follower<Partition>] {
        &self.data.followers
    }

    /// The leader's transaction log and its followers, which are likewise dropped.
    #[doc(hidden)]
    pub fn txn_logs(&self) -> (&TxnLog, &[Follower<TxnLog>]) {
        (&self.txn_leader, &self.txn.followers)
    }

    /// The fields of the protocol's actors, then those of the replicas.
    pub fn facts(&self) -> Vec<Fact> {
        let mut facts = trace::fact_list(&self.world).facts;
        facts.extend(replica_facts(Topic::Data, &self.data));
        facts.extend(replica_facts(Topic::TransactionState, &self.txn));
        if !self.txn.followers.is_empty() {
            let leader = Topic::TransactionState.leader();
            facts.push(fact(leader, "records", records(&self.txn_leader)));
        }
        facts
    }
}

fn replica_facts<L: Log>(topic: Topic, set: &ReplicaSet<L>) -> Vec<Fact> {
    let mut facts = Vec::new();
    if set.leader != 0 || !set.followers.is_empty() {
        let leader = set.leader.to_string();
        facts.push(fact(topic.leader(), "leader replica", leader));
    }
    for follower in &set.followers {
        let name = topic.replica(follower.number);
        let in_isr = if follower.in_isr { "yes" } else { "no" };
        facts.push(fact(&name, "in the ISR", in_isr.to_owned()));
        facts.push(fact(&name, "records", records(&follower.log)));
    }
    facts
}

fn records(log: &impl Log) -> String {
    format!(
        "[{}], end offset {}",
        log.describe().join(", "),
        log.end().0
    )
}

fn fact(actor: &str, field: &str, value: String) -> Fact {
    Fact {
        actor: actor.to_owned(),
        field: field.to_owned(),
        value,
    }
}
