//! The journal model's scenarios, with the expected violations under each rule set.

use super::mutants::Mutant;
use super::{Node, Rules, Scenario};
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::RuleSet::{self, *};
use fencepost_spec::scenario::{self, Profile};
use fencepost_spec::system::Fault;
use fencepost_spec::types::*;

/// A scenario of the catalogue.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// Its description.
    pub description: &'static str,
    /// The profile that searches it.
    pub profile: Profile,
    /// The rule sets that it runs under, each with exactly its expected violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    build: fn() -> Scenario,
}

impl Entry {
    /// The scenario.
    pub fn scenario(&self) -> Scenario {
        let scenario = (self.build)();
        Scenario {
            actors: scenario::Scenario {
                name: self.name.to_owned(),
                description: self.description.to_owned(),
                ..scenario.actors
            },
            ..scenario
        }
    }

    /// The node under a rule set, optionally with a mutant.
    pub fn model(&self, rules: RuleSet, mutant: Option<&Mutant>) -> Node {
        let mut rules = Rules::right(match rules {
            Tv1 | Upgrade => TransactionVersion::Tv1,
            Tv2 => TransactionVersion::Tv2,
        });
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut rules);
        }
        Node::new(self.scenario(), rules)
    }

    /// The known violations under an unmutated rule set.
    pub fn known_broken(&self, rules: RuleSet) -> &'static [Id] {
        let run = self.runs.iter().find(|(set, _)| *set == rules);
        run.map_or(&[], |(_, broken)| broken)
    }
}

/// The scenario of this name.
pub fn find(name: &str) -> Option<&'static Entry> {
    CATALOGUE.iter().find(|e| e.name.eq_ignore_ascii_case(name))
}

pub(crate) fn plain(workloads: &[Workload], partitions: u8) -> scenario::Scenario {
    scenario::Scenario::plain(workloads.to_vec(), partitions)
}

/// Two instances of one id, with a record each.
pub(crate) fn two_instances() -> scenario::Scenario {
    let p = Workload::sending(&[0], 1);
    plain(&[p.clone(), p], 1)
}

/// Two members of a group that process one input.
fn two_members() -> scenario::Scenario {
    plain(&[Workload::processing(0, 1), Workload::processing(1, 1)], 1)
}

/// Three producers that only request a producer ID, from blocks of one.
fn asking_for_ids() -> Scenario {
    let p = Workload::sending(&[], 1).idempotent();
    Scenario::of(plain(&[p.clone(), p.clone(), p], 1)).producer_ids(1)
}

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry {
        name: "power-cut",
        description: "Power loss while a producer runs transactions on two partitions.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0, 1], 2);
            Scenario::of(plain(&[p], 2)).power_cuts(1).stepwise()
        },
    },
    Entry {
        name: "power-cut-twice",
        description: "A second power loss while the restarted broker writes the markers of prepared transactions.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0, 1], 1);
            Scenario::of(plain(&[p], 2)).power_cuts(2).stepwise()
        },
    },
    Entry {
        name: "power-cut-pipeline",
        description: "Power loss with two batches in flight.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0, 0, 1], 2).in_flight(2);
            Scenario::of(plain(&[p], 2)).power_cuts(1)
        },
    },
    Entry {
        name: "power-cut-retry",
        description: "Retries around a power loss. Under TV1 a late original ends or joins the next transaction (KAFKA-17754), also without the loss.",
        profile: Profile::Default,
        runs: &[(Tv1, &[S2, S4, S7]), (Tv2, &[])],
        build: || {
            let actors = plain(&[Workload::sending(&[0], 2)], 1)
                .fault(Fault::ResendRequest, 1)
                .fault(Fault::ResendBatch, 1);
            Scenario::of(actors).power_cuts(1)
        },
    },
    Entry {
        name: "power-cut-timer",
        description: "Two power losses and a transaction timeout.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0, 1], 1);
            Scenario::of(plain(&[p], 2).fault(Fault::Timer, 1)).power_cuts(2)
        },
    },
    Entry {
        name: "power-cut-zombie",
        description: "Power loss while one instance of a transactional ID fences another.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || Scenario::of(two_instances()).power_cuts(1),
    },
    Entry {
        name: "power-cut-offsets",
        description: "Power loss while a transaction commits consumer offsets.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0], 2).with_offset();
            Scenario::of(plain(&[p], 1)).power_cuts(1).stepwise()
        },
    },
    Entry {
        name: "power-cut-rebalance",
        description: "Power loss while two group members process one input partition across a rebalance.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || Scenario::of(two_members().fault(Fault::Rebalance, 1)).power_cuts(1),
    },
    Entry {
        name: "power-cut-reader",
        description: "Power loss while a read_committed consumer reads a partition with two producers.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0], 1);
            let actors = plain(&[p.clone(), p.id(1)], 1).consumer(IsolationLevel::ReadCommitted);
            Scenario::of(actors).power_cuts(1)
        },
    },
    Entry {
        name: "power-cut-producer-ids",
        description: "Power loss while producer IDs are allocated in blocks of one.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || asking_for_ids().power_cuts(1),
    },
    Entry {
        name: "kill",
        description: "A process kill and a power loss, in either order.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0], 2);
            Scenario::of(plain(&[p], 1)).power_cuts(1).kills(1)
        },
    },
    Entry {
        name: "fsync-never-kill",
        description: "Two process kills with fsync=never.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0, 1], 2);
            Scenario::of(plain(&[p], 2)).kills(2).never_flushed()
        },
    },
    Entry {
        name: "fsync-never-kill-zombie",
        description: "A process kill with fsync=never while one instance of a transactional ID fences another and a consumer reads.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let actors = two_instances().consumer(IsolationLevel::ReadCommitted);
            Scenario::of(actors).kills(1).never_flushed()
        },
    },
    Entry {
        name: "fsync-never-power-cut",
        description: "With fsync=never a power failure loses writes that were already acknowledged.",
        profile: Profile::Default,
        runs: &[
            (Tv1, &[S1, S2, S4, S5, S7, S8]),
            (Tv2, &[S1, S2, S5, S7, S8]),
        ],
        build: || Scenario::of(two_instances()).power_cuts(1).never_flushed(),
    },
    Entry {
        name: "fsync-never-producer-ids",
        description: "Power loss with fsync=never while producer IDs are allocated in blocks of one.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || asking_for_ids().power_cuts(1).never_flushed(),
    },
    Entry {
        name: "power-cut-zombie-steps",
        description: "Power loss, fencing and a transaction timeout on two partitions, with each internal message a separate step.",
        profile: Profile::Nightly,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let p = Workload::sending(&[0, 1], 1);
            let actors = plain(&[p.clone(), p], 2).fault(Fault::Timer, 1);
            Scenario::of(actors).power_cuts(1).stepwise()
        },
    },
    Entry {
        name: "power-cut-zombie-readers",
        description: "Power loss, fencing and a transaction timeout, with a consumer at each isolation level.",
        profile: Profile::Nightly,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let actors = two_instances()
                .fault(Fault::Timer, 1)
                .consumer(IsolationLevel::ReadCommitted)
                .consumer(IsolationLevel::ReadUncommitted);
            Scenario::of(actors).power_cuts(1)
        },
    },
    Entry {
        name: "power-cut-rebalance-twice",
        description: "Two power losses while two group members process one input partition across a rebalance.",
        profile: Profile::Nightly,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || Scenario::of(two_members().fault(Fault::Rebalance, 1)).power_cuts(2),
    },
];
