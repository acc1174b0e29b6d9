//! The bounds that a verdict holds for.

use crate::numbers::several;
use fencepost_spec::actors::consumer::Subscription;
use fencepost_spec::actors::producer::{Item, Workload};
use fencepost_spec::scenario::{Granularity, Scenario, Seed};
use fencepost_spec::types::ProducerIndex;
use fencepost_spec_models::journal::{self, Fsync};
use fencepost_spec_models::replicas::{self, Topic};
use fencepost_spec_models::{cluster, connections, consumer_group, offsets, shards};
use itertools::Itertools;
use serde::Serialize;
use std::collections::BTreeMap;

/// The bounds of a scenario.
#[derive(Clone, Debug, Serialize)]
pub struct Bounds {
    /// The same in one sentence.
    pub text: String,
    /// The workload of each producer instance.
    pub producers: Vec<String>,
    /// How many transactional ids.
    pub transactional_ids: usize,
    /// How many brokers can coordinate.
    pub brokers: u8,
    /// How many data partitions.
    pub partitions: u8,
    /// Whether there is an offsets partition with a group.
    pub group: bool,
    /// The input of each stepwise consumer.
    pub readers: Vec<String>,
    /// The total of each fault.
    pub faults: BTreeMap<&'static str, u8>,
    /// Which deliveries are separate steps: all in E0, all except responses in E2.
    pub granularity: &'static str,
    /// Whether retriable error responses are actually sent.
    pub retriable_answers: bool,
}

impl Bounds {
    /// The bounds of a scenario.
    pub fn of(scenario: &Scenario) -> Self {
        let steps = match scenario.granularity {
            Granularity::E0 => "each delivery is a step (E0)",
            Granularity::E2 => "responses delivered immediately (E2)",
        };
        Self::with(scenario, steps)
    }

    /// The bounds of a scenario, with `last` as the end of their description.
    fn with(scenario: &Scenario, last: &str) -> Self {
        let producers = Vec::from_iter((0..).zip(&scenario.workloads).map(producer));
        let readers = scenario.consumers.iter().filter(|it| it.member.is_none());
        let readers = Vec::from_iter(readers.map(reader));
        let granularity = match scenario.granularity {
            Granularity::E0 => "E0",
            Granularity::E2 => "E2",
        };
        let mut parts = producers.clone();
        parts.push(count(scenario.brokers, "broker"));
        parts.push(count(scenario.partitions, "data partition"));
        if scenario.offsets {
            parts.push("a group with its offsets partition".to_owned());
        }
        if !readers.is_empty() {
            parts.push(format!("consumers of {}", readers.join(", ")));
        }
        match scenario.seed {
            Seed::Fresh => {}
            Seed::Logged { identity, next } => parts.push(format!(
                "from id 0 at {identity}, next producer id {}",
                next.0
            )),
            Seed::SequenceAt(sequence) => parts.push(format!("from sequence {}", sequence.0)),
            Seed::TakenOver {
                ongoing,
                client,
                next,
            } => parts.push(format!(
                "from id 0 ongoing at {ongoing}, client {client}, next producer id {}",
                next.0
            )),
        }
        if scenario.brokers > 1 && !scenario.stale_routing {
            parts.push("client and leader agree on the coordinator".to_owned());
        }
        if !scenario.verification {
            parts.push("verification off".to_owned());
        }
        if scenario.follower {
            parts.push("a replica that may be out of sync".to_owned());
        }
        parts.push(format!("faults: {}", scenario.budgets));
        parts.push(last.to_owned());
        let faults = scenario.budgets.faults();
        Self {
            text: parts.join("; "),
            producers,
            transactional_ids: scenario.ids,
            brokers: scenario.brokers,
            partitions: scenario.partitions,
            group: scenario.offsets,
            readers,
            faults: faults.map(|(fault, count)| (fault.name(), count)).collect(),
            granularity,
            retriable_answers: !scenario.blocking,
        }
    }

    /// The bounds of a scenario of a node.
    pub fn of_node(scenario: &journal::Scenario) -> Self {
        let fsync = match scenario.fsync {
            Fsync::Group => "group",
            Fsync::Never => "never",
        };
        let steps = if scenario.stepwise {
            "each delivery is a step"
        } else {
            "each request completes in one step"
        };
        let failures = [("power-cut", scenario.power_cuts), ("kill", scenario.kills)];
        let failures = failures.into_iter().filter(|(_, count)| *count > 0);
        let ids = count(scenario.producer_ids, "producer id");
        Self::wrapping(&scenario.actors, failures.collect(), |failures| {
            format!("one node with fsync={fsync}, {steps}; failures: {failures}; blocks of {ids}")
        })
    }

    /// The bounds of a scenario of the cluster model.
    pub fn of_cluster(scenario: &cluster::Scenario) -> Self {
        let apply = if scenario.lagging_apply {
            "after"
        } else {
            "on"
        };
        let group = format!("the broker leads a Raft group that applies records {apply} commit");
        let faults = scenario.faults.iter().collect();
        Self::wrapping(&scenario.actors, faults, |faults| {
            format!("{group}; replication faults: {faults}")
        })
    }

