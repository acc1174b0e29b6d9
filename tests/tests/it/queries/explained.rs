//! `fencepost explain` on the output of Kafka's tools and on recordings.

use super::{path, refused, saved, stdout};
use crate::support::{code, command, fencepost, json, stderr};
use std::io::Write;
use std::process::{Output, Stdio};

const HANGING: &str = "Topic \tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t\n";
const ROW: &str = "orders\t0        \t3546      \t0            \t-1              \t17         \t1758202920271\t84           \t\n";

/// Runs `explain` with a scenario that is quick to search.
fn explained(bytes: &[u8], more: &[&str]) -> Output {
    let file = saved(bytes);
    let arguments = ["explain", path(&file), "smoke", "--rules", "tv2"];
    fencepost(&[&arguments, more].concat())
}

#[test]
fn the_open_transaction_is_listed_first_with_its_abort_commands() {
    let output = explained(format!("{HANGING}{ROW}").as_bytes(), &[]);
    let text = stdout(&output);
    let first = "orders-0 is held open by producer 3546 (epoch 0) from offset 17, for 84 min, last written 2025-09-18 13:42:00 UTC.";
    assert_eq!(text.lines().next(), Some(first), "{text}");
    let lines: Vec<_> = text.lines().map(str::trim).collect();
    for command in [
        "fencepost txn hanging --abort --bootstrap HOST:PORT",
        "kafka-transactions.sh --bootstrap-server HOST:PORT abort --topic orders --partition 0 --start-offset 17",
    ] {
        assert!(lines.contains(&command), "{text}");
    }
    let report = json(&explained(
        format!("{HANGING}{ROW}").as_bytes(),
        &["--json"],
    ));
    let open = &report["open"][0];
    assert_eq!(open["hangs"], true);
    assert_eq!(open["partitions"][0]["start_offset"], 17);
}

#[test]
fn two_hanging_partitions_are_explained_by_one_and_an_unfinished_search_is_inconclusive() {
    let file = saved(format!("{HANGING}{ROW}{}", ROW.replace("orders", "stock")).as_bytes());
    let arguments = [
        "explain",
        path(&file),
        "leaderless",
        "--rules",
        "tv2",
        "--json",
    ];
    let output = fencepost(&arguments);
    assert_eq!(code(&output), 0, "{}", stdout(&output));
    assert_eq!(
        json(&output)["ways"][0]["faults"][0],
        "leaderless-partition"
    );
    let output = fencepost(&[&arguments[..], &["--max-states", "5"]].concat());
    assert_eq!(code(&output), 2, "{}", stdout(&output));
    assert!(stdout(&output).contains("Inconclusive"));
}

#[test]
fn unparsed_lines_are_reported_and_prevent_a_clean_result() {
    let text = format!("From the incident:\n{HANGING}\nTimed out\nwaiting for a node\n");
    refused(
        &["explain", path(&saved(text.as_bytes()))],
        "parsed: 1, 4-5.",
    );
    let report = json(&explained((text + ROW).as_bytes(), &["--json"]));
    assert_eq!(report["skipped_lines"], serde_json::json!([1, 4, 5]));
    assert_eq!(report["open"][0]["hangs"], true);
}

