//! A data directory with one topic, and every entry that was appended to it.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencepost::types::Timestamp;
use fencepost_storage::{
    Config, Disk, Entry, Fsync, Metadata, Options, PartitionId, Random, Recovered, SimDisk, Storage,
};
use uuid::Uuid;

use super::model::Log;

pub(super) const TOPIC: Uuid = Uuid::from_u128(7);
pub(super) const JOURNAL_FILE_BYTES: u64 = 16 << 10;
pub(super) const HEALTHY: &str = "the disk is healthy";

pub(super) fn partition(partition: i32) -> PartitionId {
    PartitionId {
        topic: TOPIC,
        partition,
    }
}

pub(super) fn config(pairs: &[(&str, &str)]) -> Config {
    pairs
        .iter()
        .map(|&(key, value)| (key.into(), value.into()))
        .collect()
}

/// The contents of the files whose paths contain `pattern`.
pub(super) fn files(disk: &SimDisk, pattern: &str) -> BTreeMap<String, Vec<u8>> {
    let selected = disk.files().into_iter().filter(|it| it.0.contains(pattern));
    BTreeMap::from_iter(selected.map(|(path, length)| {
        let bytes = disk
            .open(&path)
            .and_then(|it| it.read_vec(length as usize, 0));
        (path, bytes.expect(HEALTHY))
    }))
}

pub(super) fn limit_space(disk: &SimDisk, free: u64) {
    disk.set_capacity(free + disk.files().iter().map(|it| it.1).sum::<u64>());
}

pub(super) struct Fixture {
    pub disk: SimDisk,
    pub options: Options,
    pub storage: Storage,
    pub entries: Vec<Entry>,
}

impl Fixture {
    pub(super) fn new(random: &mut Random, fsync: Fsync, configs: &[(&str, &str)]) -> Self {
        let disk = SimDisk::with_varied_buffers(random.number());
        let options = Options {
            fsync,
            journal_file_bytes: JOURNAL_FILE_BYTES,
            segment_bytes: 2000,
            ..Options::default()
        };
        let (storage, _) = Storage::open(Arc::new(disk.clone()), options).expect(HEALTHY);
        let mut fixture = Self {
            disk,
            options,
            storage,
            entries: Vec::new(),
        };
        fixture.change(Metadata::TopicCreated {
            id: TOPIC,
            name: "t".into(),
            partitions: 2000,
            config: config(configs),
        });
        fixture
    }

    pub(super) fn log(&self, index: i32) -> Log {
        Log::of(&self.entries, partition(index))
    }

    pub(super) fn append(&mut self, entry: Entry) {
        self.entries.push(entry.clone());
        self.storage.journal.append(entry);
    }

    pub(super) fn write(&mut self) {
        let group = self.storage.journal.take_group();
        self.storage.writer.write(group.as_slice()).expect(HEALTHY);
    }

    pub(super) fn change(&mut self, change: Metadata) {
        self.append(Entry::Metadata(change));
        self.write();
    }

    pub(super) fn produce(&mut self, index: i32, batches: u64, random: &mut Random) {
        for _ in 0..batches {
            self.append(self.log(index).next_batch(random));
        }
        self.write();
    }

    pub(super) fn checkpoint(&mut self, time: i64) {
        self.storage
            .background
            .checkpoint(Timestamp::from_millis(time))
            .expect(HEALTHY);
    }

    #[track_caller]
    pub(super) fn restart(&mut self) -> Recovered {
        self.disk.kill();
        let (storage, recovered) =
            Storage::open(Arc::new(self.disk.clone()), self.options).expect("storage opens");
        self.storage = storage;
        recovered
    }

    /// The warnings for the operator since the last call.
    pub(super) fn findings(&self) -> String {
        self.storage
            .reader
            .take_findings()
            .iter()
            .map(ToString::to_string)
            .collect()
    }
}
