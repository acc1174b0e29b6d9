//! Crash points. For every durable write of every step, the process crashes before, during and right after the write. The state
//! recovered from the bytes alone must equal the result of the model's load or recovery at that point.

use super::Comparison;
use crate::actors::{Difference, Moment, Production, RecoveredPartition, StepFrame, Write};
use crate::map::{normal_coordinator, normal_group, normal_partition, spec_transactional_id};
use crate::report::mismatch::same;
use crate::{Counters, Mismatch, WriteKind};
use fencepost::coordinator::LogRecord;
use fencepost::records::transaction_log::TransactionLogKey;
use fencepost_search::Fingerprint;
use fencepost_spec::actors::coordinator::Coordinator;
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::{Out, Step};
use fencepost_spec::message::{AppendTxnRecord, Message};
use fencepost_spec::system::Actors;
use fencepost_spec::types::*;

/// One step on both sides.
#[derive(Clone, Copy)]
pub(crate) struct Taken<'a> {
    /// The model before and after.
    pub(crate) model: (&'a Actors, &'a Actors),
    /// What the model sent.
    pub(crate) sent: &'a [Message],
    /// Production before and after.
    pub(crate) production: (&'a Production, &'a Production),
    /// What production wrote.
    pub(crate) writes: &'a [Write],
}

impl Taken<'_> {
    /// The model's counterpart of a record for the transaction-state log, if the log accepts it.
    fn accepted(
        &self,
        broker: BrokerId,
        record: &LogRecord,
    ) -> Result<Option<AppendTxnRecord>, Difference> {
        // One step may write records for several transactional IDs.
        let key = TransactionLogKey::decode(&record.key);
        let key = key.map_err(|error| Difference::Record(error.to_string()))?;
        let id = spec_transactional_id(&key.transactional_id)?;
        let sent = self.sent.iter().find_map(|message| match message {
            Message::AppendTxnRecord(m) if (m.broker, m.transactional_id) == (broker, id) => {
                Some(*m)
            }
            _ => None,
        });
        Ok(sent.filter(|append| append.coordinator_epoch == self.model.0.log.epoch))
    }

    /// Covers everything that recovery from this write depends on, on both sides.
    fn fingerprint(&self, write: &Write, sent: Option<AppendTxnRecord>) -> u128 {
        let model = self.model;
        let production = self.production;
        let common = (write, sent, model.0.version);
        match write {
            Write::TransactionState { broker, .. } => {
                let broker = &production.0.brokers[usize::from(broker.0)];
                Fingerprint::of(&(common, &model.0.log, broker))
            }
            Write::Batch { partition, .. } | Write::Snapshot { partition } => {
                let at = usize::from(partition.0);
                let models = [model.0, model.1].map(|side| (&side.partitions[at], &side.group));
                let replicas = [production.0, production.1]
                    .map(|side| side.replicas.get(at).ok_or(&side.offsets));
                Fingerprint::of(&(common, models, replicas))
            }
        }
        .bits()
    }
}

impl Comparison {
    /// Crashes at each write of the step.
    pub(crate) fn crash(&self, taken: Taken<'_>, counters: &mut Counters) -> Result<(), Mismatch> {
        let frame = self.frame(taken.model.0);
        for write in taken.writes {
            let sent = match write {
                Write::TransactionState { broker, record } => {
                    // A deposed coordinator's record never reaches the disk.
                    let Some(append) = taken.accepted(*broker, record)? else {
                        continue;
                    };
                    Some(append)
                }
                Write::Batch { .. } | Write::Snapshot { .. } => None,
            };
            let kind = WriteKind::of(write, frame.scenario.partitions);
            let fingerprint = taken.fingerprint(write, sent);
            let has_passed = self.passed().contains(&fingerprint);
            for moment in Moment::ALL {
                *counters.crash_points.entry((kind, moment)).or_default() += 1;
                if !has_passed {
                    crash_at(&frame, taken, (write, sent), (kind, moment))?;
                }
            }
            self.passed().insert(fingerprint);
        }
        Ok(())
    }
}

/// Recovers both sides from a crash at one moment of a write, and compares them.
fn crash_at(
    frame: &StepFrame<'_>,
    taken: Taken<'_>,
    (write, sent): (&Write, Option<AppendTxnRecord>),
    (kind, moment): (WriteKind, Moment),
) -> Result<(), Mismatch> {
    let when = format_args!("after a crash, {} {}", moment.name(), kind.name());
    let (before, after) = taken.production;
    match write {
        Write::TransactionState { broker, record } => {
            let epoch = CoordinatorEpoch(frame.before.log.epoch.0 + 1);
            // Recovery truncates a torn record.
            let written = match moment {
                Moment::Before | Moment::Torn => None,
                Moment::After => sent.as_ref(),
            };
            let mut expected = recovered_coordinator(frame, *broker, epoch, written);
            for found in before.recovered_brokers(frame, (*broker, record), epoch, moment)? {
                // Producer ID blocks, which the controller owns, and the clock are not in the log.
                expected.next_producer_id = found.next_producer_id;
                expected.clock_back = found.clock_back;
                same(format_args!("{when}: coordinator"), &expected, &found)?;
            }
        }
        Write::Batch { partition, .. } | Write::Snapshot { partition } => {
            let state = match moment {
                Moment::Before | Moment::Torn => taken.model.0,
                Moment::After => taken.model.1,
            };
            let expected = recovered_partition(frame, state, *partition);
            for found in before.partitions_after_crash(after, write, moment)? {
                same(format_args!("{when}: partition"), &expected, &found)?;
            }
        }
    }
    Ok(())
}

/// The model's coordinator on a broker that is elected after the whole log, followed by this record, has been replicated.
fn recovered_coordinator(
    frame: &StepFrame<'_>,
    broker: BrokerId,
    epoch: CoordinatorEpoch,
    written: Option<&AppendTxnRecord>,
) -> Coordinator {
    let ctx = frame.context(frame.before);
    let mut out = Out::default();
    let mut log = frame.before.log.clone();
    if let Some(record) = written {
        log.append(record, false, &mut out);
    }
    while log.commit(&mut out) == Step::Handled {}
    log.epoch = epoch;
    let mut coordinator = Coordinator::new(broker, frame.scenario.ids, false);
    coordinator.on_election(&ctx, epoch);
    coordinator.load_log(&ctx, &log, &mut out);
    normal_coordinator(&coordinator)
}

/// The model's partition after a restart, with the group offsets recovered from its log.
fn recovered_partition(
    frame: &StepFrame<'_>,
    state: &Actors,
    partition: PartitionIndex,
) -> RecoveredPartition {
    let mut recovered = state.partitions[usize::from(partition.0)].clone();
    let mut out = Out::default();
    recovered.restart(&mut out);
    recovered.recover_state(frame.rules);
    let is_offsets = frame.is_offsets(partition);
    let mut group = None;
    if is_offsets {
        group = crate::map::applied_group(state, &frame.context(state));
    }
    RecoveredPartition {
        partition: normal_partition(&recovered, is_offsets),
        offsets: group.map(|group| without_members(normal_group(group))),
    }
}

/// Members rejoin through their own requests, so they are not compared.
fn without_members(group: Group) -> Group {
    let Group {
        state,
        generation,
        member,
        members,
        replaced,
        ..
    } = Group::default();
    Group {
        state,
        generation,
        member,
        members,
        replaced,
        ..group
    }
}
