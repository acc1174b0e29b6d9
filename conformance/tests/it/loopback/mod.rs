//! Our state machines over TCP: every level of the suite passes, a case detects each injected fault, and no malformed request
//! crashes the broker.

mod bad_responses;
mod client_features;
mod coverage;
mod faults;
mod hostile;
mod journal;
mod passing_errors;
mod proxy;
mod restart;
mod variants;

use std::net::SocketAddr;

use crate::neighbour::Neighbour;
use crate::report::settled;
use fencepost::types::TransactionVersion;
use fencepost_broker::testing::Control;
use fencepost_broker::{Broker, Settings};
use fencepost_conformance::suite::loopback::{FaultCommand, Loopback, LoopbackConfig, Tamper};
use fencepost_conformance::suite::{
    InProcessRun, Level, MUTATION, Options, Report, Verdict, probed, run, run_in_process,
};

fn broker(level: TransactionVersion) -> Loopback {
    Loopback::start(LoopbackConfig::new(level)).expect("a free port of 127.0.0.1")
}

fn at(level: Level) -> Options {
    Options {
        level: Some(level),
        ..Options::default()
    }
}

/// Runs the cases, none of which may fail or be inconclusive.
fn all_pass(bootstrap: SocketAddr, level: Level) -> Report {
    settled(run(bootstrap, &at(level), |_| {}).expect("a broker"))
}

/// The skip reasons for a single broker that the suite does not control.
const ALONE: &str = "the cluster has one broker";
const NOBODY_HALTS: &str = "--serve, --kafka";

fn skips_only_for(report: &Report, reasons: &[&str]) {
    let skipped = report.cases.iter().filter(|it| it.verdict == Verdict::Skip);
    let strange: Vec<_> = skipped
        .filter(|case| !reasons.iter().any(|it| case.reason.contains(it)))
        .map(|case| case.line())
        .collect();
    assert!(strange.is_empty(), "{}", strange.join("\n"));
}

#[test]
fn transaction_version_2() {
    let broker = broker(TransactionVersion::V2);
    for level in [Level::Full, Level::Admin, Level::TwoPhase, Level::Fault] {
        let report = all_pass(broker.address(), level);
        skips_only_for(&report, &[ALONE, NOBODY_HALTS]);
    }
}

#[test]
fn transaction_version_1() {
    let broker = broker(TransactionVersion::V1);
    for level in [Level::Full, Level::Admin, Level::TwoPhase, Level::Fault] {
        let report = all_pass(broker.address(), level);
        skips_only_for(&report, &[ALONE, NOBODY_HALTS, "transaction.version"]);
    }
}

/// The suite accepts the repaired responses, and does not assume a coordinator epoch of 0.
#[test]
fn a_restarted_broker_passes() {
    passes_after_restart("transaction.version=1");
    passes_after_restart("transaction.version=2");
}

fn passes_after_restart(version: &str) {
    let directory = tempfile::tempdir().unwrap();
    let mut settings = Settings::default();
    settings.listen = ([127, 0, 0, 1], 0).into();
    settings.data_dir = Some(directory.path().into());
    for pair in ["fsync=never", version] {
        settings.set_pair(pair, "the test").unwrap();
    }
    drop(Broker::start(&settings).unwrap());
    let broker = Broker::start(&settings).unwrap();
    Control::of(&broker).trust_markers().unwrap();
    let mut options = at(Level::Full);
    let cases = [
        "end/2?",
        "tour/init_producer_id_expected/*",
        "tour/write_txn_markers_tv?/closed/*",
    ];
    options.globs = cases.map(str::to_owned).to_vec();
    options.walks.steps = 300;
    settled(run(broker.address(), &options, |_| {}).expect("a broker"));
}

/// With its default settings, the broker rejects the markers with which a case plays the coordinator.
#[test]
fn a_default_broker_skips_only_the_cases_that_play_the_coordinator() {
    let mut settings = Settings::default();
    settings.listen.set_port(0);
    let broker = Broker::start(&settings).unwrap();
    let options = Options {
        globs: vec!["markers".to_owned()],
        ..Options::default()
    };
    let report = settled(run(broker.address(), &options, |_| {}).expect("a broker"));
    skips_only_for(&report, &["a client's marker"]);
    assert!(report.skipped > 0 && report.passed > 0);
}

/// `--probe` predicts how many cases run on a single broker, with and without two-phase commit.
#[test]
fn the_probe_predicts_how_many_cases_run() {
    let broker = broker(TransactionVersion::V2);
    let every = &[Level::Full, Level::Admin, Level::TwoPhase][..];
    for (two_phase, levels) in [(true, every), (false, &[Level::TwoPhase])] {
        if !two_phase {
            let command = FaultCommand::TwoPhase(false);
            broker.operate(command).expect("the broker is running");
        }
        let timeout = Options::default().timeout;
        let probed = probed(broker.address(), timeout).expect("a broker");
        assert_eq!(probed.left.len(), usize::from(two_phase));
        let probe = probed.probe;
        for level in levels {
            let row = probe.levels.iter().find(|it| it.level == level.name());
            let row = row.expect("every level has a row");
            let report = all_pass(broker.address(), *level);
            let cases = report.cases.iter().filter(|it| it.level == level.name());
            let executed = cases.filter(|it| it.verdict != Verdict::Skip).count();
            assert_eq!(row.can_run, executed, "{}: {:?}", row.level, row.missing);
        }
    }
}

/// Two concurrent runs on a shared broker both pass, and affect neither each other nor the other tenant.
#[test]
fn concurrent_runs_do_not_affect_a_shared_broker() {
    for version in [TransactionVersion::V2, TransactionVersion::V1] {
        let broker = broker(version);
        let mut neighbour = Neighbour::begin(broker.address());
        let before = neighbour.sees("");
        let [first, second] = std::thread::scope(|scope| {
            [(); 2]
                .map(|()| scope.spawn(|| all_pass(broker.address(), Level::Core)))
                .map(|run| run.join().expect("a report"))
        });
        assert_ne!(first.prefix, second.prefix);
        neighbour.finds_nothing_of(&first);
        neighbour.finds_nothing_of(&second);
        // Both runs' names have this prefix, and the other tenant's do not.
        assert_eq!(neighbour.sees("fencepost-"), before);
        neighbour.commit();
    }
}

/// The cases of both group protocols.
#[test]
fn consumer_groups() {
    let asked = InProcessRun {
        globs: &["consumer/*", "group/*", "party/*"],
        ours: true,
        ..MUTATION[0].clone()
    };
    let report = settled(run_in_process(&asked, Tamper::NONE).expect("a free port"));
    assert_eq!(report.skipped, 0, "{}", report.summary());
    assert!(report.passed > 45, "{}", report.summary());
}

/// Each `epoch` case sends 32,767 InitProducerId requests.
#[test]
fn epoch_exhaustion_cases_pass() {
    let broker = broker(TransactionVersion::V2);
    assert_eq!(all_pass(broker.address(), Level::Slow).skipped, 0);
}
