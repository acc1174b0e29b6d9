//! The phases of a run: founding or migration, clients under faults, recovery, and a read of every replica.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use super::injector::Injector;
use super::nodes::Nodes;
use super::outcome::{Outcome, Violation};
use super::plan::{DEGRADATIONS, Degradation, Fault, FaultKind, Plan, Trigger};
use super::procedures;
use crate::coverage::Category;
use crate::history::{self, Event, Property, What};
use crate::observer::NoObserver;
use crate::swarm::Role;
use crate::workload::{DEADLINE, Workload};
use crate::world::World;
use crate::{client, panics};

/// How long a commit may take in a degraded cluster.
const DEGRADED_DEADLINE: Duration = Duration::from_secs(20);

pub(super) const VOTER_REPLACED: &str = "voter removed and added by request";
const LATE_SHARD: &str = "records on a shard that joined later";

/// Runs a plan. A panic in a node is reported as a violation.
#[must_use]
pub fn simulate(plan: &Plan) -> Outcome {
    let mut workload = Workload::new(&plan.workload, &plan.swarm);
    prepare(plan, &mut workload.shared.borrow_mut());
    let mut outcome = Outcome::default();
    let result = panics::caught(|| {
        let mut cluster = found(plan, &mut workload)?;
        let result = exercise(&mut workload, &mut cluster)
            .and_then(|()| compare_replicas(&mut workload, &mut cluster))
            .and_then(|()| replace_voter(&mut workload, &mut cluster));
        outcome = std::mem::take(&mut cluster.nodes.outcome);
        result
    });
    let result = result.unwrap_or_else(|evidence| {
        Err(Violation {
            property: Property::Panic.name(),
            evidence,
        })
    });
    let mut shared = workload.shared.borrow_mut();
    // A violation that the nodes report ends the run, so it is the cause of any missed deadline.
    let cause = shared.leaders.take().and_then(|it| it.violation);
    outcome.violations.extend(
        cause
            .map(|(property, evidence)| Violation { property, evidence })
            .or(result.err()),
    );
    outcome.coverage = shared.monitor.coverage.take();
    outcome.history = std::mem::take(&mut shared.history);
    // The history checker needs the final reads.
    let anomalies = if outcome.violations.is_empty() {
        history::check(&outcome.history)
    } else {
        Vec::new()
    };
    outcome.counts.add_outcomes(&outcome.history, &anomalies);
    outcome
        .violations
        .extend(anomalies.into_iter().map(Violation::from));
    if let Some((property, evidence)) = shared.monitor.violation.take() {
        outcome
            .violations
            .insert(0, Violation { property, evidence });
    }
    if plan.has_procedures && outcome.violations.is_empty() {
        let result = procedures::check(plan, &mut outcome.coverage);
        outcome.violations.extend(result.err());
    }
    outcome
}

fn prepare(plan: &Plan, shared: &mut client::Shared) {
    shared.topology = plan.topology;
    (1..plan.topology.shards).for_each(|_| shared.monitor.add_shard());
    let coverage = shared.monitor.coverage.get_mut();
    if plan.topology.replicas > 1 {
        coverage.expect(Category::Fault, &FaultKind::NAMES);
        coverage.expect(Category::Behaviour, &DEGRADATIONS.map(|it| it.name));
        coverage.expect(Category::Behaviour, &[VOTER_REPLACED]);
    }
    if plan.topology.is_sharded() {
        coverage.expect(Category::Fault, &FaultKind::SHARD_NAMES);
        coverage.expect(Category::Behaviour, &[LATE_SHARD]);
    }
}

/// The shard on which the phases that concern only one act.
fn chosen_shard(plan: &Plan) -> usize {
    plan.workload.random(10).below(plan.topology.shards as u64) as usize
}

fn progress(is_made: bool, otherwise: &str) -> Result<(), Violation> {
    is_made.then_some(()).ok_or_else(|| Violation {
        property: "no-progress",
        evidence: otherwise.to_owned(),
    })
}

