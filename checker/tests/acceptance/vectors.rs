//! The example `replay_vectors` runs the exported test vectors on our coordinator.

#[expect(dead_code, reason = "only the example's own binary calls its main")]
#[path = "../../../impl/examples/replay_vectors.rs"]
mod example;

use std::process::Command;
use std::sync::LazyLock;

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
fn our_coordinator_passes_the_default_set() {
    let passed = example::replay(&DEFAULT_SET, false);
    assert!(passed > 800, "{passed} executions");
}

#[test]
#[should_panic(expected = "InitProducerIdExpected in Ongoing: PRODUCER_FENCED")]
fn a_planted_bug_fails_in_its_decision_cell() {
    example::replay(&DEFAULT_SET, true);
}

#[test]
fn our_coordinator_passes_the_vectors_of_a_scenario() {
    for scenario in ["rotation", "re-election-once"] {
        let passed = example::replay(&export(&[scenario]), false);
        assert!(passed >= 8, "{scenario}: {passed} executions");
    }
}
