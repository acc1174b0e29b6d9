//! A fixture: one topic on a simulated disk.

use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::{Compression, NewBatch, NewRecord, RecordBatch};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};

use super::support::{TOPIC, at, small};
use crate::compression::tests::recompressed;
use crate::{Config, Fsync, Metadata, SimDisk, Storage};

pub(super) fn config(pairs: &[(&str, &str)]) -> Config {
    pairs
        .iter()
        .map(|(name, value)| ((*name).into(), (*value).into()))
        .collect()
}

/// A batch from text such as `a=1 b`, in which `b` is a tombstone.
pub(super) fn batch(timestamp: i64, records: &str) -> RecordBatch {
    let record = |text: &str| {
        let mut parts = text.split('=').map(|it| Bytes::from(it.to_owned()));
        NewRecord::new(
            Timestamp::from_millis(timestamp),
            parts.next(),
            parts.next(),
        )
    };
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: records.split(' ').map(record).collect(),
    };
    batch.write().unwrap()
}

pub(super) struct Topic {
    pub(super) disk: SimDisk,
    pub(super) storage: Storage,
    pub(super) defaults: Config,
    pub(super) end: Offset,
    fsync: Fsync,
}

impl Topic {
    pub(super) fn new(fsync: Fsync, pairs: &[(&str, &str)]) -> Self {
        let disk = SimDisk::new(1);
        let (storage, _) = Storage::open(Arc::new(disk.clone()), small(fsync)).unwrap();
        let mut topic = Self {
            disk,
            storage,
            defaults: Config::new(),
            end: Offset::ZERO,
            fsync,
        };
        topic.change(Metadata::TopicCreated {
            id: TOPIC,
            name: "t".into(),
            partitions: 1,
            config: config(pairs),
        });
        topic
    }

    pub(super) fn change(&mut self, change: Metadata) {
        self.storage.change(change);
    }

    pub(super) fn configure(&mut self, pairs: &[(&str, &str)]) {
        self.change(Metadata::TopicConfigured {
            id: TOPIC,
            config: config(pairs),
        });
    }

    pub(super) fn append(&mut self, batch: RecordBatch) {
        let batch = batch
            .placed_at(self.end, Some(LeaderEpoch::new(1)))
            .unwrap();
        self.end = batch.next_offset();
        self.storage.produce(at(0), batch);
    }

    pub(super) fn checkpoint(&mut self, now: i64) {
        self.storage.checkpoint(now);
    }

    /// Returns the remaining records.
    pub(super) fn compact(&mut self, now: i64) -> String {
        self.storage
            .background
            .compact(Timestamp::from_millis(now))
            .unwrap();
        self.records()
    }

    /// Loses power and recovers.
    pub(super) fn restart(&mut self) {
        self.disk.lose_power();
        let opened = Storage::open_with_defaults(
            Arc::new(self.disk.clone()),
            small(self.fsync),
            self.defaults.clone(),
        );
        self.storage = opened.unwrap().0;
    }

    /// Also asserts that a consumer reaches the log end offset.
    pub(super) fn batches(&self) -> Vec<RecordBatch> {
        let (mut batches, mut from) = (Vec::new(), Offset::ZERO);
        while from < self.end {
            let read = self.storage.reader.read(at(0), from, self.end, 1).unwrap();
            from = read
                .last()
                .expect("a batch before the log end")
                .next_offset();
            batches.extend(read);
        }
        batches
    }

    /// In the notation of [`batch`].
    pub(super) fn records(&self) -> String {
        let mut records = Vec::new();
        for batch in self.batches() {
            for record in recompressed(&batch, Compression::None).records().unwrap() {
                let record = record.unwrap();
                let parts: Vec<_> = record.key.into_iter().chain(record.value).collect();
                records.push(String::from_utf8(parts.join(&b'=')).unwrap());
            }
        }
        records.join(" ")
    }

    pub(super) fn file_sizes(&self, suffix: &str) -> Vec<u64> {
        let files = self.disk.files().into_iter();
        files
            .filter_map(|(path, size)| path.ends_with(suffix).then_some(size))
            .collect()
    }
}