#[test]
fn standard_input_is_read() {
    let mut child = command(&["explain", "-", "smoke", "--rules", "tv2"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the program runs");
    let mut input = child.stdin.take().expect("a pipe");
    input
        .write_all(format!("{HANGING}{ROW}").as_bytes())
        .expect("the child reads stdin");
    drop(input);
    let output = child.wait_with_output().expect("the process exits");
    assert!(stdout(&output).starts_with("orders-0 is held open"));
}

#[test]
fn input_without_an_open_transaction_exits_with_0() {
    for (text, expected) in [
        (HANGING.to_owned(), "find-hanging has found nothing"),
        (
            "ProducerId\tProducerEpoch\tCurrentTransactionStartOffset\t\n5\t0\tNone\t\n".to_owned(),
            "No transaction is open",
        ),
    ] {
        let output = explained(text.as_bytes(), &[]);
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        assert!(stdout(&output).contains(expected), "{}", stdout(&output));
    }
}

#[test]
fn an_unsupported_file_is_rejected_with_a_hint() {
    // The beginning of a batch: offset 0, 84 bytes, epoch 0, format 2.
    let mut segment = vec![0; 11];
    segment.extend([84, 0, 0, 0, 0, 2, 0xcf, 0xe4]);
    let broker = "[2026-01-02 03:04:05,678] INFO [TransactionCoordinator id=1] Initialized transactionalId cart with producerId 6 \
                  and producer epoch 0 on partition __transaction_state-1 (kafka.coordinator.transaction.TransactionCoordinator)\n";
    let client = "[2026-01-02 03:04:05,678] INFO [Producer clientId=c, transactionalId=cart] Closing the Kafka producer \
                  (org.apache.kafka.clients.producer.KafkaProducer)\n";
    let coded = "Dumping /data/__transaction_state-1/00000000000000000000.log\nLog starting offset: 0\n\
                 baseOffset: 0 lastOffset: 0 count: 1 producerId: -1 isTransactional: false isControl: false\n";
    let wrapped = "Topic Partition ProducerId ProducerEpoch\nCoordinatorEpoch StartOffset LastTimestamp Duration(min)\n\
                   orders 0\nand so on\n";
    let cases: [(&[u8], &str); 9] = [
        (b"\x1f\x8b\x08\x08abc", "gunzip -c"),
        (&segment, "kafka-dump-log.sh --print-data-log"),
        (broker.as_bytes(), "a Kafka broker"),
        (client.as_bytes(), "describe --transactional-id cart"),
        (coded.as_bytes(), "--transaction-log-decoder"),
        (wrapped.as_bytes(), "wrapped"),
        (b" \n", "empty"),
        (b"story: A test.\nscenario: smoke\n", "fencepost replay"),
        (b"Everything is fine.\n", "kafka-transactions.sh"),
    ];
    for (bytes, expected) in cases {
        refused(&["explain", path(&saved(bytes))], expected);
    }
}

/// A producer's write is rejected but its abort succeeds, so the cause is a transaction timeout, not another instance.
#[test]
fn a_recording_rules_out_causes_that_contradict_it() {
    let asked = |exchange: u8, request: &str| {
        format!("{{\"event\":\"asked\",\"exchange\":{exchange},\"request\":{{{request}}}}}\n")
    };
    let answered = |exchange: u8, answer: &str| {
        format!("{{\"event\":\"answered\",\"exchange\":{exchange},\"answer\":{{{answer}}}}}\n")
    };
    let start = "\"kind\":\"init_producer_id\",\"id\":\"report\",\"expected\":null";
    let batch = |sequence: u8| {
        format!(
            "\"kind\":\"produce\",\"version\":12,\"id\":\"report\",\"batches\":[{{\"at\":[\"stock\",0],\"producer\":[8,0],\
             \"sequence\":{sequence},\"count\":1,\"transactional\":true}}]"
        )
    };
    let written = |error: u8| {
        format!(
            "\"kind\":\"produce\",\"written\":[{{\"at\":[\"stock\",0],\"error\":{error},\"offset\":-1}}]"
        )
    };
    let end =
        "\"kind\":\"end_txn\",\"version\":5,\"id\":\"report\",\"producer\":[8,0],\"commit\":false";
    let identity = "\"kind\":\"identity\",\"error\":0,\"producer\":[8,0]";
    let text = [
        asked(1, start),
        answered(1, identity),
        asked(2, &batch(0)),
        answered(2, &written(0)),
        asked(3, &batch(1)),
        answered(3, &written(47)),
        asked(4, end),
        answered(4, identity),
    ]
    .concat();
    let file = saved(text.as_bytes());
    // The scenarios: two instances of one transactional ID; an idempotent producer; a timeout with a retried request.
    let scenarios = ["answers", "idempotent", "timer"];
    let arguments = [
        &["explain", path(&file)],
        &scenarios[..],
        &["--rules", "tv2", "--json"],
    ];
    let report = json(&fencepost(&arguments.concat()));
    let way = &report["ways"][0];
    assert_eq!(way["faults"], serde_json::json!(["timer"]), "{report}");
    assert_eq!(way["scenario"], "timer");
    assert_eq!(way["others"], serde_json::json!([]));
    let refused =
        "report: produce to stock-0 was rejected with INVALID_PRODUCER_EPOCH (exchange 3)";
    assert_eq!(report["refused"], serde_json::json!([refused]));
    // If the abort is rejected too, another instance is one of several possible causes.
    let fenced = text.replace(
        &answered(4, identity),
        &answered(4, "\"kind\":\"identity\",\"error\":90,\"producer\":[-1,-1]"),
    );
    assert_ne!(fenced, text);
    let fenced = fenced.replace("\"error\":90", "\"error\":51");
    let file = saved(fenced.as_bytes());
    let arguments = [
        &["explain", path(&file)],
        &scenarios[..],
        &["--rules", "tv2"],
    ];
    let text = stdout(&fencepost(&arguments.concat()));
    assert!(
        text.contains("another instance takes over the transactional ID"),
        "{text}"
    );
    assert!(text.contains("or:  timer"), "{text}");
}
