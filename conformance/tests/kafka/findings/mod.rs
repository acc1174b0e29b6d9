//! Reproduces the findings of `docs/results/kafka-violations.md` on Apache Kafka.
//!
//! The experiments form one test so that they share a cluster. `FINDING=NAME,...` selects some of them.

mod client;
mod exemptions;
mod proxy;
mod testbed;
mod violations;
mod wait;

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::cluster::{Permit, started};
use client::Client;
use exemptions::EXEMPTIONS;
use testbed::Testbed;
use violations::EXPERIMENTS;

fn names() -> Vec<&'static str> {
    let violations = EXPERIMENTS.iter().map(|it| it.name);
    violations.chain(EXEMPTIONS.iter().map(|it| it.0)).collect()
}

#[test]
#[ignore = "takes minutes: .ci/nightly findings"]
fn reproduce_on_kafka() {
    let selection = std::env::var("FINDING").unwrap_or_else(|_| names().join(","));
    let selected = Vec::from_iter(selection.split(','));
    for name in &selected {
        assert!(names().contains(name), "{name} is not one of {:?}", names());
    }
    let _permit = Permit::wait();
    let Some(kafka) = started(Testbed::start()) else {
        return;
    };
    let mut failed = Vec::new();
    let mut run = |name: &str, version: i16, body: &dyn Fn(Client<'_>)| {
        kafka.set_transaction_version(version);
        kafka.fail_over_to(1);
        let title = format!("{name}, transaction.version {version}");
        println!("\n{title}");
        if catch_unwind(AssertUnwindSafe(|| body(Client::new(&kafka, version == 2)))).is_err() {
            failed.push(title);
        }
    };
    for it in EXPERIMENTS.iter().filter(|it| selected.contains(&it.name)) {
        for (fault, label, expected) in [
            (false, "control", it.without_fault),
            (true, "fault", it.with_fault),
        ] {
            run(
                &format!("{} ({label})", it.name),
                it.transaction_version,
                &|client| {
                    let outcome = (it.run)(client, fault);
                    println!("  outcome: {outcome}");
                    assert_eq!(outcome, expected);
                },
            );
        }
    }
    for version in [1, 2] {
        for (name, check) in EXEMPTIONS.iter().filter(|it| selected.contains(&it.0)) {
            run(name, version, check);
        }
    }
    assert!(
        failed.is_empty(),
        "Kafka behaved differently in {failed:#?}"
    );
}

#[test]
fn every_experiment_is_documented() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/results/kafka-violations.md"
    );
    let page = std::fs::read_to_string(path).unwrap();
    for name in names() {
        assert!(page.contains(&format!("`FINDING={name}`")), "{name}");
    }
}
