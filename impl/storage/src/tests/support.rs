//! Helpers for opening, appending and comparing.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord, RecordBatch};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};
use uuid::Uuid;

use crate::{
    Disk, Entry, Fsync, Metadata, OpenError, Options, PartitionId, Position, Recovered, Storage,
};

pub(super) const TOPIC: Uuid = Uuid::from_u128(0xa1);
pub(super) const COMPACTED: Uuid = Uuid::from_u128(0xc0);

pub(super) fn at(partition: i32) -> PartitionId {
    let topic = TOPIC;
    PartitionId { topic, partition }
}

pub(super) fn small(fsync: Fsync) -> Options {
    Options {
        fsync,
        journal_file_bytes: 16 << 10,
        segment_bytes: 50_000,
        ..Options::default()
    }
}

pub(super) fn create_topic(partitions: i32) -> Entry {
    Entry::Metadata(Metadata::TopicCreated {
        id: TOPIC,
        name: "t".into(),
        partitions,
        config: [("retention.ms".into(), "5".into())].into(),
    })
}

/// A batch without a producer.
pub(super) fn plain(base_offset: i64, records: Vec<NewRecord>) -> NewBatch {
    NewBatch {
        base_offset: Offset::new(base_offset),
        leader_epoch: Some(LeaderEpoch::new(1)),
        producer: None,
        is_transactional: false,
        is_control: false,
        records,
    }
}

pub(super) fn records(base_offset: i64, sizes: &[usize], leader_epoch: i32) -> RecordBatch {
    let record = |size: &usize| {
        let value = Bytes::from(vec![b'a' + (base_offset % 26) as u8; *size]);
        NewRecord::new(Timestamp::from_millis(base_offset), None, Some(value))
    };
    let mut batch = plain(base_offset, sizes.iter().map(record).collect());
    batch.leader_epoch = Some(LeaderEpoch::new(leader_epoch));
    batch.write().unwrap()
}

/// One record.
pub(super) fn with_value(value: Vec<u8>) -> RecordBatch {
    let record = NewRecord::new(Timestamp::from_millis(0), None, Some(value.into()));
    plain(0, vec![record]).write().unwrap()
}

pub(super) type Stored = BTreeMap<PartitionId, Vec<RecordBatch>>;

/// Every batch that is stored, read in small pieces.
pub(super) fn read_all(storage: &Storage, recovered: &Recovered) -> std::io::Result<Stored> {
    let mut all = Stored::new();
    for (at, log) in &recovered.partitions {
        let batches = all.entry(*at).or_default();
        let mut from = log.log_start_offset;
        loop {
            let end = log.log_end_offset;
            let read = storage.reader.read(*at, from, end, 2000)?;
            let Some(last) = read.last() else { break };
            from = last.next_offset();
            batches.extend(read);
        }
    }
    all.retain(|_, batches| !batches.is_empty());
    Ok(all)
}

pub(super) fn open(
    disk: &(impl Disk + Clone + 'static),
    options: Options,
) -> Result<(Storage, Recovered), OpenError> {
    Storage::open(Arc::new(disk.clone()), options)
}

/// Writes what was appended, as the writer's thread does.
pub(super) fn write(storage: &mut Storage) -> std::io::Result<Position> {
    let groups: Vec<_> = storage.journal.take_group().into_iter().collect();
    storage.writer.write(&groups)
}

impl Storage {
    /// Appends a batch, and writes it with everything before it.
    #[track_caller]
    pub(super) fn produce(&mut self, at: PartitionId, batch: RecordBatch) {
        self.journal.append(Entry::Batch { at, batch });
        write(self).unwrap();
    }

    /// The same for a metadata record.
    #[track_caller]
    pub(super) fn change(&mut self, change: Metadata) {
        self.journal.append(Entry::Metadata(change));
        write(self).unwrap();
    }

    #[track_caller]
    pub(super) fn checkpoint(&mut self, millis: i64) {
        self.background
            .checkpoint(Timestamp::from_millis(millis))
            .unwrap();
    }
}
