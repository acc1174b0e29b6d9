//! Why Kafka's own rules violate a property in a scenario, in one sentence, with the upstream issue if there is one.
//! `docs/results/kafka-violations.md` has the details.

use super::limits::{LIMITS, REWIND, Row};
use super::lookup::built_in;
use super::pairs::reasons;
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::{Entry, RuleSet, TRUNK, overflow};

/// The explanation of a scenario's expected violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownViolation {
    /// The scenario's name.
    pub scenario: &'static str,
    /// The rule set, if the explanation differs between rule sets.
    pub rules: Option<RuleSet>,
    /// What goes wrong.
    pub description: &'static str,
    /// The upstream issue or proposal, as in `KAFKA-17754`.
    pub reported: Option<&'static str>,
}

const fn found(scenario: &'static str, description: &'static str) -> KnownViolation {
    KnownViolation {
        scenario,
        rules: None,
        description,
        reported: None,
    }
}

const fn reported(
    scenario: &'static str,
    description: &'static str,
    issue: &'static str,
) -> KnownViolation {
    KnownViolation {
        scenario,
        rules: None,
        description,
        reported: Some(issue),
    }
}

/// Every scenario with a violation under the unmutated rules, most severe first.
pub const KNOWN_VIOLATIONS: &[KnownViolation] = &[
    reported(
        "leaderless",
        "a marker is dropped while its partition has no leader",
        "KAFKA-20734",
    ),
    found(
        "compaction-replica",
        "the cleaner removes a marker that an offline replica has not fetched",
    ),
    reported(
        "operator",
        "an operator aborts on one partition a transaction that the coordinator commits",
        "KIP-664",
    ),
    found(
        "idempotent",
        "the producer resends a batch under a new epoch while its first copy can still be written",
    ),
    found(
        "two-phase",
        "a delayed InitProducerId aborts a prepared transaction, or the marker of a taken-over one clears the next batch's verification guard (KIP-939, beyond Kafka 4.4.0)",
    ),
    KnownViolation {
        rules: Some(RuleSet::Tv2),
        ..found(
            "bump-retry",
            "a deposed coordinator fences the next transaction's EndTxn",
        )
    },
    KnownViolation {
        rules: Some(RuleSet::Tv1),
        ..reported(
            "bump-retry",
            "a retried epoch bump is fenced after a failover",
            "KAFKA-20357",
        )
    },
    found(
        "stale-coordinator",
        "a deposed coordinator responds from its stale cache",
    ),
    reported(
        "upgrade-retry",
        "a retried epoch bump is fenced after a failover",
        "KAFKA-20357",
    ),
    reported(
        "retry",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    reported(
        "retry-eager",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    reported(
        "timer",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    found("markers", "a late marker ends the next transaction"),
    reported(
        "rotation",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    found(
        "offsets",
        "a late TxnOffsetCommit joins the next transaction",
    ),
    reported(
        "hanging",
        "without verification a late batch opens a hanging transaction",
        "KAFKA-12671",
    ),
    found(
        "inputs-read-on",
        "the application does not rewind to the committed offset after an abort",
    ),
    found(
        "late-bump",
        "an older instance's delayed epoch bump fences the newest",
    ),
    found(
        "election-two-transactions",
        "an older instance's delayed epoch bump fences the newest",
    ),
    found(
        "sender-race",
        "the producer's EndTxn overtakes the first batch of its transaction",
    ),
    found(
        "pipeline",
        "a late duplicate makes the next first batch out of order",
    ),
    reported(
        "window-retry",
        "a partition no longer remembers the batch that the producer retries",
        "KAFKA-18905",
    ),
    found(
        "any-client",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "any-client-last-epoch",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "any-client-kept",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "any-client-election",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "crowd",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "crowd-wide",
        "another client with the same transactional ID ends or joins its transactions",
    ),
];

impl KnownViolation {
    /// The explanation for this scenario and rule set.
    pub fn of(scenario: &str, rules: RuleSet) -> Option<&'static Self> {
        let is_it = |known: &&Self| {
            known.scenario == scenario && known.rules.is_none_or(|only| only == rules)
        };
        KNOWN_VIOLATIONS.iter().find(is_it)
    }
}

/// Why a run has its known violations.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Cause {
    /// What goes wrong.
    pub description: &'static str,
    /// The upstream issue or proposal.
    pub reported: Option<&'static str>,
    /// Scenario lines that remove this cause. A violation that survives them has another one.
    pub remedy: Option<&'static str>,
}

const LATE_REQUEST: &str = "rule: assume.no_late_coordinator_request=on";
const LAST_EPOCH: &str = "rule: log.log_last_epoch=on";
const FAILED_COMPLETION: &str = "rule: log.refused_completion_clears_pending=off";

/// The remedy of a row of [`KNOWN_VIOLATIONS`], unless it follows from the scenario's faults.
fn remedy_of_row(scenario: &str, rules: RuleSet) -> Option<&'static str> {
    Some(match scenario {
        "leaderless" => "rule: markers.drop_leaderless=off",
        "compaction-replica" => "rule: storage.compact_after_replicas=on",
        "operator" => "faults: operator-marker 0",
        "idempotent" => "rule: client.drain_before_bump=on",
        "two-phase" => "rule: repair.guard_only_for_tv1=on;rule: repair.two_phase_init_fence=on",
        "bump-retry" if rules == RuleSet::Tv2 => FAILED_COMPLETION,
        "bump-retry" | "upgrade-retry" => LAST_EPOCH,
        // It contains `bump-retry`, and so that scenario's violations.
        "stale-coordinator" if rules == RuleSet::Tv2 => {
            "routing: shared;rule: log.refused_completion_clears_pending=off"
        }
        "stale-coordinator" => "routing: shared;rule: log.log_last_epoch=on",
        "retry" | "retry-eager" | "timer" | "rotation" => LATE_REQUEST,
        "markers" => "rule: assume.no_late_marker=on",
        "offsets" => "rule: assume.no_late_write=on",
        "hanging" => "rule: verification=on",
        "inputs-read-on" => REWIND,
        "window-retry" => "rule: repair.batches_stay_in_window=on",
        "late-bump" | "election-two-transactions" => "rule: init.ongoing_compares_epoch=on",
        "sender-race" => "rule: client.end_waits_for_registration=on",
        "pipeline" => "rule: repair.sequence_follows_state=on",
        _ => return None,
    })
}

/// The cause in a scenario with a fault inside a broker or a named client, or where `trunk` has another one than TV2. `rules` is a value of `--rules`.
fn cause_with_remedy(scenario: &str, rules: &str) -> Option<Cause> {
    let (description, reported, remedy) = match (scenario, rules) {
        ("uncommitted-load" | "uncommitted-add", _) => (
            "a new coordinator acts on records above the high watermark",
            Some("KAFKA-21349"),
            "rule: later.load_waits_for_high_watermark=on",
        ),
        ("paused-timeout", TRUNK) => (
            "the timer releases the lock before its fence, before its abort and before the completion",
            None,
            "rule: repair.timeout_rechecks_transaction=on;rule: repair.fence_is_exclusive=on;rule: repair.prepare_stays_pending=on",
        ),
        ("paused-timeout" | "lost-fence", _) => (
            "the timer releases the lock before its fence and before its abort",
            None,
            "rule: repair.timeout_rechecks_transaction=on;rule: repair.fence_is_exclusive=on",
        ),
        ("paused-fence", _) => (
            "a client's EndTxn does not wait for a pending fence",
            None,
            "rule: repair.fence_is_exclusive=on",
        ),
        ("late-load", TRUNK) => (
            "an older load replaces a newer cache, or a callback of an earlier coordinator epoch changes it",
            None,
            "rule: repair.callbacks_check_epoch=on",
        ),
        ("late-callback" | "late-load", _) => (
            "a callback of an earlier coordinator epoch changes the new cache",
            None,
            "rule: repair.callbacks_check_epoch=on",
        ),
        ("offsets-fail-over", _) => (
            "a deposed group coordinator returns a stale committed offset",
            None,
            "rule: repair.group_confirms_leadership=on",
        ),
        ("unexpected-error", _) => (
            "the coordinator gives up after an error of an append, a marker or a load",
            None,
            "rule: repair.errors_are_retried=on",
        ),
        ("librdkafka-lost-response", _) => (
            "an abort in librdkafka discards a written batch, and the next batch gets its epoch and sequence number",
            None,
            "rule: repair.reused_sequence_is_rejected=on",
        ),
        ("librdkafka-late-write", _) => (
            "an abort in librdkafka discards a batch that is still in the network, and keeps the epoch",
            None,
            "rule: repair.late_failure_bumps=on",
        ),
        ("librdkafka-outcomes", _) => (
            "an abort in librdkafka discards a batch, and keeps the epoch",
            None,
            "rule: repair.connection_fence=on;rule: repair.reused_sequence_is_rejected=on",
        ),
        ("librdkafka-reuse", _) => (
            "an abort in librdkafka discards a batch or precedes its AddPartitionsToTxn, or a second batch overtakes the first",
            None,
            "rule: repair.connection_fence=on;rule: repair.reused_sequence_is_rejected=on;\
             rule: repair.first_batch_goes_first=on;rule: repair.abort_waits_for_registration=on",
        ),
        ("rejections", _) => (
            "a partition without state for the producer accepts its second batch after the first was rejected",
            Some("KAFKA-14359"),
            "rule: repair.first_batch_goes_first=on",
        ),
        ("librdkafka-overtake", _) => (
            "a second batch overtakes the rejected first one, or an abort follows a rejected AddPartitionsToTxn",
            Some("KAFKA-14359"),
            "rule: repair.first_batch_goes_first=on;rule: repair.abort_waits_for_registration=on",
        ),
        ("librdkafka-early-abort", _) => (
            "an abort in librdkafka sends EndTxn although the coordinator has added no partition",
            None,
            "rule: repair.abort_waits_for_registration=on",
        ),
        ("java-abort", _) => (
            "a batch expires during an abort, and the producer does not bump its epoch",
            None,
            "rule: repair.late_failure_bumps=on;rule: repair.reused_sequence_is_rejected=on",
        ),
        ("sender-race", TRUNK) => (
            "EndTxn overtakes the first batch, and ends an empty transaction",
            None,
            "rule: client.end_waits_for_registration=on",
        ),
        _ => return None,
    };
    let remedy = Some(remedy);
    Some(Cause {
        description,
        reported,
        remedy,
    })
}

/// The cause in an overflow variant, where it is not that of the original scenario.
fn overflow_cause(scenario: &str, rules: RuleSet) -> Option<Cause> {
    match (scenario, rules) {
        ("eviction-overflow" | "offsets-only-overflow", RuleSet::Tv2) => Some(Cause {
            description: "a deposed coordinator rejects NextProducerId",
            reported: None,
            remedy: Some(FAILED_COMPLETION),
        }),
        ("upgrade-retry-overflow", RuleSet::Upgrade) => Some(Cause {
            description: "after a failover, NextProducerId is rejected or a retried epoch bump is fenced",
            reported: Some("KAFKA-20357"),
            remedy: Some(
                "rule: log.log_last_epoch=on;rule: log.refused_completion_clears_pending=off",
            ),
        }),
        _ => None,
    }
}

/// The known violations under `trunk`, where they differ from those under TV2.
pub(super) fn on_trunk(scenario: &str) -> Option<&'static [Id]> {
    if overflow_cause(scenario, RuleSet::Tv2).is_some() {
        return Some(&[]);
    }
    match overflow::original(scenario) {
        "sender-race" => Some(&[S1, S2, S4, S18]),
        "late-load" => Some(&[L1, L2, L4]),
        "leaderless" | "bump-retry" | "uncommitted-load" | "uncommitted-add" => Some(&[]),
        _ => None,
    }
}

