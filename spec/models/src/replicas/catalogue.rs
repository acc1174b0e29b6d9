//! The scenarios of the replicas model, with their known violations.

use super::action::Topic;
use super::faults::Faults;
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::RuleSet::{self, *};
use fencepost_spec::scenario::{self, Profile};
use fencepost_spec::system::Fault;

/// The bounds of a search.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Scenario {
    /// The clients, the partitions and the protocol's faults.
    pub actors: scenario::Scenario,
    /// The topic that has followers.
    pub topic: Topic,
    /// Its replication factor.
    pub replicas: u8,
    /// The replication faults.
    pub faults: Faults,
}

/// A named scenario.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// What happens in it, which is also the cause of its known violations.
    pub description: &'static str,
    /// The profile that searches it.
    pub profile: Profile,
    /// The rule sets that it runs under, each with its known violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    /// The scenario that this one repeats with `storage.compact_after_replicas`.
    fixes: Option<&'static str>,
    build: fn() -> Scenario,
}

impl Entry {
    /// The scenario with this name, in either letter case.
    pub fn find(name: &str) -> Option<&'static Self> {
        CATALOGUE
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    }

    /// Its bounds.
    pub fn scenario(&self) -> Scenario {
        (self.build)()
    }

    /// The scenario that replaces it under `tv2-fixed`.
    pub fn fixed(&'static self) -> &'static Self {
        let fixed = CATALOGUE.iter().find(|it| it.fixes == Some(self.name));
        fixed.unwrap_or(self)
    }

    pub(super) fn is_fixed(&self) -> bool {
        self.fixes.is_some()
    }
}

/// One follower leaves the ISR, and may return.
const ABSENCE: Faults = Faults {
    absences: 1,
    compactions: 0,
    elections: 0,
    unclean_elections: 0,
};

const UNCLEAN_ELECTION: Faults = Faults {
    unclean_elections: 1,
    ..ABSENCE
};

/// The first pass removes the data or the values, and the second their marker or tombstone.
const COMPACTION: Faults = Faults {
    compactions: 2,
    elections: 1,
    ..ABSENCE
};

fn replicated(topic: Topic, actors: scenario::Scenario, faults: Faults) -> Scenario {
    Scenario {
        actors: actors.eager(),
        topic,
        replicas: 2,
        faults,
    }
}

fn one_producer(partitions: &[u8], transactions: u8) -> scenario::Scenario {
    let workload = Workload::sending(partitions, transactions);
    scenario::Scenario::plain(vec![workload], partitions.len() as u8)
}

fn compacted_data() -> Scenario {
    replicated(Topic::Data, one_producer(&[0], 2), COMPACTION)
}

/// The second instance only fences the first.
fn expired_id() -> Scenario {
    let instances = vec![Workload::sending(&[0], 1), Workload::sending(&[], 0)];
    let actors = scenario::Scenario::plain(instances, 1).fault(Fault::IdExpiry, 1);
    replicated(Topic::TransactionState, actors, COMPACTION)
}

const HOLDS: &[(RuleSet, &[Id])] = &[(Tv1, &[]), (Tv2, &[])];

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry {
        name: "replicas-election",
        description: "A data partition's follower leaves and rejoins the ISR, and leadership moves twice within the ISR.",
        profile: Profile::Default,
        runs: HOLDS,
        fixes: None,
        build: || {
            let faults = Faults {
                elections: 2,
                ..ABSENCE
            };
            replicated(Topic::Data, one_producer(&[0], 2).replica_behind(), faults)
        },
    },
    Entry {
        name: "replicas-truncation",
        description: "A leader loses an unreplicated record in an election, the transaction times out, and leadership moves back.",
        profile: Profile::Default,
        runs: HOLDS,
        fixes: None,
        build: || {
            let actors = one_producer(&[0], 1).fault(Fault::Timer, 1);
            let faults = Faults {
                elections: 2,
                ..Faults::default()
            };
            replicated(Topic::Data, actors.replica_behind(), faults)
        },
    },
    Entry {
        name: "replicas-unclean",
        description: "An unclean election loses a marker that the coordinator will not resend, or the records themselves (KAFKA-20716).",
        profile: Profile::Default,
        runs: &[
            (Tv1, &[S1, S2, S4, S7, S10, L1]),
            (Tv2, &[S1, S2, S4, S10, L1]),
        ],
        fixes: None,
        build: || replicated(Topic::Data, one_producer(&[0], 2), UNCLEAN_ELECTION),
    },
    Entry {
        name: "replicas-compaction",
        description: "A replica rejoins the ISR without a marker that was compacted while it was offline, and is elected.",
        profile: Profile::Default,
        runs: &[(Tv1, &[S2, S4, S10]), (Tv2, &[S2, S4, S10, L1])],
        fixes: None,
        build: compacted_data,
    },
    Entry {
        name: "replicas-compaction-fixed",
        description: "Three replicas compact independently, each retaining a marker until all have it, and leadership moves twice.",
        profile: Profile::Named,
        runs: HOLDS,
        fixes: Some("replicas-compaction"),
        build: || Scenario {
            replicas: 3,
            faults: Faults {
                elections: 2,
                ..COMPACTION
            },
            ..compacted_data()
        },
    },
    Entry {
        name: "replicas-log",
        description: "A follower of the transaction log is offline during compaction, rejoins the ISR and becomes the coordinator.",
        profile: Profile::Default,
        runs: HOLDS,
        fixes: None,
        build: || replicated(Topic::TransactionState, one_producer(&[0], 2), COMPACTION),
    },
    Entry {
        name: "replicas-log-unclean",
        description: "An unclean election of the transaction log loses a transaction or its outcome.",
        profile: Profile::Default,
        runs: &[
            (Tv1, &[S1, S3, S7, S12, L1, L2]),
            (Tv2, &[S1, S3, S7, S12, L1]),
        ],
        fixes: None,
        build: || {
            let actors = one_producer(&[0, 1], 1).fault(Fault::Timer, 1);
            replicated(Topic::TransactionState, actors, UNCLEAN_ELECTION)
        },
    },
    Entry {
        name: "replicas-tombstone",
        description: "A replica of the transaction log misses the compacted tombstone of an expired ID, and as coordinator restores an old epoch.",
        profile: Profile::Default,
        runs: &[
            (Tv1, &[S1, S5, S7, S12, L2, L4]),
            (Tv2, &[S1, S5, S7, S8, S12]),
        ],
        fixes: None,
        build: expired_id,
    },
    Entry {
        name: "replicas-tombstone-fixed",
        description: "The cleaner retains the tombstone of an expired ID until every replica has it.",
        profile: Profile::Named,
        runs: HOLDS,
        fixes: Some("replicas-tombstone"),
        build: expired_id,
    },
];
