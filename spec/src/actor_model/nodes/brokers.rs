//! The nodes of coordinators, the transaction log, partition leaders and the controller.

use super::Behaviour;
use crate::actors::consumer::{self, Consumer};
use crate::actors::coordinator::broker::{Broker, Thread};
use crate::actors::coordinator::{self, Coordinator};
use crate::actors::group::actor::GroupActor;
use crate::actors::group::fail_over::DeposedGroup;
use crate::actors::group::{self, Group};
use crate::actors::partition::actor::PartitionActor;
use crate::actors::partition::{self, Partition};
use crate::actors::transaction_log::actor::LogActor;
use crate::actors::transaction_log::tail::TimedOut;
use crate::actors::transaction_log::{self, TransactionLog};
use crate::actors::{Input, Outbox, Step, controller};
use crate::protocol::types::{BrokerId, CoordinatorEpoch, TransactionVersion};
use crate::system::Action::{self, TakeAborted, TakeBound, TakeData};
use crate::system::{Fault, Part, System};
use crate::trace::FactList;
use std::collections::BTreeMap;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct CoordinatorNode {
    pub coordinator: Part<Coordinator>,
    pub version: TransactionVersion,
    pub paused: Vec<Thread>,
    pub stale_at: Option<CoordinatorEpoch>,
    pub ghost_has_thrown: bool,
}

impl Behaviour for CoordinatorNode {
    fn timers(&self, system: &System, timers: &mut Vec<Action>) {
        coordinator::actor::timers(
            &self.coordinator,
            &system.rules,
            &system.scenario.budgets,
            |timer| timers.push(timer),
        );
        for (position, thread) in (0..).zip(&self.paused) {
            timers.push(Action::Resume(thread.broker, position));
        }
    }

    fn step(&mut self, system: &System, input: &Input, outbox: &mut Outbox) -> Step {
        if let Input::FinalizedVersion(version) = *input {
            self.version = version;
            return Step::Handled;
        }
        let mut broker = Broker {
            ctx: system.context(self.version),
            coordinator: &mut self.coordinator,
            paused: &mut self.paused,
            stale_at: &mut self.stale_at,
            ghost_has_thrown: &mut self.ghost_has_thrown,
        };
        coordinator::actor::step(&mut broker, input, outbox)
    }

    fn describe(&self, facts: &mut FactList) {
        facts.coordinator(&self.coordinator);
        for (position, thread) in self.paused.iter().enumerate() {
            thread.describe(position, &self.coordinator, facts);
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct LogNode {
    pub log: Part<TransactionLog>,
    pub timed_out: TimedOut,
}

impl Behaviour for LogNode {
    fn timers(&self, system: &System, timers: &mut Vec<Action>) {
        let log = &self.log;
        transaction_log::actor::timers(log, |timer| timers.push(timer));
        // The log cannot see the coordinators' roles. One that is up to date rejects these, which disables them.
        if log.epoch > CoordinatorEpoch(0) {
            timers.extend([Action::LearnElected(log.leader), Action::Load(log.leader)]);
            timers.extend(brokers(system).map(Action::Resign));
        }
    }

    fn step(&mut self, system: &System, input: &Input, outbox: &mut Outbox) -> Step {
        let mut log = LogActor {
            rules: &system.rules,
            log: &mut self.log,
            timed_out: &mut self.timed_out,
        };
        log.step(input, outbox)
    }

    fn describe(&self, facts: &mut FactList) {
        facts.log(&self.log);
    }
}

/// A partition leader. On the offsets partition it is also the group coordinator.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct PartitionNode {
    pub partition: Part<Partition>,
    pub group: Option<Part<Group>>,
    pub deposed_group: Option<Box<DeposedGroup>>,
    /// The fetches in progress, by consumer.
    pub fetches: BTreeMap<u8, Consumer>,
    pub version: TransactionVersion,
}

impl PartitionNode {
    fn advance_fetch(&mut self, system: &System, consumer: u8, outbox: &mut Outbox) -> Step {
        let Some(fetch) = self.fetches.get_mut(&consumer) else {
            return Step::NotEnabled;
        };
        let timer = Input::Action(consumer::actor::timer(consumer, fetch));
        let step =
            consumer::actor::step(fetch, &self.partition, &system.rules.fetch, &timer, outbox);
        // The response ends the fetch.
        if outbox.signal.is_some() {
            self.fetches.remove(&consumer);
        }
        step
    }
}

impl Behaviour for PartitionNode {
    fn timers(&self, system: &System, timers: &mut Vec<Action>) {
        let budgets = &system.scenario.budgets;
        partition::actor::timers(&self.partition, self.group.is_some(), budgets, |timer| {
            timers.push(timer)
        });
        if let Some(group) = &self.group {
            let members = system.scenario.workloads.len() as u8;
            group::actor::timers(group, members, &system.rules.group, budgets, |timer| {
                timers.push(timer)
            });
        }
        for (consumer, fetch) in &self.fetches {
            timers.push(consumer::actor::timer(*consumer, fetch));
        }
    }

    fn step(&mut self, system: &System, input: &Input, outbox: &mut Outbox) -> Step {
        match *input {
            Input::FinalizedVersion(version) => {
                self.version = version;
                return Step::Handled;
            }
            Input::Fetch {
                consumer,
                offset,
                isolation,
            } => {
                let mut fetch = Consumer::new(self.partition.index, isolation);
                fetch.position = offset;
                self.fetches.insert(consumer, fetch);
                return self.advance_fetch(system, consumer, outbox);
            }
            Input::Action(TakeBound(consumer) | TakeData(consumer) | TakeAborted(consumer)) => {
                return self.advance_fetch(system, consumer, outbox);
            }
            _ => {}
        }
        let mut leader = PartitionActor {
            ctx: system.context(self.version),
            has_stale_routing: system.scenario.stale_routing,
            partition: &mut self.partition,
        };
        let deposed = &mut self.deposed_group;
        match &mut self.group {
            Some(group) => GroupActor {
                leader,
                group,
                deposed,
            }
            .step(input, outbox),
            None => leader.step(input, outbox),
        }
    }

    fn describe(&self, facts: &mut FactList) {
        facts.partition(&self.partition);
        if let Some(group) = &self.group {
            facts.group(group);
        }
        let stale = self
            .deposed_group
            .as_ref()
            .map(|deposed| deposed.group.committed.0);
        facts.some("group", "deposed coordinator's committed offset", stale);
        for (consumer, fetch) in &self.fetches {
            facts.consumer(usize::from(*consumer), fetch);
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ControllerNode {
    pub version: TransactionVersion,
}

impl Behaviour for ControllerNode {
    fn timers(&self, system: &System, timers: &mut Vec<Action>) {
        if system.scenario.budgets.has(Fault::Election) {
            timers.extend(brokers(system).map(Action::Elect));
        }
        if system.scenario.budgets.has(Fault::Upgrade) {
            timers.push(Action::Upgrade);
        }
    }

    fn step(&mut self, _: &System, input: &Input, outbox: &mut Outbox) -> Step {
        controller::step(&mut self.version, input, outbox)
    }

    fn describe(&self, facts: &mut FactList) {
        facts.add("cluster", "transaction.version", self.version);
    }
}

fn brokers(system: &System) -> impl Iterator<Item = BrokerId> {
    (0..system.scenario.brokers).map(BrokerId)
}
