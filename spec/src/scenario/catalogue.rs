//! The built-in scenarios: the files in `spec/scenarios`, each with the profile that searches it.

use super::entry::{Entry, Profile};
use super::file_format::read_self_contained;
use std::sync::LazyLock;

macro_rules! files {
    ($($profile:ident $name:literal,)+) => {
        &[$((Profile::$profile, $name, include_str!(concat!("../../scenarios/", $name, ".scenario"))),)+]
    };
}

const FILES: &[(Profile, &str, &str)] = files![
    Default "smoke",
    Default "retry",
    Default "markers",
    Default "zombie",
    Default "timer",
    Default "late",
    Default "election",
    Default "re-election",
    Named "re-election-once",
    Default "stale-coordinator",
    Default "failed-append",
    Default "offsets",
    Default "rebalance",
    Default "inputs",
    Default "inputs-continue",
    Named "inputs-read-on",
    Default "member-expiry",
    Default "static-member",
    Default "offsets-restart",
    Default "reader",
    Named "reader-once",
    Default "reader-fail-over",
    Default "storage",
    Default "eviction",
    Default "compaction",
    Default "exhaustion",
    Default "rotation",
    Named "rotation-deleted-topic",
    Default "two-phase",
    Default "upgrade",
    Default "pipeline",
    Default "idempotent",
    Default "answers",
    Default "mix",
    Nightly "mix-timer",
    Nightly "mix-two-partitions",
    Nightly "mix-everything",
    Nightly "mix-two-transactions",
    Nightly "three-instances-election",
    Nightly "three-instances",
    Nightly "election-two-transactions",
    Default "hanging",
    Default "deleted-topic",
    Default "expired-id",
    Default "clock",
    Default "operator",
    Default "sequence-wrap",
    Default "compaction-replica",
    Named "missed-test",
    Default "retry-eager",
    Default "retry-once",
    Default "bump-retry",
    Default "upgrade-retry",
    Default "late-bump",
    Default "offsets-late",
    Default "offsets-only",
    Default "offsets-election",
    Default "lost-marker",
    Default "timer-once",
    Default "two-phase-rotation",
    Default "two-phase-double-overflow",
    Default "leaderless",
    Named "any-client",
    Named "any-client-last-epoch",
    Named "any-client-kept",
    Named "any-client-election",
    Default "failed-fence",
    Default "pipeline-verification",
    Named "crowd",
    Named "crowd-wide",
    Default "abandoned",
    Default "zombie-unverified",
    Default "timer-unverified",
    Named "idempotent-expiry",
    Default "sender-race",
    Default "idempotent-window",
    Named "rotation-restart",
    Default "uncommitted-load",
    Default "uncommitted-add",
    Default "paused-timeout",
    Default "paused-fence",
    Default "lost-fence",
    Default "late-callback",
    Default "late-load",
    Default "offsets-fail-over",
    Default "unexpected-error",
    Default "librdkafka-lost-response",
    Default "librdkafka-late-write",
    Default "librdkafka-early-abort",
    Default "java-abort",
    Default "reader-seek",
    Default "reader-interleaved",
    Default "reader-empty-abort",
    Default "poll",
    Default "poll-rebalance",
    Default "offsets-two-writers",
    Default "rejections",
    Default "librdkafka-overtake",
    Default "librdkafka-outcomes",
    Default "window-retry",
    Default "librdkafka-reuse",
];

/// Every named scenario.
pub static CATALOGUE: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let entry = |&(profile, name, text): &(Profile, &str, &str)| {
        let read = read_self_contained(text);
        let entry = read.unwrap_or_else(|error| panic!("{name}.scenario: {error}"));
        without_settings(entry).into_built_in(profile)
    };
    FILES.iter().map(entry).collect()
});

/// The `rule:` lines of a built-in scenario describe its clients and configuration. Unlike a user's, they are no changes to Kafka,
/// so they hold under every broker's rules, and a verdict does not list them.
fn without_settings(mut entry: Entry) -> Entry {
    for setting in std::mem::take(&mut entry.settings) {
        match setting.to_string().as_str() {
            "verification=off" => entry.scenario.verification = false,
            "client.end_waits_for_registration=off" => entry.producers.sender_pauses = true,
            "assume.no_late_write=on" => entry.producers.has_no_late_writes = true,
            other => panic!("{}.scenario cannot have the rule {other}", entry.name),
        }
    }
    entry
}

#[cfg(test)]
mod tests {
    use super::CATALOGUE;
    use std::collections::BTreeSet;
    use std::fs;

    #[test]
    fn every_file_is_listed_and_is_named_after_its_scenario() {
        let folder = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios")).unwrap();
        let files = folder.map(|it| it.unwrap().file_name().into_string().unwrap());
        let listed = CATALOGUE.iter().map(|it| format!("{}.scenario", it.name));
        assert_eq!(BTreeSet::from_iter(files), BTreeSet::from_iter(listed));
    }
}
