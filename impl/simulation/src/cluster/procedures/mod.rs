//! The procedures of the operator's guides, on a cluster with shards: first in a seeded order, and then in [`turns`].
//!
//! A recovery loses acknowledged writes by design, so the monitor's reference model goes back with it. The [`clients`]
//! know what each backup holds, and require everything else. In most seeds, the workload of the first cluster adds [`load`].

mod backups;
mod bystanders;
mod calls;
mod clients;
mod copies;
mod deployment;
mod discovery;
mod load;
mod lost_changes;
mod operator;
mod outages;
mod restores;
mod rivals;
mod turns;
mod variants;

use fencepost_storage::Random;

use super::outcome::Violation;
use super::plan::Plan;
use crate::coverage::{Category, Coverage};
use crate::panics;
use crate::swarm::pick;
use operator::Operator;

pub(super) const PROPERTY: &str = "operator-procedure";
const PROCEDURES_PER_RUN: usize = 5;

/// Returns `None` if it does not apply to the cluster.
type Procedure = fn(&mut Operator) -> Option<()>;

/// This many of the first procedures only take and restore backups.
const RESTORES: usize = 8;

/// Each with its weight.
const PROCEDURES: [(&str, usize, Procedure); 23] = [
    ("backup", 2, Operator::back_up),
    ("restore", 4, Operator::restore),
    ("restores in a row", 2, restores::restore_twice),
    ("restore of several shards", 1, restores::restore_several),
    (
        "crash during a recovered shard's first update",
        2,
        restores::crash_during_first_update,
    ),
    (
        "recovery of a lagging member",
        2,
        restores::recover_lagging_member,
    ),
    (
        "restore with a commit in flight",
        1,
        restores::restore_commit_in_flight,
    ),
    (
        "restore of an aborted transaction",
        1,
        restores::restore_aborted_transaction,
    ),
    (
        "restore without a recovery",
        1,
        copies::restore_without_recovery,
    ),
    (
        "return with an old config",
        2,
        lost_changes::return_with_old_config,
    ),
    (
        "partition added again",
        1,
        lost_changes::add_partition_again,
    ),
    (
        "start of an earlier recovery",
        1,
        lost_changes::start_earlier_recovery,
    ),
    (
        "added partition lost",
        1,
        lost_changes::lose_added_partition,
    ),
    (
        "restore of a replaced topic",
        1,
        restores::restore_replaced_topic,
    ),
    ("cut between shards", 1, bystanders::cut_shard_off),
    ("restart during a cut", 1, outages::restart_during_cut),
    ("network partition", 4, discovery::partition_network),
    ("restore drill", 2, copies::drill),
    (
        "changes while a shard is away",
        3,
        outages::change_during_outage,
    ),
    ("topic recreation", 1, Operator::recreate_topic),
    ("new peer address", 1, Operator::move_member),
    ("new shard", 1, Operator::add_shard),
    (
        "leader cut off from other shards",
        1,
        outages::isolate_leader,
    ),
];

pub(super) fn check(plan: &Plan, coverage: &mut Coverage) -> Result<(), Violation> {
    coverage.expect(Category::Behaviour, &backups::RETRIES.map(|(name, _)| name));
    let mut random = plan.workload.random(11);
    let operator = Operator::new(plan, Random::new(random.number()));
    // Some bugs need several recoveries from a tree of backups, which a mix of all procedures rarely builds.
    let only_restores = random.chance(20);
    let enabled = PROCEDURES.iter().take(if only_restores {
        RESTORES
    } else {
        PROCEDURES.len()
    });
    let weighted = enabled.flat_map(|entry| vec![entry; entry.1]);
    let weighted = Vec::from_iter(weighted);
    run(operator, coverage, |operator, coverage| {
        operator.found();
        for _ in 0..PROCEDURES_PER_RUN {
            let (name, _, procedure) = *pick(&mut random, &weighted);
            if procedure(operator).is_some() {
                coverage.reach(Category::Fault, name);
                operator.work();
            }
        }
        operator.conclude();
        if random.chance(30) {
            coverage.reach(Category::Fault, "consistent backup");
            backups::back_up_and_restore(operator, backups::Troubles::Random);
        }
    })?;
    turns::check(plan, coverage)
}

