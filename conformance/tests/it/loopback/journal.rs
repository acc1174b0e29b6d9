//! The model accepts our broker's internal recordings, and rejects an injected fault at the first event that shows it.

use std::net::SocketAddr;

use fencepost::coordinator::{Effect, LogRecord};
use fencepost::records::transaction_log::{TransactionLogValue, TransactionLogValueVersion};
use fencepost::types::ProducerEpoch;
use fencepost::types::TransactionVersion::{self, V2};
use fencepost_conformance::recording::{
    Event, Proxy, RecordedRequest, Rejection, Summary, Validator,
};
use fencepost_conformance::suite::loopback::{Loopback, LoopbackConfig, Tamper};
use fencepost_conformance::suite::{Level, Options, Verdict, run};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types as spec;

use super::at;
use super::faults::FAULTS;
use crate::tape::Tape;

/// The events that a broker records while `client` uses it.
fn logged(
    level: TransactionVersion,
    tamper: Tamper,
    client: impl FnOnce(SocketAddr),
) -> Vec<Event> {
    let tape = Tape::default();
    let config = LoopbackConfig {
        tamper,
        ..LoopbackConfig::new(level)
    };
    let log = Box::new(tape.clone());
    let broker = Loopback::start_logged(config, log).expect("a free port of 127.0.0.1");
    client(broker.address());
    drop(broker);
    tape.events()
}

fn validated(level: TransactionVersion, events: &[Event]) -> Result<Summary, Rejection> {
    let level = match level {
        TransactionVersion::V2 => spec::TransactionVersion::Tv2,
        TransactionVersion::V0 | TransactionVersion::V1 => spec::TransactionVersion::Tv1,
    };
    let mut validator = Validator::with_rules(ProtocolRules::kafka(level));
    for event in events {
        validator.event(event)?;
    }
    Ok(validator.summary())
}

/// The rejection, with the preceding events.
fn with_context(events: &[Event], rejection: &Rejection) -> String {
    let before = events.iter().take(rejection.event as usize);
    let lines: Vec<String> = before.map(|it| format!("{it:?}")).collect();
    let tail = &lines[lines.len().saturating_sub(30)..];
    format!("{rejection}\n{}", tail.join("\n"))
}

#[test]
#[ignore = "long"]
fn the_internal_recording_of_every_case_validates() {
    for level in [TransactionVersion::V2, TransactionVersion::V1] {
        for cases in [Level::Full, Level::Admin, Level::TwoPhase, Level::Fault] {
            let events = logged(level, Tamper::NONE, |address| {
                run(address, &at(cases), |_| {}).expect("a broker");
            });
            match validated(level, &events) {
                Ok(summary) => println!("{level:?} {cases:?}: {summary:?}"),
                Err(rejection) => {
                    panic!("{level:?} {cases:?}: {}", with_context(&events, &rejection))
                }
            }
        }
    }
}

/// The model also accepts the same cases recorded by a proxy, which sees only client traffic.
#[test]
fn the_proxy_recording_of_every_case_validates() {
    let (mut offsets, mut two_phase) = (0, 0);
    for cases in [Level::Full, Level::Admin, Level::TwoPhase, Level::Fault] {
        let broker = Loopback::start(LoopbackConfig::new(V2)).expect("a free port");
        let tape = Tape::default();
        let loopback = ([127, 0, 0, 1], 0).into();
        let proxy = Proxy::start(loopback, broker.address(), Box::new(tape.clone()));
        let proxy = proxy.expect("a free port of 127.0.0.1");
        let report = run(proxy.address(), &at(cases), |_| {}).expect("a broker");
        assert_eq!(report.failed, 0, "{cases:?}: {}", report.summary());
        let events = tape.events();
        offsets += count(&events, |it| {
            matches!(it, RecordedRequest::OffsetFetch { .. })
        });
        two_phase += count(&events, |it| {
            matches!(
                it,
                RecordedRequest::InitProducerId {
                    two_phase: true,
                    ..
                }
            )
        });
        match validated(V2, &events) {
            Ok(summary) => println!("{cases:?}: {summary:?}"),
            Err(rejection) => panic!("{cases:?}: {}", with_context(&events, &rejection)),
        }
    }
    assert!(offsets > 10 && two_phase > 2, "{offsets}, {two_phase}");
}

fn count(events: &[Event], is: fn(&RecordedRequest) -> bool) -> usize {
    let asked = events.iter().filter(|event| match event {
        Event::Asked { request, .. } => is(request),
        _ => false,
    });
    asked.count()
}

