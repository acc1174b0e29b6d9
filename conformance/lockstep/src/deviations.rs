//! The rules in which Fencepost deliberately differs from Kafka. A run compares it with the model under its own rules.

use fencepost_spec::fault::Fault;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::world::World;
use serde::Serialize;

/// A rule that Fencepost implements instead of Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Deviation {
    /// The rule and Fencepost's value, as `--rule` takes them.
    pub rule: &'static str,
    /// How the two brokers differ.
    pub reason: &'static str,
}

const LEADERLESS: Deviation = Deviation {
    rule: "markers.drop_leaderless=off",
    reason: "Kafka drops the marker of a leaderless partition, and Fencepost retries it",
};

const COMPACTION: Deviation = Deviation {
    rule: "storage.compact_after_replicas=on",
    reason: "a lagging Kafka replica can miss a compacted marker, and Fencepost's replicas cannot",
};

impl Deviation {
    fn setting(&self) -> Setting {
        Setting::read(self.rule).expect("a rule of the model")
    }
}

/// The deviations that can affect this run.
pub fn deviations(entry: &Entry, rules: RuleSet) -> Vec<Deviation> {
    let (scenario, rules) = (entry.scenario(rules), entry.rules(rules));
    let has = |fault| scenario.budgets.left(fault) > 0;
    let drops = has(Fault::Leaderless) && rules.markers.drop_leaderless;
    let compacts =
        has(Fault::Compaction) && scenario.follower && !rules.storage.compact_after_replicas;
    let all = [(drops, LEADERLESS), (compacts, COMPACTION)].into_iter();
    all.filter_map(|(applies, it)| applies.then_some(it))
        .collect()
}

/// The scenario under Fencepost's rules. A trace of it records them.
pub(super) fn implemented(entry: &'static Entry, rules: RuleSet) -> &'static Entry {
    let settings = Vec::from_iter(deviations(entry, rules).iter().map(Deviation::setting));
    entry.with_settings(&settings)
}

/// The model under Fencepost's rules.
pub(super) fn implemented_world(entry: &Entry, rules: RuleSet) -> World {
    let mut world = World::new(entry.scenario(rules), entry.rules(rules));
    for deviation in deviations(entry, rules) {
        deviation.setting().apply(&mut world.rules);
    }
    world
}
