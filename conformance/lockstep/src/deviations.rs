//! The rules in which Fencepost deliberately differs from Kafka. A run compares it with the model under its own rules.

use crate::{Run, keep_prepared, protocol_fixes, snapshots};
use fencepost_spec::extended::{ExtendedFault, ExtendedWorld};
use fencepost_spec::fault::{Budgets, Fault};
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::types::TransactionVersion;
use fencepost_spec::world::World;
use serde::Serialize;

/// A rule that Fencepost implements instead of Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Deviation {
    /// The rule and Fencepost's value. Those of [`deviations()`] are as `--rule` takes them.
    pub rule: &'static str,
    /// How the two brokers differ.
    pub reason: &'static str,
}

const EARLY_BUMP: Deviation = Deviation {
    rule: "client.drain_before_bump=on",
    reason: "Kafka's idempotent producer renumbers batches that are in flight, and Fencepost's waits for them",
};

const SENDER_RACE: Deviation = Deviation {
    rule: "client.end_waits_for_registration=on",
    reason: "the EndTxn of Kafka's producer can overtake its first batch, and that of Fencepost's cannot",
};

const LEADERLESS: Deviation = Deviation {
    rule: "markers.drop_leaderless=off",
    reason: "Kafka drops the marker of a leaderless partition, and Fencepost retries it",
};

const FALSE_RETRY: Deviation = Deviation {
    rule: "repair.retry_needs_tv2=on",
    reason: "Kafka can return the epoch of a TV1 successor to a fenced instance's EndTxn v5, and Fencepost rejects the request",
};

pub(crate) const COMPACTION: Deviation = Deviation {
    rule: "storage.compact_after_replicas=on",
    reason: "a lagging Kafka replica can miss a compacted marker, and Fencepost's replicas cannot",
};

/// The model's rules stay as they are, because the state machines can take the step.
pub(crate) const UNCLEAN_ELECTION: Deviation = Deviation {
    rule: "unclean.leader.election.enable=true",
    reason: "Fencepost's Raft cluster never elects a replica that lacks a committed record, so only its state machines take this step",
};

pub(crate) const LAGGING_MEMBER: Deviation = Deviation {
    rule: "lagging_member_commits=own-partitions",
    reason: "Kafka lets a KIP-848 member behind the group epoch commit any partition, and Fencepost only those that it holds (F8)",
};

const KEEP_PREPARED: Deviation = Deviation {
    rule: "keep_prepared_txn=tv2-only",
    reason: "the model accepts keepPreparedTxn with TV1, which KIP-939 does not specify, and Fencepost rejects it",
};

const SNAPSHOTS: Deviation = Deviation {
    rule: "producer_snapshot=complete",
    reason: "after a restart Kafka knows only the last batch of each producer in its snapshot, and Fencepost all that the log has",
};

impl Deviation {
    /// The journal model's `stepwise` scenarios separate steps that Fencepost's node takes together.
    #[doc(hidden)]
    pub const RUN_TO_COMPLETION: Self = Self {
        rule: "stepwise=off",
        reason: "Fencepost's node handles a request and its markers in one step; a crash still keeps any prefix of their records",
    };

    /// The deviations that have affected this run and that only a search reveals. The model has no rule for them.
    #[doc(hidden)]
    pub fn met_in(run: &Run) -> Vec<Self> {
        let all = [
            (keep_prepared::ADAPTED, KEEP_PREPARED),
            (snapshots::ADAPTED, SNAPSHOTS),
        ];
        let met = all
            .into_iter()
            .filter(|(step, _)| run.exclusions.iter().any(|it| it.what == step.what));
        met.map(|(_, deviation)| deviation).collect()
    }

    /// How lockstep treats each of the run's extended faults. It runs the scenario without them.
    #[doc(hidden)]
    pub fn of_extended_faults(entry: &Entry, rules: RuleSet) -> Vec<Self> {
        let of = |fault| {
            let (rule, reason) = match fault {
                ExtendedFault::UnreplicatedTail => (
                    "unreplicated-tail=0",
                    "a Raft leader loads only once its log is committed, which `conform cluster-elections` compares",
                ),
                ExtendedFault::PausedHandler => (
                    "paused-handler=0",
                    "Fencepost's handlers and timers have no lock to release, so each is compared with the model's whole step",
                ),
                ExtendedFault::LateCallback => (
                    "late-callback=0",
                    "after each step, a copy of the coordinator must ignore the load, append results and marker responses of its previous epoch",
                ),
                ExtendedFault::OffsetsFailOver => (
                    "offsets-fail-over=0",
                    "a deposed leader has no quorum to respond with, which `conform cluster-offsets` compares",
                ),
                ExtendedFault::UnexpectedError => (
                    "unexpected-error=0",
                    "a failed append and a lost marker stand in, and a copy of the coordinator must treat rare errors alike; \
                     an append to the journal never times out, and a log with a corrupt record is not served",
                ),
                _ => ("an extended fault=0", "lockstep has no counterpart of it"),
            };
            Self { rule, reason }
        };
        let faults = ExtendedWorld::new(entry, rules).faults();
        faults.iter().map(|(fault, _)| of(fault)).collect()
    }