/// Whether `tv2-fixed` removes a violation of TV2 although it is waived, because it also needs a defect that is repaired.
pub(super) fn is_repaired_despite_waiver(scenario: &str, property: Id) -> bool {
    scenario == "alone.stranger.late-callback" && property == L4
}

/// The cause of the known violations of the built-in scenario that `entry` extends, or of which it is a copy.
pub fn cause(entry: &Entry, rules: RuleSet) -> Option<Cause> {
    let is_copy =
        || built_in(&entry.name).is_some_and(|it| it.scenario(rules) == entry.scenario(rules));
    let name = entry
        .origin()
        .or_else(|| is_copy().then_some(entry.name.as_str()))?;
    if let Some(cause) = overflow_cause(name, rules) {
        return Some(cause);
    }
    let name = overflow::original(name);
    cause_with_remedy(name, entry.rules_name(rules)).or_else(|| {
        let known = KnownViolation::of(name, rules)?;
        Some(Cause {
            description: known.description,
            reported: known.reported,
            remedy: remedy_of_row(name, rules),
        })
    })
}

/// Scenario lines that remove the causes of the known violations.
pub fn remedy(entry: &Entry, rules: RuleSet) -> Option<String> {
    if let Some(remedy) = cause(entry, rules).and_then(|cause| cause.remedy) {
        return Some(remedy.to_owned());
    }
    // A fault that the user has added is no known cause.
    let origin = built_in(entry.origin()?)?;
    reasons::remedy(origin.scenario(rules).budgets, rules)
}

