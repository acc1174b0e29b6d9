//! The replicas of `__transaction_state`.

use crate::Mismatch;
use crate::actors::{Difference, clean, log_batch, records_of};
use crate::map::{self, Clock, RecordForm, Topics, log_record, read_log_record};
use crate::report::mismatch::same;
use fencepost::batch::RecordBatch;
use fencepost::coordinator::LogRecord;
use fencepost::partition::{self, Partition, PartitionConfig};
use fencepost::types::Offset;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::types::{self as model, Ghost, TransactionalId};
use fencepost_spec_models::replicas::{Event, State, TxnLog};
use std::collections::BTreeMap;

type Record = (model::Offset, TransactionalId, Option<TransactionMetadata>);

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct TxnLogs {
    leader: Vec<RecordBatch>,
    /// By replica number.
    followers: BTreeMap<u8, Vec<RecordBatch>>,
}

impl TxnLogs {
    pub(super) fn new(initial: &State) -> Self {
        let followers = initial.txn_logs().1.iter();
        Self {
            leader: Vec::new(),
            followers: followers
                .map(|follower| (follower.number, Vec::new()))
                .collect(),
        }
    }

    /// Appends the record that the model commits in this step. The coordinator's own bytes were found equal to these.
    pub(super) fn commit(&mut self, topics: Topics, before: &State) -> Result<(), Difference> {
        let record = before.world.log.appended[0];
        let form = RecordForm::at(Clock::default());
        let record = log_record(topics, form, record.transactional_id, record.value.as_ref())?;
        let end = map::offset(before.txn_logs().0.end_offset());
        self.leader.push(log_batch(end, &record)?);
        Ok(())
    }

    /// Each follower fetches as far as the model's has.
    pub(super) fn fetch(&mut self, (before, after): (&State, &State)) {
        let ends = before.txn_logs().1.iter().zip(after.txn_logs().1);
        for ((old, new), log) in ends.zip(self.followers.values_mut()) {
            let missing = map::offset(old.log.end_offset())..map::offset(new.log.end_offset());
            let batches = self.leader.iter();
            log.extend(
                batches
                    .filter(|batch| missing.contains(&batch.base_offset()))
                    .cloned(),
            );
        }
    }

    pub(super) fn take(
        &mut self,
        (number, event): (u8, Event),
        (before, after): (&State, &State),
    ) -> Result<(), Difference> {
        let (leader, followers) = before.txn_logs();
        match event {
            Event::Elect | Event::ElectUnclean => {
                let old_number = (0..).find(|number| !self.followers.contains_key(number));
                let elected = self.followers.remove(&number).unwrap_or_default();
                let old = std::mem::replace(&mut self.leader, elected);
                self.followers.insert(old_number.unwrap_or(0), old);
                let elected = followers.iter().find(|follower| follower.number == number);
                let end = elected.map_or(Offset::ZERO, |follower| {
                    map::offset(follower.log.end_offset())
                });
                for log in self.followers.values_mut() {
                    log.retain(|batch| batch.base_offset() < end);
                }
            }
            Event::Clean => {
                let ends = followers.iter().map(|follower| follower.log.end_offset());
                let lowest = map::offset(ends.fold(leader.end_offset(), Ord::min));
                let log = self.followers.get_mut(&number).unwrap_or(&mut self.leader);
                *log = clean(&partition_of(log), log, lowest)?.log;
            }
            _ => self.fetch((before, after)),
        }
        if after.txn_logs().1.is_empty() {
            self.followers.clear();
        }
        Ok(())
    }

    /// What a coordinator on the leader loads.
    pub(super) fn records(&self) -> Result<Vec<LogRecord>, Difference> {
        records_of(&self.leader)
    }

    pub(super) fn compare(&self, topics: Topics, model: &State) -> Result<(), Mismatch> {
        let (leader, followers) = model.txn_logs();
        if followers.is_empty() {
            return Ok(());
        }
        same_records(topics, "log", leader, &self.leader)?;
        let mut followers = followers.iter().zip(self.followers.values());
        followers.try_for_each(|(model, log)| same_records(topics, "log-replica", &model.log, log))
    }
}

fn partition_of(log: &[RecordBatch]) -> Partition {
    let mut core = Partition::new(PartitionConfig::default());
    let event = partition::Event::Replicate {
        batches: log.to_vec(),
        high_watermark: Offset::MAX,
    };
    core.handle(event, Clock::default().late());
    core
}

fn same_records(
    topics: Topics,
    what: &str,
    model: &TxnLog,
    log: &[RecordBatch],
) -> Result<(), Mismatch> {
    let mut expected = Vec::from_iter(model.records());
    for metadata in expected.iter_mut().filter_map(|(.., value)| value.as_mut()) {
        metadata.ghost = Ghost::NONE;
    }
    same(
        format_args!("records of {what}"),
        expected,
        decode(topics, log)?,
    )
}

fn decode(topics: Topics, log: &[RecordBatch]) -> Result<Vec<Record>, Difference> {
    let mut records = Vec::new();
    for batch in log {
        for record in records_of(std::slice::from_ref(batch))? {
            let (id, value) = read_log_record(topics, &record)?;
            records.push((map::spec_offset(batch.base_offset())?, id, value));
        }
    }
    Ok(records)
}
