//! `record`, `validate` and `explain` end to end: a run is recorded, validated in any file encoding, and explained.

mod addresses;
mod faults;

use fencepost_tests::port::free_address;

use crate::support::{code, command, fencepost, json, stderr};
use fencepost::types::TransactionVersion;
use fencepost_broker::testing::{Producer, TestBroker};
use fencepost_conformance::suite::loopback::{Loopback, LoopbackConfig};
use fencepost_conformance::suite::wire::{
    Batch, Connection, ErrorCode, InitProducerId, TopicPartition, TransactionResult,
};
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Output, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// A recording proxy in front of a broker.
pub(crate) struct Recorder {
    process: Child,
    /// Where clients connect.
    pub address: String,
    folder: tempfile::TempDir,
}

impl Recorder {
    pub(crate) fn start(broker: SocketAddr, input: Stdio) -> Self {
        Self::start_with(broker, input, &[])
    }

    pub(crate) fn start_with(broker: SocketAddr, input: Stdio, arguments: &[&str]) -> Self {
        let bootstrap = broker.to_string();
        let folder = tempfile::tempdir().expect("a temporary folder");
        let out = folder.path().join("run.jsonl").display().to_string();
        let mut process = command(&["record", "--bootstrap", &bootstrap, "--out", &out])
            .args(arguments)
            .stdin(input)
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program runs");
        let stdout = process.stdout.take().expect("stdout is piped");
        let mut said = String::new();
        BufReader::new(stdout)
            .read_line(&mut said)
            .expect("the recorder prints its address");
        let address = said.split_whitespace().nth(1).expect("an address");
        Self {
            process,
            address: address.to_owned(),
            folder,
        }
    }

    /// Closes its stdin, waits for it to exit, and returns the recording.
    pub(crate) fn finish(mut self) -> (tempfile::TempDir, PathBuf) {
        drop(self.process.stdin.take());
        let ended = self.process.wait().expect("the process exits");
        assert!(ended.success());
        let path = self.folder.path().join("run.jsonl");
        (self.folder, path)
    }
}

fn broker() -> Loopback {
    let config = LoopbackConfig::new(TransactionVersion::V2);
    Loopback::start(config).expect("a free port of 127.0.0.1")
}

fn validate(path: &Path) -> Output {
    fencepost(&["validate", path.to_str().expect("a UTF-8 path")])
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A recording of a few cases, and its temporary directory.
fn recorded() -> (tempfile::TempDir, PathBuf) {
    let broker = broker();
    let recorder = Recorder::start(broker.address(), Stdio::piped());
    let judged = fencepost(&["conform", "--bootstrap", &recorder.address, "end/0?"]);
    assert_eq!(code(&judged), 0, "{}", stdout(&judged));
    recorder.finish()
}

#[test]
fn a_recording_without_a_checked_event_is_inconclusive() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("run.jsonl");
    let lost = r#"{"event":"lost","exchange":7}"#;
    for (text, description) in [("", "no events"), ("\n", "no events"), (lost, "1 events")] {
        fs::write(&path, text).expect("the file is writable");
        let output = validate(&path);
        let message = stderr(&output);
        assert_eq!(code(&output), 2, "{text:?}: {message}");
        assert!(
            message.contains("inconclusive") && message.contains(description),
            "{message}"
        );
        assert!(!stdout(&output).contains("conform"), "{}", stdout(&output));
        let shown = path.to_str().expect("a UTF-8 path");
        let output = fencepost(&["validate", shown, "--json"]);
        assert_eq!(code(&output), 2);
        assert_eq!(json(&output)["ok"], false);
    }
}

#[test]
fn the_recorder_exits_when_piped_stdin_closes_but_ignores_null_stdin() {
    let broker = broker();
    let mut without = Recorder::start(broker.address(), Stdio::null());
    sleep(Duration::from_millis(300));
    let ended = without.process.try_wait().expect("the child's status");
    assert!(
        ended.is_none(),
        "the recorder exited with stdin at /dev/null: {ended:?}"
    );
    without.process.kill().expect("it is running");
    without.process.wait().expect("the process exits");
    Recorder::start(broker.address(), Stdio::piped()).finish();
}