/// The known violations of a built-in scenario that remain under our broker's rules: those that one of its limits can cause.
pub(super) fn on_fencepost(entry: &Entry, rules: RuleSet) -> Vec<Id> {
    let mut known = entry.known_violations(rules);
    known.retain(|id| limit(entry, rules, *id).is_some());
    known
}

/// The limit of our broker that is among the known causes in this run, and that can violate this property.
pub fn limit(entry: &Entry, rules: RuleSet, property: Id) -> Option<&'static Row> {
    let remedy = remedy(entry, rules)?;
    let is_cause = |row: &Row| remedy.split(';').any(|line| row.remedy == Some(line));
    let mut rows = LIMITS.iter();
    rows.find(|row| is_cause(row) && row.violates.contains(&property))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios::{named, pairs};
    use fencepost_spec::scenario::CATALOGUE;

    #[test]
    fn a_file_has_the_cause_of_its_namesake_only_while_it_is_a_copy() {
        let copy = named("leaderless").expect("it is built in").file();
        let has_cause =
            |text: &str| cause(&named(text).expect("it is valid"), RuleSet::Tv2).is_some();
        assert!(has_cause(&copy));
        assert!(!has_cause(&format!("{copy}faults: operator-marker 1\n")));
    }

    #[test]
    fn every_run_with_a_known_violation_has_exactly_one_explanation() {
        let is_of = |known: &KnownViolation, name: &str, rules: RuleSet| {
            known.scenario == name && known.rules.is_none_or(|only| only == rules)
        };
        let mut used = vec![false; KNOWN_VIOLATIONS.len()];
        for entry in CATALOGUE
            .iter()
            .filter(|it| cause_with_remedy(&it.name, "tv1").is_none())
        {
            let broken = entry.runs.iter().filter(|(_, broken)| !broken.is_empty());
            for (rules, _) in broken {
                let of_it: Vec<_> = (0..KNOWN_VIOLATIONS.len())
                    .filter(|row| is_of(&KNOWN_VIOLATIONS[*row], &entry.name, *rules))
                    .collect();
                assert_eq!(of_it.len(), 1, "{} {}", entry.name, rules.name());
                used[of_it[0]] = true;
            }
        }
        assert!(used.iter().all(|used| *used), "{used:?}");
    }

    #[test]
    fn every_known_violation_has_a_remedy() {
        for entry in CATALOGUE
            .iter()
            .chain(overflow::variants())
            .cloned()
            .chain(pairs::scenarios())
        {
            for (rules, _) in entry.runs.iter().filter(|(_, known)| !known.is_empty()) {
                let remedy = remedy(&entry, *rules).expect(&entry.name);
                let text = format!("like: {};{remedy}", entry.name);
                assert!(named(&text).is_ok(), "{text}");
            }
        }
    }
}
