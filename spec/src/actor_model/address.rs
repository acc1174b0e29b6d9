//! The actors of a scenario, and the recipient of each message.

use super::packet::Content;
use crate::extended::{self, ExtendedFault, ExtendedWorld, delivery_variations};
use crate::protocol::fault::Fault;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::system::{Action, is_to_coordinator_role};
use stateright::actor::Id;

/// An actor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Address {
    Producer(ProducerIndex),
    Coordinator(BrokerId),
    /// The `__transaction_state` partition.
    Log,
    /// A partition leader. That of the offsets partition is also the group coordinator.
    Partition(PartitionIndex),
    Consumer(u8),
    /// The external transaction manager of KIP-939.
    Manager,
    /// Elects leaders and finalizes `transaction.version`.
    Controller,
    ArbitraryClient,
}

/// A scenario's actors, in the order of their stateright IDs.
#[derive(Debug)]
pub(super) struct Topology {
    pub(super) model: ExtendedWorld,
    pub(super) addresses: Vec<Address>,
}

impl Topology {
    pub(super) fn new(model: ExtendedWorld) -> Self {
        let world = &model.world;
        let (scenario, start) = (&world.scenario, world.initial());
        let may = |fault| scenario.budgets.left(fault) > 0;
        let two_phase = scenario.workloads.iter().any(|it| it.two_phase);
        let optional = [
            (
                Address::Manager,
                two_phase || start.manager.prepared.is_some(),
            ),
            (
                Address::Controller,
                may(Fault::Election) || may(Fault::Upgrade),
            ),
            (Address::ArbitraryClient, may(Fault::Stranger)),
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
        addresses.extend((0..start.readers.len() as u8).map(Address::Consumer));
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
            Address::Partition(p) if self.model.world.is_offsets(p) => format!("group (p{})", p.0),
            Address::Partition(p) => format!("p{}", p.0),
            Address::Consumer(i) => format!("reader/{i}"),
            Address::Manager => "manager".to_owned(),
            Address::Controller => "cluster".to_owned(),
            Address::ArbitraryClient => "stranger".to_owned(),
        }
    }

    /// The alternative deliveries of `message`: to each broker that could receive it, and under each fault of the scenario
    /// that could affect it.
    pub(super) fn deliveries(&self, message: Message) -> Vec<(Address, Content)> {
        let scenario = &self.model.world.scenario;
        let deliver = |broker| Action::Deliver { message, broker };
        let mut deliveries: Vec<_> = if is_to_coordinator_role(&message) {
            (0..scenario.brokers)
                .map(|b| deliver(Some(BrokerId(b))))
                .collect()
        } else {
            vec![deliver(None)]
        };
        let (faults, mut varied) = (self.model.faults(), Vec::new());
        for base in &deliveries {
            delivery_variations(
                &message,
                faults.has(ExtendedFault::OffsetsFailOver),
                |variation| {
                    let fault = extended::Action::Varied(*base, variation).fault();
                    if fault.is_none_or(|fault| faults.has(fault)) {
                        varied.push((
                            self.recipient(base),
                            Content::VariedDelivery(*base, variation),
                        ));
                    }
                },
            );
        }
        self.model
            .world
            .message_faults(&scenario.budgets, &message, &mut deliveries);
        let addressed = deliveries
            .into_iter()
            .map(|delivery| (self.recipient(&delivery), Content::Delivery(delivery)));
        addressed.chain(varied).collect()
    }

    /// The actor that handles a delivery.
    pub(super) fn recipient(&self, delivery: &Action) -> Address {
        match *delivery {
            Action::Deliver {
                broker: Some(b), ..
            }
            | Action::Stranger {
                broker: Some(b), ..
            } => Address::Coordinator(b),
            // The marker never arrives, and its sender sees the failure.
            Action::LoseMarker(m) | Action::FindNoLeader(m) => Address::Coordinator(m.broker),
            Action::Stranger { message, .. } => self.addressee(&message),
            _ => self.addressee(&carried(delivery).expect("a delivery carries a message")),
        }
    }

    fn addressee(&self, message: &Message) -> Address {
        let scenario = &self.model.world.scenario;
        let client = |producer: ProducerIndex| {
            if usize::from(producer.0) < scenario.workloads.len() {
                Address::Producer(producer)
            } else {
                Address::ArbitraryClient
            }
        };
        match *message {
            Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::VerifyPartition(_) => unreachable!("its delivery names the broker"),
            Message::WriteTxnMarkersAnswer(m) => Address::Coordinator(m.broker),
            Message::AppendTxnRecordAnswer(m) => Address::Coordinator(m.broker),
            Message::AppendTxnRecord(_) => Address::Log,
            Message::Produce(m) => Address::Partition(m.partition),
            Message::WriteTxnMarkers(m) => Address::Partition(m.partition),
            Message::VerifyAnswer { partition, .. } => Address::Partition(partition),
            Message::TxnOffsetCommit(_) | Message::OffsetFetch(_) => {
                Address::Partition(PartitionIndex(scenario.partitions))
            }
            Message::CoordinatorAnswer(m) => client(m.correlation.producer),
            Message::ProduceAnswer { correlation, .. }
            | Message::TxnOffsetCommitAnswer { correlation, .. }
            | Message::OffsetFetchAnswer { correlation, .. } => client(correlation.producer),
        }
    }
}

/// The message that `action` takes out of the network, if any.
pub(super) fn carried(action: &Action) -> Option<Message> {
    match *action {
        Action::Deliver { message, .. } | Action::FailVerification(message) => Some(message),
        Action::FailAppend(m) => Some(Message::AppendTxnRecord(m)),
        Action::LoseMarker(m) | Action::LoseMarkerAnswer(m) | Action::FindNoLeader(m) => {
            Some(Message::WriteTxnMarkers(m))
        }
        Action::SkipTest(m) => Some(Message::WriteTxnMarkersAnswer(m)),
        _ => None,
    }
}

/// The actor that takes a step which it cannot arm as a timer, because the step depends on the state of others: an arbitrary
/// request, or a timer that a fault varies.
pub(super) fn injected_into(action: &extended::Action) -> Option<Address> {
    use extended::Action::{Step, Varied};
    match *action {
        Step(Action::Stranger { .. }) => Some(Address::ArbitraryClient),
        Varied(Action::Elect(_), _) => Some(Address::Controller),
        Varied(Action::CrashCoordinator(broker) | Action::Timeout(broker, _), _) => {
            Some(Address::Coordinator(broker))
        }
        Varied(Action::Load(_), _) => Some(Address::Log),
        Varied(Action::FailOver(partition), _) => Some(Address::Partition(partition)),
        _ => None,
    }
}