#[test]
fn a_recorder_that_cannot_listen_keeps_the_existing_file() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let keep = folder.path().join("keep.jsonl");
    fs::write(&keep, "an older run\n").expect("the file is writable");
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let listen = taken.local_addr().expect("an address").to_string();
    let out = keep.display().to_string();
    let broker = free_address().to_string();
    let arguments = [
        "record",
        "--bootstrap",
        &broker,
        "--listen",
        &listen,
        "--out",
        &out,
    ];
    let refused = fencepost(&arguments);
    assert_eq!(code(&refused), 2);
    assert!(stderr(&refused).contains(&format!("cannot listen on {listen}")));
    let kept = fs::read_to_string(&keep).expect("the file exists");
    assert_eq!(kept, "an older run\n");
}

#[test]
fn the_recorder_saves_an_earlier_recording() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let out = folder.path().join("run.jsonl").display().to_string();
    let bootstrap = free_address().to_string();
    for run in ["1", "2"] {
        fs::write(&out, run).expect("the file is writable");
        let mut recorder = command(&["record", "--bootstrap", &bootstrap, "--out", &out])
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program runs");
        let mut lines = BufReader::new(recorder.stderr.take().expect("stderr is piped")).lines();
        let note = lines.next().expect("a line").expect("text");
        recorder.kill().expect("the recorder runs");
        recorder.wait().expect("the process exits");
        assert!(note.ends_with(&format!("run.jsonl.{run}")), "{note}");
    }
    let read = |suffix| fs::read_to_string(format!("{out}{suffix}")).expect("the file exists");
    assert_eq!(["", ".1", ".2"].map(read), ["", "1", "2"]);
}

#[test]
fn the_recorder_warns_at_startup_if_the_broker_is_unreachable() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let out = folder.path().join("run.jsonl").display().to_string();
    let warnings = |broker: SocketAddr| {
        let bootstrap = broker.to_string();
        let mut recorder = command(&["record", "--bootstrap", &bootstrap, "--out", &out])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program runs");
        // The recorder prints its address once it has seen that stdin is open.
        let stdout = recorder.stdout.as_mut().expect("stdout is piped");
        let address = BufReader::new(stdout).lines().next();
        assert!(address.is_some(), "the recorder printed nothing");
        drop(recorder.stdin.take());
        let ended = recorder.wait_with_output().expect("the process exits");
        assert_eq!(code(&ended), 0);
        stderr(&ended)
    };
    let unreachable = free_address();
    let warned = warnings(unreachable);
    let expected = format!("warning: cannot connect to {unreachable}");
    assert!(warned.starts_with(&expected), "{warned}");
    assert_eq!(warnings(broker().address()), "");
}

/// Transactions of one ID over four partitions, recorded on Apache Kafka: two commits and an abort.
const FOUR_PARTITIONS: &str = include_str!("../../recordings/four_partitions.jsonl");

/// The markers and batches of four partitions have many interleavings, and all are searched.
#[test]
fn a_wrong_response_after_transactions_over_four_partitions_is_detected() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("run.jsonl");
    let wrong = FOUR_PARTITIONS.replace(r#""producer":[6,3]"#, r#""producer":[99,42]"#);
    assert_ne!(wrong, FOUR_PARTITIONS);
    fs::write(&path, wrong).expect("the file is writable");
    let output = validate(&path);
    let said = stdout(&output);
    assert_eq!(code(&output), 1, "{said}");
    assert!(
        said.contains("event 16: EndTxn of shop returned NONE (99,42)"),
        "{said}"
    );
}

