//! The cases that a user's restart command runs accuse a broker that forgets, and clear none that was not restarted.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use fencepost::types::TransactionVersion::V1;
use fencepost_client::Connection;
use fencepost_conformance::suite::Guarantee::{self, *};
use fencepost_conformance::suite::{Options, RestartCommand, Status, Verdict, assess};
use kafka_protocol::messages::*;

use super::broker;
use super::passing_errors::hold_back;
use super::proxy::{self, Hop, Layer};
use super::variants::{assessed_with, exit_code, fetched};

fn options(command: String, globs: &[&str]) -> Options {
    Options {
        globs: globs.iter().map(|glob| (*glob).to_owned()).collect(),
        restart: Some(RestartCommand(command)),
        timeout: Duration::from_secs(5),
        case_limit: Duration::from_secs(5),
        ..Options::default()
    }
}

/// The file with which the command tells the proxy in front of this broker to imitate a restart.
fn signal(broker: SocketAddr) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("restart-{}", broker.port()))
}

/// Closes the suite's connection after the command has run, as a restart would. Returns whether that was before this request.
fn has_restarted(hop: &Hop<'_>) -> bool {
    if hop.key() == ApiKey::ApiVersions && std::fs::remove_file(signal(hop.broker)).is_ok() {
        *hop.state() = true;
        hop.lose_response();
        return false;
    }
    *hop.state()
}

/// Runs a case behind a layer that calls [`has_restarted`], and returns the broken guarantees and the report.
fn broken_by(case: &str, layer: Layer) -> (Vec<Guarantee>, String) {
    let broker = broker(V1);
    let command = format!("touch '{}'", signal(broker.address()).display());
    let address = proxy::layered(broker.address(), vec![layer]).into();
    let found = assess(&address, &options(command, &[case]), 1, |_| {}).expect("a broker");
    let broken = found.with(Status::Broken).map(|row| row.id);
    (broken.collect(), found.text(true))
}

#[test]
fn a_broker_that_forgets_its_aborted_transactions_breaks_a_guarantee() {
    let (broken, text) = broken_by("visible/11", |hop| {
        if has_restarted(hop) {
            hop.after::<FetchRequest>(|_, response| {
                fetched(response).for_each(|data| data.aborted_transactions = None);
            });
        }
    });
    assert!(broken.contains(&NoAbortedRead), "{text}");
    assert!(text.contains("the broker restarts"), "{text}");
    assert!(text.contains(r"--restart 'touch '\''"), "{text}");
}

#[test]
fn a_broker_that_forgets_its_topics_loses_a_commit() {
    let (broken, text) = broken_by("visible/11", |hop| {
        if !has_restarted(hop) {
            return;
        }
        hop.before::<MetadataRequest>(|request| {
            let mut topics = request.topics.iter().flatten();
            if let Some(topic) = topics.find_map(|topic| topic.name.as_ref()) {
                // Only once, because the suite creates the topic again.
                *hop.state() = false;
                let broker = Connection::connect(&hop.broker.into(), Duration::from_secs(10));
                broker.unwrap().delete_topic(topic).unwrap();
            }
        });
    });
    assert!(broken.contains(&NoLostCommit), "{text}");
    assert!(text.contains("topic after the restart"), "{text}");
}

#[test]
fn a_commit_that_is_open_after_the_restart_is_lost() {
    let (broken, text) = broken_by("end/37", |hop| {
        if !has_restarted(hop) {
            hop.on::<EndTxnRequest>(|_, _| EndTxnResponse::default());
        }
    });
    assert!(broken.contains(&NoLostCommit), "{text}");
    assert!(text.contains("never delivered committed record"), "{text}");
}

#[test]
fn a_commit_whose_marker_is_missing_after_the_restart_only_hangs() {
    let (broken, text) = broken_by("end/37", |hop| {
        if has_restarted(hop) {
            hop.after::<FetchRequest>(|request, response| {
                fetched(response).for_each(|data| hold_back(request, data, 0));
            });
        }
    });
    assert_eq!(broken, [NoHangingTransaction], "{text}");
}

#[test]
fn no_guarantee_is_reported_as_held_if_a_restart_has_failed() {
    let run = |globs| assessed_with(V1, Vec::new(), &options("false".to_owned(), globs));
    let alone = run(&["visible/11"]);
    assert_eq!(alone.with(Status::NotReached).count(), 6);
    let text = run(&["visible/02", "visible/11"]).text(false);
    assert!(text.contains("no violation in 1 case\n"), "{text}");
    assert!(!text.contains(" held"), "{text}");
}

#[test]
fn a_command_that_fails_or_restarts_nothing_makes_the_run_inconclusive() {
    for (command, reason) in [
        ("echo no such container >&2; exit 3", "no such container"),
        ("true", "an earlier connection still works"),
    ] {
        let options = options(command.to_owned(), &["visible/11"]);
        let mut found = assessed_with(V1, Vec::new(), &options);
        let case = &found.report.cases[0];
        assert_eq!(case.verdict, Verdict::Inconclusive, "{}", case.story());
        assert!(case.reason.contains(reason), "{}", case.reason);
        for guarantees_only in [false, true] {
            found.guarantees_only = guarantees_only;
            assert_eq!(exit_code(&found), 2, "{}", found.text(true));
        }
    }
}
