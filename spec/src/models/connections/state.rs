//! The state of the connections model, and its properties.

use super::catalogue::{Faults, Scenario};
use super::log::Log;
use super::request::{Api, Class, Request};
use crate::protocol::property_id::Id;
use crate::trace::Fact;
use std::fmt;

/// One of the two brokers of a shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Node {
    /// Shard 0 has the transaction coordinator, and the last shard has the partition and the group.
    pub shard: usize,
    pub(super) replica: usize,
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node{}", 2 * self.shard + self.replica)
    }
}

/// Whether a connection is retired, by [`Class`].
pub(super) type Retired = [bool; 3];

/// A connection that its broker has accepted and not closed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Connection {
    /// Its name in a trace: the lowest number that was free.
    pub id: u8,
    /// Its broker.
    pub node: Node,
    pub(super) in_flight: Option<Request>,
    /// A request that was sent behind that one.
    pub(super) queued: Option<Request>,
    /// The client's pool that has it, or `None` once the client has left it.
    pub(super) pool: Option<u8>,
    pub(super) retired: Retired,
    pub(super) predates_term: bool,
    /// By [`Api::fingerprint`]: for a rejected request, what has been retired since its rejection.
    pub(super) rejected: [Option<Retired>; 6],
    /// Whether it carried the transaction's first coordinator request or, before that, the last EndTxn.
    pub(super) is_usual: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Shard {
    pub leader: usize,
    pub has_led: [bool; 2],
    /// The newest epoch that the leader's fence has recorded.
    pub fence_epoch: u8,
    /// Whether the transaction has had its first coordinator request, whose connection may have closed since.
    pub has_usual_connection: bool,
    /// The epoch of the last abort marker that the leader has written.
    pub aborted_epoch: Option<u8>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Producer {
    pub transaction: u8,
    /// The request to send or in flight; `None` until the application chooses between commit and abort.
    pub next: Option<Api>,
    /// The replica that it takes for each shard's leader.
    pub leaders: [usize; 2],
    pub needs_bump: bool,
    /// The transactions whose commit it has requested, as a bit mask.
    pub requested: u8,
    /// Those whose commit was acknowledged.
    pub acknowledged: u8,
    pub is_rejected: bool,
    /// How often the fence has rejected the current request.
    pub retries: u8,
    /// How often it may: once for each spare connection of a pool, and once more for each connection after a timeout
    /// or, if the client retries, an election.
    pub ghost_allowed_retries: u8,
}

/// A state of the connections model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// In the order in which they were accepted.
    pub connections: Vec<Connection>,
    pub(super) shards: [Shard; 2],
    pub(super) producer: Producer,
    pub log: Log,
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
                next: Some(Api::AddPartitionsToTxn),
                ghost_allowed_retries: scenario.pool_size - 1,
                ..Producer::default()
            },
            log: Log::default(),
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

    /// Whether the producer has received an error.
    pub fn is_rejected(&self) -> bool {
        self.producer.is_rejected
    }

    /// The producer's current epoch.
    pub fn epoch(&self) -> u8 {
        self.log.epoch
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
        let all = [
            (
                producer.acknowledged & !log.committed_records != 0,
                Id::S1,
                "A commit succeeds, but consumers never receive its record.",
            ),
            (
                log.committed_records & !producer.requested != 0,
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
                "A producer that was not fenced gets INVALID_TXN_STATE.",
            ),
            (
                producer.retries > producer.ghost_allowed_retries,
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
        add("P", "epoch", log.epoch.to_string());
        add("P", "acknowledged commits", list(producer.acknowledged));
        add("P", "retries", producer.retries.to_string());
        if producer.is_rejected {
            add("P", "error", "INVALID_TXN_STATE".to_owned());
        }
        let state = if log.is_ongoing() { "Ongoing" } else { "idle" };
        add("broker", "transaction state", state.to_owned());
        add("broker", "pending records", list(log.pending_records));
        add("broker", "committed records", list(log.committed_records));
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

    fn describe(&self) -> String {
        let mut text = format!("to {}", self.node);
        for class in Class::ALL {
            if self.predates_term || self.retired[class as usize] {
                text += &format!(", retired for {}", class.name());
            }
        }
        text
    }
}

fn list(transactions: u8) -> String {
    let members = (0..8).filter(|number| transactions & (1 << number) != 0);
    let names = Vec::from_iter(members.map(|number| format!("P{number}")));
    format!("[{}]", names.join(", "))
}
