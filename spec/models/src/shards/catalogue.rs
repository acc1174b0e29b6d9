//! The scenarios of the shards model.

use super::faults::Faults;
use super::operator::Procedures;
use super::placement::{COORDINATOR, Placement, REMOTE};
use crate::scenarios;
use fencepost_spec::scenario::{self, RuleSet};
use itertools::Itertools;

/// The bounds of a search.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The clients, the partitions and the protocol's faults.
    pub actors: scenario::Scenario,
    /// The faults of the shards.
    pub faults: Faults,
    pub(super) placement: Placement,
    pub(super) procedures: Procedures,
}

impl Scenario {
    /// The name and budget of each fault of the shards, and of each procedure of their operator.
    #[doc(hidden)]
    pub fn budgets(&self) -> impl Iterator<Item = (&'static str, u8)> {
        let Procedures {
            restarts,
            backups,
            recoveries,
            ..
        } = self.procedures;
        let procedures = [
            ("restart_shard", restarts),
            ("back_up", backups),
            ("recover_shard", recoveries),
            ("restore_cluster", self.procedures.restores.into()),
        ];
        self.faults
            .iter()
            .chain(procedures.into_iter().filter(|(_, budget)| *budget > 0))
    }

    /// Where the coordinator and each partition are, in prose.
    pub fn describe_placement(&self) -> String {
        let Placement { shards, recreated } = self.placement;
        let first = shards
            .iter()
            .enumerate()
            .map(|(at, it)| format!("p{at} on shard {it}"));
        let group = self
            .procedures
            .has_consumer
            .then(|| match self.procedures.keeps_offset {
                true => "a group that consumes p0, whose offset no recovery loses".to_owned(),
                false => format!("a group that consumes p0 on shard {COORDINATOR}"),
            });
        let mut all = first
            .chain(recreated.map(|it| format!("the recreated p0 on shard {it}")))
            .chain(group);
        format!("the coordinator on shard {COORDINATOR}, {}", all.join(", "))
    }
}

/// A named scenario. Every property holds in it, under TV1 and TV2.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// What happens in it.
    pub description: &'static str,
    /// The clients and their faults, as in a scenario file.
    actors: &'static str,
    placement: Placement,
    procedures: Procedures,
    faults: Faults,
}

impl Entry {
    /// The scenario with this name, in either letter case.
    pub fn find(name: &str) -> Option<&'static Self> {
        CATALOGUE
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    }

    /// Whether an operator restarts, restores or recovers a shard.
    #[doc(hidden)]
    pub fn has_procedures(&self) -> bool {
        self.procedures != Procedures::NONE
    }

    pub(super) fn scenario(&self) -> Scenario {
        let actors = scenarios::named(self.actors).expect("a valid scenario");
        Scenario {
            // The shards decide which responses are still awaited.
            actors: scenario::Scenario {
                prune: false,
                ..actors.scenario(RuleSet::Tv2)
            },
            faults: self.faults,
            placement: self.placement,
            procedures: self.procedures,
        }
    }
}

const fn on(shards: &'static [usize]) -> Placement {
    Placement {
        shards,
        recreated: None,
    }
}

/// One on each shard.
const ELECTIONS: Faults = Faults {
    elections: [1, 1],
    lost_messages: 0,
    early_timeouts: 0,
};

const NO_FAULTS: Faults = Faults {
    elections: [0, 0],
    ..ELECTIONS
};

const RECOVERY: Procedures = Procedures {
    backups: 1,
    recoveries: 1,
    ..Procedures::NONE
};

const RESTORE: Procedures = Procedures {
    restores: true,
    ..Procedures::NONE
};

