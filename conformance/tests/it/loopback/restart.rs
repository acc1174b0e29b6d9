//! The cases that a user's restart command runs accuse a broker that forgets, and clear none that was not restarted.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use fencepost::types::TransactionVersion::V2;
use fencepost_client::Connection;
use fencepost_conformance::suite::{
    Assessment, Guarantee, Options, RestartCommand, Status, Verdict,
};
use kafka_protocol::messages::{ApiKey, FetchRequest, MetadataRequest};

use super::proxy::Layer;
use super::variants::{assessed_with, exit_code, fetched};

fn restarted_by(command: &str, layers: Vec<Layer>) -> Assessment {
    let options = Options {
        globs: vec!["visible/11".to_owned()],
        restart: Some(RestartCommand(command.to_owned())),
        timeout: Duration::from_secs(5),
        ..Options::default()
    };
    assessed_with(V2, layers, &options)
}

/// The file with which the command tells the proxy to imitate a restart.
fn signal(test: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR"))
        .join(format!("restart-{test}-{}", std::process::id()))
}

#[test]
fn a_broker_that_forgets_its_aborted_transactions_breaks_a_guarantee() {
    let forgets: Layer = |hop| {
        static HAS_RESTARTED: AtomicBool = AtomicBool::new(false);
        if hop.key() == ApiKey::ApiVersions && std::fs::remove_file(signal("aborted")).is_ok() {
            HAS_RESTARTED.store(true, SeqCst);
            hop.lose_response();
        } else if HAS_RESTARTED.load(SeqCst) {
            hop.after::<FetchRequest>(|_, response| {
                fetched(response).for_each(|data| data.aborted_transactions = None);
            });
        }
    };
    let found = restarted_by(
        &format!("touch '{}'", signal("aborted").display()),
        vec![forgets],
    );
    let text = found.text(true);
    let broken = Vec::from_iter(found.with(Status::Broken).map(|row| row.id));
    assert!(broken.contains(&Guarantee::NoAbortedRead), "{text}");
    assert!(text.contains("the broker restarts"), "{text}");
    assert!(text.contains(r"--restart 'touch '\''"), "{text}");
}

#[test]
fn a_broker_that_forgets_its_topics_loses_a_commit() {
    let forgets: Layer = |hop| {
        static MUST_DELETE: AtomicBool = AtomicBool::new(false);
        if hop.key() == ApiKey::ApiVersions && std::fs::remove_file(signal("topics")).is_ok() {
            MUST_DELETE.store(true, SeqCst);
            hop.lose_response();
        }
        hop.before::<MetadataRequest>(|request| {
            let mut topics = request.topics.iter().flatten();
            if let Some(topic) = topics.find_map(|topic| topic.name.as_ref())
                && MUST_DELETE.swap(false, SeqCst)
            {
                let broker = Connection::connect(&hop.broker.into(), Duration::from_secs(10));
                broker.unwrap().delete_topic(topic).unwrap();
            }
        });
    };
    let command = format!("touch '{}'", signal("topics").display());
    let found = restarted_by(&command, vec![forgets]);
    let text = found.text(true);
    let broken = Vec::from_iter(found.with(Status::Broken).map(|row| row.id));
    assert!(broken.contains(&Guarantee::NoLostCommit), "{text}");
    assert!(text.contains("topic after the restart"), "{text}");
}

#[test]
fn a_command_that_fails_or_restarts_nothing_makes_the_run_inconclusive() {
    for (command, reason) in [
        ("echo no such container >&2; exit 3", "no such container"),
        ("true", "an earlier connection still works"),
    ] {
        let mut found = restarted_by(command, Vec::new());
        let case = &found.report.cases[0];
        assert_eq!(case.verdict, Verdict::Inconclusive, "{}", case.story());
        assert!(case.reason.contains(reason), "{}", case.reason);
        for guarantees_only in [false, true] {
            found.guarantees_only = guarantees_only;
            assert_eq!(exit_code(&found), 2, "{}", found.text(true));
        }
    }
}
