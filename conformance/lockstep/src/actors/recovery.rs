//! Crash recovery: the disk contents after a crash during a write, and the state recovered from them.
//!
//! Recovery uses no in-memory state, only bytes: checksummed batches, the snapshot file and the transaction index.

use super::{Broker, Difference, Outbox, StepFrame};
use crate::map::{self, RecordForm, Unmapped, log_record};
use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord, RecordBatch, ScanEnd, scan};
use fencepost::coordinator::LogRecord;
use fencepost::partition::{
    AbortedIndex, Checkpoint, Partition, PartitionConfig, Recovery, Snapshot, Stored,
};
use fencepost::types::{LeaderEpoch, Offset as ImplOffset};
use fencepost_spec::actors::coordinator::TransactionLog;
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::partition as s;
use fencepost_spec::types::*;

/// When the process crashes, relative to a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Moment {
    /// Before any byte reaches the disk.
    Before,
    /// With part of the write on disk.
    Torn,
    /// With the whole write on disk, but not yet acknowledged.
    After,
}

impl Moment {
    /// Every moment.
    pub const ALL: [Self; 3] = [Self::Before, Self::Torn, Self::After];

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Before => "before",
            Self::Torn => "torn",
            Self::After => "after",
        }
    }

    /// The possible disk contents after a write of these bytes. A torn write is either truncated, or full length with holes.
    pub fn cuts(self, written: &[u8]) -> Vec<Bytes> {
        let first = |length: usize| Bytes::copy_from_slice(&written[..length]);
        match self {
            Self::Before => vec![Bytes::new()],
            Self::After => vec![first(written.len())],
            Self::Torn => {
                let half = written.len() / 2;
                let mut hollow = written.to_vec();
                hollow[half..].fill(0);
                let cuts = [
                    first(1),
                    first(half),
                    first(written.len() - 1),
                    hollow.into(),
                ];
                cuts.into_iter().filter(|cut| *cut != written).collect()
            }
        }
    }
}

/// A partition's disk contents.
#[derive(Clone, Debug)]
pub(super) struct Disk {
    pub log: Vec<u8>,
    /// The snapshot files, oldest first, each with the offset in its name.
    pub snapshots: Vec<(ImplOffset, Bytes)>,
    pub aborted: Bytes,
    /// The last checkpointed high watermark.
    pub high_watermark: ImplOffset,
    /// The log end before the write, which compaction may have left without a batch.
    end: ImplOffset,
}

impl Disk {
    /// The disk of a partition whose log ends before this offset. `evicted` are the batches that only its segments hold.
    pub(super) fn below(
        end: ImplOffset,
        (evicted, core): (&[RecordBatch], &Partition),
        snapshot: Option<&Snapshot>,
    ) -> Self {
        let log = core.log();
        let batches = evicted.iter().chain(log.batches_from(log.start_offset()));
        let batches = batches.take_while(|batch| batch.base_offset() < end);
        let file = |snapshot: &Snapshot| (snapshot.offset, snapshot.to_bytes());
        Self {
            log: batches.flat_map(|batch| batch.bytes().to_vec()).collect(),
            snapshots: snapshot.map(file).into_iter().collect(),
            aborted: core.aborted().to_bytes(),
            high_watermark: core.high_watermark(),
            end,
        }
    }

    /// Recovers the partition. Also returns the snapshot that it loaded, which is the newest intact one.
    pub(super) fn recover(
        &self,
        config: PartitionConfig,
    ) -> Result<(Recovered, Option<Snapshot>), Difference> {
        let mut snapshots = self.snapshots.iter().rev();
        let snapshot =
            snapshots.find_map(|(offset, bytes)| Snapshot::from_bytes(*offset, bytes).ok());
        let stored = Stored {
            batches: whole_batches(self.log.clone().into())?,
            snapshot: snapshot.clone(),
            aborted: AbortedIndex::from_bytes(&self.aborted)
                .map_err(|error| Difference::effect("transaction index", error))?,
            high_watermark: self.high_watermark,
        };
        Ok((recover(config, stored, self.end)?, snapshot))
    }
}

/// A partition after recovery.
pub(super) struct Recovered {
    pub(super) core: Partition,
    /// The batches that it has left in its segments.
    pub(super) evicted: Vec<RecordBatch>,
}

