//! The built-in scenarios.

use super::state::Faults;
use crate::journal::catalogue::{plain, two_instances};
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::RuleSet::{self, *};
use fencepost_spec::scenario::{self, Profile};
use fencepost_spec::system::Fault;
use fencepost_spec::types::IsolationLevel;

/// The bounds of a search.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Scenario {
    /// The clients, the partitions and the protocol's faults.
    pub actors: scenario::Scenario,
    /// The replication faults.
    pub faults: Faults,
    /// Whether applying a committed record is a separate step.
    pub lagging_apply: bool,
}

impl Scenario {
    fn new(actors: scenario::Scenario, elections: u8) -> Self {
        Self {
            actors,
            faults: Faults {
                elections,
                ..Faults::default()
            },
            lagging_apply: false,
        }
    }

    fn lagging_apply(mut self) -> Self {
        self.lagging_apply = true;
        self
    }

    fn stale_requests(mut self, count: u8) -> Self {
        self.faults.stale_requests = count;
        self
    }

    fn rejected_proposal(mut self) -> Self {
        self.faults.rejected_proposals = 1;
        self
    }

    fn absent_replica(mut self) -> Self {
        self.faults.absences = 1;
        self
    }
}

/// A named scenario.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// What happens in it.
    pub description: &'static str,
    /// The profile that searches it.
    pub profile: Profile,
    /// The rule sets that it runs under, each with its known violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    build: fn() -> Scenario,
}

impl Entry {
    /// The scenario with this name, in either letter case.
    pub fn find(name: &str) -> Option<&'static Self> {
        CATALOGUE
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    }

    pub(super) fn scenario(&self) -> Scenario {
        let mut scenario = (self.build)();
        scenario.actors.name = self.name.to_owned();
        scenario.actors.description = self.description.to_owned();
        scenario
    }
}

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry {
        name: "cluster-elections",
        description: "Two elections while a producer writes to two partitions and replicas lag in applying the log.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || Scenario::new(plain(&[Workload::sending(&[0, 1], 1)], 2), 2).lagging_apply(),
    },
    Entry {
        name: "cluster-stale-leader",
        description: "Requests still reach the deposed leader after its successor has responded.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || Scenario::new(plain(&[Workload::sending(&[0], 2)], 1), 1).stale_requests(2),
    },
    Entry {
        name: "cluster-expired-batch",
        description: "The workload of stale-coordinator. Under TV1 an epoch bump retried after failover is fenced, because the last epoch is not persisted (KAFKA-20357).",
        profile: Profile::Default,
        runs: &[(Tv1, &[S7]), (Tv2, &[])],
        build: || {
            let actors = plain(&[Workload::sending(&[0], 2)], 1).fault(Fault::GiveUp, 1);
            Scenario::new(actors, 1).stale_requests(1)
        },
    },
    Entry {
        name: "cluster-re-election",
        description: "A deposed leader receives a request or is elected again, and a transaction times out.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let actors = plain(&[Workload::sending(&[0], 1)], 1).fault(Fault::Timer, 1);
            Scenario::new(actors, 2).stale_requests(1)
        },
    },
    Entry {
        name: "cluster-zombie",
        description: "One instance of a transactional ID fences another across an election, and either may reach the deposed leader.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || Scenario::new(two_instances(), 1).stale_requests(1),
    },
    Entry {
        name: "cluster-offsets",
        description: "A consume-transform-produce application may fetch or commit its offsets on the deposed leader.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let mut application = Workload::processing(0, 2);
            application.transactions = 2;
            Scenario::new(plain(&[application], 1), 1).stale_requests(1)
        },
    },
    Entry {
        name: "cluster-rejected-proposal",
        description: "Raft rejects a proposal while the leader's lease has lapsed, and accepts later ones in the same term.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let producer = Workload::sending(&[0, 1], 2).in_flight(2);
            Scenario::new(plain(&[producer], 2), 1).rejected_proposal()
        },
    },
    Entry {
        name: "cluster-consumer",
        description: "A read_committed consumer reads across an election while replicas lag in applying the log.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let actors = plain(&[Workload::sending(&[0], 2)], 1);
            Scenario::new(actors.consumer(IsolationLevel::ReadCommitted), 1).lagging_apply()
        },
    },
    Entry {
        name: "cluster-snapshot",
        description: "A replica is absent during compaction, installs a snapshot and becomes the leader.",
        profile: Profile::Default,
        runs: &[(Tv1, &[]), (Tv2, &[])],
        build: || {
            let actors = plain(&[Workload::sending(&[0], 2)], 1).fault(Fault::Compaction, 2);
            Scenario::new(actors, 1).absent_replica()
        },
    },
    Entry {
        name: "cluster-retry",
        description: "A request arrives after its retry. Under TV1 a late EndTxn ends the next transaction (KAFKA-17754), with or without an election.",
        profile: Profile::Default,
        runs: &[(Tv1, &[S2, S4, S7]), (Tv2, &[])],
        build: || {
            let actors = plain(&[Workload::sending(&[0], 2)], 1).fault(Fault::ResendRequest, 1);
            Scenario::new(actors, 1)
        },
    },
];