/// Creates the topics and starts the clients.
fn found(plan: &Plan, workload: &mut Workload) -> Result<Injector, Violation> {
    let create_topics = |it| client::create_topics(it, plan.workload.seed % 4 == 1);
    let shared = workload.shared.clone();
    let cluster = |disk| Injector::new(Nodes::new(plan, shared, disk));
    if let Some(time) = plan.migrates_after {
        let mut single = World::new(&plan.workload, workload, Rc::new(RefCell::new(NoObserver)));
        let is_ready = workload.run_client(&mut single, create_topics, 0);
        workload.start();
        progress(
            is_ready && workload.run_for(&mut single, time),
            "the broker fails before its migration",
        )?;
        return Ok(cluster(Some(single.into_disk())));
    }
    let mut cluster = cluster(None);
    progress(
        workload.run_client(&mut cluster, create_topics, 0),
        "the cluster does not form",
    )?;
    workload.start();
    Ok(cluster)
}

fn exercise(workload: &mut Workload, cluster: &mut Injector) -> Result<(), Violation> {
    cluster.start();
    workload.run_for(cluster, cluster.nodes.plan.workload.time);
    cluster.stop();
    workload.finish(cluster);
    progress(
        workload.shared.borrow().busy == 0,
        "a client does not finish after the faults have ended",
    )?;
    let is_sharded = cluster.nodes.plan.topology.is_sharded();
    if is_sharded {
        settle(workload, cluster)?;
    }
    workload.quiesce(cluster);
    // A crash may still be waiting for its disk operation.
    progress(
        workload.commits(cluster, "last", 2, DEADLINE),
        "no transaction commits after the faults have ended",
    )?;
    if is_sharded {
        survey(workload, cluster)?;
    }
    let degradation = cluster.nodes.plan.degradation;
    degradation.map_or(Ok(()), |it| degrade(workload, cluster, it))
}

/// Requires that every transaction ends, and that every shard copies the metadata.
fn settle(workload: &mut Workload, cluster: &mut Injector) -> Result<(), Violation> {
    let deadline = workload.now() + DEADLINE;
    loop {
        let Some((property, evidence)) = cluster.nodes.monitor().unsettled() else {
            return Ok(());
        };
        let is_checking = cluster.nodes.monitor().is_checking();
        // After a violation, the reference model is outdated.
        if !is_checking {
            return Ok(());
        }
        if workload.now() > deadline || !workload.run_for(cluster, Duration::from_millis(200)) {
            return Err(Violation { property, evidence });
        }
    }
}

fn survey(workload: &mut Workload, cluster: &mut Injector) -> Result<(), Violation> {
    if !cluster.nodes.monitor().is_checking() {
        return Ok(());
    }
    progress(
        workload.run_client(cluster, client::survey::await_agreement, 330),
        "the nodes do not agree on the true leaders, epochs and replicas",
    )?;
    workload.run_client(cluster, client::survey::create_topic, 331);
    settle(workload, cluster)?;
    progress(
        workload.run_client(cluster, client::survey::await_agreement, 332),
        "the nodes do not agree on a new topic",
    )?;
    let mut monitor = cluster.nodes.monitor();
    let late = &monitor.shards[cluster.nodes.plan.late_shards.0..];
    let topics = late
        .iter()
        .flat_map(|it| &it.reference.topics)
        .filter(|it| !it.is_internal());
    if topics
        .flat_map(|it| &it.logs)
        .any(|it| !it.batches.is_empty())
    {
        monitor.reach(Category::Behaviour, LATE_SHARD);
    }
    Ok(())
}

