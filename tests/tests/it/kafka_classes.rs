//! `conform --kafka-classes`. The ignored tests need a JDK and Maven, and take about a minute for each release.

use crate::support::{code, fencepost, json, stderr};
use serde_json::Value;
use std::process::Command;

/// Runs a comparison that must fail with this exit code, in its JUnit report too. Returns the JSON report, or else stderr.
fn failing(exit_code: i32, rules: &str, arguments: &[&str]) -> Value {
    let _core = fencepost_tests::cpu::reserve(1);
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let path = file.path().to_str().expect("a UTF-8 path");
    let command = [
        "conform",
        "--json",
        "--junit",
        path,
        "--rules",
        rules,
        "--kafka-classes",
    ];
    let output = fencepost(&[&command, arguments].concat());
    assert_eq!(code(&output), exit_code, "{}", stderr(&output));
    let junit = std::fs::read_to_string(path).expect("a report");
    assert!(
        junit.contains(if exit_code == 1 {
            "<failure "
        } else {
            "<error "
        }),
        "{junit}"
    );
    match output.stdout.is_empty() {
        true => stderr(&output).into(),
        false => json(&output),
    }
}

/// Requires a difference in which the outputs of the model and of Kafka contain these texts.
fn require(report: &Value, model: &str, kafka: &str) {
    let mut differences = report["differences"].as_array().into_iter().flatten();
    let shows = |it: &Value| {
        it["model"].to_string().contains(model) && it["kafka"].to_string().contains(kafka)
    };
    assert!(differences.any(shows), "{model}, {kafka}: {report:#}");
}

#[test]
fn a_classpath_that_does_not_fit_gives_no_verdict() {
    for classpath in ["docs", "misspelt/classes:4.4.0", "3.9.1", ""] {
        assert!(
            failing(2, "tv2", &[classpath])
                .to_string()
                .contains("no verdict")
        );
    }
}

#[test]
#[ignore = "slow: .ci/nightly kafka-classes"]
fn older_releases_show_their_overflow_bugs() {
    let report = failing(1, "tv2", &["4.0.0"]);
    // KAFKA-19367: a fence bumps the epoch twice.
    require(
        &report,
        "PrepareAbort producer=42/32765",
        "PrepareAbort producer=42/32766",
    );
    let report = failing(1, "tv2", &["4.1.1"]);
    // KAFKA-20090: a fence at the last epoch does not rotate the producer ID.
    require(
        &report,
        "CompleteAbort producer=43/0",
        "CompleteAbort producer=42/32767",
    );
    // KAFKA-20310: the log lacks the next producer ID.
    require(&report, "next_id=43", "next_id=-1");
    let names_rule =
        |it: &Value| it["explained_by"][0]["rule"] == "overflow.log_next_producer_id=off";
    assert!(
        report["differences"]
            .as_array()
            .is_some_and(|all| all.iter().any(names_rule))
    );
}

#[test]
#[ignore = "slow: .ci/nightly kafka-classes"]
fn only_a_new_violation_of_the_producer_fails_the_run() {
    let directory = tempfile::tempdir().expect("a directory");
    let jars = fencepost_harness::kafka_server::resolve_classpath("4.4.0").expect("Kafka's jars");
    let jar = jars.split(':').find(|jar| jar.contains("kafka-clients"));
    let class = "org/apache/kafka/clients/producer/internals/Sender.class";
    let mut extract = Command::new("jar");
    extract.args(["xf", jar.expect("the clients"), class]);
    assert!(extract.current_dir(&directory).status().is_ok());
    // KAFKA-5449: EndTxn waits only for the batches that have not been sent. A name follows its length.
    let (right, wrong) = (b"\x0dhasIncomplete", b"\x0chasUndrained");
    let mut bytes = std::fs::read(directory.path().join(class)).expect("the class");
    let at = bytes.windows(right.len()).position(|name| name == right);
    let at = at.expect("the sender calls it");
    bytes.splice(at..at + right.len(), *wrong);
    std::fs::write(directory.path().join(class), bytes).expect("a writable file");

    let report = failing(
        1,
        "tv1",
        &[&format!("{}:4.4.0", directory.path().display())],
    );
    assert_eq!(report["differences"], Value::Array(Vec::new()));
    let known = |kind: &str| {
        let mut violations = report["producer"]["violations"]
            .as_array()
            .into_iter()
            .flatten();
        let found = violations.find(|violation| violation["kind"] == kind);
        found.expect(kind)["known"].as_str()
    };
    assert_eq!(
        known("a commit succeeds although one of its sends has not"),
        None
    );
    let stuck =
        "beginTransaction throws IllegalStateException, after a TV1 batch failed and expired";
    assert_eq!(known(stuck), Some("Stuck abort (defect 25)"));
}

#[test]
#[ignore = "slow: .ci/nightly kafka-classes"]
fn a_rule_passes_only_if_kafka_is_seen_to_follow_it() {
    let under = |exit_code, rule| failing(exit_code, "tv2", &["4.4.0", "--rule", rule]);
    let report = under(1, "init.ongoing_compares_epoch=on");
    require(&report, "response PRODUCER_FENCED", "record PrepareAbort");
    let report = under(2, "repair.fence_is_exclusive=on");
    assert_eq!(report["rules"]["repair.fence_is_exclusive=on"], 0);
}
