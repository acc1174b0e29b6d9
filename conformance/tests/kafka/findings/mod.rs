//! Reproduces the findings of `conformance/findings.md` on Apache Kafka, and tries them on Fencepost.
//!
//! The experiments form one test so that they share their clusters. `FINDING=NAME,...` selects some of them.

mod client;
mod consumer_group;
mod elections;
mod exemptions;
mod experiment;
mod node;
mod on_fencepost;
mod proxy;
mod replicas;
mod testbed;
mod violations;
mod wait;

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::cluster::{Permit, started};
use client::Client;
use exemptions::{EXEMPTIONS, Exemption};
use experiment::Experiment;
use testbed::Testbed;

/// Experiments that share a cluster.
struct Group {
    /// The broker properties that they need.
    properties: &'static [(&'static str, &'static str)],
    kafka_brokers: usize,
    experiments: &'static [&'static [Experiment]],
    exemptions: &'static [Exemption],
}

const GROUPS: [Group; 3] = [
    Group {
        properties: &[],
        kafka_brokers: 2,
        experiments: &[violations::EXPERIMENTS],
        exemptions: EXEMPTIONS,
    },
    Group {
        properties: replicas::PROPERTIES,
        kafka_brokers: 2,
        experiments: &[consumer_group::EXPERIMENTS, replicas::EXPERIMENTS],
        exemptions: &[],
    },
    Group {
        properties: &[],
        kafka_brokers: 3,
        experiments: &[elections::EXPERIMENTS],
        exemptions: &[],
    },
];

impl Group {
    fn experiments(&self) -> impl Iterator<Item = &'static Experiment> {
        self.experiments.iter().copied().flatten()
    }

    fn names(&self) -> impl Iterator<Item = &'static str> {
        let violations = self.experiments().map(|it| it.name);
        violations.chain(self.exemptions.iter().map(|it| it.0))
    }
}

fn names() -> Vec<&'static str> {
    GROUPS.iter().flat_map(Group::names).collect()
}

/// The names in `FINDING`, or else all.
fn selected() -> Vec<&'static str> {
    let Ok(selection) = std::env::var("FINDING") else {
        return names();
    };
    let known = |wanted| {
        let name = names().into_iter().find(|name| *name == wanted);
        name.unwrap_or_else(|| panic!("{wanted} is not one of {:?}", names()))
    };
    selection.split(',').map(known).collect()
}

#[test]
#[ignore = "takes minutes: .ci/nightly findings"]
fn reproduce_on_kafka() {
    let selected = selected();
    let _permit = Permit::wait();
    let is_selected = |it: &&Group| it.names().any(|name| selected.contains(&name));
    let groups = GROUPS.iter().filter(is_selected);
    let failed = Vec::from_iter(groups.flat_map(|it| run_group(it, &selected)));
    assert!(
        failed.is_empty(),
        "Kafka behaved differently in {failed:#?}"
    );
}

/// Returns the titles of the runs that failed.
fn run_group(group: &Group, selected: &[&str]) -> Vec<String> {
    let mut failed = Vec::new();
    let Some(kafka) = started(Testbed::start(group.properties, group.kafka_brokers)) else {
        return failed;
    };
    let mut run = |name: &str, version: i16, body: &dyn Fn(Client<'_>)| {
        kafka.set_transaction_version(version);
        kafka.fail_over_to(1);
        let title = format!("{name}, transaction.version {version}");
        println!("\n{title}");
        if catch_unwind(AssertUnwindSafe(|| body(Client::new(&kafka, version == 2)))).is_err() {
            failed.push(title);
        }
    };
    for it in group.experiments().filter(|it| selected.contains(&it.name)) {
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
        for (name, check) in group
            .exemptions
            .iter()
            .filter(|it| selected.contains(&it.0))
        {
            run(name, version, check);
        }
    }
    failed
}

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/findings.md");

#[test]
fn every_experiment_is_documented() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    for name in names() {
        assert!(page.contains(&format!("`FINDING={name}`")), "{name}");
    }
    for report in std::fs::read_dir("reproductions/reports").unwrap() {
        let path = report.unwrap().path();
        assert!(page.contains(path.to_str().unwrap()), "{path:?}");
    }
}
