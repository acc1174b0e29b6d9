//! What the theorems assume, and the runs of the model that satisfy it.

use fencepost_spec::mutants::Mutant;
use fencepost_spec::rules::Rules;
use fencepost_spec::scenario::{CATALOGUE, Entry, Profile, RuleSet};
use fencepost_spec::types::TransactionVersion;
use fencepost_spec::world::{Action, World};

/// The assumptions, each of which is a guard or the absence of an action in the abstract protocol.
pub const ASSUMPTIONS: [&str; 17] = [
    "A transaction completes only after each of its partitions has replicated the marker or was deleted. \
     Kafka 4.4.0 needs fix F1 for this (markers.drop_leaderless=off, KAFKA-20734).",
    "No replica becomes the leader without a replicated record, or a replicated marker that its records need. This excludes \
     unclean elections, and Kafka 4.4.0 needs fix F5 for it (storage.compact_after_replicas=on).",
    "A partition keeps a producer's epoch for as long as a verification that it fenced can still arrive \
     (producer.id.expiration.ms, delete.retention.ms).",
    "Each record of the transaction log is computed from the previous one, and is never lost once replicated. \
     Kafka 4.4.0 ignores the records after an unreadable one.",
    "A coordinator acts on a record that it loads only once that record is below the high watermark. \
     Kafka 4.4.0 does not wait for this (KAFKA-21349).",
    "A producer ID is allocated only once.",
    "Every producer uses transaction version 2 and only what the coordinator returned to it. \
     None sends InitProducerId with a producer ID and epoch, as TV1 clients do.",
    "No operator writes markers (KIP-664).",
    "A producer commits or prepares only after every send of the transaction has succeeded with acks=all, and sends no more. \
     Java 4.4.0's EndTxn can overtake the first batch.",
    "A batch carries the producer ID and epoch of the transaction in which the application sent it. \
     Java 4.4.0's sender thread assigns them later, so an aborted batch can join the next transaction.",
    "An instance that takes over a transaction commits it only if it was prepared (KIP-939).",
    "An application fetches its offset with require_stable (KIP-447) from the group's current coordinator. \
     In Kafka 4.4.0 a deposed one may respond.",
    "An offset commit carries the generation in which the application last fetched its offset, and the group rejects any other generation. \
     In Kafka 4.4.0 a KIP-848 member can lose a partition and keep its epoch.",
    "In one generation, only members with one transactional ID fetch the offset of an input partition.",
    "Only transactions change the committed offset: it neither expires nor is reset or committed outside one.",
    "An application continues from its own position only after committing it in the same generation. \
     After an abort or a rebalance, it fetches the committed offset.",
    "If an application continues from its own position, no delayed TxnOffsetCommit of the same transaction replaces that offset with another.",
];

/// For each assumption, why Kafka satisfies it, or the scenarios that lift it.
#[doc(hidden)]
pub const GROUNDS: [&str; ASSUMPTIONS.len()] = [
    "The scenario `leaderless` lifts this.",
    "The scenarios `replicas-unclean` and `replicas-compaction` lift this.",
    "Both default to a day (KIP-854), and `rule: storage.evict_only_when_quiet=off` lifts this.",
    "`TransactionMetadata` allows one pending transition. The scenarios `replicas-log-unclean` and `unexpected-error` lift this.",
    "The scenario `uncommitted-load` lifts this.",
    "The controller commits each block of IDs before a broker uses it (KIP-730).",
    "The scenarios `upgrade` and `any-client` lift this.",
    "The scenario `operator` lifts this.",
    "`KafkaProducer` flushes first (KIP-98), except in a race. The scenario `sender-race` lifts this.",
    "`KafkaProducer` completes or fails every batch before EndTxn, except in the same race. The scenario `sender-race` lifts this.",
    "`KafkaProducer.completeTransaction` compares it with the prepared state.",
    "The scenario `offsets-fail-over` lifts this.",
    "A classic group does (KIP-447). The scenario `consumer-two-revocations` lifts this.",
    "Kafka's assignors ensure that (KIP-429); an application that assigns partitions itself must.",
    "The scenarios `group-plain-commit` and `group.offset-expiry` lift this.",
    "The scenario `inputs-read-on` lifts this.",
    "One call of `KafkaProducer.sendOffsetsToTransaction` per transaction ensures that.",
];

/// The name of each assumption, for `fencepost prove --without`.
pub const NAMES: [&str; ASSUMPTIONS.len()] = [
    "markers",
    "clean-elections",
    "producer-state",
    "transaction-log",
    "replicated-loads",
    "producer-ids",
    "clients",
    "operators",
    "flush",
    "sender",
    "takeover",
    "stable-offsets",
    "generation",
    "one-owner",
    "offset-retention",
    "rewind",
    "offset-order",
];

/// The rules to prove: Kafka's under transaction version 2, with the assumed fixes and then the mutant's edit.
pub fn rules(mutant: Option<&Mutant>) -> Rules {
    assumed(Rules::with_kip_939(TransactionVersion::Tv2), mutant)
}

/// A scenario under those rules.
pub fn world(entry: &Entry, mutant: Option<&Mutant>) -> World {
    let rules = assumed(entry.rules(RuleSet::Tv2), mutant);
    World::new(entry.scenario(RuleSet::Tv2), rules)
}

/// The scenarios of the catalogue that `fencepost check` searches under transaction version 2, except those without a
/// transactional ID, and those that lift the assumption `sender`.
pub fn scenarios() -> impl Iterator<Item = &'static Entry> {
    let has_tv2 = |entry: &Entry| entry.runs.iter().any(|(set, _)| *set == RuleSet::Tv2);
    let entries = CATALOGUE.iter();
    let defaults = entries.filter(move |it| it.profile == Profile::Default && has_tv2(it));
    defaults
        .filter(|it| it.scenario(RuleSet::Tv2).ids > 0)
        .filter(|it| it.rules(RuleSet::Tv2).client.end_waits_for_registration)
}

/// Whether the theorems assume that `action` never happens.
pub(crate) fn excludes(action: &Action) -> bool {
    matches!(action, Action::OperatorMarker(_) | Action::Stranger { .. })
}

fn assumed(mut rules: Rules, mutant: Option<&Mutant>) -> Rules {
    rules.markers.drop_leaderless = false;
    rules.storage.compact_after_replicas = true;
    if let Some(mutant) = mutant {
        (mutant.edit)(&mut rules);
    }
    rules
}