/// The broker's responses are correct, but the client commits although its batch was rejected.
#[test]
fn validate_warns_of_a_commit_after_a_rejected_batch() {
    let version = TransactionVersion::V2;
    let broker = TestBroker::start_at(version).expect("a free port of 127.0.0.1");
    broker.create_topic("orders", 1).expect("a new topic");
    let recorder = Recorder::start(broker.address(), Stdio::piped());
    let address = recorder.address.parse().expect("an address");
    let mut shop = Connection::open(address, Duration::from_secs(10)).expect("a broker");
    let producer = loop {
        let identity = shop.init_producer_id(4, InitProducerId::plain("shop"));
        let identity = identity.expect("a response");
        if identity.error == ErrorCode::NONE {
            break identity.producer;
        }
        // The coordinator still loads its log.
        sleep(Duration::from_millis(20));
    };
    let place = TopicPartition::new("orders", 0);
    let mut send = |sequence, value: &str| {
        let batch = Batch::transactional(producer, sequence, value);
        let answer = shop.produce(12, Some("shop"), &place, &batch);
        answer.expect("a response").error
    };
    assert_eq!(send(0, "one"), ErrorCode::NONE);
    assert_ne!(send(7, "two"), ErrorCode::NONE);
    let ended = shop.end_txn(5, "shop", producer, TransactionResult::Commit);
    assert_eq!(ended.expect("a response").error, ErrorCode::NONE);
    let (_folder, path) = recorder.finish();
    let output = validate(&path);
    let printed = stdout(&output);
    assert_eq!(code(&output), 0, "{printed}");
    let warning = "shop commits without its batch for orders-0 (sequence 7)";
    assert!(
        printed.contains("Client behaviour was not checked"),
        "{printed}"
    );
    assert!(printed.contains(warning), "{printed}");
}

#[test]
fn an_abandoned_id_is_reported_with_the_event_and_the_reason() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("run.jsonl");
    let begun: Vec<_> = FOUR_PARTITIONS.lines().take(6).collect();
    let marker = r#"{"event":"asked","exchange":99,"request":{"kind":"write_txn_markers","markers":[{"producer":[6,0],"commit":false,"coordinator_epoch":0,"version":1,"partitions":[["orders",0]]}]}}"#;
    fs::write(&path, format!("{}\n{marker}\n", begun.join("\n"))).expect("the file is writable");
    let output = validate(&path);
    let said = stdout(&output);
    assert_eq!(code(&output), 2, "{said}");
    let expected = "shop was not checked from event 7 on: a marker was sent by an admin client";
    assert!(said.contains(expected), "{said}");
    let output = fencepost(&["validate", path.to_str().expect("a UTF-8 path"), "--json"]);
    let report = json(&output);
    assert_eq!(report["given_up"], 1);
    let given_up = &report["given_up_ids"][0];
    assert_eq!(
        (&given_up["id"], &given_up["event"]),
        (&"shop".into(), &7.into())
    );
    assert_eq!(report["ids"], 1);
    assert!(
        given_up["why"]
            .as_str()
            .is_some_and(|why| why.starts_with("a marker"))
    );
}

#[test]
fn a_recording_validates_the_same_in_any_encoding() {
    let (_folder, path) = recorded();
    let text = fs::read_to_string(&path).expect("the file exists");
    let verdict = |bytes: &[u8]| {
        fs::write(&path, bytes).expect("the file is writable");
        let output = validate(&path);
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        let printed = stdout(&output);
        assert!(
            printed.contains("responses conform to the model"),
            "{printed}"
        );
        let sums = printed.lines().find(|line| line.contains(" events, "));
        let sums = sums.and_then(|line| line.split(';').next());
        (sums.expect("the totals").to_owned(), printed.clone())
    };
    let (sums, _) = verdict(text.as_bytes());
    assert!(!sums.contains(", 0 checked"), "{sums}");
    let units = |text: &str| {
        text.encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<_>>()
    };
    for saved in [
        [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        [&[0xff, 0xfe], units(&text).as_slice()].concat(),
        text.replace('\n', "\r\n").into_bytes(),
        format!("{text}\n\n").into_bytes(),
        text.trim_end().as_bytes().to_vec(),
    ] {
        assert_eq!(verdict(&saved).0, sums);
    }
    let (_, printed) = verdict(&text.as_bytes()[..text.len() - 9]);
    let last = format!("Line {}, the last one, is truncated", text.lines().count());
    assert!(printed.contains(&last), "{printed}");
}

#[test]
fn a_corrupt_line_or_the_wrong_kind_of_file_is_reported() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("run.jsonl");
    let event = r#"{"event":"lost","exchange":7}"#;
    fs::write(&path, format!("{event}\n{}\n{event}\n", &event[..12]))
        .expect("the file is writable");
    let output = validate(&path);
    assert_eq!(code(&output), 2);
    assert!(stderr(&output).contains("line 2"), "{}", stderr(&output));

    let trace = "tests/traces/witness/S2_smoke_tv2.trace";
    let output = fencepost(&["validate", trace]);
    assert_eq!(code(&output), 2);
    let message = stderr(&output);
    assert!(
        message.contains(&format!("fencepost replay {trace}")),
        "{message}"
    );
    fs::write(&path, format!("{event}\n")).expect("the file is writable");
    let output = fencepost(&["replay", path.to_str().expect("a UTF-8 path")]);
    assert_eq!(code(&output), 2);
    assert!(
        stderr(&output).contains("fencepost validate"),
        "{}",
        stderr(&output)
    );
}

