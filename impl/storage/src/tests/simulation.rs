//! Random histories of a data directory, checked against a reference model of the appended data.
//!
//! The storage checks of `fencepost simulate` are no substitute: they miss the bugs `NotWrittenAgain` and `AbortedNotFlushed` of
//! [`Fault`].

use bytes::Bytes;
use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord, RecordBatch};
use fencepost::partition::ProducerStates;
use fencepost::types::{
    CoordinatorEpoch, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp,
    TransactionResult,
};

use super::consumer::Consumer;
use super::faults::{Fault, FaultyDisk};
use super::reference_log::{ReferenceLogs, reference_logs};
use super::support::{COMPACTED, TOPIC, at, create_topic, open, read_all};
use crate::compression::tests::{CODECS, recompressed};
use crate::segments::dir;
use crate::{
    Background, Disk, Entry, Fsync, Journal, Metadata, OpenError, Options, PartitionId, Random,
    Reader, Recovered, SimDisk, Storage, Writer,
};

/// One seed's directory, and all that was ever appended to it.
pub(super) struct Simulation {
    random: Random,
    pub(super) disk: FaultyDisk,
    options: Options,
    /// How much memory compaction may take for keys.
    key_bytes: usize,
    deletes_topic: bool,
    /// The size of the largest record value.
    largest_value: usize,
    entries: Vec<Entry>,
    acknowledged: usize,
    references: ReferenceLogs,
    /// Of the directory that is open.
    consumer: Option<Consumer>,
    /// The first wrong result that a consumer received.
    misled: Result<(), String>,
    /// How often a checkpoint has left a log behind.
    left_behind: usize,
    /// How often a checkpoint step has deferred one.
    deferred: usize,
    /// Whether the test has deleted or corrupted a transaction index. Otherwise none may need a repair.
    has_corrupt_txn_index: bool,
    /// The trace of actions, for diagnosing a failure.
    trace: Vec<String>,
}

impl Simulation {
    pub(super) fn new(seed: u64, fsync: Fsync) -> Self {
        let options = Options {
            fsync,
            journal_file_bytes: 16 << 10,
            segment_bytes: 3000,
            producer_expiration_ms: i64::MAX,
            ..Options::default()
        };
        Self {
            random: Random::new(seed),
            disk: FaultyDisk {
                disk: SimDisk::new(seed),
                fault: None,
            },
            options,
            // One key, two of the five that there are, or all.
            key_bytes: [1, 300, usize::MAX][seed as usize % 3],
            deletes_topic: false,
            largest_value: 1500,
            entries: Vec::new(),
            acknowledged: 0,
            references: ReferenceLogs::new(),
            consumer: None,
            misled: Ok(()),
            left_behind: 0,
            deferred: 0,
            has_corrupt_txn_index: false,
            trace: Vec::new(),
        }
    }

    /// The recovered entries must be a prefix of the appended ones that includes every acknowledged entry.
    fn check(&mut self, storage: &Storage, recovered: &Recovered) -> Result<(), String> {
        let last = storage.journal.last().0 as usize;
        if last < self.acknowledged || last > self.entries.len() {
            let (acknowledged, all) = (self.acknowledged, self.entries.len());
            return Err(format!(
                "{last} of {all} entries were recovered, {acknowledged} were acknowledged"
            ));
        }
        let mut findings = storage
            .reader
            .take_findings()
            .into_iter()
            .map(|it| it.to_string());
        if let Some(repair) =
            findings.find(|it| it.contains(".txnindex") && !self.has_corrupt_txn_index)
        {
            return Err(repair);
        }
        self.entries.truncate(last);
        self.acknowledged = last;
        self.references = reference_logs(&self.entries);
        let read = read_all(storage, recovered).map_err(|error| error.to_string())?;
        if !recovered.partitions.keys().eq(self.references.keys()) {
            return Err(format!("partitions {:?}", recovered.partitions.keys()));
        }
        for (at, reference) in &self.references {
            let found = read.get(at).map_or(&[][..], |it| it);
            let checked = reference.check(*at, &recovered.partitions[at], found);
            checked.map_err(|what| format!("{:?}-{}: {what}", at.topic, at.partition))?;
        }
        Ok(())
    }

