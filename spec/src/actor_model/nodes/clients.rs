//! The nodes of producers, consumers, the external manager and the arbitrary client.

use super::Behaviour;
use crate::actors::consumer::Consumer;
use crate::actors::manager::{self, Manager};
use crate::actors::producer::{self, Producer};
use crate::actors::{Address, Input, Outbox, Step};
use crate::protocol::types::TransactionVersion;
use crate::system::{Action, Part, System};
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ProducerNode {
    pub producer: Part<Producer>,
    pub version: TransactionVersion,
    /// The external manager's state when it decided (KIP-939).
    pub manager: Manager,
}

impl Behaviour for ProducerNode {
    fn timers(&self, system: &System, timers: &mut Vec<Action>) {
        let ctx = system.producer_context(self.producer.index, self.version, self.manager);
        producer::actor::timers(&self.producer, &ctx, &system.scenario.budgets, |timer| {
            timers.push(timer)
        });
    }

    fn step(&mut self, system: &System, input: &Input, outbox: &mut Outbox) -> Step {
        match *input {
            Input::Decision { prepared, result } => {
                self.manager = Manager {
                    prepared,
                    decision: result,
                }
            }
            Input::FinalizedVersion(version) => self.version = version,
            _ => {
                let ctx = system.producer_context(self.producer.index, self.version, self.manager);
                return producer::actor::step(&mut self.producer, &ctx, input, outbox);
            }
        }
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.producer(&self.producer);
    }
}

/// A consumer, which always has one Fetch outstanding.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ConsumerNode {
    pub index: u8,
    /// Its position. The partition leader holds the progress of the outstanding fetch, and takes its steps.
    pub consumer: Consumer,
}

impl ConsumerNode {
    pub(in crate::actor_model) fn fetch(&self, outbox: &mut Outbox) -> Step {
        let request = Input::Fetch {
            consumer: self.index,
            offset: self.consumer.position,
            isolation: self.consumer.isolation,
        };
        outbox.signal(Address::Partition(self.consumer.partition), request)
    }
}

impl Behaviour for ConsumerNode {
    fn timers(&self, _: &System, _: &mut Vec<Action>) {}

    fn step(&mut self, _: &System, input: &Input, outbox: &mut Outbox) -> Step {
        let Input::FetchResponse { to, .. } = *input else {
            return Step::NotEnabled;
        };
        self.consumer.position = to;
        self.fetch(outbox)
    }

    fn describe(&self, facts: &mut FactList) {
        facts.add(
            format!("reader/{}", self.index),
            "position",
            self.consumer.position.0,
        );
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ManagerNode(pub Manager);

impl Behaviour for ManagerNode {
    fn timers(&self, _: &System, timers: &mut Vec<Action>) {
        manager::actor::timers(&self.0, |timer| timers.push(timer));
    }

    fn step(&mut self, _: &System, input: &Input, _: &mut Outbox) -> Step {
        manager::actor::step(&mut self.0, input)
    }

    fn describe(&self, facts: &mut FactList) {
        facts.some("manager", "prepared", self.0.prepared);
        facts.some("manager", "decision", self.0.decision);
    }
}

/// A client outside the scenario, which sends any request and ignores the response.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ArbitraryClientNode;

impl Behaviour for ArbitraryClientNode {
    /// The system supplies its timers, because its requests use the producer IDs and epochs that other actors hold.
    fn timers(&self, _: &System, _: &mut Vec<Action>) {}

    fn step(&mut self, system: &System, input: &Input, outbox: &mut Outbox) -> Step {
        let Input::Action(request @ Action::ArbitraryRequest { .. }) = *input else {
            return Step::Handled;
        };
        match system.recipient(&request) {
            Some(recipient) => outbox.signal(recipient, Input::ArbitraryRequest(request)),
            None => Step::NotEnabled,
        }
    }

    fn describe(&self, _: &mut FactList) {}
}
