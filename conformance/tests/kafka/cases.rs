//! The conformance suite on Apache Kafka at each `transaction.version`.

use std::net::SocketAddr;
use std::time::Duration;

use fencepost_client::{Connection, ErrorCode, InitProducerId};
use fencepost_conformance::suite::{
    Format, KnownFailures, Level, Options, Report, Verdict, probe, run, run_concurrently,
};
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer};
use fencepost_spec::actors::coordinator::EndTxnGuard;
use fencepost_spec::rules::{EpochRule, ProtocolRules};
use fencepost_spec::types::TransactionVersion;

use crate::cluster::{Permit, started};
use crate::neighbour::Neighbour;
use crate::report::settled;

fn one_node(transaction_version: i16) -> Option<KafkaServer> {
    started(KafkaServer::start(&KafkaConfig::one_node(
        transaction_version,
    )))
}

fn at(level: Level) -> Options {
    Options {
        level: Some(level),
        ..Options::default()
    }
}

/// A case spends most of its time waiting for responses.
const AT_ONCE: usize = 4;

/// Runs the cases, none of which may fail or be inconclusive.
pub(crate) fn all_pass(bootstrap: SocketAddr, options: &Options) -> Report {
    let report = run_concurrently(bootstrap, options, AT_ONCE, |_| {});
    settled(report.expect("a broker"))
}

#[test]
fn transaction_version_2() {
    let _permit = Permit::wait();
    let Some(server) = one_node(2) else { return };
    let bootstrap = server.bootstrap();
    let mut neighbour = Neighbour::begin(bootstrap);
    let before = neighbour.sees("");
    let full = all_pass(bootstrap, &at(Level::Full));
    only_cases_with_process_control_are_skipped(&full);
    assert!(serde_json::from_str::<serde_json::Value>(&full.render(Format::Json)).is_ok());
    neighbour.finds_nothing_of(&full);
    let admin = all_pass(bootstrap, &at(Level::Admin));
    let two_phase = all_pass(bootstrap, &at(Level::TwoPhase));
    for report in [&admin, &two_phase] {
        assert!(report.left.is_empty(), "{:?}", report.left);
    }
    assert_eq!(neighbour.sees("fencepost-"), before);
    neighbour.commit();
    a_known_failure_that_passes(bootstrap);
    faults_of_the_oracle(bootstrap);
    // Last, because it leaves transactional IDs in Prepare*.
    only_cases_with_process_control_are_skipped(&all_pass(bootstrap, &at(Level::Fault)));
    let probed = probe(bootstrap, Duration::from_secs(5)).expect("a broker");
    assert_eq!(probed.transaction_version, 2);
    // The probe predicts the skipped cases, except that only a keepPreparedTxn request reveals that Kafka rejects it.
    let skipped = [
        ("core", 0),
        ("full", full.skipped),
        ("admin", admin.skipped),
    ];
    for (name, skipped) in skipped {
        let level = probed.levels.iter().find(|it| it.level == name);
        let level = level.expect("a level of this name");
        assert_eq!(level.cases - level.can_run, skipped, "{level:?}");
    }
}

#[test]
fn transaction_version_1() {
    let _permit = Permit::wait();
    let Some(server) = one_node(1) else { return };
    let bootstrap = server.bootstrap();
    let full = all_pass(bootstrap, &at(Level::Full));
    assert!(full.passed >= 60, "{}", full.render(Format::Text));
    all_pass(bootstrap, &at(Level::Fault));
    let probed = probe(bootstrap, Duration::from_secs(5)).expect("a broker");
    let core = probed.levels.iter().find(|it| it.level == "core");
    let missing = core.map(|it| it.missing.join(", ")).unwrap_or_default();
    assert!(missing.contains("transaction.version 2"), "{missing}");
}

#[test]
fn transaction_version_0() {
    let _permit = Permit::wait();
    let Some(server) = one_node(0) else { return };
    let report = all_pass(server.bootstrap(), &at(Level::Full));
    // Only cases that need a later transaction.version or a second broker are skipped.
    let skipped = report.cases.iter().filter(|it| it.verdict == Verdict::Skip);
    for case in skipped {
        assert!(
            case.reason.contains("transaction.version") || case.reason.contains("one broker"),
            "{}",
            case.line()
        );
    }
}

