//! Runs the exported test vectors on our coordinator. The example `replay_vectors` checks the
//! responses to the common requests, and [`replay`] checks every output of every execution.

#[expect(dead_code, reason = "only the example's own binary calls its main")]
#[path = "../../../../impl/examples/replay_vectors.rs"]
mod example;
mod harness;
mod messages;
mod records;
mod replay;

use std::process::Command;
use std::sync::LazyLock;

use fencepost::protocol_fixes::ProtocolFixes;
use fencepost_tests::program::program;

static DEFAULT_SET: LazyLock<String> = LazyLock::new(|| export(&[]));

fn export(scenario: &[&str]) -> String {
    let output = Command::new(program())
        .args(["export", "--format", "vectors"])
        .args(scenario)
        .output()
        .expect("the program runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    String::from_utf8(output.stdout).expect("stdout is UTF-8")
}

#[test]
fn the_example_passes_the_executions_that_it_selects() {
    let passed = example::replay(&DEFAULT_SET, false);
    assert!(passed > 300, "{passed} executions");
}

#[test]
#[should_panic(expected = "InitProducerId in NoMapping: INVALID_TRANSACTION_TIMEOUT")]
fn the_example_names_the_decision_cell_of_its_planted_bug() {
    example::replay(&DEFAULT_SET, true);
}

#[test]
fn our_coordinator_passes_the_default_set() {
    let passed = replay::replay(&DEFAULT_SET, ProtocolFixes::ALL);
    assert!(passed > 1000, "{passed} executions");
}

/// Without this fix, a fenced producer can abort its successor's transaction.
#[test]
#[should_panic(expected = "InitProducerIdExpected in Ongoing: PRODUCER_FENCED")]
fn a_disabled_protocol_fix_fails_in_its_decision_cell() {
    let mut fixes = ProtocolFixes::ALL;
    fixes.ongoing_compares_epoch = false;
    replay::replay(&DEFAULT_SET, fixes);
}

#[test]
fn our_coordinator_passes_the_vectors_of_a_scenario() {
    for scenario in ["rotation", "re-election-once"] {
        let passed = replay::replay(&export(&[scenario]), ProtocolFixes::ALL);
        assert!(passed >= 8, "{scenario}: {passed} executions");
    }
}
