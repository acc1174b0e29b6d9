//! The names of actors, transactions, records and log entries.

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::{Record, RecordKind};
use fencepost_spec::system::System;
use fencepost_spec::types::{BrokerId, Ghost, PartitionIndex, PartitionSet, ProducerIndex};
use itertools::Itertools;
use std::fmt;

/// In the order of a chart's lanes. An actor that is the only one of its kind has no number.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Actor {
    Producer(ProducerIndex),
    Coordinator(Option<BrokerId>),
    Partition(PartitionIndex),
    /// The group coordinator, with its partition of `__consumer_offsets`.
    Group,
    Consumer(Option<u8>),
    Other(String),
}

impl Actor {
    pub(crate) fn named(name: impl Into<String>) -> Self {
        Self::Other(name.into())
    }

    /// The heading of its lane.
    pub fn title(&self) -> String {
        match self {
            Self::Producer(_) => format!("Producer {self}"),
            Self::Partition(_) => format!("Partition {self}"),
            Self::Group => "Group coordinator".to_owned(),
            Self::Coordinator(_) | Self::Consumer(_) | Self::Other(_) => {
                let mut title = self.to_string();
                title[..1].make_ascii_uppercase();
                title
            }
        }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Producer(index) => index.fmt(f),
            Self::Coordinator(None) => f.write_str("coordinator"),
            Self::Coordinator(Some(broker)) => write!(f, "coordinator {}", broker.0),
            Self::Partition(index) => write!(f, "p{}", index.0),
            Self::Group => f.write_str("group"),
            Self::Consumer(None) => f.write_str("consumer"),
            Self::Consumer(Some(number)) => write!(f, "consumer {number}"),
            Self::Other(name) => f.write_str(name),
        }
    }
}

pub(crate) fn nth_transaction(producer: ProducerIndex, number: u8) -> String {
    let ordinal = ["first", "second", "third", "fourth"][usize::from(number)];
    format!("{producer}'s {ordinal} transaction")
}

/// The partitions whose flag is set, as in `[p0, p1]`.
pub(crate) fn partition_list<const N: usize>(flags: [bool; N]) -> String {
    let included = (0..N).filter(|index| flags[*index]);
    format!("[{}]", included.map(|index| format!("p{index}")).join(", "))
}

/// Names that depend on the scenario, such as "P's transaction" if it has only one.
pub(crate) trait Names {
    fn coordinator(&self, broker: BrokerId) -> Actor;
    fn partition(&self, index: PartitionIndex) -> Actor;
    fn partitions(&self, set: PartitionSet) -> String;
    fn consumer(&self, number: u8) -> Actor;
    fn transaction(&self, ghost: Ghost) -> String;
    fn record(&self, partition: PartitionIndex, record: &Record) -> String;
    /// A record with its offset, as in `offset 1: commit marker`.
    fn record_at_offset(&self, partition: PartitionIndex, record: &Record) -> String {
        let description = self.record(partition, record);
        format!("offset {}: {description}", record.offset.0)
    }
    /// An entry of the transaction log, as in `Ongoing 1/0 [p0]`.
    fn entry(&self, entry: Option<&TransactionMetadata>) -> String;
}

impl Names for System {
    fn coordinator(&self, broker: BrokerId) -> Actor {
        Actor::Coordinator((self.scenario.brokers > 1).then_some(broker))
    }

    fn partition(&self, index: PartitionIndex) -> Actor {
        if index.0 == self.scenario.partitions {
            return Actor::Group;
        }
        Actor::Partition(index)
    }

    fn partitions(&self, set: PartitionSet) -> String {
        let mut names = set.iter().map(|index| self.partition(index));
        format!("[{}]", names.join(", "))
    }

    fn consumer(&self, number: u8) -> Actor {
        Actor::Consumer((self.scenario.consumers.len() > 1).then_some(number))
    }

    fn transaction(&self, ghost: Ghost) -> String {
        let Some((producer, number)) = ghost.ghost_reveal(self.scenario.ghost_key) else {
            return "no application's transaction".to_owned();
        };
        let workload = self.scenario.workloads.get(usize::from(producer.0));
        if workload.is_some_and(|workload| workload.transactions > 1) {
            return nth_transaction(producer, number);
        }
        format!("{producer}'s transaction")
    }

    fn record(&self, partition: PartitionIndex, record: &Record) -> String {
        let transaction = self.transaction(record.ghost);
        match record.kind {
            RecordKind::Marker(result) => format!("{result} marker"),
            RecordKind::Emptied => "empty batch".to_owned(),
            RecordKind::Data if self.partition(partition) == Actor::Group => {
                format!("pending offset {} of {transaction}", record.payload.0)
            }
            RecordKind::Data if record.ghost == Ghost::NONE => format!(
                "non-transactional record {} of producer ID {}",
                record.payload.0, record.identity.producer_id.0
            ),
            RecordKind::Data if record.transactional => format!("record of {transaction}"),
            RecordKind::Data => format!("record of {transaction}, without the transactional flag"),
        }
    }

    fn entry(&self, entry: Option<&TransactionMetadata>) -> String {
        let Some(entry) = entry else {
            return "a tombstone".to_owned();
        };
        let mut text = format!("{:?} {}", entry.state, entry.identity());
        if !entry.partitions.is_empty() {
            text += &format!(" {}", self.partitions(entry.partitions));
        }
        if entry.next.is_some() || entry.prev_producer_id != entry.producer_id {
            text += &format!(", PrevProducerId {}", entry.prev_producer_id.0);
        }
        if let Some(next) = entry.next {
            text += &format!(", NextProducerId {next}");
        }
        text
    }
}