    fn next_entry(&mut self, epoch: i32) -> Entry {
        match self.entries.len() {
            0 => return create_topic(2),
            1 => return create_compacted(&mut self.random),
            _ => {}
        }
        let deletion = Entry::Metadata(Metadata::TopicDeleted { id: TOPIC });
        let mut newest_first = self.entries.iter().rev();
        let is_deleted =
            newest_first.find(|it| **it == deletion || **it == create_topic(2)) == Some(&deletion);
        let random = &mut self.random;
        // The topic returns under its old ID, as it does with a recovered controller.
        if self.deletes_topic && random.chance(if is_deleted { 30 } else { 4 }) {
            return if is_deleted {
                create_topic(2)
            } else {
                deletion
            };
        }
        let at = match if is_deleted { 2 } else { random.below(3) } {
            2 => PartitionId {
                topic: COMPACTED,
                partition: 0,
            },
            partition => at(partition as i32),
        };
        let reference = self.references.entry(at).or_default();
        let (start, end) = (reference.start, reference.end);
        let may_shrink = end > start && (at.topic == TOPIC || random.chance(30));
        match random.below(100) {
            0..4 if may_shrink => {
                let offset = start + 1 + random.below((end - start) as u64) as i64;
                let offset = Offset::new(offset);
                Entry::Metadata(Metadata::LogStart { at, offset })
            }
            4..7 if may_shrink && at.topic == TOPIC && !reference.batches.is_empty() => {
                let cut = random.below(reference.batches.len() as u64) as usize;
                let to = reference.batches[cut].base_offset().get().max(start);
                let to = Offset::new(to);
                Entry::Metadata(Metadata::Truncated { at, to })
            }
            7 => Entry::Metadata(Metadata::NextProducerId(self.entries.len() as i64)),
            _ => {
                let (producers, _) = reference.follow();
                let batch = next_batch(random, &producers, end, epoch, self.largest_value);
                Entry::Batch { at, batch }
            }
        }
    }

    /// Opens the directory and works until the disk fails or the steps are done.
    fn run(&mut self, steps: u64) -> Result<(), String> {
        self.disk.disk.mend();
        let (mut storage, recovered) = match open(&self.disk, self.options) {
            Ok(opened) => opened,
            // An I/O failure, not corrupt data.
            Err(OpenError::Io { source, .. }) if source.kind() == std::io::ErrorKind::Other => {
                return Ok(());
            }
            Err(error) => return Err(error.to_string()),
        };
        self.check(&storage, &recovered)?;
        storage.background.cleaner.key_bytes = self.key_bytes;
        let bounds = &mut storage.background.bounds;
        [
            bounds.bulk_threshold,
            bounds.with_bulk_sync,
            bounds.with_fsync,
        ] = [5, 3, 3].map(|most| 1 + self.random.below(most) as usize);
        bounds.compacted_bytes = 200 << self.random.below(5);
        self.consumer = Some(Consumer::new(&recovered));
        let epoch = recovered.leader_epoch.get();
        for _ in 0..steps {
            let written = self.write(&mut storage.journal, &mut storage.writer, epoch);
            if written.is_err() {
                return Ok(());
            }
            if self.random.chance(20) && storage.writer.rest().is_err() {
                return Ok(());
            }
            // A failure here is not fatal: the next round retries.
            let done = self.maintain(&mut storage, epoch);
            self.record_step(done);
            self.consume(&storage.reader);
            std::mem::replace(&mut self.misled, Ok(()))?;
            self.left_behind += storage.background.lagging.stuck.len();
            self.deferred += storage.background.lagging.deferred.len();
            if self.random.chance(5) {
                self.break_snapshot();
            }
        }
        Ok(())
    }

    /// Writes some entries, as the node's thread and the writer's do.
    fn write(
        &mut self,
        journal: &mut Journal,
        writer: &mut Writer,
        epoch: i32,
    ) -> std::io::Result<()> {
        for _ in 0..self.random.below(5) {
            let entry = self.next_entry(epoch);
            self.entries.push(entry.clone());
            self.references = reference_logs(&self.entries);
            self.consumer.iter_mut().for_each(|it| it.follow(&entry));
            assert_eq!(journal.append(entry).0, self.entries.len() as u64);
        }
        let groups: Vec<_> = journal.take_group().into_iter().collect();
        self.acknowledged = writer.write(&groups)?.0 as usize;
        Ok(())
    }

    fn consume(&mut self, reader: &Reader) {
        let compacted = self.references.iter().find(|(at, _)| at.topic == COMPACTED);
        if let Some(((_, reference), consumer)) = compacted.zip(self.consumer.as_mut()) {
            let checked = consumer.check(reader, reference);
            self.misled = std::mem::replace(&mut self.misled, Ok(())).and(checked);
        }
    }

    fn checkpoint(&mut self, disk: &mut Background, now: Timestamp) -> std::io::Result<()> {
        let stored = disk.checkpoint_step(now)?;
        self.consumer.iter_mut().for_each(|it| it.stored(&stored));
        Ok(())
    }