    /// The bounds of a scenario of the shards model.
    pub fn of_shards(scenario: &shards::Scenario) -> Self {
        let placement = scenario.describe_placement();
        Self::wrapping(&scenario.actors, scenario.budgets().collect(), |faults| {
            format!("{placement}; faults of the shards: {faults}")
        })
    }

    /// The bounds of a scenario of the replicas model.
    pub fn of_replicas(scenario: &replicas::Scenario) -> Self {
        let topic = match scenario.topic {
            Topic::Data => "p0",
            _ => "the transaction log",
        };
        let replicas = count(scenario.replicas, "replica");
        let faults = scenario.faults.iter().collect();
        Self::wrapping(&scenario.actors, faults, |faults| {
            format!("{replicas} of {topic}; replication faults: {faults}")
        })
    }

    /// The bounds of a model that adds faults to the protocol's actors. `describe` gets those as text.
    fn wrapping(
        actors: &Scenario,
        faults: Vec<(&'static str, u8)>,
        describe: impl FnOnce(String) -> String,
    ) -> Self {
        let mut bounds = Self::with(actors, &describe(budgets(faults.clone())));
        bounds.faults.extend(faults);
        bounds
    }

    /// The bounds of a scenario of a group's offsets.
    pub fn of_group(scenario: &offsets::Scenario) -> Self {
        let member = format!(
            "P: {} over {} of {}",
            count(scenario.transactions, "transaction"),
            count(scenario.topics, "input topic"),
            count(scenario.inputs, "input")
        );
        let faults = [
            ("plain-commit", scenario.plain_commits),
            ("topic-deletion", scenario.deletions),
            ("refused-partition", scenario.refusals),
        ];
        let faults = faults.into_iter().filter(|(_, n)| *n > 0).collect();
        Self::of_members(vec![member], faults)
    }

    /// The bounds of a scenario of a KIP-848 group.
    pub fn of_consumer_group(
        scenario: &consumer_group::Scenario,
        faults: BTreeMap<&'static str, u8>,
    ) -> Self {
        let listener = match scenario.ends_before_revoking {
            true => "ends its transaction before it revokes",
            false => "may revoke during a transaction",
        };
        let inputs = count(scenario.inputs.iter().sum(), "input");
        let member = |i| format!("{}: shares {inputs}, {listener}", ProducerIndex(i));
        Self::of_members((0..scenario.members).map(member).collect(), faults)
    }

    /// The bounds of a scenario of the connections model.
    pub fn of_connections(scenario: &connections::Scenario) -> Self {
        let shards = scenario.shards as u8;
        let producer = format!(
            "P: {} with {} and an offset each, on {}, with {} in each pool",
            count(scenario.transactions, "transaction"),
            count(scenario.batches.len() as u8, "record"),
            count(shards, "shard"),
            count(scenario.pool_size, "connection"),
        );
        Self {
            brokers: 2,
            partitions: scenario.batches.iter().max().map_or(0, |last| last + 1),
            ..Self::of_members(vec![producer], scenario.faults().collect())
        }
    }

    fn of_members(members: Vec<String>, faults: BTreeMap<&'static str, u8>) -> Self {
        let rendered = match faults.is_empty() {
            true => "none".to_owned(),
            false => budgets(faults.clone()),
        };
        Self {
            text: format!(
                "{}; faults: {rendered}; a transaction ends in one step",
                members.join("; ")
            ),
            transactional_ids: members.len(),
            producers: members,
            brokers: 1,
            partitions: 0,
            group: true,
            readers: Vec::new(),
            faults,
            granularity: "E2",
            retriable_answers: false,
        }
    }
}

fn reader(subscription: &Subscription) -> String {
    let text = format!("p{} {:?}", subscription.partition.0, subscription.isolation);
    match subscription.seeks {
        0 => text,
        seeks => format!("{text} with {}", count(seeks, "seek")),
    }
}

fn producer((index, workload): (u8, &Workload)) -> String {
    let mut items = workload.steps().iter().map(|item| match item {
        Item::Send(p) => format!("send to p{}", p.0),
        Item::FetchOffset => "fetch the offset".to_owned(),
        Item::Poll(p) => format!("poll p{}", p.0),
        Item::CommitOffset => "commit an offset".to_owned(),
    });
    let transactions = count(workload.transactions, "transaction");
    let what = match workload.transactional_id {
        Some(id) => format!("{transactions} of id {}", id.0),
        None => "idempotent".to_owned(),
    };
    let mut text = format!("{}: {what} ({})", ProducerIndex(index), items.join(", "));
    if workload.keeps_position() {
        text += ", fetching again only after an abort";
    }
    if workload.two_phase {
        text += ", two-phase";
    }
    if workload.max_in_flight > 1 {
        text += &format!(", up to {} batches in flight", workload.max_in_flight);
    }
    if let Some(earlier) = workload.takes_over {
        text += &format!(", resumes the transaction that {earlier} prepared");
    }
    if let Some(earlier) = workload.starts_after_crash_of {
        text += &format!(", starts after {earlier} crashed");
    }
    text
}

fn count(n: u8, what: &str) -> String {
    several(n.into(), what)
}

fn budgets(faults: impl IntoIterator<Item = (&'static str, u8)>) -> String {
    let budget = |(fault, count)| format!("{fault} {count}");
    faults.into_iter().map(budget).join(", ")
}
