//! Sends the requests recorded in `conformance/answers` to Apache Kafka again, and compares its responses.
//!
//! A recording is its own script: `start` reaches the state in a session's first line, and `requests` sends each line's request.
//! To record another request, add its line with `?` as the response and the state, and set `FENCEPOST_RECORD=1` to write the files.

mod format;
mod harness;
mod requests;
mod seed;
mod session;
mod start;
mod words;

use std::path::Path;
use std::{env, fs};

use fencepost_client::{ErrorCode, InitProducerId};
use fencepost_conformance::answers::{Answer, CLUSTERS, HEAD};
use fencepost_harness::kafka_server::KafkaConfig;

use crate::cluster::{Permit, started};
pub(crate) use harness::Facts;
use session::Session;

/// The sessions of this area begin after a restart, which they share.
const SEEDED: &str = "seeded";

fn compare(file: &str) {
    let cluster = CLUSTERS.iter().find(|cluster| cluster.file == file);
    let cluster = cluster.expect("a recorded cluster");
    let config = KafkaConfig {
        nodes: cluster.brokers.into(),
        ..KafkaConfig::one_node(cluster.transaction_version)
    };
    let _permit = Permit::wait();
    let Some(mut facts) = started(Facts::start(&config)) else {
        return;
    };
    let recorded = cluster.stories();
    let mut actual = Vec::new();
    for group in recorded.chunk_by(|a, b| a[0].area == SEEDED && b[0].area == SEEDED) {
        for (session, lines) in start_sessions(&mut facts, group).iter_mut().zip(group) {
            actual.extend(lines.iter().map(|line| session.resend(&mut facts, line)));
        }
    }
    if env::var_os("FENCEPOST_RECORD").is_some_and(|value| value == "1") {
        return write(file, &actual);
    }
    let mut differences = Vec::new();
    for (index, (recorded, actual)) in recorded.concat().iter().zip(&actual).enumerate() {
        if recorded != actual {
            let number = index + 2;
            differences.push(format!(
                "{file}:{number}\nrecorded {recorded}\nactual   {actual}"
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Brings a new transactional ID into the first state of each recorded session.
fn start_sessions(facts: &mut Facts, group: &[Vec<Answer>]) -> Vec<Session> {
    let new = |lines: &Vec<Answer>| Session::new(facts, &lines[0]);
    let mut sessions = Vec::from_iter(group.iter().map(new));
    let is_seeded = group[0][0].area == SEEDED;
    if is_seeded {
        for session in &mut sessions {
            session.seed_before_rotation(facts);
        }
        restart(facts, &mut sessions);
    }
    for session in &mut sessions {
        session.reach_first_state(facts);
    }
    if is_seeded {
        restart(facts, &mut sessions);
    }
    sessions
}

fn restart(facts: &mut Facts, sessions: &mut [Session]) {
    facts.restart();
    for session in sessions {
        session.reconnect(facts);
    }
}

fn write(file: &str, lines: &[Answer]) {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("answers");
    let lines = String::from_iter(lines.iter().map(|line| format!("{line}\n")));
    fs::write(directory.join(file), format!("{HEAD}\n{lines}")).expect("the file is writable");
}

#[test]
fn transaction_version_2() {
    compare("tv2.tsv");
}

#[test]
fn transaction_version_1() {
    compare("tv1.tsv");
}

#[test]
fn transaction_version_0() {
    compare("tv0.tsv");
}

#[test]
fn two_brokers_at_transaction_version_2() {
    compare("two-brokers-tv2.tsv");
}

#[test]
fn two_brokers_at_transaction_version_1() {
    compare("two-brokers-tv1.tsv");
}

/// Every epoch from 0 to 32766 is handed out once, in order, and then a new producer ID at epoch 0.
#[test]
#[ignore = "32,768 requests: the seeded area covers the same cells in a second"]
fn every_epoch_of_a_producer_id() {
    let _permit = Permit::wait();
    let Some(mut facts) = started(Facts::start(&KafkaConfig::one_node(2))) else {
        return;
    };
    let id = facts.new_transactional_id();
    let mut init = || {
        let response = facts.wire.init_producer_id(5, InitProducerId::plain(&id));
        let response = response.expect("InitProducerId");
        assert_eq!(response.error, ErrorCode::NONE);
        response.producer
    };
    let first = init();
    assert_eq!(first.epoch, 0);
    for epoch in 1..i16::MAX {
        assert_eq!(init(), first.at(epoch));
    }
    let rotated = init();
    assert_eq!(rotated.epoch, 0);
    assert_ne!(rotated.id, first.id);
}
