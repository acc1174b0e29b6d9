//! The suite starts the broker itself, so it can inject faults that no client can, and skips no case.

use fencepost_conformance::suite::{CaseResult, Options, run_on_program};
use fencepost_tests::cpu;
use fencepost_tests::program::program;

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
