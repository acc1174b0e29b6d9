//! The whole production side of a scenario, and one step of it.

mod admission;
mod deliver;
mod dispatch;
mod machines;
mod pre_state;
mod probes;
mod recovery;

pub(crate) use machines::Machine;

use super::{Broker, Client, ClientOutput, Difference, Offsets, Outbox, Replica, StepFrame};
pub use crate::deviations::Excluded;
use crate::map::Topics;
use fencepost::protocol_fixes::ProtocolFixes;
use fencepost_search::Fingerprint;
use fencepost_spec::actors::producer::Item;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::{Actors, Fault};
use fencepost_spec::types::*;
use std::hash::Hash;
use std::sync::Arc;

/// How the production side took a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepOutput {
    /// A broker-side state machine took it.
    Core(Outbox),
    /// A client took it.
    Client(ProducerIndex, ClientOutput),
    /// It affects only what the model owns: the network, the transaction-state log, consumers or fault budgets.
    Own,
    /// It cannot be taken.
    Excluded(Excluded),
}

/// All production state machines of a scenario. Cheap to clone: a step copies only those that it touches.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Production {
    pub(crate) brokers: Vec<Arc<Broker>>,
    pub(crate) replicas: Vec<Arc<Replica>>,
    pub(crate) offsets: Option<Arc<Offsets>>,
    pub(crate) clients: Vec<Arc<Client>>,
    fixes: ProtocolFixes,
}

impl Production {
    /// Creates the production state that corresponds to the model's `initial` state.
    ///
    /// # Errors
    /// [`Difference`] for an initial state that production cannot represent.
    pub(crate) fn start(
        scenario: &Scenario,
        rules: &ProtocolRules,
        initial: &Actors,
    ) -> Result<Self, Difference> {
        let topics = Topics {
            data: scenario.partitions,
        };
        let brokers = initial.coordinators.iter().map(|coordinator| {
            let id = coordinator.broker;
            let first = coordinator.next_producer_id;
            let version = rules.transaction_version;
            let mut broker = Broker::new(id, topics, version, rules.two_phase, first);
            if initial.log.leader == id {
                let mut out = Outbox::default();
                broker.elected(initial.log.epoch, &mut out)?;
                broker.load(&initial.log, &mut out)?;
            }
            Ok(Arc::new(broker))
        });
        let partitions = initial
            .partitions
            .iter()
            .take(usize::from(scenario.partitions));
        let replicas = partitions.map(|partition| Replica::new(scenario, partition).map(Arc::new));
        let mut offsets = None;
        if scenario.offsets {
            let mut group = Offsets::new(scenario);
            if names_generations(scenario) {
                group.add_members(scenario.budgets.left(Fault::StaticReplacement) > 0)?;
            }
            offsets = Some(Arc::new(group));
        }
        let mut clients = Vec::new();
        if has_own_clients(scenario, rules) {
            for producer in &initial.producers {
                clients.push(Arc::new(Client::new(producer)));
            }
        }
        let mut production = Self {
            brokers: brokers.collect::<Result<_, Difference>>()?,
            replicas: replicas.collect::<Result<_, Difference>>()?,
            offsets,
            clients,
            fixes: crate::deviations::protocol_fixes::of(rules),
        };
        production.configure();
        Ok(production)
    }

    /// Selects the fixes of the model's rules in each state machine, because a restart or an election builds one with all of them.
    fn configure(&mut self) {
        let fixes = self.fixes;
        for broker in &mut self.brokers {
            if broker.core.protocol_fixes() != fixes {
                Arc::make_mut(broker).core.select_protocol_fixes(fixes);
            }
        }
        for replica in self
            .replicas
            .iter_mut()
            .filter(|replica| replica.lacks(fixes))
        {
            Arc::make_mut(replica).select_protocol_fixes(fixes);
        }
        if let Some(offsets) = self.offsets.as_mut().filter(|offsets| offsets.lacks(fixes)) {
            Arc::make_mut(offsets).select_protocol_fixes(fixes);
        }
    }

    /// Replaces the search's fixed times by clocks that advance with every step. No step may have been taken yet.
    pub(crate) fn with_running_clocks(mut self, initial: &Actors) -> Self {
        for broker in &mut self.brokers {
            Arc::make_mut(broker).start_clock(&initial.log);
        }
        for replica in &mut self.replicas {
            Arc::make_mut(replica).start_clock();
        }
        if let Some(offsets) = &mut self.offsets {
            Arc::make_mut(offsets).start_clock();
        }
        self
    }

