//! Apache Kafka's own `DumpLogSegments` reads the partition directories, and must report what was written.
//!
//! Without java or mvn the test prints a line and passes; with `FENCEPOST_REQUIRE_ALL=1` it fails.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord, RecordBatch};
use fencepost::partition::{AbortedTxn, ProducerStates};
use fencepost::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use fencepost::records::transaction_log::{
    TransactionLogKey, TransactionLogValue, TransactionLogValueVersion,
};
use fencepost::types::{
    CoordinatorEpoch, GroupId, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp,
    TopicPartition, TransactionResult, TransactionVersion, TransactionalId,
};
use fencepost_storage::{Entry, Metadata, Options, PartitionId, RealDisk, Storage};
use uuid::Uuid;

const KAFKA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka");
/// With its version, because Maven would otherwise choose one.
const BUILD_CLASSPATH: &str =
    "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath";

/// Where Kafka's jars are; none where the tools to find them are missing. Found once for all tests.
fn classpath() -> Option<&'static str> {
    static FOUND: LazyLock<Option<String>> = LazyLock::new(find_classpath);
    FOUND.as_deref()
}

fn find_classpath() -> Option<String> {
    let target = Path::new(KAFKA).join("target");
    let kept = target.join("classpath");
    if let Ok(classpath) = fs::read_to_string(&kept)
        && classpath.split(':').all(|jar| Path::new(jar).exists())
    {
        return Some(classpath);
    }
    fs::create_dir_all(&target).unwrap();
    let fresh = target.join(format!("classpath.{}", std::process::id()));
    let mut maven = Command::new("mvn");
    maven.args(["-q", "-B", BUILD_CLASSPATH, "-f"]);
    maven.arg(Path::new(KAFKA).join("pom.xml"));
    maven.arg(format!("-Dmdep.outputFile={}", fresh.display()));
    match maven.output() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        other => {
            let output = other.unwrap();
            assert!(output.status.success(), "{output:?}");
            fs::rename(&fresh, &kept).unwrap();
            Some(fs::read_to_string(&kept).unwrap())
        }
    }
}

fn has_java() -> bool {
    Command::new("java").arg("-version").output().is_ok()
}

/// Reports that Kafka's tool is missing, bypassing the test runner's output capture.
fn skip() {
    let required = std::env::var_os("FENCEPOST_REQUIRE_ALL").is_some_and(|all| all == "1");
    assert!(
        !required,
        "FENCEPOST_REQUIRE_ALL=1, but java or mvn is missing"
    );
    let line = "SKIPPED: DumpLogSegments needs java and mvn\n";
    io::stderr().write_all(line.as_bytes()).unwrap();
}

fn dump(classpath: &str, files: &[PathBuf], options: &[&str]) -> String {
    let files: Vec<String> = files.iter().map(|it| it.display().to_string()).collect();
    let output = Command::new("java")
        .args(["-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", classpath])
        .args([
            "org.apache.kafka.tools.DumpLogSegments",
            "--files",
            &files.join(","),
        ])
        .args(options)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        output.status.success(),
        "{text}{}",
        String::from_utf8_lossy(&output.stderr)
    );
    text
}

/// The files of a partition with this ending, in order.
fn files(root: &Path, at: PartitionId, ending: &str) -> Vec<PathBuf> {
    let dir = root.join(format!("topics/{}-{}", at.topic, at.partition));
    let entries = fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let has_ending = |path: &PathBuf| path.extension().is_some_and(|it| it == ending);
    let mut files: Vec<PathBuf> = entries.filter(has_ending).collect();
    files.sort();
    files
}

/// The value that follows `name: ` in a line.
fn field<'a>(line: &'a str, name: &str) -> &'a str {
    let start = line
        .find(&format!("{name}: "))
        .unwrap_or_else(|| panic!("{name} in {line}"));
    let value = &line[start + name.len() + 2..];
    value.split(' ').next().unwrap()
}

struct Broker {
    storage: Storage,
    epoch: LeaderEpoch,
}

