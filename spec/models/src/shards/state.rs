//! The state of both shards, the controller and the clients.

use super::action::delivery;
use super::catalogue::Scenario;
use super::faults::Faults;
use super::operator::{Fencing, Operator};
use super::placement::{Assignment, COORDINATOR, Placement, Position, REMOTE};
use super::shard::{Committed, Envelope, Shard};
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::message::Message;
use fencepost_spec::system;
use fencepost_spec::system::Part;
use fencepost_spec::trace::{self, Fact, Line};
use fencepost_spec::types::ShortList;
use std::sync::Arc;

/// A state of the shards model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The clients with their requests in flight, and the leaders' state machines. Partition 0 is that of the newest topic.
    pub world: system::State,
    /// The remaining budgets.
    pub faults: Faults,
    pub(super) shards: [Shard; 2],
    /// The end of the controller's committed log.
    pub(super) controller: Position,
    /// Partition 0 of the deleted topic, which its shard serves until it copies the metadata. Empty before the deletion.
    pub(super) deleted: Part<Partition>,
    pub(super) operator: Operator,
}

impl State {
    pub(super) fn new(world: system::State, scenario: &Scenario) -> Self {
        let mut state = Self {
            faults: scenario.faults,
            shards: Default::default(),
            controller: Position::Created,
            deleted: world.partitions[0].clone(),
            operator: Operator::new(scenario.procedures),
            world,
        };
        for shard in [COORDINATOR, REMOTE] {
            state.commit(scenario.placement, shard);
        }
        state
    }

    /// Whether a partition is in `deleted` instead of `world`.
    pub(super) fn is_set_aside(&self, it: Assignment) -> bool {
        it.partition.0 == 0
            && (it.created == Position::Created) != (self.controller == Position::Created)
    }

    pub(super) fn swap_topics(&mut self) {
        std::mem::swap(&mut self.world.partitions[0], &mut self.deleted);
    }

    pub(super) fn partition(&self, it: Assignment) -> &Partition {
        match self.is_set_aside(it) {
            true => &self.deleted,
            false => &self.world.partitions[usize::from(it.partition.0)],
        }
    }

    pub(super) fn partition_mut(&mut self, it: Assignment) -> &mut Partition {
        match self.is_set_aside(it) {
            true => &mut self.deleted,
            false => &mut self.world.partitions[usize::from(it.partition.0)],
        }
    }

    /// Everything that a shard's leader has written.
    pub(super) fn journal(&self, placement: Placement, shard: usize) -> Committed {
        let world = &self.world;
        let written = |it: Assignment| {
            let mut partition = self.partition(it).clone();
            partition.parked.clear();
            partition.verification.clear();
            partition
        };
        let has_group = placement.shards.last() == Some(&shard);
        Committed {
            metadata: self.shards[shard].metadata,
            transactions: (shard == COORDINATOR).then(|| {
                (
                    (*world.log).clone(),
                    world.coordinators[0].ghost_timed_out.clone(),
                )
            }),
            partitions: placement.of(shard).map(written).collect(),
            group: world.group.as_deref().filter(|_| has_group).cloned(),
        }
    }

    pub(super) fn commit(&mut self, placement: Placement, shard: usize) {
        let may_elect = self.faults.elections[shard] > 0;
        self.shards[shard].committed = may_elect.then(|| Arc::new(self.journal(placement, shard)));
    }

    /// Replaces a shard's leader with one that has only `journal`. Requests to the old term are dropped.
    pub(super) fn load(&mut self, placement: Placement, shard: usize, journal: &Committed) {
        let old = std::mem::take(&mut self.shards[shard]);
        // Verification responses are left for `Rules::check_term`.
        let is_response = |it: &Envelope| it.token.is_some_and(|token| token.shard == shard);
        self.shards[shard] = Shard {
            term: old.term + 1,
            metadata: journal.metadata,
            stream: old.stream.into_iter().filter(is_response).collect(),
            ..Shard::default()
        };
        // A marker is addressed to a term before it waits at the gate.
        self.shards[1 - shard]
            .gate
            .retain(|it| !matches!(it.message, Message::WriteTxnMarkers(_)));
        for (it, partition) in placement.of(shard).zip(&journal.partitions) {
            self.partition_mut(it).clone_from(partition);
        }
        if let Some(group) = &journal.group {
            self.world.group = Some(group.clone().into());
        }
        if let Some((log, timed_out)) = &journal.transactions {
            let world = &mut *self.world;
            let coordinator = &mut world.coordinators[0];
            coordinator.crash();
            coordinator.ghost_timed_out.clone_from(timed_out);
            world.log.committed.clone_from(&log.committed);
            world.log.elect(coordinator.broker);
        }
        self.commit(placement, shard);
    }

    pub(super) fn has_open_transaction(&self) -> bool {
        let mut producers = self.world.partitions.iter().flat_map(|it| &it.producers);
        producers.any(|producer| producer.open.is_some())
    }

    /// The messages that have not reached their state machine.
    pub(super) fn undelivered(&self) -> impl Iterator<Item = &Envelope> {
        self.shards
            .iter()
            .flat_map(|it| it.gate.iter().chain(&it.stream).chain(&it.held))
    }

    /// The fields of the protocol's actors, then those of the shards.
    pub fn facts(&self) -> Vec<Fact> {
        let mut world = self.world.clone();
        world.network.extend(
            self.shards
                .iter()
                .flat_map(|it| &it.stream)
                .map(|it| it.message),
        );
        world.network.sort_short();
        let mut facts = trace::fact_list(&world);
        facts.add(
            "controller",
            "topic of p0",
            format!("{:?}", self.controller),
        );
        for (number, shard) in self.shards.iter().enumerate() {
            let name = format!("shard/{number}");
            facts.add(&name, "term", shard.term);
            if self.operator.online.is_holding(number) {
                facts.add(&name, "backup", "holding");
            }
            facts.add(&name, "topic of p0", format!("{:?}", shard.metadata));
            for (field, queue) in [("waiting for a commit", &shard.gate), ("held", &shard.held)] {
                for it in queue {
                    facts.add(&name, field, Line::from(&delivery(it.message)));
                }
            }
        }
        let Operator {
            fencing,
            consumer,
            left,
            ..
        } = &self.operator;
        match fencing {
            Fencing::Unneeded => {}
            Fencing::InProgress => facts.add("shard/0", "fenced producer IDs", "in progress"),
            Fencing::Below(id) => {
                facts.add("shard/0", "fenced producer IDs", format!("below {}", id.0))
            }
        }
        if left.has_consumer {
            facts.add("shard/0", "committed offset of p0", consumer.committed);
            facts.add(
                "shard/0",
                "consumer's position",
                consumer.position.unwrap_or(consumer.committed),
            );
        }
        facts.facts
    }
}
