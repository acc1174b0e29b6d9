//! Reports what is open at the end of a recording, and attributes each blocked partition or group to a write.

use super::named;
use super::producer::{Producer, Target, Timing, Write};
use super::transactions::Transactions;
use crate::causes::LateWrite;
use crate::evidence::incident::{Incident, OpenTransaction, Source, Transaction};
use crate::evidence::query::{Query, Severity, TWO_PHASE_TIMEOUT_MS};
use fencepost_conformance::recording::Pair;
use std::collections::BTreeSet;

/// The fact for a partition with an undecided transaction.
const BEHIND: &str = "last stable offset < high watermark";

impl Transactions {
    /// Adds what is still open to the incident, and what is blocked to the query.
    pub(super) fn finish(self, query: &mut Query, incident: &mut Incident) -> LateWrite {
        let mut late_write = LateWrite::NoSign;
        let mut attributed = BTreeSet::new();
        for (id, producer) in &self.producers {
            let mut partitions = BTreeSet::new();
            for write in &producer.writes {
                let is_blocking = self.blocked.get(&write.target) == Some(&write.offset);
                let Some((source, lateness)) = judge(producer, write, is_blocking) else {
                    continue;
                };
                let held = OpenTransaction {
                    source,
                    ..held(&write.target, write.offset, Some((id, write.producer)))
                };
                if is_blocking {
                    attributed.insert(&write.target);
                }
                late_write = late_write.max(lateness);
                if source == Source::Broker {
                    if is_blocking && held.group.is_none() {
                        query.partition(&held.partition, Severity::Open, BEHIND);
                    }
                    // A late write that the Ongoing transaction has taken over precedes that transaction's own.
                    if !partitions.insert(held.partition.clone()) {
                        continue;
                    }
                } else if is_blocking || lateness == LateWrite::Shown {
                    add_hang(query, &held);
                }
                incident.holds(held);
            }
            if let Some((producer_id, epoch)) = producer.ongoing {
                let mut transaction = Transaction {
                    id: id.clone(),
                    state: "Ongoing".to_owned(),
                    producer: Some(producer_id),
                    epoch: Some(epoch.into()),
                    partitions: Some(Vec::from_iter(partitions)),
                    ..Transaction::default()
                };
                if producer.two_phase {
                    transaction.timeout_ms = Some(TWO_PHASE_TIMEOUT_MS);
                }
                incident.is(transaction);
            }
        }
        for (target, offset) in &self.blocked {
            if attributed.contains(target) {
                continue;
            }
            let writer = self.writers.get(&(target.clone(), *offset));
            if writer.is_none() {
                late_write = late_write.max(LateWrite::Possible);
            }
            // Any producer that has committed a group's offset may be the one that blocks it.
            let writer = match (target, writer) {
                (Target::Partition(_), Some((id, producer))) => Some((id, *producer)),
                (Target::Partition(_), None) | (Target::Offset(..), _) => None,
            };
            let held = held(target, *offset, writer);
            add_hang(query, &held);
            incident.holds(held);
        }
        late_write
    }
}

/// How to report a write at the end of the recording; `None` if nothing suggests that it is still open.
fn judge(producer: &Producer, write: &Write, is_blocking: bool) -> Option<(Source, LateWrite)> {
    let is_adopted = producer.will_end(&write.target, write.producer.0);
    let is_excluded = producer.excludes(&write.target);
    Some(match (write.timing, is_blocking) {
        (Timing::Racing | Timing::RacingAfterBatch, false) => return None,
        _ if is_adopted => (Source::Broker, LateWrite::NoSign),
        (Timing::Outside | Timing::RacingAfterBatch, true) if is_excluded => {
            (Source::LateWrite, LateWrite::Shown)
        }
        (Timing::Outside, _) if is_excluded => (Source::Recording, LateWrite::Shown),
        // The recording began after its partition was added, or after its transaction ended.
        (Timing::InTime, _) if producer.last_end.is_none() => {
            (Source::Recording, LateWrite::Possible)
        }
        (Timing::InTime, true) => (Source::Recording, LateWrite::NoSign),
        (Timing::Racing | Timing::RacingAfterBatch | Timing::Outside, true) => {
            (Source::Recording, LateWrite::Possible)
        }
        (Timing::InTime | Timing::Outside, false) => return None,
    })
}

fn held(target: &Target, from: Option<i64>, writer: Option<(&String, Pair)>) -> OpenTransaction {
    let (partition, group) = match target {
        Target::Partition(partition) => (named(partition), None),
        Target::Offset(group, _) => (
            format!("the offsets partition of group {group}"),
            Some(group.clone()),
        ),
    };
    OpenTransaction {
        partition,
        group,
        transactional_id: writer.map(|(id, _)| id.clone()),
        producer: writer.map(|(_, (producer_id, _))| producer_id),
        epoch: writer.map(|(_, (_, epoch))| epoch.into()),
        from,
        source: Source::Recording,
        ..OpenTransaction::default()
    }
}

fn add_hang(query: &mut Query, held: &OpenTransaction) {
    match &held.group {
        Some(group) => query.hanging_offset(group),
        None => query.hanging(&held.partition, BEHIND),
    }
}
