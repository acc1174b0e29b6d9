//! One question has one verdict: on generated questions about every model, the commands, their flags and the Explorer's page agree,
//! or name what they skipped.
//!
//! The ignored test starts from `FENCEPOST_SEED`, searches larger scenarios, and runs a round for every five of `FENCEPOST_SCALE` (100).

mod conditions;
mod properties;
mod subject;

use crate::explorer::server::Explorer;
use fastrand::Rng;
use fencepost_tests::cpu;
use subject::{MODELS, Subject};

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
}

#[test]
fn generated_questions_have_one_verdict() {
    round(1, 4_500);
}

#[test]
#[ignore = "takes minutes"]
fn many_generated_questions_have_one_verdict() {
    let number = |name, default| std::env::var(name).map_or(default, |it| it.parse().expect(name));
    let (first, scale): (u64, u64) = (number("FENCEPOST_SEED", 2), number("FENCEPOST_SCALE", 100));
    (first..first + scale.div_ceil(5)).for_each(|seed| round(seed, 10_000));
}

/// These are too rare for a quick round to draw: a livelock, and records that a crash loses.
#[test]
fn rare_questions_have_one_verdict() {
    let _cores = cpu::reserve(1);
    let (explorer, mut random) = (Explorer::start(&[]), Rng::with_seed(1));
    for scenario in [
        "P: send p0;faults: failed-append 1;rule: log.failure_clears_pending=off",
        "P: send p0;faults: failed-append 1;rule: log.failure_clears_pending=off;retriable: sent",
        "power-cut-timer",
        "shards-elections",
    ] {
        let subject = Subject::within(scenario, "tv2", "", 4_500).expect(scenario);
        println!("{:?}", subject.arguments());
        conditions::agree(&subject, &explorer, &mut random);
        properties::agree(&subject, &explorer);
    }
}
