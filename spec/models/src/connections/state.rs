//! The state of the connections model, and its properties.

use super::catalogue::{Faults, Scenario};
use super::log::Log;
use super::request::{Api, Class, Fingerprint, MAX_BATCHES, PARTITIONS, Records, Request, record};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::Id;
use fencepost_spec::trace::Fact;
use itertools::iproduct;
use std::collections::BTreeMap;
use std::fmt;

/// One of the two brokers of a shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Node {
    /// Shard 0 has the transaction coordinator, and the last shard has the partitions and the group.
    pub shard: usize,
    pub(super) replica: usize,
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node{}", 2 * self.shard + self.replica)
    }
}

/// Whether a connection is retired, by [`Class`].
pub(super) type Retired = [bool; Class::ALL.len()];

/// A connection that its broker has accepted and not closed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Connection {
    /// Its name in a trace: the lowest number that was free.
    pub id: u8,
    /// Its broker.
    pub node: Node,
    /// The requests on their way to the broker, oldest first.
    pub in_flight: Vec<Request>,
    /// The client's pool that has it, or `None` once the client has left it.
    pub(super) pool: Option<u8>,
    pub(super) retired: Retired,
    pub(super) predates_term: bool,
    /// For each rejected request, what has been retired since its rejection.
    pub(super) rejected: BTreeMap<Fingerprint, Retired>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Shard {
    pub leader: usize,
    pub has_led: [bool; 2],
    /// The newest epoch that the leader's fence has recorded.
    pub fence_epoch: u8,
}

/// What the producer knows of one batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Delivery {
    #[default]
    Unsent,
    InFlight,
    /// It awaits its retry.
    Failed,
    Acknowledged,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Producer {
    pub epoch: u8,
    pub transaction: u8,
    /// Of each batch of the transaction.
    pub deliveries: [Delivery; MAX_BATCHES as usize],
    /// The sequence number of the transaction's first batch in each partition.
    pub first_sequences: [u8; PARTITIONS],
    /// The request to send or in flight; `None` until the application chooses between commit and abort.
    pub next: Option<Api>,
    /// The replica that it takes for each shard's leader.
    pub leaders: [usize; 2],
    pub needs_bump: bool,
    /// The transactions whose commit it has requested, as a bit mask.
    pub requested: u8,
    /// Those whose commit was acknowledged.
    pub acknowledged: u8,
    /// The records of those.
    pub acknowledged_records: Records,
    pub is_rejected: bool,
    /// How often the broker's own rules have rejected each current request, while no earlier batch was outstanding.
    pub retries: [u8; MAX_BATCHES as usize],
    /// How often it may: once for each spare connection of a pool, and once more for each connection after a timeout
    /// or, if the client retries, an election. An expiry adds one.
    pub ghost_allowed_retries: u8,
    /// The last transaction was aborted on a connection that carries no writes, so a write may be rejected once more.
    pub ghost_write_may_be_retired: bool,
}

/// A state of the connections model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// In the order in which they were accepted.
    pub connections: Vec<Connection>,
    pub(super) shards: [Shard; 2],
    pub(super) producer: Producer,
    /// What the brokers have stored.
    pub log: Log,
    /// For each node, epoch and partition without producer state, the lowest sequence number that has arrived.
    pub(super) lowest_sequences: BTreeMap<(Node, u8, u8), u8>,
    pub(super) faults: Faults,
    pub(super) is_finished: bool,
}

