//! Exactly-once applications on `fencepost serve`, with `kill -9` of the broker and of the application.
//!
//! The programs are in `tests/clients/applications/`. `.ci/nightly` runs the ignored tests.

mod backup;
pub(crate) mod brokers;
mod chaos;
pub(crate) mod harness;
mod process;
mod streams;
mod topic;
mod workload;

use std::process::Command;

use fencepost_tests::setup::{folder, install, java, skip};

use brokers::Brokers;
use harness::{Harness, Input};
use workload::Words;

/// It is the first test by name, so the compilers run while the chaos tests wait for their applications.
#[test]
fn all_test_programs_build() {
    let queues: [&[&str]; 2] = [
        &["copier-go", "rust", "go"],
        &[
            "python",
            "streams",
            "java",
            "browser",
            "javascript",
            "kafka-tools",
        ],
    ];
    std::thread::scope(|scope| {
        for parts in queues {
            scope.spawn(move || {
                for part in parts {
                    install(part).unwrap_or_else(|missing| skip(part, &missing.0));
                }
            });
        }
    });
}

pub(crate) fn survives_kills(
    brokers: Brokers,
    part: &str,
    command: Command,
    arguments: &[&str],
    input: Input,
) {
    let Some(mut harness) = Harness::start(brokers, part, command, arguments, input) else {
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
            Brokers::single(),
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
    survives_kills(
        Brokers::single(),
        "connect",
        java("connect", "ConnectFile"),
        &["1"],
        Input::File,
    );
}

#[test]
#[ignore = "nightly"]
fn connect_runs_on_a_cluster_with_its_default_replication_factors() {
    survives_kills(
        Brokers::cluster(),
        "connect",
        java("connect", "ConnectFile"),
        &[],
        Input::File,
    );
}

#[test]
#[ignore = "nightly"]
fn streams_counts_exactly_once_on_a_cluster() {
    survives_kills(
        Brokers::cluster(),
        "streams",
        java("streams", "StreamsCount"),
        &["zstd"],
        Input::Topic,
    );
}

#[test]
#[ignore = "nightly"]
fn spring_copies_exactly_once() {
    survives_kills(
        Brokers::single(),
        "spring",
        java("spring", "SpringCopy"),
        &[],
        Input::Topic,
    );
}

#[test]
#[ignore = "nightly"]
fn sarama_copies_exactly_once() {
    for protocol in ["default", "newest"] {
        let command = Command::new(folder().join("sarama"));
        survives_kills(
            Brokers::single(),
            "sarama",
            command,
            &[protocol],
            Input::Topic,
        );
    }
}