    fn record_step(&mut self, what: impl std::fmt::Debug) {
        let operation = self.disk.disk.operations();
        self.trace.push(format!("{operation}: {what:?}"));
    }

    fn maintain(&mut self, storage: &mut Storage, epoch: i32) -> std::io::Result<&'static str> {
        let newest = self.references.values().map(|it| it.end).max();
        let now = Timestamp::from_millis(newest.unwrap_or(0) / 3);
        match self.random.below(100) {
            0..25 => self
                .checkpoint(&mut storage.background, now)
                .map(|()| "checkpoint"),
            25..40 => self.compact(storage, now, epoch).map(|()| "compact"),
            _ => Ok("write"),
        }
    }

    /// Compacts concurrently with writes.
    fn compact(
        &mut self,
        storage: &mut Storage,
        now: Timestamp,
        epoch: i32,
    ) -> std::io::Result<()> {
        let goes_too_far = self.disk.fault == Some(Fault::OpenTransactionCompacted);
        let below = |stable| if goes_too_far { Offset::MAX } else { stable };
        let Storage {
            journal,
            writer,
            background,
            reader,
        } = storage;
        background.compact_below(now, &below, &mut |disk| {
            if self.random.chance(30) {
                // After a failure, the next write ends the run.
                let written = self.write(journal, writer, epoch);
                self.record_step(("written while a log is compacted", written.is_ok()));
            }
            if self.random.chance(30) {
                let done = self.checkpoint(disk, now);
                self.record_step(done.map(|()| "checkpoint in between"));
            }
            self.consume(reader);
            self.random.chance(95)
        })
    }

    /// Several runs, each ended by power loss at some operation, by a disk failure or by a kill.
    pub(super) fn with_power_cuts(&mut self) -> Result<(), String> {
        let disk = self.disk.disk.clone();
        for _ in 0..4 {
            let now = disk.operations();
            disk.cut_power_at(now + 1 + self.random.below(200));
            if self.random.chance(25) {
                disk.fail_at(now + 1 + self.random.below(80));
            }
            self.run(12)?;
            if self.random.chance(40) {
                self.record_step("kill");
                disk.kill();
                self.run(self.random.clone().below(6))?;
            }
            self.record_step("power cut");
            disk.lose_power();
            if self.random.chance(30) {
                self.lose_what_follows_from_records();
            }
        }
        self.run(0)
    }
}

impl Simulation {
    /// Makes one log's producer snapshot unreadable, so its segments cannot be written until the next startup.
    fn break_snapshot(&mut self) {
        let disk = self.disk.disk.clone();
        let files = disk.files().into_iter().map(|(path, _)| path);
        let snapshots: Vec<String> = files.filter(|it| it.ends_with(".snapshot")).collect();
        if !snapshots.is_empty() {
            let path = &snapshots[self.random.below(snapshots.len() as u64) as usize];
            self.record_step(("cannot be read", path));
            disk.break_sector(path, 0);
        }
    }

    /// Deletes or corrupts an index or a partition's last snapshot. All of them can be rebuilt.
    fn lose_what_follows_from_records(&mut self) {
        let disk = self.disk.disk.clone();
        let files: Vec<String> = disk.files().into_iter().map(|(path, _)| path).collect();
        // Producer state cannot be rebuilt from records deleted from the start of the log.
        let is_last = |path: &&String| {
            let mut whole = self.references.iter().filter(|(_, log)| log.start == 0);
            whole.any(|(at, _)| {
                let mut beside = files.iter().filter(|it| it.starts_with(&dir(*at)));
                beside.rfind(|it| it.ends_with(".snapshot")) == Some(*path)
            })
        };
        let follows = |path: &&String| path.ends_with("index") || is_last(path);
        let found: Vec<&String> = files.iter().filter(follows).collect();
        let Some(last) = found.len().checked_sub(1) else {
            return;
        };
        let path = found[self.random.below(last as u64 + 1) as usize];
        self.has_corrupt_txn_index |= path.ends_with(".txnindex");
        // Corruption of a snapshot is detected only when it is read.
        if path.ends_with(".snapshot") || self.random.chance(50) {
            self.record_step(("lost", path));
            disk.remove(path).expect("the power is on");
        } else {
            self.record_step(("damaged", path));
            disk.corrupt(path, self.random.below(40));
        }
    }
}

