//! One question has one verdict: on generated questions about every model, the commands, their flags and the Explorer's page agree,
//! or name what they skipped.
//!
//! The ignored test starts from `FENCEPOST_SEED`, searches larger scenarios, and runs a round for every five of `FENCEPOST_SCALE` (100).

mod causes;
mod conditions;
mod properties;
mod subject;

use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json};
use fastrand::Rng;
use fencepost_tests::cpu;
use subject::{CONNECTIONS, MODELS, Subject};

/// Questions about a scenario of each model, and about generated ones of the protocol model.
fn round(seed: u64, states: u64) {
    let _cores = cpu::reserve(1);
    let (explorer, mut random) = (Explorer::start(&[]), Rng::with_seed(seed));
    let built_in = MODELS.map(|model| Subject::built_in(&mut random, model, states));
    let generated = [(); 3].map(|()| Subject::generated(&mut random, states));
    for subject in built_in.iter().chain(&generated) {
        println!("FENCEPOST_SEED={seed}: {:?}", subject.arguments());
        properties::agree(subject, &explorer);
        conditions::agree(subject, &explorer, &mut random);
    }
    properties::shards_divide_the_runs(&built_in);
    generated
        .iter()
        .for_each(properties::conform_names_idle_faults);
}

#[test]
fn generated_questions_have_one_verdict() {
    round(1, 4_500);
}

#[test]
fn generated_rule_changes_have_one_cause() {
    causes::round(1, 8);
}

#[test]
fn questions_about_connections_have_one_verdict() {
    let _cores = cpu::reserve(1);
    let (explorer, mut random) = (Explorer::start(&[]), Rng::with_seed(1));
    let subject = Subject::built_in(&mut random, &[CONNECTIONS], 4_500);
    properties::agree(&subject, &explorer);
    conditions::agree(&subject, &explorer, &mut random);
}

#[test]
#[ignore = "takes minutes"]
fn many_generated_questions_have_one_verdict() {
    let number = |name, default| std::env::var(name).map_or(default, |it| it.parse().expect(name));
    let (first, scale): (u64, u64) = (number("FENCEPOST_SEED", 2), number("FENCEPOST_SCALE", 100));
    for seed in first..first + scale.div_ceil(5) {
        round(seed, 10_000);
        causes::round(seed, 4);
    }
}

/// These are too rare for a quick round to draw: two livelocks, a late callback, and records that a crash loses.
#[test]
#[ignore = "long"]
fn rare_questions_have_one_verdict() {
    let _cores = cpu::reserve(1);
    let (explorer, mut random) = (Explorer::start(&[]), Rng::with_seed(1));
    for scenario in [
        "P: send p0;faults: failed-append 1;rule: log.failure_clears_pending=off",
        "P: send p0;faults: failed-append 1;rule: log.failure_clears_pending=off;retriable: sent",
        "P: send p0;faults: paused-handler 1;retriable: sent",
        "P: send p0;faults: election 1, id-expiry 1, late-callback 2, paused-handler 1",
        "P: send p0;faults: rebalance 1, paused-handler 1, unexpected-error 1",
        "P: send p0;faults: lost-marker 1;rule: markers.resend_lost=off",
        "power-cut-timer",
        "shards-elections",
    ] {
        let subject = Subject::within(scenario, "tv2", "", 10_000).expect(scenario);
        println!("{:?}", subject.arguments());
        conditions::agree(&subject, &explorer, &mut random);
        properties::agree(&subject, &explorer);
    }
}

/// An elected leader has no index of aborted transactions until it has loaded.
#[test]
fn a_leader_that_has_yet_to_load_shows_no_aborted_read() {
    let anomaly = "ever a consumer received it and p0 has an abort marker of it";
    let report = json(&fencepost(&[
        "find",
        anomaly,
        "cluster-consumer",
        "--rules",
        "tv1",
        "--json",
    ]));
    assert!(
        report["steps"].is_null() && report["distinct"].as_u64() > Some(0),
        "{report}"
    );
}

#[test]
fn nothing_passes_unexercised() {
    let idle = Subject::within("P: send p0;faults: rebalance 1, timer 1", "tv2", "", 4_500);
    properties::conform_names_idle_faults(&idle.expect("a small scenario"));

    let empty = tempfile::NamedTempFile::new().expect("a temporary file");
    let header = "story: Nothing.\nscenario: smoke\nrules: tv2\nmutant: none\nexpect: holds\n";
    std::fs::write(&empty, header).expect("the file is writable");
    let path = empty.path().to_str().expect("a UTF-8 path");
    assert_eq!(code(&fencepost(&["replay", path, "--on", "impl"])), 2);
}

/// A request that no process handles would look like a hang of Kafka's.
#[test]
fn a_forged_coordinator_epoch_does_not_hide_the_coordinator() {
    let scenario = "P: send p0;faults: stranger 1";
    let report = json(&fencepost(&[
        "find",
        "P Ending forever and id 0 Ongoing",
        scenario,
        "--rules",
        "tv2",
        "--json",
    ]));
    assert!(
        report["steps"].is_null() && subject::list(&report["incomplete"]).is_empty(),
        "{report}"
    );
    assert!(report["searched"].as_u64() > Some(0), "{report}");
}
