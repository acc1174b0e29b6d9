//! The conformance suite on Apache Kafka at each `transaction.version`, and on peers that do not speak the protocol.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use fencepost_conformance::suite::{
    Format, KnownFailures, Level, Options, Report, SuiteError, Verdict, probe, run, run_together,
};
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer};
use fencepost_spec::coordinator::EndTxnGuard;
use fencepost_spec::rules::{EpochRule, Rules};
use fencepost_spec::types::TransactionVersion;
use fencepost_wire::{Connection, ErrorCode, InitProducerId};

use crate::cluster::{Turn, started};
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
pub fn all_pass(bootstrap: SocketAddr, options: &Options) -> Report {
    let report = run_together(bootstrap, options, AT_ONCE, |_| {});
    settled(report.expect("a broker"))
}

#[test]
fn transaction_version_2() {
    let _turn = Turn::wait();
    let Some(server) = one_node(2) else { return };
    let bootstrap = server.bootstrap();
    let mut neighbour = Neighbour::begin(bootstrap);
    let before = neighbour.sees("");
    let full = all_pass(bootstrap, &at(Level::Full));
    only_judges_are_skipped(&full);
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
    only_judges_are_skipped(&all_pass(bootstrap, &at(Level::Fault)));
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
    let _turn = Turn::wait();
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
    let _turn = Turn::wait();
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
    let _turn = Turn::wait();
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
    let _turn = Turn::wait();
    let Some(server) = one_node(2) else { return };
    all_pass(server.bootstrap(), &at(Level::Slow));
}

/// On an external broker, only cases that need process control or a second broker are skipped.
fn only_judges_are_skipped(report: &Report) {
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
type Fault = (&'static str, &'static str, fn(&mut Rules));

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
        let mut rules = Rules::kafka(TransactionVersion::Tv2);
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

/// A listener that handles every connection with `serve` until the test ends.
fn peer(serve: fn(&mut TcpStream)) -> SocketAddr {
    let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a port");
    let address = listener.local_addr().expect("an address");
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            std::thread::spawn(move || serve(&mut stream));
        }
    });
    address
}

fn hasty() -> Options {
    Options {
        timeout: Duration::from_millis(200),
        case_limit: Duration::from_millis(300),
        ..Options::default()
    }
}

/// The correlation id and API key of the next request.
fn request(stream: &mut TcpStream) -> Option<([u8; 4], i16)> {
    let mut head = [0; 12];
    stream.read_exact(&mut head).ok()?;
    let length = i32::from_be_bytes([head[0], head[1], head[2], head[3]]);
    let mut rest = vec![0; usize::try_from(length - 8).ok()?];
    stream.read_exact(&mut rest).ok()?;
    let key = i16::from_be_bytes([head[4], head[5]]);
    Some(([head[8], head[9], head[10], head[11]], key))
}

fn answer(stream: &mut TcpStream, correlation: [u8; 4], body: &[u8]) {
    let length = (4 + body.len() as i32).to_be_bytes();
    // The suite may have disconnected.
    let _ = stream.write_all(&[&length[..], &correlation, body].concat());
}

/// An ApiVersions v3 response that advertises versions 0 to 99 of every API.
fn offer(stream: &mut TcpStream, correlation: [u8; 4]) {
    let mut body = vec![0, 0, 101];
    for key in 0..100_u8 {
        body.extend([0, key, 0, 0, 0, 99, 0]);
    }
    body.extend([0, 0, 0, 0, 0]);
    answer(stream, correlation, &body);
}

#[test]
fn a_peer_without_a_valid_api_versions_response_is_not_a_broker() {
    let silent: fn(&mut TcpStream) = |_| std::thread::sleep(Duration::from_secs(2));
    let closing: fn(&mut TcpStream) = |_| {};
    let garbage: fn(&mut TcpStream) = |stream| {
        let _ = stream.write_all(&[0x7f; 4096]);
    };
    let endless: fn(&mut TcpStream) = |stream| {
        if let Some((correlation, _)) = request(stream) {
            answer(stream, correlation, &[0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f]);
        }
    };
    for serve in [silent, closing, garbage, endless] {
        let found = run(peer(serve), &hasty(), |_| {});
        assert!(matches!(found, Err(SuiteError::NoBroker(_))), "{found:?}");
    }
}

#[test]
fn malformed_or_missing_responses_after_api_versions_never_pass() {
    let nonsense: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            match key {
                18 => offer(stream, correlation),
                _ => answer(stream, correlation, &[0xff; 64]),
            }
        }
    };
    let wrong_correlation: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            match key {
                18 => offer(stream, correlation),
                _ => answer(stream, [9; 4], &[0; 64]),
            }
        }
    };
    let mute: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            if key == 18 {
                offer(stream, correlation);
            }
        }
    };
    let dripping: fn(&mut TcpStream) = |stream| {
        while let Some((correlation, key)) = request(stream) {
            if key == 18 {
                offer(stream, correlation);
                continue;
            }
            let _ = stream.write_all(&[0, 0, 1, 0]);
            while stream.write_all(&[0]).is_ok() {
                std::thread::sleep(Duration::from_millis(100));
            }
        }
    };
    for serve in [nonsense, wrong_correlation, mute, dripping] {
        let options = Options {
            globs: vec!["init/01".to_owned()],
            ..hasty()
        };
        let begun = Instant::now();
        let report = run(peer(serve), &options, |_| {}).expect("a report");
        assert_eq!(report.passed, 0, "{}", report.render(Format::Text));
        // Whether the case failed or timed out, the run must not pass.
        assert!(!report.ok, "{}", report.render(Format::Text));
        assert_eq!(report.cases.len(), 1);
        assert!(begun.elapsed() < Duration::from_secs(5));
    }
}