impl Broker {
    fn create(&mut self, topic: u128, name: &str) -> PartitionId {
        self.create_with(topic, name, &[("segment.bytes", "20000")])
    }

    fn create_with(&mut self, topic: u128, name: &str, config: &[(&str, &str)]) -> PartitionId {
        let id = Uuid::from_u128(topic);
        let config = config
            .iter()
            .map(|(key, value)| ((*key).into(), (*value).into()));
        self.storage
            .journal
            .append(Entry::Metadata(Metadata::TopicCreated {
                id,
                name: name.into(),
                partitions: 1,
                config: config.collect(),
            }));
        PartitionId {
            topic: id,
            partition: 0,
        }
    }

    fn append(&mut self, at: PartitionId, mut batch: NewBatch, log: &mut Vec<RecordBatch>) {
        let end = log.last().map_or(Offset::ZERO, RecordBatch::next_offset);
        batch.base_offset = end;
        batch.leader_epoch = Some(self.epoch);
        let batch = batch.write().unwrap();
        log.push(batch.clone());
        self.storage.journal.append(Entry::Batch { at, batch });
    }

    fn write(&mut self) {
        let group = self.storage.journal.take_group().unwrap();
        self.storage.writer.write(&[group]).unwrap();
    }

    fn save(&mut self) {
        self.write();
        self.storage
            .background
            .checkpoint(Timestamp::from_millis(0))
            .unwrap();
    }
}

fn plain(records: Vec<NewRecord>) -> NewBatch {
    NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records,
    }
}

fn data(id: i64, sequence: i32, time: i64) -> NewBatch {
    let value = Some(Bytes::from(vec![b'v'; 900]));
    let record = NewRecord::new(Timestamp::from_millis(time), None, value);
    NewBatch {
        producer: Some(BatchProducer {
            producer_id: ProducerId::new(id),
            producer_epoch: ProducerEpoch::ZERO,
            base_sequence: Some(Sequence::new(sequence)),
        }),
        is_transactional: true,
        ..plain(vec![record; 2])
    }
}

/// Transactions of two producers that overlap; every third is aborted.
fn transactions(broker: &mut Broker, at: PartitionId) -> Vec<RecordBatch> {
    let mut log = Vec::new();
    for round in 0..40 {
        let time = 1_000_000 + i64::from(round) * 10;
        broker.append(at, data(1, round * 2, time), &mut log);
        broker.append(at, data(2, round * 2, time + 5), &mut log);
        for id in [1, 2] {
            let is_aborted = (i64::from(round) + id) % 3 == 0;
            let marker = EndTxnMarker {
                result: if is_aborted {
                    TransactionResult::Abort
                } else {
                    TransactionResult::Commit
                },
                coordinator_epoch: CoordinatorEpoch::new(4),
            };
            let time = Timestamp::from_millis(time + 6);
            let epoch = ProducerEpoch::ZERO;
            let marker = NewBatch::end_txn_marker(ProducerId::new(id), epoch, marker, time);
            broker.append(at, marker, &mut log);
        }
    }
    broker.append(at, data(1, 80, 2_000_000), &mut log);
    log
}

fn open(root: &Path) -> Broker {
    let disk = Arc::new(RealDisk::new(root).unwrap());
    let (storage, recovered) = Storage::open(disk, Options::default()).unwrap();
    Broker {
        storage,
        epoch: recovered.leader_epoch,
    }
}

