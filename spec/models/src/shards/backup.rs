//! `fencepost backup` and `fencepost restore`. Each leader stops committing, and none resumes until all have stopped, so the
//! backup has a state that a power failure could have left.

use super::action::Event;
use super::placement::COORDINATOR;
use super::rules::Rules;
use super::shard::Committed;
use fencepost_spec::actors::partition::{Partition, RecordKind, decided};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::Id;
use fencepost_spec::properties::known_outcome;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::{Ghost, TransactionResult};
use std::collections::BTreeSet;
use std::sync::Arc;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct OnlineBackup {
    /// By shard.
    stages: [Stage; 2],
    /// By shard, the journal at the start of its hold.
    journals: [Option<Arc<Committed>>; 2],
    /// The commits that were acknowledged before the first hold.
    ghost_acknowledged: BTreeSet<Ghost>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Stage {
    /// The scenario has no backup, or the attempt has failed. Another attempt would repeat one that begins later.
    #[default]
    Unused,
    Requested,
    Holding,
    Released,
    Restored,
}

impl OnlineBackup {
    pub(super) fn requested() -> Self {
        Self {
            stages: [Stage::Requested; 2],
            ..Self::default()
        }
    }

    pub(super) fn is_holding(&self, shard: usize) -> bool {
        self.stages[shard] == Stage::Holding
    }

    /// Whether the shards are those of the new cluster, which has no clients.
    pub(super) fn is_restored(&self) -> bool {
        self.stages == [Stage::Restored; 2]
    }

    /// The events that may be enabled on a shard.
    pub(super) fn events(&self, shard: usize, rules: &Rules) -> &'static [Event] {
        match (self.stages[shard], self.stages[1 - shard]) {
            (Stage::Requested, _) => &[Event::Hold],
            (Stage::Holding, Stage::Requested) if rules.release_after_all_hold => {
                &[Event::ExpireHold]
            }
            (Stage::Holding, _) => &[Event::ExpireHold, Event::Release],
            (Stage::Released, Stage::Released) if shard == COORDINATOR => &[Event::Restore],
            (Stage::Restored, _) if shard == COORDINATOR => &[Event::AbortUndecided],
            (Stage::Unused | Stage::Released | Stage::Restored, _) => &[],
        }
    }

    pub(super) fn hold(
        &mut self,
        shard: usize,
        journal: Committed,
        world: &System,
        state: &Actors,
    ) {
        if self.stages == [Stage::Requested; 2] {
            for producer in state.producers.iter().map(|producer| producer.index) {
                let acknowledged = (0..world.workload(producer).transactions)
                    .filter(|txn| {
                        known_outcome(world, state, producer, *txn) == Outcome::CommitAcknowledged
                    })
                    .map(|txn| Ghost::of(producer, txn, world.scenario.ghost_key));
                self.ghost_acknowledged.extend(acknowledged);
            }
        }
        self.stages[shard] = Stage::Holding;
        self.journals[shard] = Some(Arc::new(journal));
    }

    pub(super) fn release(&mut self, shard: usize) {
        self.stages[shard] = Stage::Released;
    }

    /// A hold, if there is one, expires or ends with its term.
    pub(super) fn interrupt(&mut self, shard: usize, rules: &Rules) {
        match (self.is_holding(shard), rules.discard_interrupted_backup) {
            (true, true) => *self = Self::default(),
            (true, false) => self.release(shard),
            (false, _) => {}
        }
    }

    /// Returns each shard's journal.
    pub(super) fn restore(&mut self) -> impl Iterator<Item = Arc<Committed>> + use<> {
        self.stages = [Stage::Restored; 2];
        std::mem::take(&mut self.journals).into_iter().flatten()
    }

    /// The violations once a restored cluster has ended its transactions. In these scenarios, each transaction writes to every
    /// partition, including that of the group's offsets.
    pub(super) fn violated(&self, state: &Actors) -> u32 {
        let all = Vec::from_iter(state.partitions.iter().map(|it| committed(it)));
        let checks = [
            (
                Id::S1,
                all.iter()
                    .all(|it| it.is_superset(&self.ghost_acknowledged)),
            ),
            (Id::S3, all.iter().all(|it| *it == all[0])),
        ];
        checks
            .iter()
            .filter(|(_, holds)| !holds)
            .map(|(id, _)| id.bit())
            .sum()
    }
}

fn committed(partition: &Partition) -> BTreeSet<Ghost> {
    let data = partition
        .log
        .iter()
        .filter(|record| record.kind == RecordKind::Data);
    let mut committed = BTreeSet::new();
    for record in data {
        if decided(&partition.log, record) == Some(TransactionResult::Commit) {
            committed.insert(record.ghost);
        }
    }
    committed
}
