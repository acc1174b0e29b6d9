//! The state of a stateright actor: any [`Actor`] of the protocol, and what has been announced to it.

use crate::actors::consumer::Consumer;
use crate::actors::coordinator::{Coordinator, TransactionLog};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::Partition;
use crate::actors::producer::Producer;
use crate::actors::{Actor, Address, Input, Out, Step};
use crate::protocol::types::{BrokerId, CoordinatorEpoch, TransactionVersion};
use crate::system::{Action, Part, System};
use crate::trace::FactList;
use std::fmt;

/// The state of a [`Node`](super::Node). Its `Debug` output lists the main fields, in the words of a trace.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct NodeState {
    pub(super) actor: Kind,
    /// The finalized version that it knows of. This is the controller's whole state.
    pub(super) version: TransactionVersion,
    /// The external manager's state, which it announces to the producers (KIP-939).
    pub(super) manager: Manager,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    Producer(Part<Producer>),
    Coordinator(Part<Coordinator>),
    Log(Part<TransactionLog>),
    Leader(Box<Leader>),
    Consumer(u8, Part<Consumer>),
    Manager,
    Controller,
    /// It sends any request, and ignores the response.
    ArbitraryClient,
}

/// A partition's leader, with the group coordinator if it hosts that.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Leader {
    pub partition: Part<Partition>,
    pub group: Option<Part<Group>>,
}

impl NodeState {
    pub(super) fn initial(system: &System, address: Address) -> Self {
        let start = system.initial().world;
        let actor = match address {
            Address::Producer(p) => Kind::Producer(start.producers[usize::from(p.0)].clone()),
            Address::Coordinator(b) => {
                Kind::Coordinator(start.coordinators[usize::from(b.0)].clone())
            }
            Address::Log => Kind::Log(start.log),
            Address::Partition(p) => Kind::Leader(Box::new(Leader {
                partition: start.partitions[usize::from(p.0)].clone(),
                group: start.group.filter(|_| system.is_offsets(p)),
            })),
            Address::Consumer(i) => Kind::Consumer(i, start.consumers[usize::from(i)].clone()),
            Address::Manager => Kind::Manager,
            Address::Controller => Kind::Controller,
            Address::ArbitraryClient => Kind::ArbitraryClient,
        };
        let manager = match address {
            Address::Manager => start.manager,
            _ => Manager::default(),
        };
        Self {
            actor,
            version: start.version,
            manager,
        }
    }

    /// The timers that are armed. A fault's timer stays armed when its budget is spent.
    pub(super) fn timers(&self, system: &System) -> Vec<Action> {
        let (scenario, mut timers) = (&system.scenario, Vec::new());
        let (budgets, mut arm) = (&scenario.budgets, |timer| timers.push(timer));
        match &self.actor {
            Kind::Producer(producer) => {
                let ctx = system.producer_context(producer.index, self.version, self.manager);
                producer.timers(&ctx, budgets, arm);
            }
            Kind::Coordinator(coordinator) => {
                coordinator.timers(&system.context(self.version), budgets, arm)
            }
            Kind::Log(log) => {
                log.timers(&system.rules, budgets, &mut arm);
                // The log cannot see the coordinators' roles. One that is up to date rejects these, which disables them.
                if log.epoch > CoordinatorEpoch(0) {
                    arm(Action::LearnElected(log.leader));
                    arm(Action::Load(log.leader));
                    (0..scenario.brokers)
                        .map(BrokerId)
                        .map(Action::Resign)
                        .for_each(arm);
                }
            }
            Kind::Leader(leader) => {
                let ctx = system.leader_context(leader.partition.index, self.version);
                leader.partition.timers(&ctx, budgets, &mut arm);
                if let Some(group) = &leader.group {
                    group.timers(&ctx, budgets, &mut arm);
                }
            }
            Kind::Consumer(index, consumer) => {
                consumer.timers(&system.consumer_context(*index), budgets, arm)
            }
            Kind::Manager => self.manager.timers(&system.rules.assume, budgets, arm),
            Kind::Controller => self.version.timers(&scenario.brokers, budgets, arm),
            // The environment supplies the arbitrary requests, because they use the producer IDs and epochs that other actors hold.
            Kind::ArbitraryClient => {}
        }
        timers
    }