/// Recovers a log that ends at `end` or later. If compaction has left gaps, only a checkpoint knows its start and end.
pub(super) fn recover(
    config: PartitionConfig,
    stored: Stored,
    end: ImplOffset,
) -> Result<Recovered, Difference> {
    let corrupt = |error| Difference::effect("partition", error);
    let mut batches = stored.batches.clone();
    let end = batches
        .last()
        .map_or(end, |batch| batch.next_offset().max(end));
    if usize::try_from(end.get()) == Ok(batches.len()) {
        return Ok(Recovered {
            core: Partition::recover(config, stored).map_err(corrupt)?,
            evicted: Vec::new(),
        });
    }
    let checkpoint = Checkpoint {
        log_start_offset: ImplOffset::ZERO,
        log_end_offset: end,
        high_watermark: stored.high_watermark,
        snapshot: stored.snapshot,
        aborted: stored.aborted,
    };
    let mut recovery = Recovery::begin(config, checkpoint);
    recovery.replay(stored.batches).map_err(corrupt)?;
    let core = recovery.finish();
    batches.retain(|batch| batch.next_offset() <= core.log().held_from());
    Ok(Recovered {
        core,
        evicted: batches,
    })
}

/// The batches up to a torn tail. Corruption before the tail is an error.
fn whole_batches(log: Bytes) -> Result<Vec<RecordBatch>, Difference> {
    let found = scan(log);
    match found.end {
        ScanEnd::Clean | ScanEnd::TornTail(_) => Ok(found.batches),
        ScanEnd::Damaged(error) => Err(Difference::effect("log", error)),
    }
}

impl Broker {
    /// Serializes the leader's transaction-state log and, separately, the batch of one more record.
    pub(super) fn disk(
        &self,
        log: &TransactionLog,
        record: &LogRecord,
    ) -> Result<(Vec<u8>, Bytes), Difference> {
        let form = RecordForm::at(self.clock);
        let topics = self.topics;
        let encode = |id, value: Option<&_>| log_record(topics, form, id, value);
        let committed = (0..).map(TransactionalId).zip(&log.committed);
        let committed = committed.filter(|(_, value)| value.is_some());
        let committed = committed.map(|(id, value)| encode(id, value.as_ref()));
        let appended = log.appended.iter();
        let appended =
            appended.map(|append| encode(append.transactional_id, append.value.as_ref()));
        let mut image = Vec::new();
        let mut end = ImplOffset::ZERO;
        for record in committed.chain(appended) {
            let batch = log_batch(end, &record?)?;
            end = batch.next_offset();
            image.extend_from_slice(batch.bytes());
        }
        Ok((image, log_batch(end, record)?.bytes().clone()))
    }

    /// The broker that is elected at `epoch` after a crash and loads this log.
    pub(super) fn recovered(
        &self,
        frame: &StepFrame<'_>,
        epoch: CoordinatorEpoch,
        log: Bytes,
    ) -> Result<Self, Difference> {
        let mut broker = self.restarted(frame)?;
        let mut out = Outbox::default();
        broker.elected(epoch, &mut out)?;
        let records = records_of(&whole_batches(log)?)?;
        let timeline = self.timeline.as_ref();
        broker.timeline = timeline
            .map(|timeline| timeline.recovered(self.topics, &records))
            .transpose()?;
        broker.read_records(records, &mut out)?;
        broker.finish_load(epoch, &mut out)?;
        Ok(broker)
    }
}

/// A record of the transaction-state log as a batch.
pub(crate) fn log_batch(
    base_offset: ImplOffset,
    record: &LogRecord,
) -> Result<RecordBatch, Difference> {
    let batch = NewBatch {
        base_offset,
        leader_epoch: Some(LeaderEpoch::new(0)),
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![NewRecord::new(
            map::Clock::default().late(),
            Some(record.key.clone()),
            record.value.clone(),
        )],
    };
    batch
        .write()
        .map_err(|error| Unmapped::new("batch", error).into())
}

/// The records in batches of the transaction-state log.
pub(crate) fn records_of(batches: &[RecordBatch]) -> Result<Vec<LogRecord>, Difference> {
    let mut records = Vec::new();
    for batch in batches {
        let malformed = |error| Difference::effect("log", error);
        for record in batch.records().map_err(malformed)? {
            let record = record.map_err(malformed)?;
            let key = record
                .key
                .ok_or_else(|| Difference::Missing("key".to_owned()))?;
            records.push(LogRecord {
                key: Bytes::copy_from_slice(key),
                value: record.value.map(Bytes::copy_from_slice),
            });
        }
    }
    Ok(records)
}

/// A partition after crash recovery, as the model represents it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredPartition {
    /// The partition.
    pub partition: s::Partition,
    /// The group's offsets in its log, if it is the offsets partition.
    pub offsets: Option<Group>,
}