/// A substring of the validator's message for each fault; empty if it cannot detect the fault.
const SAYS: [(&str, &str); 22] = [
    (
        "the expected producer ID and epoch are ignored",
        "InitProducerId",
    ),
    // The validator accepts either error code for fencing. The cases check which one a request version gets.
    ("old versions get PRODUCER_FENCED", ""),
    (
        "a new instance takes the open transaction over",
        "logged as Ongoing",
    ),
    ("verifyOnly adds", "logged as Ongoing"),
    (
        "a broker's AddPartitionsToTxn only verifies",
        "AddPartitionsToTxn",
    ),
    (
        "EndTxn v5 follows the rules of v4",
        "logged as PrepareCommit",
    ),
    ("EndTxn v4 bumps the epoch", "logged as PrepareCommit"),
    ("every transaction is committed", "logged as PrepareCommit"),
    (
        "InitProducerId is fenced by an open transaction",
        "InitProducerId",
    ),
    (
        "markers have the opposite result",
        "appends a commit marker",
    ),
    (
        "markers are validated as before KIP-1228",
        "appends an abort marker",
    ),
    (
        "the epoch of a marker's coordinator is ignored",
        "appends an abort marker",
    ),
    ("Produce v12 does not add", "Produce"),
    ("old producers get TRANSACTION_ABORTABLE", ""),
    ("verification errors are ignored", "appends data"),
    (
        "the base offset in a Produce response is one too high",
        "S6",
    ),
    ("no aborted transaction is listed", "S2"),
    ("the last stable offset is the high watermark", "S11"),
    (
        "OffsetFetch ignores requireStable",
        "UNSTABLE_OFFSET_COMMIT",
    ),
    // Group membership is not tracked.
    ("TxnOffsetCommit accepts any generation", ""),
    (
        "pending offsets are committed immediately",
        "TxnOffsetCommit",
    ),
    (
        "an abort commits the pending offsets",
        "appends a commit marker",
    ),
];

fn one(id: &str) -> Options {
    Options {
        globs: vec![id.to_owned()],
        ..Options::default()
    }
}

#[test]
fn the_validator_rejects_injected_faults() {
    for ((fault, id, tamper), (same, description)) in FAULTS.into_iter().zip(SAYS) {
        assert_eq!(fault, same);
        let events = logged(V2, tamper, |address| {
            run(address, &one(id), |_| {}).expect("a broker");
        });
        match validated(V2, &events) {
            Ok(summary) => assert_eq!(description, "", "{fault}: not rejected, {summary:?}"),
            Err(rejection) => {
                let refused = !description.is_empty() && rejection.why.contains(description);
                assert!(refused, "{fault}: {}", with_context(&events, &rejection));
            }
        }
    }
}

/// Changes the records that the coordinator appends.
fn rewritten(effect: Effect, change: fn(&mut TransactionLogValue)) -> Effect {
    match effect {
        Effect::Append {
            ticket,
            timestamp,
            records,
        } => {
            let records = records.into_iter().map(|record| {
                let bytes = record.value.as_ref().expect("no tombstone here");
                let mut value = TransactionLogValue::decode(bytes).expect("a valid record");
                change(&mut value);
                let version = TransactionLogValueVersion::of(V2);
                let value = value.encode(version).expect("a valid value");
                LogRecord {
                    value: Some(value),
                    ..record
                }
            });
            Effect::Append {
                ticket,
                timestamp,
                records: records.collect(),
            }
        }
        other => other,
    }
}

/// A fault's name, its change to the coordinator's effects, and a substring of the validator's message.
type Hidden = (&'static str, fn(Effect) -> Effect, &'static str);

/// Transaction log faults that no client can observe before a reload.
const HIDDEN: [Hidden; 4] = [
    (
        "a commit is logged as an abort",
        |effect| {
            rewritten(effect, |value| {
                if value.transaction_status == 2 {
                    value.transaction_status = 3;
                }
            })
        },
        // The record alone could be a timeout's abort.
        "EndTxn",
    ),
    (
        "a partition is not logged",
        |effect| {
            rewritten(effect, |value| {
                if value.transaction_status == 1 {
                    value.transaction_partitions = Some(Vec::new());
                }
            })
        },
        "logged as Ongoing",
    ),
    (
        "the completion is logged with the previous epoch",
        |effect| {
            rewritten(effect, |value| {
                if value.transaction_status == 4 {
                    value.producer_epoch =
                        ProducerEpoch::from_wire(ProducerEpoch::to_wire(value.producer_epoch) - 1);
                }
            })
        },
        "logged as CompleteCommit",
    ),
    (
        "nothing is logged",
        |effect| match effect {
            Effect::Append {
                ticket, timestamp, ..
            } => Effect::Append {
                ticket,
                timestamp,
                records: Vec::new(),
            },
            other => other,
        },
        "InitProducerId",
    ),
];

#[test]
fn transaction_log_faults_are_detected_only_with_internal_events() {
    for (fault, coordinator_asks, description) in HIDDEN {
        let tamper = Tamper {
            coordinator_asks,
            ..Tamper::NONE
        };
        let events = logged(V2, tamper, |address| {
            let report = run(address, &one("visible/01"), |_| {}).expect("a broker");
            let case = &report.cases[0];
            assert_eq!(case.verdict, Verdict::Pass, "{fault}: {}", case.story());
        });
        let rejection = validated(V2, &events).expect_err(fault);
        assert!(
            rejection.why.contains(description),
            "{fault}: {}",
            with_context(&events, &rejection)
        );
        let outside: Vec<Event> = events
            .into_iter()
            .filter(|event| matches!(event, Event::Asked { .. } | Event::Answered { .. }))
            .collect();
        let summary =
            validated(V2, &outside).unwrap_or_else(|rejection| panic!("{fault}: {rejection}"));
        assert!(summary.judged > 2, "{fault}: {summary:?}");
    }
}
