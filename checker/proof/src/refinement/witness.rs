//! The abstract actions that correspond to the appends of a transition.
//!
//! Every record that a partition appends and every marker that takes effect has an action here, even if the abstract state
//! does not change, so that its assertions apply. Otherwise these are only guesses, which the evaluator verifies.

use super::mapping::{Mapping, is_marker, of_coordinator};
use super::values::{
    current_txn, held_by, is_tv1, nth_txn, of_ghost, of_identity, of_instance, of_record,
};
use crate::logic::Value;
use fencepost_spec::actors::coordinator::{Stage, Then, TransactionMetadata, TransactionState};
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::actors::producer::{Outcome, Producer};
use fencepost_spec::system::{Actors, World};
use fencepost_spec::types::{Identity, TransactionResult};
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
pub(super) fn appends(of: &Mapping<'_>, before: &Actors, after: &Actors, steps: &mut Vec<Step>) {
    steps.clear();
    if is_tv1(of.world) && after.log.epoch != before.log.epoch {
        steps.push(Step::new("elect", &[after.log.epoch.0.into()]));
    }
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

fn log_step(of: &Mapping<'_>, before: &Actors, new: Option<&TransactionMetadata>) -> Option<Step> {
    let Some(new) = new else {
        return Some(Step::new("expire", &[]));
    };
    let old = before.log.committed[of.index()];
    let Stage::Appending(then) = before.leader()?.slots[of.index()].pending?.stage else {
        return None;
    };
    let (stored, next) = (of_identity(new.identity()), new.next.map(of_identity));
    let next = next.unwrap_or(stored);
    let commits = new.state == TransactionState::PrepareCommit;
    let is_tv1 = is_tv1(of.world);
    Some(match then {
        Then::RespondInit { correlation, .. } if is_tv1 && new.last_producer_epoch.is_some() => {
            let sender = &before.producers[usize::from(correlation.producer.0)];
            let has_epoch =
                |_, held: Identity| Some(held.producer_epoch) == new.last_producer_epoch;
            let txn = last_txn(of, before, sender, has_epoch);
            if old?.identity() != new.identity() {
                return Some(Step::new("bump_epoch", &[txn, stored]));
            }
            Step::new("retry_bump", &[txn, new.prev_producer_id.0.into(), 1])
        }
        Then::RespondInit {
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
        Then::RespondVerify { partition, .. } => {
            let txn = of_ghost(of.world, before, new.ghost);
            Step::new("add_partition", &[partition.0.into(), txn])
        }
        Then::RespondAdd { .. } => {
            let known = old?.partitions;
            let partition = new.partitions.iter().find(|it| !known.contains(*it))?;
            let txn = of_ghost(of.world, before, new.ghost);
            Step::new("add_partition", &[partition.0.into(), txn])
        }
        // A late request that the current transaction has sent too counts as that one's.
        Then::RespondEnd { correlation, .. } if is_tv1 => {
            let sender = &before.producers[usize::from(correlation.producer.0)];
            let has_sent = |nth: usize| match sender.outcome.get(nth) {
                None | Some(Outcome::Open) => false,
                Some(Outcome::AbortRequested | Outcome::AbortAcknowledged) => !commits,
                Some(_) => true,
            };
            let fits = |nth, held| held == new.identity() && has_sent(nth);
            let txn = last_txn(of, before, sender, fits);
            Step::new("end_txn", &[txn, commits.into()])
        }
        Then::RespondEnd { correlation, .. } => {
            let sender = &before.producers[usize::from(correlation.producer.0)];
            let expected = old?.client_identity();
            let txn = last_txn(of, before, sender, |_, held| held == expected);
            Step::new("end_txn", &[txn, stored, next, commits.into()])
        }
        Then::Fence { .. } => Step::new("fence", &[stored, next]),
        Then::Timeout => Step::new("time_out", &[stored, next]),
        Then::Complete => Step::new("complete", &[]),
        Then::Expire | Then::Nothing => return None,
    })
}

/// The last transaction of `sender` whose number, producer ID and epoch fit, or else its current one.
fn last_txn(
    of: &Mapping<'_>,
    state: &Actors,
    sender: &Producer,
    fits: impl Fn(usize, Identity) -> bool,
) -> Value {
    let held = held_by(of.world, state, sender);
    let nth = (0..held.len()).rfind(|nth| fits(*nth, held[*nth]));
    nth.map_or(current_txn(of.world, state, sender), |nth| {
        nth_txn(sender.index, nth)
    })
}

fn append_step(of: &Mapping<'_>, state: &Actors, old: &Partition, record: &Record) -> Step {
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
    state: &Actors,
    partition: &Partition,
    marker: &Record,
) -> Step {
    let (p, txn) = (partition.index.0, of_ghost(of.world, state, marker.ghost));
    let commits = marker.kind == RecordKind::Marker(TransactionResult::Commit);
    let mut arguments = vec![p.into(), of_identity(marker.identity), txn, commits.into()];
    arguments.extend(is_tv1(of.world).then(|| of_coordinator(marker)));
    Step::new(action, &arguments)
}