/// Requires a commit while the links or the leader's disk are impaired.
fn degrade(
    workload: &mut Workload,
    cluster: &mut Injector,
    Degradation { name, kind }: Degradation,
) -> Result<(), Violation> {
    // With a second impaired node there may be no quorum.
    workload.run_until(cluster, workload.now() + DEADLINE, |_, it| {
        it.nodes.has_all_voters()
    });
    if cluster.nodes.machines.iter().any(|it| it.is_corrupt) {
        return Ok(());
    }
    let shard = chosen_shard(&cluster.nodes.plan);
    let (_, leader) = cluster.nodes.leaders().newest(shard);
    let fault = Fault {
        at: Duration::ZERO,
        trigger: Trigger::Leader(shard),
        kind,
        duration: DEGRADED_DEADLINE,
    };
    cluster.inject(fault, leader);
    // The leader must notice a full disk, which it checks periodically.
    workload.run_for(cluster, Duration::from_secs(1));
    let abandoned = workload.shared.borrow().abandoned_requests;
    let has_committed = workload.commits(
        cluster,
        "degraded",
        3,
        DEGRADED_DEADLINE - Duration::from_secs(1),
    );
    progress(has_committed, &format!("no {name}"))?;
    let is_released = workload.shared.borrow().abandoned_requests == abandoned;
    progress(
        is_released,
        &format!("{name} takes a client's request timeout"),
    )?;
    cluster.nodes.monitor().reach(Category::Behaviour, name);
    cluster.lift();
    workload.wait_for_clients(cluster);
    Ok(())
}

/// Makes each node the leader of its shard in turn.
/// Compaction makes their files differ, so what counts is what a consumer reads.
fn compare_replicas(workload: &mut Workload, cluster: &mut Injector) -> Result<(), Violation> {
    let mut first = None;
    // No topic has changed for several seconds.
    cluster
        .nodes
        .monitor()
        .assume(|it| it.has_stale_nodes = false);
    let topology = cluster.nodes.plan.topology;
    for node in 1..=topology.replicas {
        for (shard, operator) in cluster.nodes.operators.iter_mut().enumerate() {
            operator.preferred_leader = Some(topology.member(shard, node - 1));
        }
        let leads = |it: &Injector| {
            it.nodes.has_all_voters()
                && it
                    .nodes
                    .operators
                    .iter()
                    .all(|it| it.preferred_leader.is_none())
        };
        workload.run_until(cluster, workload.now() + DEADLINE, |_, it| leads(it));
        progress(
            cluster.nodes.has_all_voters(),
            "a membership change does not complete",
        )?;
        progress(
            leads(cluster),
            &format!("leadership cannot be transferred to node {node}"),
        )?;
        let from = workload.shared.borrow().history.len();
        let has_read = workload.run_client(cluster, client::look_back, 300 + node as u64);
        progress(
            has_read,
            &format!(
                "a consumer of node {node} does not reach the high watermark or stable offsets"
            ),
        )?;
        if cluster.nodes.plan.swarm.is_enabled {
            let has_read = workload.run_client(cluster, client::scratch::audit, 310 + node as u64);
            progress(
                has_read,
                &format!("the scratch topics of node {node} cannot be read"),
            )?;
        }
        let contents = contents(&workload.shared.borrow().history[from..]);
        if let Some(item) = first
            .get_or_insert_with(|| contents.clone())
            .symmetric_difference(&contents)
            .next()
        {
            return Err(Violation {
                property: "replicas-differ",
                evidence: format!("only one of nodes 1 and {node} has {item}"),
            });
        }
    }
    Ok(())
}

fn replace_voter(workload: &mut Workload, cluster: &mut Injector) -> Result<(), Violation> {
    let nodes = &cluster.nodes;
    let shard = chosen_shard(&nodes.plan);
    if nodes.can_lose_node(shard) && nodes.plan.swarm.has(Role::QuorumAdministrator) {
        progress(
            workload.run_client(cluster, |it| client::scratch::replace_voter(it, shard), 320),
            "a voter cannot be removed and added again",
        )?;
        cluster
            .nodes
            .monitor()
            .reach(Category::Behaviour, VOTER_REPLACED);
    }
    Ok(())
}

fn contents(reads: &[Event]) -> BTreeSet<String> {
    let mut items = BTreeSet::new();
    for event in reads {
        if let What::Poll(polled) = &event.what {
            for (key, records) in polled {
                items.extend(
                    records.iter().map(|(offset, value)| {
                        format!("record {value} at offset {offset} of {key}")
                    }),
                );
            }
        } else if let What::Assign { offsets, .. } = &event.what {
            items.insert(format!("the committed offsets {offsets:?}"));
        }
    }
    items
}