#[test]
fn dump_log_segments_agrees() {
    let Some(classpath) = classpath().filter(|_| has_java()) else {
        skip();
        return;
    };
    let dir = tempfile::tempdir().unwrap();
    let mut broker = open(dir.path());
    let at = broker.create(1, "orders");
    let log = transactions(&mut broker, at);
    broker.save();
    let find = |ending| files(dir.path(), at, ending);

    let logs = find("log");
    assert!(logs.len() > 5, "{logs:?}");
    let text = dump(classpath, &logs, &["--deep-iteration", "--print-data-log"]);
    let lines: Vec<&str> = text
        .lines()
        .filter(|it| it.starts_with("baseOffset"))
        .collect();
    assert_eq!(lines.len(), log.len());
    for (line, batch) in lines.iter().zip(&log) {
        let header = batch.header();
        assert_eq!(field(line, "baseOffset"), batch.base_offset().to_string());
        assert_eq!(field(line, "lastOffset"), batch.last_offset().to_string());
        assert_eq!(field(line, "count"), header.record_count.to_string());
        assert_eq!(field(line, "isControl"), header.is_control.to_string());
        assert_eq!(field(line, "isvalid"), "true");
    }

    // Kafka compares each entry with the log, and prints a line where they differ.
    let mut indexes = find("index");
    indexes.extend(find("timeindex"));
    let text = dump(classpath, &indexes, &[]);
    let entries = ["offset: ", "timestamp: "].map(|start| {
        let lines = text.lines().filter(|line| line.starts_with(start));
        lines.count()
    });
    assert!(entries.iter().all(|count| *count > 20), "{text}");
    let expected = |line: &str| {
        let starts = ["Dumping ", "offset: ", "timestamp: "];
        line.is_empty()
            || line.ends_with(" is empty.")
            || starts.iter().any(|it| line.starts_with(it))
    };
    assert!(text.lines().all(expected), "{text}");

    let (producers, aborted) = follow(&log);
    let text = dump(classpath, &find("txnindex"), &[]);
    let lines: Vec<&str> = text
        .lines()
        .filter(|it| it.starts_with("version"))
        .collect();
    assert_eq!(lines, aborted);
    let snapshots = find("snapshot");
    let text = dump(classpath, &snapshots[snapshots.len() - 1..], &[]);
    let lines: Vec<&str> = text
        .lines()
        .filter(|it| it.starts_with("producerId"))
        .collect();
    let producers: Vec<_> = producers.iter().collect();
    let batches = producers.iter().flat_map(|(id, state)| {
        let batches = state.batches.iter();
        batches.map(move |batch| (id, state, batch))
    });
    assert_eq!(lines.len(), batches.clone().count());
    for (line, (id, state, batch)) in lines.iter().zip(batches) {
        assert_eq!(field(line, "producerId"), id.to_string());
        assert_eq!(field(line, "lastSequence"), batch.last_sequence.to_string());
        assert_eq!(field(line, "lastOffset"), batch.last_offset.to_string());
        let open = match state.current_txn_first_offset {
            Some(first) => format!("OptionalLong[{first}]"),
            None => "OptionalLong.empty".into(),
        };
        assert_eq!(field(line, "currentTxnFirstOffset"), open);
    }
}

/// A tombstone and an abort marker, in batches with a delete horizon.
#[test]
#[ignore = "long"]
fn dump_log_segments_reads_what_compaction_has_left() {
    let Some(classpath) = classpath().filter(|_| has_java()) else {
        skip();
        return;
    };
    let dir = tempfile::tempdir().unwrap();
    let mut broker = open(dir.path());
    let config = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1"),
        ("delete.retention.ms", "1000"),
    ];
    let at = broker.create_with(1, "orders", &config);
    let mut log = Vec::new();
    let changes = [("gone", Some("1"), 70), ("gone", None, 71)];
    for (key, value, time) in changes {
        let time = Timestamp::from_millis(time);
        let record = NewRecord::new(time, Some(key.into()), value.map(Bytes::from));
        broker.append(at, plain(vec![record]), &mut log);
    }
    broker.append(at, data(1, 0, 72), &mut log);
    let marker = EndTxnMarker {
        result: TransactionResult::Abort,
        coordinator_epoch: CoordinatorEpoch::new(4),
    };
    let (id, epoch) = (ProducerId::new(1), ProducerEpoch::ZERO);
    let marker = NewBatch::end_txn_marker(id, epoch, marker, Timestamp::from_millis(73));
    broker.append(at, marker, &mut log);
    broker.append(at, data(2, 0, 74), &mut log);
    broker.write();
    // Producers have expired by then.
    let now = 100 * 86_400_000;
    let disk = &mut broker.storage.background;
    disk.checkpoint(Timestamp::from_millis(74)).unwrap();
    disk.compact(Timestamp::from_millis(now)).unwrap();

    let logs = files(dir.path(), at, "log");
    let text = dump(classpath, &logs, &["--deep-iteration", "--print-data-log"]);
    let mut lines = text.lines();
    let expected = [("1", "71", "false"), ("4", "73", "true")];
    for (offset, time, is_control) in expected {
        let batch = lines.find(|it| it.starts_with("baseOffset")).unwrap();
        assert_eq!(field(batch, "baseOffset"), offset, "{text}");
        assert_eq!(field(batch, "isControl"), is_control);
        let horizon = format!("OptionalLong[{}]", now + 1000);
        assert_eq!(field(batch, "deleteHorizonMs"), horizon);
        assert_eq!(field(batch, "isvalid"), "true");
        let record = lines.next().unwrap();
        assert_eq!(field(record, "offset"), offset);
        assert_eq!(field(record, "CreateTime"), time);
    }
}

