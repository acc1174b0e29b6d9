//! A quick verdict on the broker's request handlers, which needs no build of the binary.

use fencepost_conformance::suite::loopback::Tamper;
use fencepost_conformance::suite::{CaseResult, Level, MUTATION, run_in_process};
use fencepost_simulation::single::{Plan, simulate};

#[test]
fn the_wire_suite_passes() {
    // The fault level would take most of the time.
    for run in MUTATION.iter().filter(|run| run.level != Level::Fault) {
        let report = run_in_process(run, Tamper::NONE).expect("a free port of 127.0.0.1");
        let failed = report.cases.iter().filter(|case| case.verdict.is_bad());
        let failures: String = failed.map(CaseResult::story).collect();
        assert!(failures.is_empty(), "{failures}");
        assert!(report.passed > 0, "{}", report.summary());
    }
}

/// Consecutive seeds take the component checks in turn, which cover the APIs that the suite does not use.
#[test]
fn simulations_violate_nothing() {
    for seed in 0..30 {
        if let Some(violation) = simulate(&Plan::new(seed), None).violations.first() {
            panic!("fencepost simulate --seed {seed}: {violation}");
        }
    }
}
