//! Exactly-once applications on `fencepost serve`, with `kill -9` of the broker and of the application.
//!
//! The programs are in `tests/clients/applications/`. `.ci/nightly` runs the ignored tests.

mod chaos;
mod harness;
mod process;
mod streams;
mod topic;
mod workload;

use std::process::Command;

use fencepost_tests::setup::{folder, java};

use harness::{Harness, Input};
use workload::Words;

fn survives_kills(part: &str, command: Command, arguments: &[&str], input: Input) {
    let Some(mut harness) = Harness::start(part, command, arguments, input) else {
        return;
    };
    harness.process(Words::All);
    harness.kill_broker();
    harness.kill_application();
    harness.kill_broker();
    harness.finish();
}

#[test]
#[ignore = "nightly"]
fn flink_counts_exactly_once() {
    for naming in ["INCREMENTING", "POOLING"] {
        survives_kills(
            "flink",
            java("flink", "FlinkCount"),
            &[naming],
            Input::Topic,
        );
    }
}

#[test]
#[ignore = "nightly"]
fn connect_copies_a_file_exactly_once() {
    survives_kills("connect", java("connect", "ConnectFile"), &[], Input::File);
}

#[test]
#[ignore = "nightly"]
fn spring_copies_exactly_once() {
    survives_kills("spring", java("spring", "SpringCopy"), &[], Input::Topic);
}

#[test]
#[ignore = "nightly"]
fn sarama_copies_exactly_once() {
    for protocol in ["default", "newest"] {
        let command = Command::new(folder().join("sarama"));
        survives_kills("sarama", command, &[protocol], Input::Topic);
    }
}