    /// The fixes that every broker has.
    #[doc(hidden)]
    pub fn default_fixes() -> impl Iterator<Item = Self> {
        protocol_fixes::BY_DEFAULT.iter().map(|&(rule, _)| Self {
            rule,
            reason: "Kafka rejects a healthy producer without these, and Fencepost does not",
        })
    }

    /// One line of a report for each reason.
    #[doc(hidden)]
    pub fn describe(deviations: &[Self]) -> String {
        let groups = deviations.chunk_by(|a, b| a.reason == b.reason);
        let line = |group: &[Self]| {
            let rules = Vec::from_iter(group.iter().map(|deviation| deviation.rule));
            format!(
                "  compared under {}: {}\n",
                rules.join(", "),
                group[0].reason
            )
        };
        groups.map(line).collect()
    }

    fn setting(&self) -> Setting {
        protocol_fixes::setting(self.rule)
    }
}

/// The deviations that can affect this run.
pub fn deviations(entry: &Entry, rules: RuleSet) -> Vec<Deviation> {
    let (scenario, rules) = (entry.scenario(rules), entry.rules(rules));
    let has = |fault| scenario.budgets.left(fault) > 0;
    let drops = has(Fault::Leaderless);
    let compacts = has(Fault::Compaction) && scenario.follower;
    let is_idempotent = scenario
        .workloads
        .iter()
        .any(|it| it.transactional_id.is_none());
    let is_tv2 = rules.transaction_version == TransactionVersion::Tv2;
    let mixes_versions = rules.upgrade || has(Fault::Stranger);
    let all = [
        (drops, LEADERLESS),
        (compacts, COMPACTION),
        (is_idempotent, EARLY_BUMP),
        (is_tv2, SENDER_RACE),
        (mixes_versions, FALSE_RETRY),
    ];
    let applying = all
        .into_iter()
        .filter_map(|(applies, it)| applies.then_some(it));
    let further = protocol_fixes::FURTHER
        .iter()
        .filter(|_| protocol_fixes::are_enabled(&rules));
    let further = further.map(|&(rule, _)| Deviation {
        rule,
        reason: "`transaction.protocol.fixes.enable` selects it together with the fixes of this run",
    });
    let is_missing = |deviation: &Deviation| !protocol_fixes::is_in_effect(deviation.rule, &rules);
    let all = applying.chain(further).chain(Deviation::default_fixes());
    all.filter(is_missing).collect()
}

/// Whether a deviation may remove one of the run's known violations.
pub(super) fn may_repair(entry: &Entry, rules: RuleSet) -> bool {
    let remedy = entry.cause(rules).and_then(|cause| cause.remedy);
    entry.is_extended()
        || deviations(entry, rules).iter().any(|deviation| {
            let is_default_fix = Deviation::default_fixes().any(|fix| fix == *deviation);
            !is_default_fix || remedy.is_none_or(|remedy| remedy.contains(deviation.rule))
        })
}

/// The scenario under Fencepost's rules. A trace of it records them.
pub(super) fn implemented(entry: &'static Entry, rules: RuleSet) -> &'static Entry {
    let settings = Vec::from_iter(deviations(entry, rules).iter().map(Deviation::setting));
    let entry = match entry.is_extended() {
        true => entry
            .with_line("faults: none")
            .with_faults(budgets(entry, rules)),
        false => entry,
    };
    entry.with_settings(&settings)
}

/// The scenario's faults, with those that stand in for its extended ones.
fn budgets(entry: &Entry, rules: RuleSet) -> Budgets {
    let model = ExtendedWorld::new(entry, rules);
    let own = model.world.scenario.budgets;
    if !model.faults().has(ExtendedFault::UnexpectedError) {
        return own;
    }
    let at_least_once = |budgets: Budgets, fault| budgets.with(fault, budgets.left(fault).max(1));
    [Fault::FailedAppend, Fault::LoseMarker]
        .into_iter()
        .fold(own, at_least_once)
}

/// The model under Fencepost's rules.
pub(super) fn implemented_world(entry: &Entry, rules: RuleSet) -> World {
    let mut world = World::new(entry.scenario(rules), entry.rules(rules));
    world.scenario.budgets = budgets(entry, rules);
    for deviation in deviations(entry, rules) {
        deviation.setting().apply(&mut world.rules);
    }
    world
}
