//! The actors of a scenario, and the recipient of each message.

use crate::actors::{Address, Input};
use crate::protocol::fetch::ConsumerStep;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::system::{Action, Fault, System, delivery_variations, is_to_coordinator_role};
use stateright::actor::Id;

/// A scenario's actors, in the order of their stateright IDs.
#[derive(Debug)]
pub(super) struct Topology {
    pub(super) model: System,
    pub(super) addresses: Vec<Address>,
}

impl Topology {
    pub(super) fn new(model: System) -> Self {
        let scenario = &model.scenario;
        let start = model.initial();
        let may = |fault| scenario.budgets.left(fault) > 0;
        let two_phase = scenario.workloads.iter().any(|it| it.two_phase);
        let optional = [
            (
                Address::Manager,
                two_phase || start.manager.prepared().next().is_some(),
            ),
            (
                Address::Controller,
                may(Fault::Election) || may(Fault::Upgrade),
            ),
            (Address::ArbitraryClient, may(Fault::ArbitraryClient)),
        ];
        let mut addresses = Vec::new();
        addresses.extend(start.producers.iter().map(|it| Address::Producer(it.index)));
        addresses.extend(
            start
                .coordinators
                .iter()
                .map(|it| Address::Coordinator(it.broker)),
        );
        addresses.push(Address::Log);
        addresses.extend(
            start
                .partitions
                .iter()
                .map(|it| Address::Partition(it.index)),
        );
        addresses.extend((0..start.consumers.len() as u8).map(Address::Consumer));
        addresses.extend(optional.into_iter().filter(|it| it.1).map(|it| it.0));
        Self { model, addresses }
    }

    pub(super) fn id(&self, address: Address) -> Id {
        let position = self.addresses.iter().position(|it| *it == address);
        Id::from(position.expect("messages go only to actors of the scenario"))
    }

    pub(super) fn address(&self, id: Id) -> Address {
        self.addresses[usize::from(id)]
    }

    /// The actor's name, as in traces where it occurs in them.
    pub(super) fn name(&self, address: Address) -> String {
        match address {
            Address::Producer(p) => p.to_string(),
            Address::Coordinator(b) => format!("coordinator/{}", b.0),
            Address::Log => "log".to_owned(),
            Address::Partition(p) if self.model.is_offsets(p) => format!("group (p{})", p.0),
            Address::Partition(p) => format!("p{}", p.0),
            Address::Consumer(i) => format!("reader/{i}"),
            Address::Manager => "manager".to_owned(),
            Address::Controller => "cluster".to_owned(),
            Address::ArbitraryClient => "stranger".to_owned(),
        }
    }

    /// The alternative deliveries of `message`: to each broker that could receive it, and under each fault of the scenario
    /// that could affect it.
    pub(super) fn deliveries(&self, message: Message) -> Vec<(Address, Input)> {
        let scenario = &self.model.scenario;
        let deliver = |broker| Action::Deliver { message, broker };
        let mut deliveries: Vec<_> = if is_to_coordinator_role(&message) {
            (0..scenario.brokers)
                .map(|b| deliver(Some(BrokerId(b))))
                .collect()
        } else {
            vec![deliver(None)]
        };
        let budgets = &scenario.budgets;
        let mut varied = Vec::new();
        for delivery in &deliveries {
            let has_deposed_group = budgets.has(Fault::OffsetsFailOver);
            let broker = delivery
                .broker()
                .filter(|_| is_to_coordinator_role(&message));
            delivery_variations(message, broker, has_deposed_group, |variation| {
                if variation.fault().is_none_or(|fault| budgets.has(fault)) {
                    varied.push(Action::Varied(variation));
                }
            });
        }
        self.model
            .message_faults(budgets, &message, |fault| deliveries.push(fault));
        let all = deliveries.into_iter().chain(varied);
        all.map(|delivery| (self.recipient(&delivery), Input::Action(delivery)))
            .collect()
    }

    fn recipient(&self, delivery: &Action) -> Address {
        self.model
            .recipient(delivery)
            .expect("a delivery to the coordinator names its broker")
    }

    /// The actor that takes a step which it cannot arm as a timer, because the step depends on the state of others: an arbitrary
    /// request, a seek, or a timer that a fault varies.
    pub(super) fn injected_into(&self, action: &Action) -> Option<Address> {
        match action {
            Action::ArbitraryRequest { .. } => Some(Address::ArbitraryClient),
            Action::Consume(consumer, ConsumerStep::Seek(_)) => Some(Address::Consumer(*consumer)),
            Action::Varied(_) if action.carried().is_none() => self.model.recipient(action),
            _ => None,
        }
    }
}
