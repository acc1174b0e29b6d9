//! The state of the group, its offsets and its clients.

use super::action::name;
use super::catalogue::Scenario;
use super::coordinator::{Coordinator, GroupError, Partitions};
use super::{MEMBERS, PARTITIONS};
use fencepost_spec::trace::{Fact, FactList};

/// An open transaction, which has processed one input record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Transaction {
    /// The input partition.
    pub partition: usize,
    /// The offset to commit, which follows that of the record.
    pub offset: u8,
    /// The member epoch at which the record was polled.
    pub epoch: u8,
    /// The response to TxnOffsetCommit. After a success, the offset is pending.
    pub response: Option<Result<(), GroupError>>,
    /// Whether the member has revoked or lost the partition since it polled the record.
    pub(super) ghost_lost: bool,
}

/// A consumer, its producer and their application.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Client {
    /// Its member epoch; 0 if it must join.
    pub epoch: u8,
    /// The partitions that it consumes, and reports in heartbeats.
    pub owned: Partitions,
    /// Its open transaction.
    pub transaction: Option<Transaction>,
    /// The last assignment that it received.
    pub(super) assignment: Partitions,
    /// The next offset to poll; `None` if it must fetch the committed one.
    pub(super) positions: [Option<u8>; PARTITIONS],
}

/// A state of the consumer group model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct State {
    /// The group's membership.
    pub coordinator: Coordinator,
    /// The committed offset of each partition.
    pub committed: [u8; PARTITIONS],
    /// The clients, in the order of their member IDs.
    pub clients: [Client; MEMBERS],
    pub(super) expiries: u8,
    pub(super) lost_heartbeats: u8,
    /// For each partition, how many of its first records committed transactions have processed.
    pub ghost_processed: [u8; PARTITIONS],
    /// The properties that a step has violated, as a bit mask.
    pub(super) ghost_violated: u32,
}

impl State {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            coordinator: Coordinator::EMPTY,
            committed: [0; PARTITIONS],
            clients: [Client::default(); MEMBERS],
            expiries: scenario.expiries,
            lost_heartbeats: scenario.lost_heartbeats,
            ghost_processed: [0; PARTITIONS],
            ghost_violated: 0,
        }
    }

    /// The properties that it violates, as a mask of bits.
    pub fn violated(&self) -> u32 {
        self.ghost_violated
    }

    /// The name and budget of each fault that can still occur.
    pub fn faults(&self) -> impl Iterator<Item = (&'static str, u8)> + use<> {
        let all = [
            ("member-expiry", self.expiries),
            ("lost-heartbeat", self.lost_heartbeats),
        ];
        all.into_iter().filter(|(_, budget)| *budget > 0)
    }

    /// Whether a transactional offset of this partition is pending.
    pub fn is_pending(&self, partition: usize) -> bool {
        let mut open = self.clients.iter().filter_map(|it| it.transaction);
        open.any(|it| it.partition == partition && it.response == Some(Ok(())))
    }

    /// The fields of the clients, then those of the group.
    pub fn facts(&self) -> Vec<Fact> {
        let mut facts = FactList::default();
        for (id, client) in self.clients.iter().enumerate() {
            if client.epoch > 0 {
                let owned = list(client.owned.map(|it| it.then(String::new)));
                let state = format!("epoch {}, owns {owned}", client.epoch);
                facts.add(name(id), "consumer state", state);
            }
            if let Some(open) = client.transaction {
                facts.add(name(id), "transaction state", describe(open));
            }
        }
        facts.add("group", "epoch", self.coordinator.epoch);
        for (id, member) in self.coordinator.members.iter().enumerate() {
            let Some(member) = member else { continue };
            let since = |it: Option<u8>| Some(format!(" since epoch {}", it?));
            let mut state = format!(
                "epoch {}, assigned {}",
                member.epoch,
                list(member.assigned.map(since))
            );
            if member.revoking.iter().any(Option::is_some) {
                state += &format!(", revoking {}", list(member.revoking.map(since)));
            }
            facts.add("group", format!("state of {}", name(id)), state);
        }
        for (partition, offset) in self.committed.iter().enumerate() {
            let field = format!("committed offset of p{partition}");
            facts.add("group", field, offset);
        }
        facts.facts
    }
}

/// The partitions that have a remark, each followed by it.
fn list(remarks: [Option<String>; PARTITIONS]) -> String {
    let listed = (0..).zip(remarks);
    let listed = Vec::from_iter(listed.filter_map(|(p, it): (u8, _)| Some(format!("p{p}{}", it?))));
    format!("{{{}}}", listed.join(", "))
}

fn describe(open: Transaction) -> String {
    let response = match open.response {
        None => String::new(),
        Some(Ok(())) => ", offset pending".to_owned(),
        Some(Err(error)) => format!(", offset rejected with {}", error.name()),
    };
    format!(
        "has processed record {} of p{} at epoch {}{response}",
        open.offset - 1,
        open.partition,
        open.epoch
    )
}