/// The checks are assertions. The evidence lists the operator's steps before the one that failed.
fn run(
    mut operator: Operator,
    coverage: &mut Coverage,
    steps: impl FnOnce(&mut Operator, &mut Coverage),
) -> Result<(), Violation> {
    let result = panics::caught(|| steps(&mut operator, coverage));
    for name in &operator.cluster.backup_retries {
        coverage.reach(Category::Behaviour, name);
    }
    result.map_err(|message| Violation {
        property: PROPERTY,
        evidence: format!(
            "{message}, after these steps:\n{}",
            operator.steps().join("\n")
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::backups::Troubles;
    use super::*;

    #[test]
    fn recreated_topics_keep_their_leader_epochs_through_restores() {
        let procedures: [Procedure; 3] = [
            Operator::restore,
            restores::restore_replaced_topic,
            restores::crash_during_first_update,
        ];
        for (seed, procedure) in (0..).zip(procedures) {
            let operator = Operator::new(&Plan::sharded(seed, 2, 1), Random::new(seed));
            let result = run(operator, &mut Coverage::default(), |operator, _| {
                operator.found();
                for step in [
                    Operator::recreate_topic,
                    procedure,
                    Operator::recreate_topic,
                    procedure,
                ] {
                    step(operator);
                    operator.work();
                }
                operator.conclude();
            });
            assert!(result.is_ok(), "seed {seed}: {result:?}");
        }
    }

    #[test]
    fn a_backup_under_load_restores_whole_transactions() {
        for seed in 0..8 {
            let plan = Plan::sharded(seed, 2 + seed as u8 % 2, if seed % 4 == 2 { 3 } else { 1 });
            let mut operator = Operator::new(&plan, Random::new(seed));
            operator.found();
            backups::back_up_and_restore(&mut operator, Troubles::Random);
            // A restored cluster is backed up and restored like any other.
            if seed == 0 {
                backups::back_up_and_restore(&mut operator, Troubles::Random);
            }
        }
    }

    #[test]
    fn new_partitions_avoid_a_shard_while_it_is_full_or_closed() {
        use crate::requests::{BROKER_CONFIG, create_topic, metadata, set_config};

        let mut operator = Operator::new(&Plan::sharded(0, 3, 1), Random::new(0));
        let cluster = &mut operator.cluster;
        (0..3).for_each(|_| cluster.found_shard());
        cluster.await_health();
        let file =
            crate::broker::Settings::new(&cluster.bed.plan.workload, &cluster.bed.plan.swarm)
                .storage
                .journal_file_bytes;
        let cases = [
            (Some(1), "", &[0, 2][..]),
            (Some(0), "2", &[1]),
            (None, "0, 1", &[2]),
            (None, "", &[0, 1, 2]),
        ];
        for (number, (full, closed, expected)) in cases.into_iter().enumerate() {
            cluster.administer(
                1,
                &set_config((BROKER_CONFIG, ""), "cluster.closed.shards", closed),
                None,
            );
            cluster.bed.run_for(30);
            for shard in 0..3 {
                let disk = &cluster.bed.disks[&cluster.hosts(shard)[0]];
                let used: u64 = disk.files().iter().map(|(_, size)| size).sum();
                disk.set_capacity(if full == Some(shard) {
                    used + file * 3 / 2
                } else {
                    u64::MAX
                });
            }
            cluster.bed.run_for(6);
            let (name, host) = (format!("topic-{number}"), cluster.any_host(0));
            cluster.administer(4, &create_topic(&name, 6), None);
            let topic = cluster
                .succeed(host, 12, &metadata(&name))
                .unwrap()
                .topics
                .remove(0);
            let shards = topic
                .partitions
                .iter()
                .map(|partition| cluster.shard_of(partition.leader_id.0));
            assert_eq!(
                Vec::from_iter(std::collections::BTreeSet::from_iter(shards)),
                expected
            );
        }
    }

    #[test]
    #[ignore = "nightly"]
    fn the_first_seeds_reach_every_procedure() {
        let mut coverage = Coverage::default();
        coverage.expect(Category::Fault, &PROCEDURES.map(|(name, ..)| name));
        for seed in 0..100 {
            let plan = Plan::sharded(seed, 2, if seed % 4 == 3 { 3 } else { 1 });
            assert_eq!(check(&plan, &mut coverage), Ok(()), "seed {seed}");
            if coverage.missed().faults.is_empty() {
                return;
            }
        }
        panic!("no seed reaches {:?}", coverage.missed().faults);
    }
}