    pub(super) fn step(&mut self, system: &System, input: &Input, out: &mut Out) -> Step {
        match (&mut self.actor, input) {
            (_, &Input::FinalizedVersion(version)) => {
                self.version = version;
                Step::Handled
            }
            (_, Input::Decisions(manager)) => {
                self.manager = **manager;
                Step::Handled
            }
            (Kind::Producer(producer), _) => {
                let ctx = system.producer_context(producer.index, self.version, self.manager);
                producer.step(&ctx, (), input, out)
            }
            (Kind::Coordinator(coordinator), _) => {
                coordinator.step(&system.context(self.version), (), input, out)
            }
            (Kind::Log(log), _) => log.step(&system.rules, (), input, out),
            (Kind::Leader(leader), _) => leader.step(system, self.version, input, out),
            (Kind::Manager, _) => self.manager.step(&system.rules.assume, (), input, out),
            (Kind::Controller, _) => self.version.step(&system.scenario.brokers, (), input, out),
            (Kind::Consumer(index, consumer), _) => {
                consumer.step(&system.consumer_context(*index), (), input, out)
            }
            (Kind::ArbitraryClient, &Input::Action(request @ Action::ArbitraryRequest { .. })) => {
                match system.recipient(&request) {
                    Some(recipient) => out.signal(recipient, Input::ArbitraryRequest(request)),
                    None => Step::NotEnabled,
                }
            }
            (Kind::ArbitraryClient, _) => Step::Handled,
        }
    }

    /// Caches the digests, so that hashing a system state does not rehash the actors that a step left unchanged.
    pub(super) fn seal(&mut self) {
        match &mut self.actor {
            Kind::Producer(producer) => producer.seal(),
            Kind::Coordinator(coordinator) => coordinator.seal(),
            Kind::Log(log) => log.seal(),
            Kind::Leader(leader) => {
                leader.partition.seal();
                leader.group.iter_mut().for_each(Part::seal);
            }
            Kind::Consumer(_, consumer) => consumer.seal(),
            Kind::Manager | Kind::Controller | Kind::ArbitraryClient => {}
        }
    }
}

impl Leader {
    fn step(
        &mut self,
        system: &System,
        version: TransactionVersion,
        input: &Input,
        out: &mut Out,
    ) -> Step {
        let ctx = system.leader_context(self.partition.index, version);
        match &mut self.group {
            Some(group) => group.step(&ctx, &mut self.partition, input, out),
            None => self.partition.step(&ctx, (), input, out),
        }
    }
}

impl fmt::Debug for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut facts = FactList::default();
        match &self.actor {
            Kind::Producer(producer) => facts.producer(producer),
            Kind::Coordinator(coordinator) => {
                facts.coordinator(coordinator);
                for (position, thread) in coordinator.paused.iter().enumerate() {
                    thread.describe(position, coordinator, &mut facts);
                }
            }
            Kind::Log(log) => facts.log(log),
            Kind::Leader(leader) => {
                facts.partition(&leader.partition);
                if let Some(group) = &leader.group {
                    facts.group(group);
                    let stale = group.deposed.as_ref().map(|it| it.group.committed.0);
                    facts.some("group", "deposed coordinator's committed offset", stale);
                }
            }
            Kind::Consumer(index, consumer) => facts.consumer(usize::from(*index), consumer),
            Kind::Manager => facts.manager(&self.manager),
            Kind::Controller => facts.add("cluster", "transaction.version", self.version),
            Kind::ArbitraryClient => {}
        }
        let mut fields = f.debug_set();
        for fact in facts.facts {
            fields.entry(&format_args!("{fact}"));
        }
        fields.finish()
    }
}
