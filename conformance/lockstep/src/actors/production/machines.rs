//! Production as a list of state machines: the brokers, the partitions, then the clients.

use super::Production;
use crate::actors::{Broker, Client, Offsets, Replica};
use std::sync::Arc;

/// One state machine, with its driver's state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Machine {
    Broker(Arc<Broker>),
    Replica(Arc<Replica>),
    Offsets(Arc<Offsets>),
    Client(Arc<Client>),
}

impl Machine {
    /// Whether both are one allocation. A step copies every state machine that gets an input, even one that it ignores.
    pub(crate) fn is_shared_with(&self, other: &Self) -> bool {
        let address = |machine: &Self| match machine {
            Self::Broker(broker) => Arc::as_ptr(broker).addr(),
            Self::Replica(replica) => Arc::as_ptr(replica).addr(),
            Self::Offsets(offsets) => Arc::as_ptr(offsets).addr(),
            Self::Client(client) => Arc::as_ptr(client).addr(),
        };
        address(self) == address(other)
    }
}

impl Production {
    pub(crate) fn into_machines(self) -> impl Iterator<Item = Machine> {
        let brokers = self.brokers.into_iter().map(Machine::Broker);
        brokers
            .chain(self.replicas.into_iter().map(Machine::Replica))
            .chain(self.offsets.map(Machine::Offsets))
            .chain(self.clients.into_iter().map(Machine::Client))
    }

    /// Builds a production side from these state machines, with the protocol fixes of this one.
    pub(crate) fn with_machines(&self, machines: impl Iterator<Item = Machine>) -> Self {
        let mut production = Self {
            brokers: Vec::new(),
            replicas: Vec::new(),
            offsets: None,
            clients: Vec::new(),
            fixes: self.fixes,
        };
        for machine in machines {
            match machine {
                Machine::Broker(broker) => production.brokers.push(broker),
                Machine::Replica(replica) => production.replicas.push(replica),
                Machine::Offsets(offsets) => production.offsets = Some(offsets),
                Machine::Client(client) => production.clients.push(client),
            }
        }
        production
    }
}