/// The producers after this log, and the lines that Kafka prints for its aborted transactions.
fn follow(log: &[RecordBatch]) -> (ProducerStates, Vec<String>) {
    let mut producers = ProducerStates::default();
    let mut aborted = Vec::new();
    for batch in log {
        let completed = producers.apply(batch).unwrap();
        if let Some(it) = completed.and_then(|it| AbortedTxn::of(it, &producers)) {
            aborted.push(format!(
                "version: 0 producerId: {} firstOffset: {} lastOffset: {} lastStableOffset: {}",
                it.producer_id, it.first_offset, it.last_offset, it.last_stable_offset
            ));
        }
    }
    (producers, aborted)
}

#[test]
#[ignore = "long"]
fn dump_log_segments_decodes_the_state_topics() {
    let Some(classpath) = classpath().filter(|_| has_java()) else {
        skip();
        return;
    };
    let dir = tempfile::tempdir().unwrap();
    let mut broker = open(dir.path());
    let now = Timestamp::from_millis(5);
    let state = broker.create(1, "__transaction_state");
    let key = TransactionLogKey {
        transactional_id: TransactionalId::new("payments"),
    };
    let value = TransactionLogValue {
        producer_id: ProducerId::new(77),
        previous_producer_id: None,
        next_producer_id: None,
        producer_epoch: Some(ProducerEpoch::new(3)),
        next_producer_epoch: None,
        transaction_timeout_ms: 60_000,
        transaction_status: 1,
        transaction_partitions: Some(vec![TopicPartition::new("orders", 6)]),
        last_update_timestamp: now,
        start_timestamp: Some(now),
        client_transaction_version: TransactionVersion::V2,
    };
    let value = value.encode(TransactionLogValueVersion::V1).unwrap();
    let record = NewRecord::new(now, Some(key.encode().unwrap()), Some(value));
    broker.append(state, plain(vec![record]), &mut Vec::new());

    let offsets = broker.create(2, "__consumer_offsets");
    let key = OffsetCommitKey {
        group: GroupId::new("billing"),
        partition: TopicPartition::new("orders", 6),
    };
    let value = OffsetCommitValue {
        offset: Offset::new(4321),
        leader_epoch: None,
        metadata: "m".into(),
        commit_timestamp: now,
        expire_timestamp: None,
        topic_id: None,
    };
    let value = value.encode(3).unwrap();
    let record = NewRecord::new(now, Some(key.encode().unwrap()), Some(value));
    broker.append(offsets, plain(vec![record]), &mut Vec::new());
    broker.save();

    let state = files(dir.path(), state, "log");
    let text = dump(classpath, &state, &["--transaction-log-decoder"]);
    for part in ["payments", "77", "60000", "orders"] {
        assert!(text.contains(part), "{part} in {text}");
    }
    let offsets = files(dir.path(), offsets, "log");
    let text = dump(classpath, &offsets, &["--offsets-decoder"]);
    for part in ["billing", "orders", "4321"] {
        assert!(text.contains(part), "{part} in {text}");
    }
}
