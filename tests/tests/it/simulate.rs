//! `simulate` end to end: exported histories and events can be checked again, and malformed ones are reported.

use crate::support::{code, fencepost, json, stderr};
use std::fs;

fn judged(text: &str) -> std::process::Output {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(file.path(), text).expect("the file is writable");
    let path = file.path().to_str().expect("a UTF-8 path");
    fencepost(&["simulate", "--judge", path, "--json"])
}

#[test]
fn an_exported_history_and_recording_can_be_checked_again() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (history, events) = (path("history.jsonl"), path("events.jsonl"));
    let simulated = fencepost(&[
        "simulate",
        "--seed",
        "5",
        "--history",
        &history,
        "--events",
        &events,
        "--json",
    ]);
    assert_eq!(code(&simulated), 0, "{}", stderr(&simulated));

    let validated = fencepost(&["validate", &events, "--json"]);
    // Depending on the seed, the search for one ID may reach its limit, which is inconclusive.
    let report = json(&validated);
    let expected = if report["given_up"] == 0 { 0 } else { 2 };
    assert_eq!(code(&validated), expected, "{report}");
    assert!(report["judged"].as_u64() > Some(0), "{report}");

    let history = fs::read_to_string(history).expect("the file exists");
    let good = judged(&history);
    assert_eq!(code(&good), 0, "{}", stderr(&good));
    assert!(json(&good)["transactions"].as_u64() > Some(5));
    // The same history with one consumer, which receives nothing.
    let unread = history
        .lines()
        .filter(|line| !line.contains(r#""f":"poll""#));
    let unread: Vec<&str> = unread.chain([ONE_READER]).collect();
    let unread = judged(&unread.join("\n"));
    assert_eq!(code(&unread), 1, "{}", stderr(&unread));
    let found = json(&unread)["violations"].to_string();
    assert!(found.contains("unseen-message"), "{found}");
}

/// A consumer that receives nothing.
const ONE_READER: &str = r#"{"process":999,"type":"ok","f":"poll","value":[["poll",{}]]}"#;

/// A transaction and its consumer, as an external test might record them.
const OWN: &str = r#"
{"process":1,"type":"invoke","f":"txn","value":[["send","orders-0",1],["send","orders-0",2]]}
{"process":1,"type":"ok","f":"txn","value":[["send","orders-0",[0,1]],["send","orders-0",[1,2]]]}
{"process":2,"type":"ok","f":"poll","value":[["poll",{"orders-0":[[0,1],[1,2]]}]]}
"#;

#[test]
fn an_external_history_is_checked_with_any_line_endings() {
    let verdict = |text: &str| {
        let output = judged(text);
        let report = json(&output);
        let found = report["violations"].as_array().expect("a list").clone();
        let first = found.first().map(|it| it["property"].to_string());
        (code(&output), first.unwrap_or_default())
    };
    assert_eq!(verdict(OWN), (0, String::new()));
    let windows = format!("\u{feff}{}", OWN.replace('\n', "\r\n\r\n"));
    assert_eq!(verdict(&windows), (0, String::new()));
    let lost = OWN.replace("[[0,1],[1,2]]", "[[1,2]]");
    assert_eq!(verdict(&lost), (1, "\"lost-write\"".to_owned()));
}

#[test]
fn an_empty_or_malformed_history_exits_with_2() {
    for (text, expected) in [
        ("", "no verdict"),
        (ONE_READER, "no verdict"),
        ("{\"type\":\"ok\"", "line 1: "),
        (&OWN.replace("invoke", "begin"), "line 2: type is \"begin\""),
        (&OWN.replace("[1,2]]}]]", "[1,\"two\"]]}]]"), "line 4: "),
    ] {
        let output = judged(text);
        assert_eq!(code(&output), 2, "{text}");
        let message = stderr(&output);
        assert!(message.contains(expected), "{text}: {message}");
    }
}

#[test]
fn seeds_with_rare_timing_have_no_violation() {
    for (nodes, seed) in [
        // A roll after an interrupted checkpoint.
        ("1", "91227004193"),
        // A member whose empty assignment is delayed.
        ("1", "91227011296"),
        // A compaction whose output lies below the log start offset.
        ("1", "51227000831"),
        // Corruption while a deletion of all records is only in the journal.
        ("1", "51227001696"),
        // A request that is sent after a cut.
        ("1", "61228003029"),
        // A new member that lacks the protocol of a loaded group.
        ("1", "61228015169"),
        // A component check whose first batches have no producer.
        ("1", "61229014713"),
        // A completion by a new leader, and a late offset commit before its marker.
        ("3", "91227000459"),
        ("3", "51227001633"),
        // A forwarded request that arrives twice.
        ("3", "51227001229"),
        // A large fetch on a slow link.
        ("3", "51227000969"),
    ] {
        let output = fencepost(&["simulate", "--nodes", nodes, "--seed", seed]);
        assert_eq!(code(&output), 0, "{seed}");
    }
}

#[test]
fn sharded_seeds_with_rare_timing_have_no_violation() {
    for seed in [
        // DescribeQuorum on a shard that has just copied the metadata.
        "237", "272",
        // A forwarded request that arrives again after the controller's restart.
        "10099", "10328", // A crash between the entries that found the cluster.
        "10209",
    ] {
        let output = fencepost(&["simulate", "--shards", "2", "--seed", seed, "--json"]);
        assert_eq!(code(&output), 0, "{seed}");
        assert_eq!(json(&output)["shards"], 2);
    }
}