impl State {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let shard = Shard {
            has_led: [true, false],
            ..Shard::default()
        };
        // The client has fetched its metadata from a follower.
        let bootstrap = Connection {
            node: Node {
                shard: 0,
                replica: 1,
            },
            pool: Some(0),
            ..Connection::default()
        };
        Self {
            connections: Vec::from_iter((scenario.faults.elections > 0).then_some(bootstrap)),
            shards: [shard; 2],
            producer: Producer {
                next: Some(match scenario.initializes {
                    true => Api::InitProducerId,
                    false => Api::AddPartitionsToTxn,
                }),
                ghost_allowed_retries: scenario.pool_size - 1,
                ..Producer::default()
            },
            log: Log::default(),
            lowest_sequences: BTreeMap::new(),
            faults: scenario.faults,
            is_finished: false,
        }
    }

    /// The leader of a shard.
    pub fn leader(&self, shard: usize) -> Node {
        let replica = self.shards[shard].leader;
        Node { shard, replica }
    }

    /// Whether a node has been its shard's leader.
    pub fn has_led(&self, node: Node) -> bool {
        self.shards[node.shard].has_led[node.replica]
    }

    /// The producer's current epoch.
    pub fn epoch(&self) -> u8 {
        self.producer.epoch
    }

    /// The number of the producer's current transaction; one past the last once it has finished.
    pub fn transaction(&self) -> u8 {
        self.producer.transaction
    }

    /// Whether the producer has received a fatal error.
    pub fn is_rejected(&self) -> bool {
        self.producer.is_rejected
    }

    /// What the application knows of a transaction.
    pub fn outcome(&self, transaction: u8) -> Outcome {
        let has = |mask: u8| mask & 1 << transaction != 0;
        if has(self.producer.acknowledged) {
            Outcome::CommitAcknowledged
        } else if has(self.producer.requested) {
            Outcome::CommitRequested
        } else if transaction < self.producer.transaction {
            Outcome::AbortAcknowledged
        } else {
            Outcome::Open
        }
    }

    /// The records of acknowledged commits that are not committed.
    pub fn lost_records(&self) -> Records {
        self.producer.acknowledged_records & !self.log.committed_records
    }

    /// The lowest sequence number that a node has noted for this batch's epoch and partition.
    pub fn lowest_sequence(&self, node: Node, request: Request) -> Option<u8> {
        let key = (node, request.epoch, request.batch.partition);
        self.lowest_sequences.get(&key).copied()
    }

    /// Whether a node has noted a batch for any partition.
    pub fn has_noted_batches(&self, node: Node) -> bool {
        self.lowest_sequences.keys().any(|key| key.0 == node)
    }

    /// The index of the connection with this ID.
    pub fn index_of(&self, id: u8) -> Option<usize> {
        self.connections.iter().position(|it| it.id == id)
    }

    pub(super) fn connections_to(&mut self, node: Node) -> impl Iterator<Item = &mut Connection> {
        let all = self.connections.iter_mut();
        all.filter(move |connection| connection.node == node)
    }

    /// The remaining budget of each fault that has one.
    pub fn faults(&self) -> impl Iterator<Item = (&'static str, u8)> + use<> {
        self.faults.named()
    }

    /// The violated properties, as a mask of [`Id::bit`]s.
    pub fn violated(&self) -> u32 {
        self.anomalies().fold(0, |mask, (id, _)| mask | id.bit())
    }

    /// What an application would observe in a state that violates a property, in one sentence.
    pub fn symptom(&self, property: Id) -> Option<&'static str> {
        self.anomalies()
            .find(|(id, _)| *id == property)
            .map(|(_, symptom)| symptom)
    }

    fn anomalies(&self) -> impl Iterator<Item = (Id, &'static str)> + use<> {
        let (producer, log) = (&self.producer, &self.log);
        // Transaction N commits offset N + 1.
        let offset_writer = (1 << log.committed_offset) >> 1;
        let is_requested = |(transaction, _): &(u8, u8)| producer.requested & 1 << transaction != 0;
        let may_be_retired =
            producer.ghost_write_may_be_retired && producer.next.is_some_and(Api::is_write);
        let allowed_retries = producer.ghost_allowed_retries + u8::from(may_be_retired);
        let all = [
            (
                self.lost_records() != 0,
                Id::S1,
                "A commit succeeds, but consumers never receive one of its records.",
            ),
            (
                !batches(log.committed_records).all(|it| is_requested(&it)),
                Id::S2,
                "A read_committed consumer receives a record that the application did not commit.",
            ),
            (
                producer.acknowledged >> log.committed_offset != 0,
                Id::S6,
                "A commit succeeds, but the group has an earlier offset, so its input is processed again.",
            ),
            (
                offset_writer & !producer.requested != 0,
                Id::S6,
                "The group has an offset that the application did not commit, so its input is skipped.",
            ),
            (
                producer.is_rejected,
                Id::S7,
                "A producer that no other instance has replaced gets INVALID_TXN_STATE or PRODUCER_FENCED.",
            ),
            (
                producer.retries.iter().any(|it| *it > allowed_retries),
                Id::S7,
                "The broker rejects a request without a cause, which fails a client that does not retry.",
            ),
            (
                self.is_finished && log.is_ongoing(),
                Id::S7,
                "An idle producer has a transaction that it did not begin, whose timeout will fence it.",
            ),
        ];
        all.into_iter()
            .filter_map(|(occurs, id, symptom)| occurs.then_some((id, symptom)))
    }

    /// The fields of the producer, then those of the cluster.
    pub fn facts(&self) -> Vec<Fact> {
        let mut facts = Vec::new();
        let mut add = |actor: &str, field: &str, value: String| {
            facts.push(Fact {
                actor: actor.to_owned(),
                field: field.to_owned(),
                value,
            });
        };
        let (producer, log) = (&self.producer, &self.log);
        add("P", "epoch", producer.epoch.to_string());
        add(
            "P",
            "acknowledged commits",
            list(
                (0..8)
                    .filter(|it| producer.acknowledged & 1 << it != 0)
                    .map(|it| format!("P{it}")),
            ),
        );
        add(
            "P",
            "retries",
            producer.retries.iter().sum::<u8>().to_string(),
        );
        if producer.is_rejected {
            add("P", "error", "fatal".to_owned());
        }
        let state = if log.is_ongoing() { "Ongoing" } else { "idle" };
        add("broker", "transaction state", state.to_owned());
        add(
            "broker",
            "pending records",
            list_records(log.pending_records),
        );
        add(
            "broker",
            "committed records",
            list_records(log.committed_records),
        );
        if let Some(offset) = log.pending_offset {
            add("broker", "pending offset", offset.to_string());
        }
        add(
            "broker",
            "committed offset",
            log.committed_offset.to_string(),
        );
        for connection in &self.connections {
            let field = format!("connection {}", connection.id);
            add("broker", &field, connection.describe());
        }
        facts
    }
}

