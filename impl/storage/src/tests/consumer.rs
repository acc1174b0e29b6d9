//! A consumer that reads a log during compaction, through a partition state machine that is updated as in a node.

use std::collections::BTreeSet;

use fencepost::batch::RecordBatch;
use fencepost::error_code::ErrorCode;
use fencepost::partition::{
    AbortedTxn, Checkpoint, Fetched, Input, Partition, PartitionConfig, Read, Recovery, StoredRange,
};
use fencepost::types::{IsolationLevel, LeaderEpoch, Offset, Timestamp};

use super::reference_log::{ReferenceLog, passed_on};
use super::support::COMPACTED;
use crate::{Entry, Metadata, PartitionId, Reader, Recovered, Stored};

const AT: PartitionId = PartitionId {
    topic: COMPACTED,
    partition: 0,
};
/// Small, so that a response has few batches.
const MAX_BYTES: usize = 2000;

pub(super) struct Consumer {
    core: Partition,
    /// The result of a slow segment read that has not been processed yet.
    late: Option<(StoredRange, Vec<RecordBatch>)>,
}

impl Consumer {
    pub(super) fn new(recovered: &Recovered) -> Self {
        let config = PartitionConfig::default();
        let core = match recovered.partitions.get(&AT) {
            None => Partition::new(config),
            Some(log) => {
                let stored = Checkpoint {
                    log_start_offset: log.log_start_offset,
                    log_end_offset: log.log_end_offset,
                    high_watermark: log.high_watermark,
                    snapshot: Some(log.snapshot.clone()),
                    aborted: log.aborted.clone(),
                };
                Recovery::begin(config, stored).finish()
            }
        };
        Self { core, late: None }
    }

    pub(super) fn follow(&mut self, entry: &Entry) {
        match entry {
            Entry::Batch { at, batch } if *at == AT => {
                let replicate = Input::Replicate {
                    batches: vec![batch.clone()],
                    high_watermark: batch.next_offset(),
                };
                self.core.step(replicate, Timestamp::from_millis(0));
            }
            Entry::Metadata(Metadata::LogStart { at, offset }) if *at == AT => {
                self.core.advance_log_start(*offset).unwrap();
            }
            Entry::Batch { .. } | Entry::Metadata(_) => {}
        }
    }

    pub(super) fn stored(&mut self, stored: &Stored) {
        if let Some(below) = stored.below.get(&AT) {
            self.core.forget(*below);
        }
    }

    /// The partition that serves fetches.
    fn leader(&self) -> Partition {
        let mut leader = self.core.clone();
        let leader_epoch = LeaderEpoch::new(1);
        let now = Timestamp::from_millis(0);
        leader.step(Input::BecomeLeader { leader_epoch }, now);
        leader
    }

    /// The fetch result for batches from a current or an earlier segment read.
    fn fetch_result(
        &mut self,
        reader: &Reader,
        (range, batches): (StoredRange, Vec<RecordBatch>),
    ) -> Result<Read, ErrorCode> {
        for (_, markers) in reader.take_emptied() {
            self.core.forget_aborted(&markers);
        }
        self.leader().read_stored(&range, batches)
    }

    /// One fetch response, after as many segment reads as it needs; `None` if the disk fails.
    fn fetch(
        &mut self,
        reader: &Reader,
        from: Offset,
        isolation: IsolationLevel,
    ) -> Result<Option<Fetched>, ErrorCode> {
        let mut read = self.leader().read(from, isolation, MAX_BYTES)?;
        loop {
            let range = match read {
                Read::Held(fetched) => return Ok(Some(fetched)),
                Read::Stored(range) => range,
            };
            let Ok(batches) = reader.read(AT, range.from(), range.below(), range.max_bytes())
            else {
                return Ok(None);
            };
            read = self.fetch_result(reader, (range, batches))?;
        }
    }

    /// Everything that a consumer gets from the whole log; `None` if the disk fails.
    fn read_all(
        &mut self,
        reader: &Reader,
        isolation: IsolationLevel,
    ) -> Result<Option<Vec<RecordBatch>>, String> {
        let mut got = Vec::new();
        let mut from = self.core.log().start_offset();
        loop {
            let fetched = self.fetch(reader, from, isolation);
            match fetched.map_err(|code| format!("a consumer at {from} gets {code:?}"))? {
                None => return Ok(None),
                Some(fetched) if fetched.data.batches.is_empty() => return Ok(Some(got)),
                Some(fetched) => {
                    from = fetched.data.upper;
                    got.extend(given(fetched));
                }
            }
        }
    }

    /// Checks that a consumer gets exactly the committed records that remain in the log, also from an earlier, slow
    /// segment read.
    pub(super) fn check(
        &mut self,
        reader: &Reader,
        reference: &ReferenceLog,
    ) -> Result<(), String> {
        let committed = reference.committed();
        let committed: BTreeSet<Offset> = committed.iter().map(|it| it.base_offset()).collect();
        let is_committed = |it: &&RecordBatch| committed.contains(&it.base_offset());
        let mut got = Vec::new();
        if let Some(late) = self.late.take()
            && let Ok(Read::Held(fetched)) = self.fetch_result(reader, late)
        {
            got = given(fetched);
        }
        let all = self.read_all(reader, IsolationLevel::ReadUncommitted)?;
        let seen = self.read_all(reader, IsolationLevel::ReadCommitted)?;
        let Some((all, seen)) = all.zip(seen) else {
            return Ok(());
        };
        got.extend(seen.iter().cloned());
        if let Some(it) = got.iter().find(|it| !is_committed(it)) {
            return Err(format!("a consumer gets aborted records: {it:?}"));
        }
        if !all.iter().filter(is_committed).eq(&seen) {
            return Err("a consumer misses committed records".into());
        }
        self.begin_late(reader);
        Ok(())
    }

    /// Begins to read where records of an aborted transaction may be.
    fn begin_late(&mut self, reader: &Reader) {
        let first = |it: &AbortedTxn| it.first_offset.max(self.core.log().start_offset());
        let from = self.core.aborted().iter().next().map(first);
        let read = from.map(|from| {
            self.leader()
                .read(from, IsolationLevel::ReadCommitted, MAX_BYTES)
        });
        if let Some(Ok(Read::Stored(range))) = read {
            let batches = reader.read(AT, range.from(), range.below(), range.max_bytes());
            self.late = batches.ok().map(|batches| (range, batches));
        }
    }
}

/// The batches that a client delivers to the application.
fn given(fetched: Fetched) -> Vec<RecordBatch> {
    let aborted = fetched.aborted_transactions.unwrap_or_default();
    let given = passed_on(&fetched.data.batches, &aborted).into_iter();
    given.cloned().collect()
}