#[test]
fn an_oversized_line_is_rejected_by_its_size() {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(file.path(), r#"{"event":""#).expect("the file is writable");
    file.as_file().set_len(3 << 30).expect("a sparse file");
    let output = validate(file.path());
    assert_eq!(code(&output), 2);
    assert!(stderr(&output).contains("line 1 exceeds the limit"));
}

/// A producer commits after another instance has fenced it.
#[test]
fn a_fenced_producer_is_explained_by_its_recording() {
    let version = TransactionVersion::V2;
    let broker = TestBroker::start_at(version).expect("a free port of 127.0.0.1");
    broker.create_topic("orders", 1).expect("a new topic");
    let recorder = Recorder::start(broker.address(), Stdio::piped());
    let address = recorder.address.parse().expect("an address");
    let shop = || Producer::connect(address, version, "shop").expect("a producer ID and epoch");
    let mut first = shop();
    first.begin().expect("begin succeeds");
    first.send("orders", 0, "one").expect("send succeeds");
    let mut second = shop();
    first.commit().expect_err("it is fenced");
    second.begin().expect("begin succeeds");
    second.send("orders", 0, "two").expect("send succeeds");
    second.commit().expect("commit succeeds");
    let (_folder, path) = recorder.finish();

    let path = path.to_str().expect("a UTF-8 path");
    let output = fencepost(&["explain", path, "--rules", "tv2"]);
    let printed = stdout(&output);
    assert_eq!(code(&output), 0, "{printed}{}", stderr(&output));
    for expected in [
        "tv2: end_txn returns PRODUCER_FENCED",
        "Faults:  none",
        "--max-states N raises the limit",
    ] {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
    let report = json(&fencepost(&["explain", path, "--rules", "tv2", "--json"]));
    let way = &report["ways"][0];
    assert_eq!(way["condition"], "end_txn returns PRODUCER_FENCED");
    let takes_over = |line: &serde_json::Value| {
        let line = line.as_str().unwrap_or_default();
        line.contains("init_producer_id") && line.contains('Q')
    };
    let trace = way["trace"].as_array().expect("the steps");
    assert!(trace.iter().any(takes_over), "{report}");

    // Both producers are recorded from InitProducerId on. The rejection is valid, and the output points to `explain`.
    let judged = json(&fencepost(&["validate", path, "--json"]));
    assert_eq!(judged["unseen"], 0, "{judged}");
    assert_eq!(judged["refusals"], 1);
    let printed = stdout(&validate(Path::new(path)));
    let pointer = format!("1 rejected request: `fencepost explain {path}`");
    assert!(printed.contains(&pointer), "{printed}");

    // The same recording without the fencing errors.
    let text = fs::read_to_string(path).expect("the file exists");
    let number = |code: i16| format!("\"error\":{code}");
    let honest = text
        .replace(&number(90), &number(0))
        .replace(&number(47), &number(0));
    assert_ne!(honest, text);
    fs::write(path, honest).expect("the file is writable");
    let output = fencepost(&["explain", path]);
    assert_eq!(code(&output), 2, "{}", stdout(&output));
    assert!(
        stderr(&output).contains("no open or rejected transaction"),
        "{}",
        stderr(&output)
    );
}