fn create_compacted(random: &mut Random) -> Entry {
    let mut either = |values: [&'static str; 2]| values[random.below(2) as usize];
    let config = [
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0.1"),
        ("delete.retention.ms", either(["0", "8"])),
        ("file.delete.delay.ms", either(["0", "5"])),
        ("max.compaction.lag.ms", either(["1", "1000000"])),
        ("index.interval.bytes", either(["0", "4096"])),
        ("segment.bytes", "1500"),
    ];
    Entry::Metadata(Metadata::TopicCreated {
        id: COMPACTED,
        name: "__consumer_offsets".into(),
        partitions: 1,
        config: config.map(|(key, value)| (key.into(), value.into())).into(),
    })
}

fn next_batch(
    random: &mut Random,
    producers: &ProducerStates,
    end: i64,
    epoch: i32,
    largest_value: usize,
) -> RecordBatch {
    let id = ProducerId::new(random.below(4) as i64);
    let state = producers.get(id);
    let producer_epoch = state.map_or(ProducerEpoch::ZERO, |it| it.epoch);
    let is_open = state.is_some_and(|it| it.current_txn_first_offset.is_some());
    let timestamp = Timestamp::from_millis(end / 3);
    let mut batch = if is_open && random.chance(40) {
        let marker = EndTxnMarker {
            result: [TransactionResult::Commit, TransactionResult::Abort][random.below(2) as usize],
            coordinator_epoch: CoordinatorEpoch::new(epoch),
        };
        NewBatch::end_txn_marker(id, producer_epoch, marker, timestamp)
    } else {
        let sequence = state.and_then(|it| it.last_sequence());
        let size = [1, 50, 300, largest_value][random.below(4) as usize];
        let records = (0..=random.below(3)).map(|_| {
            // Half of a value is incompressible, so that compressed batches also span sectors.
            let mut value: Vec<u8> = (0..size / 2).map(|_| random.number() as u8).collect();
            value.resize(size, b'.');
            let key = Bytes::from(vec![b'a' + random.below(5) as u8]);
            NewRecord::new(
                timestamp,
                Some(key),
                random.chance(85).then(|| value.into()),
            )
        });
        let producer = BatchProducer {
            producer_id: id,
            producer_epoch,
            base_sequence: Some(sequence.map_or(Sequence::ZERO, |last| last.plus(1))),
        };
        // Two producers are transactional, one only idempotent, and one neither.
        NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: (id.get() < 3).then_some(producer),
            is_transactional: id.get() < 2,
            is_control: false,
            records: records.collect(),
        }
    };
    batch.base_offset = Offset::new(end);
    batch.leader_epoch = Some(LeaderEpoch::new(epoch));
    let written = batch.write().unwrap();
    match CODECS.get(random.below(8) as usize) {
        Some(codec) if !batch.is_control => recompressed(&written, *codec),
        Some(_) | None => written,
    }
}

/// Runs a scenario with each seed, and prints the trace of the first that fails.
fn for_seeds(
    seeds: u64,
    fsync: Fsync,
    mut scenario: impl FnMut(&mut Simulation) -> Result<(), String>,
) {
    for seed in 0..seeds {
        let mut simulation = Simulation::new(seed, fsync);
        if let Err(what) = scenario(&mut simulation) {
            panic!("seed {seed}: {what}\n{}", simulation.trace.join("\n"));
        }
    }
}

#[test]
fn acknowledged_writes_survive_any_crash() {
    let (mut left_behind, mut deferred) = (0, 0);
    for_seeds(1500, Fsync::Group, |simulation| {
        simulation.with_power_cuts()?;
        left_behind += simulation.left_behind;
        deferred += simulation.deferred;
        Ok(())
    });
    assert!(deferred > 1000, "{deferred}");
    assert!(left_behind > 100, "{left_behind}");
}

#[test]
fn batches_larger_than_a_journal_file_survive_any_crash() {
    for_seeds(200, Fsync::Group, |simulation| {
        simulation.largest_value = 9000;
        simulation.with_power_cuts()
    });
}

#[test]
fn with_fsync_never_acknowledged_writes_survive_a_kill() {
    for_seeds(200, Fsync::Never, |simulation| {
        for _ in 0..4 {
            simulation.run(6)?;
            simulation.disk.disk.kill();
        }
        simulation.run(0)
    });
}

#[test]
fn a_topic_that_returns_under_its_old_id_has_only_its_new_records() {
    for_seeds(500, Fsync::Group, |simulation| {
        simulation.deletes_topic = true;
        simulation.with_power_cuts()
    });
}

/// Long enough for several compaction passes.
#[test]
fn consumers_miss_nothing_across_repeated_compactions() {
    for_seeds(100, Fsync::Group, |simulation| simulation.run(80));
}