/// Two-phase commit is disabled by default, and enable2Pc then returns TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
#[test]
fn enable_2pc_is_unauthorized_while_two_phase_commit_is_disabled() {
    let _permit = Permit::wait();
    let disabled = ("transaction.two.phase.commit.enable", "false");
    let config = KafkaConfig {
        properties: vec![(disabled.0.to_owned(), disabled.1.to_owned())],
        ..KafkaConfig::one_node(2)
    };
    let Some(server) = started(KafkaServer::start(&config)) else {
        return;
    };
    let options = Options {
        globs: vec!["init/01".to_owned()],
        ..Options::default()
    };
    // A passed case shows that the coordinator has loaded.
    all_pass(server.bootstrap(), &options);
    let wire = Connection::open(server.bootstrap(), Duration::from_secs(5));
    let mut wire = wire.expect("a connection to Kafka");
    let plain = InitProducerId::plain("not-enabled");
    let two_phase = InitProducerId {
        enable_2pc: true,
        ..plain
    };
    let refused = wire.init_producer_id(6, two_phase).expect("a response");
    assert_eq!(
        refused.error.to_string(),
        "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
    );
    let served = wire.init_producer_id(6, plain).expect("a response");
    assert_eq!(served.error, ErrorCode::NONE);
}

#[test]
#[ignore = "98,304 InitProducerIds: the epochs of three producer ids"]
fn slow_level() {
    let _permit = Permit::wait();
    let Some(server) = one_node(2) else { return };
    all_pass(server.bootstrap(), &at(Level::Slow));
}

/// On an external broker, only cases that need process control or a second broker are skipped.
fn only_cases_with_process_control_are_skipped(report: &Report) {
    let skipped = report.cases.iter().filter(|it| it.verdict == Verdict::Skip);
    for case in skipped {
        let reason = &case.reason;
        assert!(
            reason.contains("--kafka") || reason.contains("one broker"),
            "{}",
            case.line()
        );
    }
}

fn a_known_failure_that_passes(bootstrap: SocketAddr) {
    let options = Options {
        globs: vec!["init/01".to_owned()],
        known_failures: KnownFailures::parse("init/01  # no longer").expect("an id"),
        ..Options::default()
    };
    let report = run(bootstrap, &options, |_| {}).expect("a broker");
    assert!(!report.ok, "{}", report.render(Format::Text));
    assert_eq!(report.cases[0].verdict, Verdict::UnexpectedPass);
}

/// A mutation of the oracle's rules, and the case that must then fail on Kafka.
type Fault = (&'static str, &'static str, fn(&mut ProtocolRules));

const FAULTS: [Fault; 17] = [
    ("fence without a bump", "init/12", |r| {
        r.init.fence_bumps_epoch = false;
    }),
    ("fence with two bumps", "init/12", |r| {
        r.init.fence_single_bump = false;
    }),
    ("partitions stay added in Complete*", "parts/03", |r| {
        r.markers.completion_clears_partitions = false;
        r.add.shortcut_only_in_ongoing = false;
    }),
    ("AddOffsetsToTxn opens nothing", "parts/12", |r| {
        r.add.add_offsets_opens = false;
    }),
    ("EndTxn accepts older epochs", "end/04", |r| {
        r.end_txn.epoch_rule = EpochRule::AtMost;
    }),
    ("EndTxn accepts newer epochs", "end/05", |r| {
        r.end_txn.epoch_rule = EpochRule::AtLeast;
    }),
    ("no bump at the decision", "end/16", |r| {
        r.end_txn.bump_epoch_at_prepare = false;
    }),
    ("the opposite result counts as a retry", "end/22", |r| {
        r.end_txn.retry_needs_same_verb = false;
    }),
    ("TV1 checks the pending transition first", "end/25", |r| {
        r.end_txn.guards_tv1 = [
            EndTxnGuard::NoPendingTransition,
            EndTxnGuard::MappingExists,
            EndTxnGuard::SameProducerId,
            EndTxnGuard::CurrentEpoch,
        ];
    }),
    ("no verification", "tv2/01", |r| r.verification = false),
    ("no verification request", "tv2/03", |r| {
        r.produce.ask_coordinator = false;
    }),
    ("TV2 markers at the same epoch", "markers/05", |r| {
        r.strict_marker_epoch = false;
    }),
    ("no repeated markers", "markers/08", |r| {
        r.produce.repeated_marker_ok = false;
    }),
    ("any coordinator epoch", "markers/09", |r| {
        r.produce.check_coordinator_epoch = false;
    }),
    ("a window of four batches", "seq/04", |r| {
        r.produce.window = 4
    }),
    ("plain batches inside a transaction", "tv2/14", |r| {
        r.produce.refuse_plain_in_txn = false;
    }),
    ("any generation", "offsets/08", |r| {
        r.group.check_generation = false;
    }),
];

fn faults_of_the_oracle(bootstrap: SocketAddr) {
    for (fault, id, edit) in FAULTS {
        let mut rules = ProtocolRules::kafka(TransactionVersion::Tv2);
        edit(&mut rules);
        let options = Options {
            globs: vec![id.to_owned()],
            rules: Some(rules),
            ..Options::default()
        };
        let report = run(bootstrap, &options, |_| {}).expect("a broker");
        assert_eq!(
            report.cases[0].verdict,
            Verdict::Fail,
            "{fault} is not detected by {id}"
        );
    }
}
