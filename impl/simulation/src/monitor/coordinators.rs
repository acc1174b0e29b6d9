//! The order of a transaction's commits across shards: registration, batches, decision, markers, completion.
//!
//! Each must be committed on its shard before the next is on another, or an election could split the transaction or leave it open.
//! So a violation shows without that election.

use std::collections::BTreeMap;

use fencepost::records::transaction_log::TransactionLogValue;

use super::request::Body;
use super::transaction_log::state_name;
use super::view::{Conditions, Recovery, Shard, Verdict, View, ensure};
use crate::reference::{
    Batch, Log, TRANSACTIONS_TOPIC, Topic, transaction_after, transactional_id,
};

const HANGING: &str = "hanging-transaction";
const UNDECIDED: &str = "undecided-marker";

const REMOTE_BATCH: &str = "batch across shards";
const REMOTE_OFFSETS: &str = "offsets across shards";
const REMOTE_COMMIT: &str = "commit across shards";
const REMOTE_ABORT: &str = "abort across shards";
const INHERITED: &str = "marker after its coordinator's election";
const DELETED: &str = "topic deleted under a transaction of another shard";
pub(super) const BEHAVIOURS: [&str; 6] = [
    REMOTE_BATCH,
    REMOTE_OFFSETS,
    REMOTE_COMMIT,
    REMOTE_ABORT,
    INHERITED,
    DELETED,
];

/// The circumstances in which a coordinator changed a transaction's state.
#[derive(Clone, Debug)]
pub(super) struct Transition {
    pub time: i64,
    pub conditions: Conditions,
    /// Whether an InitProducerId request that aborts it was pending.
    pub is_fenced: bool,
}

impl Transition {
    pub(super) fn new(view: &View<'_>, id: &str, time: i64) -> Self {
        let fences = |it: &Body| matches!(it, Body::Init(it) if !it.keep_prepared_txn && it.transactional_id.as_ref().is_some_and(|it| it.as_str() == id));
        Self {
            time,
            conditions: view.conditions.clone(),
            is_fenced: view.is_requested(fences),
        }
    }
}

#[derive(Debug)]
struct Logged {
    id: String,
    shard: usize,
    value: TransactionLogValue,
    transition: Transition,
}

impl Logged {
    fn is_open(&self) -> bool {
        matches!(
            state_name(&self.value),
            "Ongoing" | "PrepareCommit" | "PrepareAbort"
        )
    }
}

/// The last committed transaction log record of each producer ID. It stays empty without shards.
#[derive(Debug, Default)]
pub(super) struct Coordinators(BTreeMap<i64, Logged>);

fn has_open_batch(log: &Log, producer: i64) -> bool {
    log.producers
        .get(&producer)
        .is_some_and(|it| !it.open.is_empty())
}

impl Coordinators {
    pub(super) fn load(shards: &[Shard]) -> Self {
        let mut all = Self::default();
        for (shard, state) in shards.iter().enumerate().filter(|_| shards.len() > 1) {
            for (id, values) in &state.reference.transaction_log {
                let Some(value) = values.latest().clone() else {
                    continue;
                };
                let transition = Transition {
                    time: 0,
                    conditions: state.conditions.clone(),
                    is_fenced: true,
                };
                let id = id.clone();
                all.0.insert(
                    value.producer_id.get(),
                    Logged {
                        id,
                        shard,
                        value,
                        transition,
                    },
                );
            }
        }
        all
    }

    pub(super) fn check_loaded(&self, view: &View<'_>) -> Verdict {
        let mut ended = self.0.values().filter(|logged| !logged.is_open());
        ended.try_for_each(|logged| check_markers(view, logged))
    }

    pub(super) fn last_transition(&self, producer: i64) -> Option<Transition> {
        self.0.get(&producer).map(|it| it.transition.clone())
    }

