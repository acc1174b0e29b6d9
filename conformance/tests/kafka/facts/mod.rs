//! Compares Apache Kafka's responses, request by request, with those recorded in `conformance/answers`.
//!
//! `FENCEPOST_RECORD=1` writes the files instead of comparing them.

mod end;
mod exhaustion;
mod format;
mod harness;
mod init;
mod markers;
mod offsets;
mod parts;
mod prepare;
mod produce;
mod recorded;
mod seed;
mod seeded;
mod sequence;
mod timeout;
mod two_phase;
mod visible;

use fencepost_conformance::answers::Answer;
use fencepost_harness::kafka_server::KafkaConfig;

use crate::cluster::{Permit, started};
pub(crate) use harness::Facts;

type Area = fn(&mut Facts);

/// The areas for every single-node cluster. TV0 has no EndTxn v5, and its log format cannot store that request's fields.
const COMMON: [Area; 7] = [
    init::all,
    parts::all,
    end::classic,
    end::version_against_level,
    produce::all,
    offsets::all,
    timeout::all,
];
const SINCE_TV1: [Area; 4] = [visible::all, markers::all, two_phase::all, seeded::all];
const TV2_ONLY: [Area; 1] = [end::bumping];

/// Runs the areas on a fresh cluster.
fn ask(config: &KafkaConfig, areas: &[Area]) -> Option<Facts> {
    let mut facts = started(Facts::start(config))?;
    for area in areas {
        area(&mut facts);
    }
    Some(facts)
}

fn compare(file: &str, config: &KafkaConfig, areas: &[Area]) {
    let _permit = Permit::wait();
    if let Some(facts) = ask(config, areas) {
        let lines: Vec<String> = facts.rows.iter().map(Answer::to_string).collect();
        recorded::compare(file, &lines);
    }
}

#[test]
fn transaction_version_2() {
    let areas: Vec<Area> = [&COMMON[..], &SINCE_TV1, &TV2_ONLY].concat();
    compare("tv2.tsv", &KafkaConfig::one_node(2), &areas);
}

#[test]
fn transaction_version_1() {
    let areas: Vec<Area> = [&COMMON[..], &SINCE_TV1].concat();
    compare("tv1.tsv", &KafkaConfig::one_node(1), &areas);
}

#[test]
fn transaction_version_0() {
    compare("tv0.tsv", &KafkaConfig::one_node(0), &COMMON);
}

#[test]
fn two_brokers_at_transaction_version_2() {
    let file = "two-brokers-tv2.tsv";
    compare(file, &KafkaConfig::two_brokers(2), &[prepare::all]);
}

#[test]
fn two_brokers_at_transaction_version_1() {
    let file = "two-brokers-tv1.tsv";
    compare(file, &KafkaConfig::two_brokers(1), &[prepare::all]);
}

#[test]
#[ignore = "32,768 requests: the seeded area covers the same cells in a second"]
fn every_epoch_of_a_producer_id() {
    let _permit = Permit::wait();
    ask(&KafkaConfig::one_node(2), &[exhaustion::every_epoch]);
}