const fn recreation(
    name: &'static str,
    description: &'static str,
    shards: &'static [usize],
    recreated: usize,
) -> Entry {
    Entry {
        name,
        description,
        actors: "P: send p0, 2 transactions;faults: topic-deletion 1",
        placement: Placement {
            shards,
            recreated: Some(recreated),
        },
        procedures: Procedures::NONE,
        faults: ELECTIONS,
    }
}

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry {
        name: "shards-elections",
        description: "A transaction writes to both shards and may time out, and each shard elects a new leader.",
        actors: "P: send p0, send p1;faults: timer 1",
        placement: on(&[COORDINATOR, REMOTE]),
        procedures: Procedures::NONE,
        faults: ELECTIONS,
    },
    Entry {
        name: "shards-network",
        description: "Two transactions write to another shard, with a lost message, a premature retry and an election on each shard.",
        actors: "P: send p0, 2 transactions",
        placement: on(&[REMOTE]),
        procedures: Procedures::NONE,
        faults: Faults {
            lost_messages: 1,
            early_timeouts: 1,
            ..ELECTIONS
        },
    },
    Entry {
        name: "shards-pipeline",
        description: "Two partitions of one shard verify their batches at once, and each shard elects a new leader.",
        actors: "P: send p0, send p1, 2 in flight",
        placement: on(&[REMOTE, REMOTE]),
        procedures: Procedures::NONE,
        faults: ELECTIONS,
    },
    Entry {
        name: "shards-zombie",
        description: "A new instance fences one that is writing to another shard, and each shard elects a new leader.",
        actors: "P: id 0, send p0;Q: id 0, send p0",
        placement: on(&[REMOTE]),
        procedures: Procedures::NONE,
        faults: ELECTIONS,
    },
    Entry {
        name: "shards-offsets",
        description: "A group's offsets are on another shard than its output, and each shard elects a new leader.",
        actors: "P: fetch offset, send p0, commit offset, 2 transactions, 2 inputs",
        placement: on(&[COORDINATOR, REMOTE]),
        procedures: Procedures::NONE,
        faults: ELECTIONS,
    },
    recreation(
        "shards-topic-recreated",
        "A topic is deleted and recreated on the same shard, while both shards' metadata lags.",
        &[REMOTE],
        REMOTE,
    ),
    recreation(
        "shards-topic-leaves",
        "A topic of the coordinator's shard is recreated on the other, while both shards' metadata lags.",
        &[COORDINATOR],
        REMOTE,
    ),
    recreation(
        "shards-topic-arrives",
        "A topic is recreated on the coordinator's shard, while both shards' metadata lags.",
        &[REMOTE],
        COORDINATOR,
    ),
    Entry {
        name: "shards-restart",
        description: "A topic is recreated while a shard is down, and clients use that shard from its start.",
        actors: "P: send p0;faults: topic-deletion 1",
        placement: Placement {
            shards: &[REMOTE],
            recreated: Some(REMOTE),
        },
        procedures: Procedures {
            restarts: 1,
            ..Procedures::NONE
        },
        faults: ELECTIONS,
    },
    Entry {
        name: "shards-recovery",
        description: "Two transactions write to both shards, while the operator takes two backups and recovers twice.",
        actors: "P: send p0, send p1, 2 transactions",
        placement: on(&[COORDINATOR, REMOTE]),
        procedures: Procedures {
            backups: 2,
            recoveries: 2,
            ..RECOVERY
        },
        faults: NO_FAULTS,
    },
    Entry {
        name: "shards-recovery-zombie",
        description: "A new instance fences one that is writing to another shard, and either shard is recovered from a backup.",
        actors: "P: id 0, send p0;Q: id 0, send p0",
        placement: on(&[REMOTE]),
        procedures: RECOVERY,
        faults: NO_FAULTS,
    },
    Entry {
        name: "shards-recovery-offsets",
        description: "A group consumes a partition of another shard, while the operator takes two backups and recovers twice.",
        actors: "P: idempotent, send p0;Q: idempotent, send p0",
        placement: on(&[REMOTE]),
        procedures: Procedures {
            backups: 2,
            recoveries: 2,
            has_consumer: true,
            ..RECOVERY
        },
        faults: NO_FAULTS,
    },
    Entry {
        name: "shards-recovery-aborts",
        description: "A group consumes a transaction and keeps its offset. After the write, the operator takes three backups and recovers three times.",
        actors: "P: send p0",
        placement: on(&[REMOTE]),
        procedures: Procedures {
            backups: 3,
            recoveries: 3,
            has_consumer: true,
            keeps_offset: true,
            awaits_record: true,
            ..RECOVERY
        },
        faults: NO_FAULTS,
    },
    Entry {
        name: "shards-backup",
        description: "A transaction writes to both shards, while each elects a new leader. The operator backs up both, and restores them.",
        actors: "P: send p0, send p1",
        placement: on(&[COORDINATOR, REMOTE]),
        procedures: RESTORE,
        faults: ELECTIONS,
    },
    Entry {
        name: "shards-backup-offsets",
        description: "Two transactions copy records, with the group's offsets on another shard than the output. The operator backs up both, and restores them.",
        actors: "P: fetch offset, send p0, commit offset, 2 transactions, 2 inputs",
        placement: on(&[COORDINATOR, REMOTE]),
        procedures: RESTORE,
        faults: NO_FAULTS,
    },
];
