//! The log that a sequence of journal entries leaves in a partition. It has plain batches and those of one transactional producer.

use fencepost::batch::{BatchProducer, ControlRecord, EndTxnMarker, NewBatch, RecordBatch};
use fencepost::types::TransactionResult::{Abort, Commit};
use fencepost::types::{
    CoordinatorEpoch, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp,
};
use fencepost_storage::{Entry, Metadata, PartitionId, Random, Reader, Recovered};

use crate::component::batches::{new_batch, random_records};
use crate::swarm::pick;

pub(super) struct Log {
    pub at: PartitionId,
    pub start: Offset,
    /// Includes those below `start`.
    pub batches: Vec<RecordBatch>,
}

impl Log {
    pub(super) fn of(entries: &[Entry], partition: PartitionId) -> Self {
        let mut log = Self {
            at: partition,
            start: Offset::ZERO,
            batches: Vec::new(),
        };
        for entry in entries {
            match entry {
                Entry::Batch { at, batch } if *at == partition => log.batches.push(batch.clone()),
                Entry::Metadata(Metadata::LogStart { at, offset }) if *at == partition => {
                    log.start = *offset
                }
                Entry::Metadata(Metadata::Truncated { at, to }) if *at == partition => {
                    log.batches.retain(|it| it.base_offset() < *to)
                }
                Entry::Metadata(Metadata::TopicDeleted { id }) if *id == partition.topic => {
                    log.start = Offset::ZERO;
                    log.batches.clear();
                }
                _ => {}
            }
        }
        log
    }

    pub(super) fn end(&self) -> Offset {
        self.batches
            .last()
            .map_or(Offset::ZERO, RecordBatch::next_offset)
    }

    pub(super) fn since(&self, offset: Offset) -> &[RecordBatch] {
        &self.batches[self
            .batches
            .partition_point(|it| it.next_offset() <= offset)..]
    }

    pub(super) fn random_offset(&self, random: &mut Random) -> Offset {
        let length = self.end().get() - self.start.get();
        Offset::new(self.start.get() + random.below(length as u64 + 1) as i64)
    }

    /// The first offset of the open transaction, and the first and last offsets of the aborted ones.
    pub(super) fn transactions(&self) -> (Option<Offset>, Vec<(Offset, Offset)>) {
        let (mut open, mut aborted) = (None, Vec::new());
        for batch in self
            .batches
            .iter()
            .filter(|it| it.header().is_transactional)
        {
            let first = open.take().unwrap_or(batch.base_offset());
            match batch.control_record() {
                Ok(Some(ControlRecord::EndTxn(it))) => {
                    aborted.extend((it.result == Abort).then_some((first, batch.base_offset())))
                }
                _ => open = Some(first),
            }
        }
        (open, aborted)
    }

    /// Timestamps and leader epochs grow with the offset.
    pub(super) fn next_batch(&self, random: &mut Random) -> Entry {
        let (end, producer_id, producer_epoch) =
            (self.end().get(), ProducerId::new(1), ProducerEpoch::ZERO);
        let mut batch = new_batch(end, random_records(random, end));
        if self.transactions().0.is_some() && random.chance(40) {
            let marker = EndTxnMarker {
                result: pick(random, &[Abort, Commit]),
                coordinator_epoch: CoordinatorEpoch::new(1),
            };
            batch = NewBatch::end_txn_marker(
                producer_id,
                producer_epoch,
                marker,
                Timestamp::from_millis(end),
            );
        } else if random.chance(40) {
            let own = self
                .batches
                .iter()
                .map(RecordBatch::header)
                .filter(|it| it.is_transactional && !it.is_control);
            let base_sequence = Some(Sequence::ZERO.plus(own.map(|it| it.record_count).sum()));
            batch.producer = Some(BatchProducer {
                producer_id,
                producer_epoch,
                base_sequence,
            });
            batch.is_transactional = true;
        }
        (batch.base_offset, batch.leader_epoch) =
            (self.end(), Some(LeaderEpoch::new(end as i32 / 10)));
        Entry::Batch {
            at: self.at,
            batch: batch.write().expect("the records fit"),
        }
    }

    pub(super) fn read_all(&self, reader: &Reader) -> Vec<RecordBatch> {
        let mut all = Vec::new();
        loop {
            let from = all.last().map_or(self.start, RecordBatch::next_offset);
            match reader
                .read(self.at, from, self.end(), 2000)
                .expect("the log is readable")
            {
                batches if batches.is_empty() => return all,
                batches => all.extend(batches),
            }
        }
    }

    pub(super) fn check_recovered(&self, recovered: &Recovered) {
        let Some(actual) = recovered.partitions.get(&self.at) else {
            return assert_eq!(self.end(), Offset::ZERO);
        };
        assert_eq!(
            (actual.log_start_offset, actual.log_end_offset),
            (self.start, self.end())
        );
        let (open, mut aborted) = self.transactions();
        aborted.retain(|it| it.1 >= self.start);
        let indexed = actual
            .aborted
            .iter()
            .map(|it| (it.first_offset, it.last_offset));
        assert_eq!(
            Vec::from_iter(indexed.filter(|it| it.1 >= self.start)),
            aborted
        );
        assert_eq!(
            actual.snapshot.producers.ongoing().next().map(|it| it.0),
            open
        );
    }

    pub(super) fn check_reads(&self, reader: &Reader, random: &mut Random) {
        assert!(
            self.read_all(reader) == self.since(self.start),
            "{:?} has other batches",
            self.at
        );
        for _ in 0..4 {
            let [from, below] = [(); 2].map(|()| self.random_offset(random));
            let mut expected = self.since(from).to_vec();
            if let Some(first) = expected.first() {
                assert_eq!(
                    reader.leader_epoch(self.at, from),
                    first.header().leader_epoch
                );
            }
            expected.retain(|it| it.next_offset() <= below);
            let limit = random.below(1500) as usize;
            let read = reader
                .read(self.at, from, below, limit)
                .expect("the log is readable");
            assert!(
                expected.starts_with(&read) && read.is_empty() == expected.is_empty(),
                "{from}..{below}"
            );
            assert!(
                read.len() <= 1 || read.iter().map(|it| it.bytes().len()).sum::<usize>() <= limit
            );
            let time = Timestamp::from_millis(from.get() + random.below(25) as i64);
            let first = self
                .since(self.start)
                .iter()
                .find(|it| it.header().max_timestamp >= time);
            assert!(
                reader
                    .find_time(self.at, time)
                    .expect("the log is readable")
                    .as_ref()
                    == first,
                "{time:?}"
            );
        }
    }
}
