//! The controller, which elects the leader of the transaction log and finalizes `transaction.version`.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::extended::{self, Action::Varied, Variation};
use crate::protocol::fault::Fault;
use crate::protocol::types::{BrokerId, TransactionVersion};
use crate::system::Action;
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct Controller {
    pub version: TransactionVersion,
}

impl Behaviour for Controller {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let scenario = &topology.model.world.scenario;
        if scenario.budgets.left(Fault::Election) > 0 {
            timers.extend((0..scenario.brokers).map(|b| Action::Elect(BrokerId(b))));
        }
        if scenario.budgets.left(Fault::Upgrade) > 0 {
            timers.push(Action::Upgrade);
        }
    }

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        match timer {
            Action::Elect(broker) => outbox.send(Address::Log, Content::Elect(broker)),
            Action::Upgrade => {
                self.version = TransactionVersion::Tv2;
                let has_version = |it: &Address| {
                    matches!(
                        it,
                        Address::Producer(_) | Address::Coordinator(_) | Address::Partition(_)
                    )
                };
                outbox.broadcast(
                    topology,
                    has_version,
                    &Content::FinalizedVersion(self.version),
                )
            }
            _ => Step::NotEnabled,
        }
    }

    fn on_fault(&mut self, _: &Topology, fault: extended::Action, outbox: &mut Outbox) -> Step {
        let election = match fault {
            Varied(Action::Elect(broker), Variation::InPlace) => Content::Elect(broker),
            Varied(Action::Elect(broker), Variation::KeepsTail(records)) => {
                Content::ElectWithTail(broker, records)
            }
            _ => return Step::NotEnabled,
        };
        outbox.send(Address::Log, election)
    }

    fn on_message(&mut self, _: &Topology, _: &Content, _: &mut Outbox) -> Step {
        Step::NotEnabled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.add("cluster", "transaction.version", self.version);
    }
}
