//! What a seed chooses for a cluster of several shards.

use std::time::Duration;

use fencepost_storage::Random;

use super::plan::{Fault, FaultKind, Plan, Trigger, fault};
use crate::broker::CrashKind;
use crate::plan::Transaction;
use crate::swarm::{Guarantee, Role, pick};
use crate::topology::Topology;

impl Plan {
    /// The plan of a seed for `shards` Raft groups of `nodes` each. With one shard it is that of [`Self::new`].
    ///
    /// # Panics
    /// Unless there are at least three nodes per shard, or several shards of one node.
    #[doc(hidden)]
    #[must_use]
    pub fn sharded(seed: u64, shards: u8, nodes: u8) -> Self {
        if shards <= 1 {
            return Self::new(seed, nodes);
        }
        let mut plan = Self::new(seed, if nodes == 1 { 3 } else { nodes });
        let topology = Topology {
            shards: shards.into(),
            replicas: nodes.into(),
        };
        let (random, time) = (&mut plan.workload.random(9), plan.workload.time);
        plan.topology = topology;
        plan.has_procedures = true;
        plan.clock_rates = topology
            .nodes()
            .map(|_| pick(random, &plan.clock_rates))
            .collect();
        let founders = match plan.migrates_after {
            Some(_) => 1,
            None => topology.shards - usize::from(random.chance(15)),
        };
        plan.late_shards = (founders, time * random.below(40) as u32 / 100);
        // With many faults, few transactions run.
        plan.faults.truncate(pick(random, &[1, 4, usize::MAX]));
        for _ in 0..=random.below(5) {
            let fault = shard_fault(random, time);
            plan.faults.push(fault);
        }
        for fault in &mut plan.faults {
            let node = 1 + random.below(topology.size() as u64) as i32;
            fault.trigger = match fault.trigger {
                Trigger::Leader(_) => Trigger::Leader(topology.shard_of(node)),
                Trigger::Node(_) => Trigger::Node(node),
                _ if random.chance(30) => pick(
                    random,
                    &[
                        Trigger::MarkerProposal,
                        Trigger::MarkerProposal,
                        Trigger::TopicProposal,
                    ],
                ),
                other => other,
            };
        }
        if nodes == 1 {
            plan.faults.retain(|it| !it.kind.loses_node());
            plan.degradation
                .take_if(|it| !matches!(it.kind, FaultKind::SlowNetwork { .. }));
        }
        // A late shard gets only new partitions.
        if plan.swarm.is_enabled && (founders < topology.shards || random.chance(40)) {
            plan.swarm.clients.push((430, Role::Recreator));
            let writer = Role::Writer(Guarantee::Transactional);
            if !plan.swarm.has(writer) {
                plan.swarm.clients.push((432, writer));
            }
        }
        if random.chance(25) {
            plan.hurry_producers();
        }
        // Independent faults rarely combine in these ways.
        match seed % 8 {
            2 => plan.restart_under_late_copies(random),
            6 => plan.fence_on_a_slow_shard(random),
            _ => {}
        }
        plan
    }

    /// Lets packets outlive the term that they were sent to. The first crash may interrupt the first copy of the metadata.
    fn restart_under_late_copies(&mut self, random: &mut Random) {
        let time = self.workload.time;
        self.engine.message_bytes = pick(random, &[500, 2000]);
        self.founding_crash = Some((
            self.topology.size(),
            CrashKind::PowerLoss,
            60 + random.below(60),
        ));
        self.faults = vec![Fault {
            at: Duration::ZERO,
            trigger: Trigger::Node(1),
            kind: FaultKind::LossyShardLinks,
            duration: time,
        }];
        self.faults.extend((0..8).map(|_| Fault {
            trigger: pick(random, &[Trigger::Commit, Trigger::Proposal]),
            kind: FaultKind::Crash(CrashKind::Killed, 0),
            duration: Duration::from_millis(1),
            ..fault(random, time, 1)
        }));
        self.hurry_producers();
    }

    /// Lets producers fence each other while one shard's state is well ahead of what it has committed.
    fn fence_on_a_slow_shard(&mut self, random: &mut Random) {
        let members = self
            .topology
            .members(random.below(self.topology.shards as u64) as usize);
        self.faults.extend(members.map(|node| Fault {
            at: Duration::ZERO,
            trigger: Trigger::Node(node),
            kind: FaultKind::SlowDisk(Duration::from_millis(pick(random, &[100, 400]))),
            duration: self.workload.time,
        }));
        for producer in &mut self.workload.producers {
            producer.transactional_id = "producer-0".to_owned();
        }
    }

    /// Makes transactions follow each other at once, so that each meets the markers of the previous one.
    fn hurry_producers(&mut self) {
        for producer in &mut self.workload.producers {
            let transactions = producer.transactions.iter().cycle().take(120);
            producer.transactions = transactions
                .map(|it| Transaction {
                    wait: Duration::ZERO,
                    ..it.clone()
                })
                .collect();
        }
    }
}

fn shard_fault(random: &mut Random, time: Duration) -> Fault {
    use FaultKind::*;
    let (inbound, outbound) = pick(random, &[(true, true), (true, false), (false, true)]);
    let kinds = [
        ShardOutage,
        ShardPartition { inbound, outbound },
        PartitionWithinShard,
        LossyShardLinks,
        LossyShardLinks,
        MetadataLag,
    ];
    // Sometimes longer than a transaction's timeout.
    let longest = pick(random, &[300, 2000, 6000]);
    Fault {
        kind: pick(random, &kinds),
        trigger: pick(
            random,
            &[Trigger::Leader(0), Trigger::Proposal, Trigger::Commit],
        ),
        duration: Duration::from_millis(1 + random.below(longest)),
        ..fault(random, time, 1)
    }
}