    pub(super) fn appended(
        &mut self,
        view: &View<'_>,
        topic: &Topic,
        partition: i32,
        batch: &Batch,
    ) -> Verdict {
        if topic.name == TRANSACTIONS_TOPIC {
            return self.logged(view, batch);
        }
        let is_checked = batch.raw.header().is_transactional
            && !view.is_deleted(topic)
            && view.conditions.recovery != Recovery::Lossy;
        let Some((producer, _)) = batch.producer().filter(|_| is_checked) else {
            return Ok(());
        };
        let at = format_args!("{}-{partition}", topic.name);
        let Some(logged) = self.0.get(&producer) else {
            return Err((
                HANGING,
                format!("no coordinator has producer {producer} of {at}"),
            ));
        };
        let (id, state) = (&logged.id, state_name(&logged.value));
        let behaviour = match batch.marker() {
            // A repeated marker ends nothing.
            Some(_) if !has_open_batch(&topic.logs[partition as usize], producer) => return Ok(()),
            Some(commits) => {
                let (decision, behaviour) = if commits {
                    ("PrepareCommit", REMOTE_COMMIT)
                } else {
                    ("PrepareAbort", REMOTE_ABORT)
                };
                ensure!(
                    state == decision,
                    UNDECIDED,
                    "a marker for {decision} ends the transaction of {id} in {at}, but shard {} has committed {state}",
                    logged.shard
                );
                if logged.transition.conditions.leader_epoch
                    < view.shards[logged.shard].conditions.leader_epoch
                {
                    view.reach(INHERITED);
                }
                behaviour
            }
            None => {
                let mut added = logged.value.transaction_partitions.iter().flatten();
                let is_added =
                    added.any(|it| it.topic.as_str() == topic.name && it.partition == partition);
                ensure!(
                    logged.is_open() && is_added,
                    HANGING,
                    "{at} has a batch of {id}, but shard {} has committed {state} with {:?}",
                    logged.shard,
                    logged.value.transaction_partitions
                );
                if topic.is_internal() {
                    REMOTE_OFFSETS
                } else {
                    REMOTE_BATCH
                }
            }
        };
        if logged.shard != view.shard {
            view.reach(behaviour);
        }
        Ok(())
    }

    fn logged(&mut self, view: &View<'_>, batch: &Batch) -> Verdict {
        for record in batch.records() {
            let Some(value) = &record.value else { continue };
            let value = TransactionLogValue::decode(value).expect("a value can be decoded");
            let (id, producer) = (transactional_id(record), value.producer_id.get());
            let before = self.0.get(&producer).map(|logged| &logged.value);
            let value = transaction_after(before, record).unwrap_or(value);
            if let Some(other) = self.0.get(&producer) {
                ensure!(
                    other.id == id,
                    "identity-given-twice",
                    "both {} and {id} have producer ID {producer}",
                    other.id
                );
            }
            let transition = Transition::new(view, &id, batch.max_timestamp());
            let logged = Logged {
                id,
                shard: view.shard,
                value,
                transition,
            };
            if !logged.is_open() {
                view.across_shards(check_markers(view, &logged))?;
            }
            self.0.insert(producer, logged);
        }
        Ok(())
    }

    /// Only a transaction with two-phase commit, which has no timeout, may stay open.
    pub(super) fn check_finished(&self) -> Verdict {
        for logged in self.0.values().filter(|it| it.is_open()) {
            let state = state_name(&logged.value);
            ensure!(
                state == "Ongoing" && logged.value.transaction_timeout_ms == i32::MAX,
                HANGING,
                "{} stays in {state} on shard {}",
                logged.id,
                logged.shard
            );
        }
        Ok(())
    }
}

/// Checks that no partition still waits for a marker.
fn check_markers(view: &View<'_>, logged: &Logged) -> Verdict {
    let producer = logged.value.producer_id.get();
    for (number, shard) in view.shards.iter().enumerate() {
        for topic in &shard.reference.topics {
            if let Some(partition) = topic
                .logs
                .iter()
                .position(|it| has_open_batch(it, producer))
            {
                ensure!(
                    view.is_deleted(topic),
                    HANGING,
                    "{} is in {}, but shard {number} has committed no marker in {}-{partition}",
                    logged.id,
                    state_name(&logged.value),
                    topic.name
                );
                if number != view.shard {
                    view.reach(DELETED);
                }
            }
        }
    }
    Ok(())
}