impl Connection {
    /// Whether the client has left it.
    pub fn is_abandoned(&self) -> bool {
        self.pool.is_none()
    }

    /// Whether it is retired because its node has been elected again since.
    pub fn predates_term(&self) -> bool {
        self.predates_term
    }

    /// The requests that the fence has rejected on it, and whose retry would renew it.
    pub fn rejected(&self) -> impl Iterator<Item = Fingerprint> {
        self.rejected.keys().copied()
    }

    /// Whether the client waits for a response on it.
    pub(super) fn is_awaited(&self) -> bool {
        !self.is_abandoned() && !self.in_flight.is_empty()
    }

    /// Its broker, and the requests for which it is retired.
    pub fn describe(&self) -> String {
        let mut text = format!("to {}", self.node);
        for class in Class::ALL {
            if self.predates_term || self.retired[class as usize] {
                text += &format!(", retired for {}", class.name());
            }
        }
        text
    }
}

/// The transaction and the batch of each record.
fn batches(records: Records) -> impl Iterator<Item = (u8, u8)> {
    iproduct!(0..4, 0..MAX_BATCHES)
        .filter(move |(transaction, batch)| records & record(*transaction, *batch) != 0)
}

fn list_records(records: Records) -> String {
    list(batches(records).map(|(transaction, batch)| format!("P{transaction}.{batch}")))
}

fn list(names: impl Iterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(names).join(", "))
}
