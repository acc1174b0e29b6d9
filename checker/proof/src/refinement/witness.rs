//! The abstract actions that correspond to the appends of a transition.
//!
//! Every record that a partition appends and every marker that takes effect has an action here, even if the abstract state
//! does not change, so that its assertions apply. Otherwise these are only guesses, which the evaluator verifies.

use super::mapping::{Mapping, is_marker};
use super::values::{current_txn, held_by, nth_txn, of_ghost, of_identity, of_instance, of_record};
use crate::logic::Value;
use fencepost_spec::coordinator::{Stage, Then, TransactionMetadata, TransactionState};
use fencepost_spec::partition::{Partition, Record, RecordKind};
use fencepost_spec::types::TransactionResult;
use fencepost_spec::world::State;
use std::borrow::Cow;

/// An abstract action with its arguments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Step {
    pub(super) action: Cow<'static, str>,
    pub(super) arguments: Vec<Value>,
}

impl Step {
    pub(super) fn new(action: impl Into<Cow<'static, str>>, arguments: &[Value]) -> Self {
        Self {
            action: action.into(),
            arguments: arguments.to_vec(),
        }
    }
}

/// Replaces `steps` with those of the transition from `before` to `after`.
pub(super) fn appends(of: &Mapping<'_>, before: &State, after: &State, steps: &mut Vec<Step>) {
    steps.clear();
    let record = &after.log.committed[of.index()];
    if *record != before.log.committed[of.index()] {
        steps.extend(log_step(of, before, record.as_ref()));
    }
    for (old, new) in before.partitions.iter().zip(&after.partitions) {
        let was_replicated = of.replicated_end(before, old);
        let is_replicated = of.replicated_end(after, new);
        if (old.log_end, was_replicated) == (new.log_end, is_replicated) {
            continue;
        }
        for record in new.log.iter().filter(|it| of.has_txn(it.ghost)) {
            if record.offset >= old.log_end {
                steps.push(append_step(of, after, old, record));
            }
            if is_marker(record) && (was_replicated..is_replicated).contains(&record.offset) {
                let mut step = marker_step("replicate_marker", of, after, new, record);
                let last = new.log.iter().rfind(|it| {
                    it.offset < record.offset
                        && it.kind == RecordKind::Data
                        && it.identity.producer_id == record.identity.producer_id
                });
                step.arguments
                    .push(last.map_or(0, |it| of_record(of.world, after, new.index, it)));
                steps.push(step);
            }
        }
    }
}

fn log_step(of: &Mapping<'_>, before: &State, new: Option<&TransactionMetadata>) -> Option<Step> {
    let Some(new) = new else {
        return Some(Step::new("expire", &[]));
    };
    let old = before.log.committed[of.index()];
    let Stage::Appending(then) = before.leader()?.slots[of.index()].pending?.stage else {
        return None;
    };
    let (stored, next) = (of_identity(new.identity()), new.next.map_or(0, of_identity));
    Some(match then {
        Then::AnswerInit {
            correlation,
            ongoing,
        } => {
            let instance = of_instance(correlation.producer);
            match (old, ongoing) {
                (None, _) => Step::new("init_new", &[instance, stored]),
                (Some(_), None) => Step::new("init_bump", &[instance, stored]),
                (Some(_), Some(_)) => Step::new("init_keep", &[instance, next]),
            }
        }
        Then::AnswerVerify { partition, .. } => {
            let txn = of_ghost(of.world, before, new.ghost);
            Step::new("add_partition", &[partition.0.into(), txn])
        }
        Then::AnswerEnd { correlation, .. } => {
            let sender = &before.producers[usize::from(correlation.producer.0)];
            let expected = old?.client_identity();
            let nth = held_by(of.world, sender).position(|it| it == expected);
            let txn = nth.map_or(current_txn(of.world, sender), |it| {
                nth_txn(sender.index, it)
            });
            let commits = new.state == TransactionState::PrepareCommit;
            Step::new("end_txn", &[txn, stored, next, commits.into()])
        }
        Then::Fence { .. } => Step::new("fence", &[stored, next]),
        Then::Timeout => Step::new("time_out", &[stored, next]),
        Then::Complete => Step::new("complete", &[]),
        Then::AnswerAdd { .. } | Then::Expire | Then::Nothing => return None,
    })
}

fn append_step(of: &Mapping<'_>, state: &State, old: &Partition, record: &Record) -> Step {
    if is_marker(record) {
        return marker_step("write_marker", of, state, old, record);
    }
    let first_open = old
        .producer(record.identity.producer_id)
        .and_then(|it| it.open);
    let first_open = first_open.and_then(|offset| old.record_at(offset));
    let open = first_open
        .filter(|it| it.kind == RecordKind::Data)
        .unwrap_or(record);
    let [appended, open] = [record, open].map(|it| of_record(of.world, state, old.index, it));
    // A member commits the offset after the one that it has read.
    let end = Value::from(record.payload.0);
    Step::new("append", &[appended, open, end - 1, end])
}

fn marker_step(
    action: &'static str,
    of: &Mapping<'_>,
    state: &State,
    partition: &Partition,
    marker: &Record,
) -> Step {
    let (p, txn) = (partition.index.0, of_ghost(of.world, state, marker.ghost));
    let commits = marker.kind == RecordKind::Marker(TransactionResult::Commit);
    Step::new(
        action,
        &[p.into(), of_identity(marker.identity), txn, commits.into()],
    )
}
