//! Selects the [differences from Kafka](DIFFERENCES) that affect a run, which compares Fencepost with the model under its own rules.

pub(crate) mod protocol_fixes;

use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::fencepost::{self as ours, DIFFERENCES, Difference, Scope};
use fencepost_spec_models::scenarios::known_violations;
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

pub(crate) const COMPACTION: Deviation = Deviation::of(&ours::COMPACTION);
pub(crate) const CLEANER: Deviation = Deviation::of(&ours::CLEANER);
pub(crate) const UNCLEAN_ELECTION: Deviation = Deviation::of(&ours::UNCLEAN_ELECTION);
pub(crate) const LAGGING_MEMBER: Deviation = Deviation::of(&ours::LAGGING_MEMBER);
pub(crate) const DEPOSED_GROUP: Deviation = Deviation::of(&ours::DEPOSED_GROUP);
pub(crate) const APPLIED_MARKER: Deviation = Deviation::of(&ours::APPLIED_MARKER);
pub(crate) const ONE_THREAD: Deviation = Deviation::of(&ours::ONE_THREAD);

/// Lockstep excludes these errors from a model that has the repair.
pub(crate) const FINAL_ERRORS: Deviation = Deviation {
    rule: "repair.errors_are_retried=off",
    reason: "like Kafka, Fencepost returns an append's error to the client, and gives up on a fenced marker",
};

/// The deviations that rule out steps of the model.
const EXCLUDING: [Deviation; 2] = [ONE_THREAD, FINAL_ERRORS];

/// A step that has no counterpart in production.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Excluded {
    /// A description of the step.
    pub what: &'static str,
    /// The reason for the exclusion.
    pub reason: &'static str,
}

impl Deviation {
    /// The journal model's `stepwise` scenarios separate steps that Fencepost's node takes together.
    #[doc(hidden)]
    pub const RUN_TO_COMPLETION: Self = Self {
        rule: "stepwise=off",
        reason: "Fencepost's node handles a request and its markers in one step; a crash still keeps any prefix of their records",
    };

    const fn of(difference: &Difference) -> Self {
        Self {
            rule: difference.rule,
            reason: difference.reason,
        }
    }

    /// The differences whose scope passes this test.
    fn all_in(is_wanted: impl Fn(Scope) -> bool) -> impl Iterator<Item = Self> {
        let all = DIFFERENCES.iter();
        all.filter(move |it| is_wanted(it.scope)).map(Self::of)
    }

    /// The deviation behind the exclusion with this description.
    pub(crate) fn of_exclusion(what: &str) -> Option<Self> {
        EXCLUDING.into_iter().find(|it| it.rule == what)
    }

    /// Whether it rules out steps of the model, so that a run with it does not reach every state.
    #[doc(hidden)]
    pub fn excludes_steps(&self) -> bool {
        EXCLUDING.contains(self)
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
        Self::all_in(|scope| matches!(scope, Scope::DefaultFix))
    }

    /// Those that `--rules fencepost` has built in.
    #[doc(hidden)]
    pub fn of_fencepost() -> impl Iterator<Item = Self> {
        let all = DIFFERENCES.iter();
        all.filter(|it| !it.default_rules().is_empty())
            .map(Self::of)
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

/// The rules for keepPreparedTxn, compaction and snapshots, which a walk of a large scenario has even if it keeps Kafka's other rules.
pub fn walk_settings() -> [Setting; 4] {
    let differences = [
        ours::CLEANER,
        ours::KEEP_PREPARED,
        ours::SNAPSHOTS,
        ours::UNREPLICATED_SNAPSHOT,
    ];
    differences.map(|difference| Deviation::of(&difference).setting())
}

/// The deviations that can affect this run.
pub fn deviations(entry: &Entry, rules: RuleSet) -> Vec<Deviation> {
    let scenario = entry.scenario(rules);
    let rules = entry.protocol_rules(rules);
    let applying = Deviation::all_in(|scope| match scope {
        Scope::StateMachines(affects) => affects(&scenario, &rules),
        // Our producer cannot act as another library, so the model's producer then drives both sides.
        Scope::Producer(affects) => !entry.clients().are_named() && affects(&scenario, &rules),
        Scope::OneStep(affects) => affects(&scenario),
        Scope::DefaultFix | Scope::Node(..) | Scope::Adapted(_) => false,
    });
    let is_missing = |deviation: &Deviation| !protocol_fixes::is_in_effect(deviation.rule, &rules);
    let all = applying.chain(Deviation::default_fixes());
    all.filter(is_missing).collect()
}

/// The rules of our broker that lockstep does not apply, because they are outside the state machines.
pub(crate) fn outside_lockstep() -> Vec<Deviation> {
    Deviation::all_in(|scope| matches!(scope, Scope::Node(..))).collect()
}

/// Whether a deviation may remove one of the run's known violations.
pub(crate) fn may_repair(entry: &Entry, rules: RuleSet) -> bool {
    // Such a run inherits every violation of Kafka's run, unless our rules remove all its causes.
    if entry.is_on_fencepost() {
        return true;
    }
    // These clients reuse sequence numbers. The broker's fix lessens the harm even if the remedy lies in the client.
    if entry.clients().are_named() {
        return true;
    }
    let remedy = known_violations::cause(entry, rules).and_then(|cause| cause.remedy);
    let mut deviations = deviations(entry, rules);
    // It changes only how long an OffsetFetch waits.
    deviations.retain(|deviation| *deviation != APPLIED_MARKER);
    deviations.iter().any(|deviation| {
        let is_default_fix = Deviation::default_fixes().any(|fix| fix == *deviation);
        !is_default_fix || remedy.is_none_or(|remedy| remedy.contains(deviation.rule))
    })
}

/// The scenario under Fencepost's rules. A trace of it records them.
pub(crate) fn implemented(entry: &Entry, rules: RuleSet) -> Entry {
    let settings = Vec::from_iter(deviations(entry, rules).iter().map(Deviation::setting));
    entry.with_settings(&settings)
}

/// The model under Fencepost's rules.
pub(crate) fn implemented_model(entry: &Entry, rules: RuleSet) -> System {
    System::of(&implemented(entry, rules), rules)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec_models::scenarios::Edit;

    #[test]
    fn the_rules_named_fencepost_have_every_deviation_of_the_broker() {
        for entry in fencepost_spec::scenario::CATALOGUE.iter() {
            for (rules, _) in &entry.runs {
                let shipped = System::of(&entry.on_fencepost(), *rules);
                let mut compared = implemented_model(&entry.on_fencepost(), *rules);
                compared.scenario.clone_from(&shipped.scenario);
                compared.rules.client.clone_from(&shipped.rules.client);
                assert_eq!(format!("{compared:?}"), format!("{shipped:?}"));
            }
        }
    }
}
