//! The rules in which Fencepost deliberately differs from Kafka. A run compares it with the model under its own rules.

use crate::actors::Excluded;
use crate::{Run, keep_prepared, protocol_fixes, snapshots};
use fencepost_spec::extended::{ExtendedFault, ExtendedWorld};
use fencepost_spec::fault::Fault;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::types::TransactionVersion;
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

const COMMITTED_LOAD: Deviation = Deviation {
    rule: "later.load_waits_for_high_watermark=on",
    reason: "Kafka's coordinator loads unreplicated records, and Fencepost's only committed ones",
};

const LATE_CALLBACK: Deviation = Deviation {
    rule: "repair.callbacks_check_epoch=on",
    reason: "Kafka runs the callbacks of an earlier coordinator epoch, and Fencepost ignores them",
};

const INTERNAL_ERRORS: Deviation = Deviation {
    rule: "repair.internal_errors_are_retried=on",
    reason: "after a rare error Kafka drops a completion or serves a partial load, and Fencepost does not",
};

pub(crate) const DEPOSED_GROUP: Deviation = Deviation {
    rule: "repair.group_confirms_leadership=on",
    reason: "a deposed Kafka group coordinator serves OffsetFetch, and Fencepost's needs a quorum",
};

/// Lockstep excludes the steps of this fault.
pub(crate) const ONE_THREAD: Deviation = Deviation {
    rule: "paused-handler=0",
    reason: "one thread runs Fencepost's handlers and timers, so none can pause halfway",
};

/// Lockstep excludes these errors from a model that has the repair.
pub(crate) const FINAL_ERRORS: Deviation = Deviation {
    rule: "repair.errors_are_retried=off",
    reason: "like Kafka, Fencepost returns an append's error to the client, and gives up on a fenced marker",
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
        let rows = run.exclusions.iter();
        rows.filter_map(|row| Self::of_exclusion(&row.what))
            .collect()
    }

    /// The deviation behind the exclusion with this description.
    pub(crate) fn of_exclusion(what: &str) -> Option<Self> {
        let all = [
            (keep_prepared::ADAPTED, KEEP_PREPARED),
            (snapshots::ADAPTED, SNAPSHOTS),
            (ONE_THREAD.excluded(), ONE_THREAD),
            (FINAL_ERRORS.excluded(), FINAL_ERRORS),
        ];
        let found = all.into_iter().find(|(step, _)| step.what == what);
        found.map(|(_, deviation)| deviation)
    }

    /// Whether it rules out steps of the model, so that a run with it does not reach every state.
    #[doc(hidden)]
    pub fn excludes_steps(&self) -> bool {
        [ONE_THREAD, FINAL_ERRORS].contains(self)
    }

    pub(crate) const fn excluded(self) -> Excluded {
        Excluded {
            what: self.rule,
            reason: self.reason,
        }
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

    pub(crate) fn setting(&self) -> Setting {
        protocol_fixes::setting(self.rule)
    }
}

/// The deviations that can affect this run.
pub fn deviations(entry: &Entry, rules: RuleSet) -> Vec<Deviation> {
    let faults = ExtendedWorld::new(entry, rules).faults();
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
        (faults.has(ExtendedFault::UnreplicatedTail), COMMITTED_LOAD),
        (faults.has(ExtendedFault::LateCallback), LATE_CALLBACK),
        (faults.has(ExtendedFault::UnexpectedError), INTERNAL_ERRORS),
        (faults.has(ExtendedFault::OffsetsFailOver), DEPOSED_GROUP),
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

/// The rules of our broker that lockstep does not apply by default: one lies outside the state machines, and the others need the setting.
pub(crate) fn outside_lockstep() -> impl Iterator<Item = Deviation> {
    let deposed = Deviation {
        rule: "repair.coordinator_confirms_leadership=on",
        reason: "our coordinator responds only after a quorum has confirmed its leadership",
    };
    let optional = protocol_fixes::of_setting().map(|rule| Deviation {
        rule,
        reason: "`transaction.protocol.fixes.enable` selects it",
    });
    std::iter::once(deposed).chain(optional)
}

/// Whether a deviation may remove one of the run's known violations.
pub(super) fn may_repair(entry: &Entry, rules: RuleSet) -> bool {
    let remedy = entry.cause(rules).and_then(|cause| cause.remedy);
    deviations(entry, rules).iter().any(|deviation| {
        let is_default_fix = Deviation::default_fixes().any(|fix| fix == *deviation);
        !is_default_fix || remedy.is_none_or(|remedy| remedy.contains(deviation.rule))
    })
}

/// The scenario under Fencepost's rules. A trace of it records them.
pub(super) fn implemented(entry: &'static Entry, rules: RuleSet) -> &'static Entry {
    let settings = Vec::from_iter(deviations(entry, rules).iter().map(Deviation::setting));
    entry.with_settings(&settings)
}

/// The model under Fencepost's rules.
pub(super) fn implemented_model(entry: &'static Entry, rules: RuleSet) -> ExtendedWorld {
    ExtendedWorld::new(implemented(entry, rules), rules)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::extended;
    use fencepost_spec::scenario::CATALOGUE;

    #[test]
    fn the_rules_named_fencepost_have_every_deviation() {
        for entry in CATALOGUE.iter().chain(extended::CATALOGUE) {
            for (rules, _) in entry.runs {
                let shipped = ExtendedWorld::new(entry.on_fencepost(), *rules);
                let mut compared = implemented_model(entry.on_fencepost(), *rules);
                compared.world.scenario.clone_from(&shipped.world.scenario);
                assert_eq!(format!("{compared:?}"), format!("{shipped:?}"));
            }
        }
    }
}
