//! What [conditions](crate::condition) observe of the [`System`]: its [view](crate::view), the meaning of each fact, and the
//! verdict of a scenario's invariants.

pub mod actors;
pub mod consumers;
mod invariants;
pub mod responses;

use crate::actors::consumer::{Consumer, Subscription};
use crate::actors::coordinator::{Coordinator, TransactionLog};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::Partition;
use crate::actors::producer::{Outcome, Producer, Workload};
use crate::properties::known_outcome;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;
use crate::system::{Actors, System, World};
use crate::view::{Field, Kind, Object, Value, View};

impl System {
    /// A variable of a state's view.
    pub fn read(&self, state: &Actors, object: Object, field: &Field) -> Value {
        field.read(
            &Observed {
                system: self,
                state,
            },
            object,
        )
    }
}

struct Observed<'a> {
    system: &'a System,
    state: &'a Actors,
}

impl View for Observed<'_> {
    fn rules(&self) -> &ProtocolRules {
        &self.system.rules
    }

    fn named(&self, kind: Kind) -> Vec<Object> {
        self.system.scenario.named(kind).unwrap_or_default()
    }

    fn producer(&self, index: ProducerIndex) -> Option<(&Producer, &Workload)> {
        Some((
            self.state.find_producer(index)?,
            self.system.workload(index),
        ))
    }

    fn coordinator(&self, broker: BrokerId) -> Option<&Coordinator> {
        Some(self.state.find_coordinator(broker)?)
    }

    fn leader(&self) -> Option<&Coordinator> {
        self.state.leader()
    }

    fn log(&self) -> &TransactionLog {
        &self.state.log
    }

    fn partition(&self, index: PartitionIndex) -> Option<&Partition> {
        Some(self.state.partitions.get(usize::from(index.0))?)
    }

    fn group(&self) -> Option<(&Group, &Partition)> {
        Some((self.state.group.as_ref()?, self.state.offsets_partition()?))
    }

    fn consumer(&self, index: u8) -> Option<(&Consumer, &Subscription)> {
        let at = usize::from(index);
        Some((
            self.state.consumers.get(at)?,
            &self.system.scenario.consumers[at],
        ))
    }

    fn manager(&self) -> Manager {
        self.state.manager
    }

    fn version(&self) -> TransactionVersion {
        self.state.version
    }

    fn network(&self) -> &[Message] {
        &self.state.network
    }

    fn outcome(&self, producer: ProducerIndex, number: u8) -> Outcome {
        known_outcome(self.system, self.state, producer, number)
    }

    fn transaction(&self, ghost: Ghost) -> Option<Object> {
        let scenario = &self.system.scenario;
        let (producer, number) = ghost.ghost_reveal(scenario.ghost_key)?;
        Some(Object::Transaction(producer, number)).filter(|it| scenario.has(*it))
    }
}
