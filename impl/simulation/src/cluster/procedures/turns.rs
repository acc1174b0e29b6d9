//! Consecutive seeds take the procedures in turn, and run each in all its variants. A random mix rarely draws a given variant.

use std::time::Duration;

use fencepost_storage::Random;

use super::backups::{self, Trouble, Troubles};
use super::load::Load;
use super::operator::Operator;
use super::variants::Variants;
use super::{PROCEDURES, Procedure, run};
use crate::cluster::outcome::Violation;
use crate::cluster::plan::Plan;
use crate::coverage::{Category, Coverage};
use crate::plan::{Batch, End, PARTITIONS, Producer, Transaction};

/// Any this many consecutive seeds run every procedure. `.ci/run` has no more seeds for shards with followers.
const CYCLE: u64 = 20;

pub(super) fn check(plan: &Plan, coverage: &mut Coverage) -> Result<(), Violation> {
    let seed = plan.workload.seed;
    // Each procedure meets a new cluster in one cycle, and a restored one in the next.
    let is_restored = (seed + seed / CYCLE) % 2 == 1;
    let turns = PROCEDURES.iter().skip((seed % CYCLE) as usize);
    for (name, _, procedure) in turns.step_by(CYCLE as usize) {
        run(new_operator(plan), coverage, |operator, coverage| {
            operator.found_idle();
            if is_restored {
                let request = seed / 2 % backups::REQUESTS;
                move_to_restored_cluster(operator, Troubles::One(request, Trouble::Late));
            }
            if run_variants(operator, *procedure) {
                coverage.reach(Category::Fault, name);
            }
            operator.conclude();
        })?;
    }
    Ok(())
}

/// Its workload, once enabled, commits one transaction across shards after another.
fn new_operator(plan: &Plan) -> Operator {
    let batch = |partition| Batch {
        partition,
        records: vec![0],
    };
    let transaction = Transaction {
        wait: Duration::from_millis(100),
        batches: (0..PARTITIONS).map(batch).collect(),
        pause: Duration::ZERO,
        end: End::Commit,
    };
    let mut plan = plan.clone();
    plan.swarm.clients.clear();
    plan.workload.producers = vec![Producer {
        number: 0,
        transactional_id: "producer-0".to_owned(),
        transactions: vec![transaction; 1000],
    }];
    let mut operator = Operator::new(&plan, Random::new(plan.workload.random(13).number()));
    // A procedure that waits for retention does not apply otherwise.
    operator.cluster.bed.plan.has_default_schedule = false;
    operator
}

/// Returns whether the procedure applies to this cluster.
fn run_variants(operator: &mut Operator, procedure: Procedure) -> bool {
    let (mut variants, mut applies) = (Variants::default(), false);
    loop {
        operator.cluster.variants = Some(variants);
        let has_run = procedure(operator).is_some();
        variants = operator.cluster.variants.take().unwrap_or_default();
        if has_run {
            operator.work();
        }
        applies |= has_run;
        if !variants.advance() {
            return applies;
        }
    }
}

/// Returns the troubles that have not happened.
fn move_to_restored_cluster(operator: &mut Operator, troubles: Troubles) -> Troubles {
    let left = backups::back_up_and_restore(operator, troubles);
    operator.load = Load::default();
    operator.note("add the other voters".to_owned());
    let cluster = &mut operator.cluster;
    for shard in 0..cluster.shards.len() {
        let founder = cluster.hosts(shard)[0];
        for node in cluster.bed.plan.topology.members(shard) {
            if !cluster.shards[shard].contains_key(&node) {
                cluster.relocate(node);
                cluster.init(node, true);
                cluster.add(node, founder);
            }
        }
    }
    operator.work();
    left
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::cluster::testbed::LateMessage;
    use crate::requests::metadata;

    /// Repeats `steps` with 0, 1, ... until it returns `false`. Returns how often it has not.
    fn count_runs(
        nodes: u8,
        coverage: &mut Coverage,
        steps: impl Fn(&mut Operator, u64) -> bool,
    ) -> u64 {
        let plan = Plan::sharded(3, 2, nodes);
        let mut number = 0;
        loop {
            let mut continues = false;
            let result = run(new_operator(&plan), coverage, |operator, _| {
                operator.found_idle();
                continues = steps(operator, number);
                operator.conclude();
            });
            assert_eq!(result, Ok(()), "{nodes} nodes, run {number}");
            if !continues {
                return number;
            }
            number += 1;
        }
    }

    #[test]
    #[ignore = "nightly"]
    fn a_backup_is_consistent_whichever_request_meets_trouble() {
        let mut coverage = Coverage::default();
        coverage.expect(Category::Behaviour, &backups::RETRIES.map(|(name, _)| name));
        for (nodes, trouble) in [(1, Trouble::Late), (1, Trouble::Crash), (3, Trouble::Pause)] {
            let requests = count_runs(nodes, &mut coverage, |operator, request| {
                move_to_restored_cluster(operator, Troubles::One(request, trouble))
                    == Troubles::None
            });
            println!("{trouble:?}: {requests} requests");
            assert!(requests >= backups::REQUESTS);
        }
        assert_eq!(coverage.missed().behaviours, [""; 0]);
    }

    /// A shard whose metadata is late appends to the deleted topic if Produce names it, so the guide has the operator compare IDs.
    fn recreate_topic_and_wait(operator: &mut Operator) -> Option<()> {
        operator.recreate_topic()?;
        for topic in operator.clients.topics() {
            let request = metadata(&topic).with_allow_auto_topic_creation(false);
            operator.cluster.retry("agreeing on a topic ID", |cluster| {
                let mut ids = BTreeSet::new();
                for host in cluster.all_hosts() {
                    ids.insert(cluster.succeed(host, 12, &request)?.topics[0].topic_id);
                }
                (ids.len() == 1).then_some(())
            });
        }
        Some(())
    }

    #[test]
    #[ignore = "nightly"]
    fn a_procedure_completes_whichever_message_is_late() {
        let procedures: [(&str, Procedure); 4] = [
            ("topic recreation", recreate_topic_and_wait),
            ("new peer address", Operator::move_member),
            ("new shard", Operator::add_shard),
            ("restore", Operator::restore),
        ];
        for (nodes, (name, procedure)) in itertools::iproduct!([1, 3], procedures) {
            let kinds = count_runs(nodes, &mut Coverage::default(), |operator, skipped| {
                operator.load.enable(&mut operator.cluster);
                operator.cluster.bed.late_message = Some(LateMessage::after(skipped));
                operator.load.apply(&mut operator.cluster);
                procedure(operator);
                operator.work();
                operator.cluster.bed.late_message.take().is_none()
            });
            println!("{name} on {nodes} nodes: {kinds} messages");
            assert!(kinds >= 6);
        }
    }
}
