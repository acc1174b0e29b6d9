//! The commands that judge something report one outcome, also while they run and when they are interrupted.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Output, Stdio};
use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_conformance::suite::loopback::{FaultCommand, Loopback, LoopbackConfig};
use fencepost_conformance::suite::wire::Connection;
use fencepost_harness::wait::wait_until;

use crate::support::{code, command, fencepost, json};

const DIVERGES: &str =
    "like: rotation;resend: end_txn;rule: overflow.retry_by_prev_producer_id=off";
const UNDECLARED: &str = "P: send p0, 2 transactions;faults: resent-request";

/// Runs a command with `--json` and `--junit`. Returns the exit code, the conclusion and the JUnit report.
fn reported(words: &[&str]) -> (i32, String, String) {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let path = file.path().to_str().expect("a UTF-8 path");
    let output = fencepost(&[words, &["--json", "--junit", path]].concat());
    let report = json(&output);
    assert_eq!(report["ok"], code(&output) == 0, "{words:?}");
    let conclusion = report["outcome"]["conclusion"]
        .as_str()
        .expect("a conclusion");
    (
        code(&output),
        conclusion.to_owned(),
        fs::read_to_string(path).expect("a report"),
    )
}

#[test]
fn the_exit_code_the_json_and_the_junit_report_agree() {
    #[rustfmt::skip]
    let cases: [(&[&str], _, _, _); 6] = [
        (&["check", "hanging"], 0, "passed", ""),
        (&["check", "smoke", "--rules", "tv2", "--mutant", "M10"], 1, "failed", "   1. P"),
        (&["check", "smoke", "--max-states", "1"], 1, "inconclusive", "incomplete"),
        (&["conform", "smoke"], 0, "passed", ""),
        (&["conform", DIVERGES, "--rules", "tv2"], 1, "failed", "   1. P"),
        (&["conform", UNDECLARED, "--rules", "tv1"], 1, "failed", "`breaks:`"),
    ];
    for (words, exit_code, conclusion, content) in cases {
        let (code, actual, xml) = reported(words);
        assert_eq!((code, &*actual), (exit_code, conclusion), "{words:?}");
        let failure = xml.split_once("<failure message=\"").map(|(_, rest)| rest);
        assert_eq!(failure.is_some(), code == 1, "{xml}");
        if let Some((message, rest)) = failure.and_then(|it| it.split_once("\">")) {
            assert!(!message.contains('\n') && rest.contains(content), "{xml}");
        }
    }
}

#[test]
fn the_verdict_of_conform_gives_its_reason() {
    let output = fencepost(&["conform", UNDECLARED, "--rules", "tv1"]);
    let text = String::from_utf8_lossy(&output.stdout);
    let verdict = text.split_once("\nFAILED:").expect("a verdict").1;
    assert!(
        verdict.contains("every step agrees, but both sides violate"),
        "{text}"
    );
}

/// Presses Ctrl-C once the command's progress shows that something has finished.
fn interrupted(words: &[&str]) -> Output {
    let mut process = command(&[words, &["--progress"]].concat());
    let process = process.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = process.spawn().expect("the program starts");
    let stderr = BufReader::new(process.stderr.take().expect("a pipe"));
    let mut lines = stderr.lines().map(|line| line.expect("a line"));
    assert!(
        lines.any(|line| line.contains(" done, ") && !line.starts_with("0 ")),
        "{words:?}"
    );
    fencepost_harness::process::signal(process.id(), "INT").expect("it is running");
    process.wait_with_output().expect("the program ends")
}

#[test]
fn after_ctrl_c_a_report_has_its_usual_fields_and_words() {
    let _cores = fencepost_tests::cpu::reserve(1);
    for (whole, part, list) in [("check", "smoke", "runs"), ("mutants", "M10", "mutants")] {
        let usual = json(&fencepost(&[whole, part, "--json"]));
        let report = json(&interrupted(&[whole, "--json"]));
        for field in usual.as_object().expect("an object").keys() {
            assert!(report.get(field).is_some(), "{whole} lacks {field}");
        }
        let finished = report[list].as_array().expect("a list").len();
        let cases = report["outcome"]["cases"].as_array().expect("cases").len();
        assert!(finished > 0 && cases > finished, "{report}");
    }
    let text = String::from_utf8(interrupted(&["check"]).stdout).expect("UTF-8");
    assert!(
        text.contains("\npass ") && !text.contains("\nheld "),
        "{text}"
    );
}

#[test]
fn long_work_shows_progress_and_ctrl_c_reports_what_has_finished() {
    let _cores = fencepost_tests::cpu::reserve(1);
    for name in ["check", "conform"] {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        let path = file.path().to_str().expect("a UTF-8 path");
        let output = interrupted(&[name, "--json", "--junit", path]);
        let report = json(&output);
        assert_eq!(
            (code(&output), &report["ok"]),
            (130, &false.into()),
            "{report}"
        );
        let cases = report["outcome"]["cases"].as_array().expect("cases");
        assert!(
            cases.len() > 1 && report["outcome"]["conclusion"] == "inconclusive",
            "{report}"
        );
        let xml = fs::read_to_string(path).expect("a report");
        assert_eq!(xml.matches("<testcase ").count(), cases.len(), "{xml}");
        assert!(xml.contains("<error message=\"interrupted"), "{xml}");
    }
}

#[test]
fn ctrl_c_names_every_topic_that_conform_leaves_on_the_broker() {
    let broker = Loopback::start(LoopbackConfig::new(TransactionVersion::V2)).expect("a free port");
    // No transaction can end, so the case is still running at the signal.
    broker
        .operate(FaultCommand::HoldMarkers)
        .expect("the broker is running");
    let address = broker.address().to_string();
    let mut process = command(&["conform", "--bootstrap", &address, "visible/01"]);
    let process = process
        .stdout(Stdio::piped())
        .spawn()
        .expect("the program starts");
    let timeout = Duration::from_secs(60);
    let mut connection = Connection::open(broker.address(), timeout).expect("a connection");
    let mut topics = Vec::new();
    wait_until("the case's topic", timeout, || {
        topics.extend(
            connection
                .topic_ids()
                .expect("Metadata")
                .into_iter()
                .map(|(_, name)| name),
        );
        topics.retain(|name| name.starts_with("fencepost-"));
        !topics.is_empty()
    });
    fencepost_harness::process::signal(process.id(), "INT").expect("it is running");
    let output = process.wait_with_output().expect("the program ends");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 130, "{text}");
    assert!(
        text.contains("left behind: topic") && text.contains(&topics[0]),
        "{text}"
    );
}
