//! The wire suite on a broker process, which the suite or a command restarts.

use std::process::Command;
use std::time::Duration;

use fencepost_conformance::suite::{CaseResult, Options, run_on_program};
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::serve::restartable;

use crate::passing_report;

/// Cases that restart the broker after `kill -9`, move its coordinator, block markers, or block the transaction log.
const DONE_TO_IT: [&str; 8] = [
    "parts/24",
    "init/23",
    "visible/11",
    "seq/15",
    "tour/*/not_leading/*",
    "end/32",
    "end/33",
    "tour/*/pending_ongoing/*",
];

#[test]
fn the_full_level_passes() {
    let _cores = cpu::reserve(1);
    let report = passing_report("conform --serve --level full");
    assert!(
        report["passed"].as_u64() > Some(100),
        "{}",
        report["passed"]
    );
}

#[test]
fn cases_that_crash_the_broker_or_block_its_log_pass() {
    let _cores = cpu::reserve(1);
    for transaction_version in [2, 1] {
        let options = Options {
            globs: DONE_TO_IT.map(str::to_owned).to_vec(),
            ..Options::default()
        };
        let report = run_on_program(program(), transaction_version, &options, 1, |_| {});
        let report = report.expect("the broker starts");
        let bad = report.cases.iter().filter(|case| case.verdict.is_bad());
        let bad: String = bad.map(CaseResult::story).collect();
        assert!(report.ok, "{}\n{bad}", report.summary());
        assert_eq!(report.skipped, 0, "{}", report.summary());
    }
}

/// The command asks this test to restart the broker, so that the test owns every process.
#[test]
fn a_command_restarts_an_external_broker() {
    let _cores = cpu::reserve(1);
    let mut broker = restartable(&[]);
    let folder = tempfile::tempdir().expect("a temporary folder");
    let request = folder.path().join("restart");
    let command = format!(
        "cd '{}'; touch restart; while [ -e restart ]; do sleep 0.02; done",
        folder.path().display()
    );
    let cases = ["parts/24", "seq/24", "offsets/22", "fence/14", "end/37"];
    let mut conform = Command::new(program());
    conform
        .args([
            "conform",
            "--json",
            "--bootstrap",
            &broker.address().to_string(),
            "--restart",
            &command,
        ])
        .args(cases);
    let run = std::thread::spawn(move || conform.output().expect("the program starts"));
    let mut restarts = 0;
    while !run.is_finished() {
        if !request.exists() {
            std::thread::sleep(Duration::from_millis(20));
            continue;
        }
        broker.kill().expect("the broker is running");
        broker.restart().expect("the broker starts again");
        std::fs::remove_file(&request).expect("the command has created it");
        restarts += 1;
    }
    let output = run.join().expect("no panic");
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert!(output.status.success(), "{report}");
    assert_eq!(
        (&report["passed"], restarts),
        (&cases.len().into(), cases.len())
    );
}
