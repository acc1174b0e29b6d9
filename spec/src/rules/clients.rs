//! Which client library each producer uses. The scenario chooses it: no rule set and no `--rule` changes it.

use crate::protocol::types::ProducerIndex;

/// The library behind a producer, and how its application uses it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Client {
    /// Kafka's Java producer, in an application that flushes before it ends a transaction.
    #[default]
    Flushing,
    /// Kafka's Java producer, in an application that may abort without a flush.
    Java,
    /// librdkafka 2.16, in an application that may abort without a flush. It uses TV1 on every broker.
    Librdkafka,
}

impl Client {
    /// The clients that a scenario can name, as in `client java`.
    pub const NAMED: [Self; 2] = [Self::Java, Self::Librdkafka];

    /// Its name in a scenario; `None` for the default.
    pub fn name(self) -> Option<&'static str> {
        match self {
            Self::Flushing => None,
            Self::Java => Some("java"),
            Self::Librdkafka => Some("librdkafka"),
        }
    }
}

/// The client of each of a scenario's producers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Clients([Client; 4]);

impl Clients {
    /// No producer names a client.
    pub const DEFAULT: Self = Self([Client::Flushing; 4]);

    /// These clients, with `client` for one producer.
    pub(crate) const fn with(mut self, producer: ProducerIndex, client: Client) -> Self {
        self.0[producer.0 as usize] = client;
        self
    }

    /// The client of this producer.
    pub fn of(self, producer: ProducerIndex) -> Client {
        let client = self.0.get(usize::from(producer.0));
        client.copied().unwrap_or_default()
    }

    /// Whether some producer uses this client.
    pub fn include(self, client: Client) -> bool {
        self.0.contains(&client)
    }

    /// Whether some producer names its client.
    pub fn are_named(self) -> bool {
        self != Self::DEFAULT
    }
}