    /// Advances the running clock of each state machine that has taken a step since `before`.
    pub(crate) fn tick(&mut self, before: &Self) {
        fn tick<T: Clone>(after: &mut [Arc<T>], before: &[Arc<T>], tick: fn(&mut T)) {
            let pairs = after.iter_mut().zip(before);
            for (after, _) in pairs.filter(|(after, before)| !Arc::ptr_eq(after, before)) {
                tick(Arc::make_mut(after));
            }
        }
        tick(&mut self.brokers, &before.brokers, Broker::tick);
        tick(&mut self.replicas, &before.replicas, Replica::tick);
        tick(
            self.offsets.as_mut_slice(),
            before.offsets.as_slice(),
            Offsets::tick,
        );
    }

    /// The fingerprint of each state machine. `known` has those of `parent`, or is empty; shared ones are not hashed again.
    pub(crate) fn fingerprints(&self, parent: &Self, known: &[u128]) -> Vec<u128> {
        fn add<T: Hash>(all: &mut Vec<u128>, own: &[Arc<T>], parent: &[Arc<T>], known: &[u128]) {
            for (own, parent) in own.iter().zip(parent) {
                let known = known.get(all.len()).filter(|_| Arc::ptr_eq(own, parent));
                all.push(known.map_or_else(|| Fingerprint::of(own).bits(), |known| *known));
            }
        }
        let mut all = Vec::with_capacity(known.len());
        add(&mut all, &self.brokers, &parent.brokers, known);
        add(&mut all, &self.replicas, &parent.replicas, known);
        add(
            &mut all,
            self.offsets.as_slice(),
            parent.offsets.as_slice(),
            known,
        );
        add(&mut all, &self.clients, &parent.clients, known);
        all
    }

    /// The last stable offset of a partition, while it has a leader.
    ///
    /// # Errors
    /// [`Difference`] for an offset that the model cannot represent.
    pub fn last_stable_offset(
        &self,
        partition: PartitionIndex,
    ) -> Result<Option<Offset>, Difference> {
        match (self.replicas.get(usize::from(partition.0)), &self.offsets) {
            (Some(replica), _) => replica.last_stable_offset(),
            (None, Some(offsets)) => offsets.last_stable_offset(),
            (None, None) => Ok(None),
        }
    }

    /// Whether production is a step ahead: it has applied a marker that the model has only appended.
    pub fn is_ahead(&self) -> bool {
        self.offsets
            .as_ref()
            .is_some_and(|offsets| offsets.is_ahead())
    }

    pub(crate) fn broker(&mut self, broker: BrokerId) -> Result<&mut Broker, Difference> {
        let missing = || Difference::Missing(format!("broker {}", broker.0));
        let found = self.brokers.get_mut(usize::from(broker.0));
        found.map(Arc::make_mut).ok_or_else(missing)
    }

    pub(crate) fn replica(
        &mut self,
        partition: PartitionIndex,
    ) -> Result<&mut Replica, Difference> {
        let missing = || Difference::Missing(format!("p{}", partition.0));
        let found = self.replicas.get_mut(usize::from(partition.0));
        found.map(Arc::make_mut).ok_or_else(missing)
    }

    pub(crate) fn offsets_mut(&mut self) -> Result<&mut Offsets, Difference> {
        let missing = || Difference::Missing("offsets partition".to_owned());
        self.offsets.as_mut().map(Arc::make_mut).ok_or_else(missing)
    }
}

/// Whether Fencepost's producers take part. They cannot act as another library, and have no application that polls.
pub(crate) fn has_own_clients(scenario: &Scenario, rules: &ProtocolRules) -> bool {
    !rules.clients.are_named() && scenario.consumers.iter().all(|it| it.member.is_none())
}

/// Whether a request may carry a generation or the membership may change, in which case the group needs members.
fn names_generations(scenario: &Scenario) -> bool {
    let fetches = scenario
        .workloads
        .iter()
        .any(|workload| workload.items.contains(&Item::FetchOffset));
    let faults = [
        Fault::ArbitraryClient,
        Fault::Rebalance,
        Fault::MemberExpiry,
        Fault::StaticReplacement,
    ];
    fetches || faults.iter().any(|fault| scenario.budgets.left(*fault) > 0)
}
