//! What the theorems assume, and the runs of the model that satisfy it.

use crate::protocol::Version;
use fencepost_spec::message::Message;
use fencepost_spec::rules::{Clients, ProtocolRules};
use fencepost_spec::scenario::{CATALOGUE, Entry, Profile, RuleSet};
use fencepost_spec::system::{Action, Actors, System};
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::mutants::Mutant;
use fencepost_spec_models::scenarios::Edit;

/// The assumptions, each of which is a guard or the absence of an action in the abstract protocol.
pub const ASSUMPTIONS: [&str; 26] = [
    "A transaction completes only after each of its partitions has replicated the marker or was deleted. \
     Kafka 4.4.0 needs fix F1 for this (markers.drop_leaderless=off, KAFKA-20734).",
    "No replica becomes the leader without a replicated record, or a replicated marker that its records need. This excludes \
     unclean elections, and Kafka 4.4.0 needs fix F5 for it (storage.compact_after_replicas=on).",
    "A partition keeps a producer's epoch and coordinator epoch for as long as a verification or marker that they fenced can still arrive \
     (producer.id.expiration.ms, delete.retention.ms).",
    "Each record of the transaction log is computed from the previous one, and is never lost once replicated. \
     Kafka 4.4.0 ignores the records after an unreadable one.",
    "A coordinator acts on a record that it loads only once that record is below the high watermark. \
     Kafka 4.4.0 does not wait for this (KAFKA-21349).",
    "A producer ID is allocated only once.",
    "All producers of a transactional ID use one transaction version, and only what the coordinator returned to them. \
     Each begins a transaction only after its EndTxn or epoch bump has succeeded.",
    "No operator writes markers (KIP-664).",
    "A producer commits or prepares only after every send of the transaction has succeeded with acks=all, and sends no more. \
     Java 4.4.0's EndTxn can overtake the first batch.",
    "A batch carries the producer ID and epoch of the transaction in which the application sent it. \
     Java 4.4.0's sender thread assigns them later, so an aborted batch can join the next transaction.",
    "An instance that takes over a transaction commits it only if it was prepared (KIP-939).",
    "An application fetches its offset with require_stable (KIP-447) from the group's current coordinator. \
     In Kafka 4.4.0 a deposed one may respond.",
    "The group rejects an offset for an input partition if its member has lost that partition since it fetched the offset. \
     In Kafka 4.4.0 a KIP-848 member can lose a partition and keep its epoch.",
    "An input partition has one owner at a time, and only that member fetches its offset.",
    "Only transactions change the committed offset: it neither expires nor is reset or committed outside one.",
    "An application keeps its position in an input partition only while its member owns that partition. After an abort it returns to \
     where the transaction began. After a commit with an unknown outcome, or a takeover, it fetches the committed offset.",
    "If an application continues from its own position, no delayed TxnOffsetCommit of the same transaction replaces that offset with another.",
    "The coordinator rejects an epoch bump for a transactional ID that it has deleted after its expiry. \
     Kafka 4.4.0 accepts it.",
    "No EndTxn, and no TxnOffsetCommit of a committed transaction, acts on a later transaction with the same epoch. \
     No AddPartitionsToTxn begins a transaction after its EndTxn. Kafka 4.4.0 allows both (KAFKA-17754).",
    "No write of an aborted transaction is appended during a later transaction with the same epoch. \
     On Kafka 4.4.0, a client that gives up a write must bump its epoch.",
    "No marker arrives after the coordinator that sent it has completed its transaction. Kafka 4.4.0's resent markers can.",
    "A partition verifies a transaction's first write with the coordinator, and a marker voids a verification that is under way.",
    "A partition does not append a batch that it already has.",
    "Only the current coordinator responds to EndTxn and to verifications. In Kafka 4.4.0 a deposed one may.",
    "A partition acknowledges a batch as a duplicate only if it is one. librdkafka and Java 4.4.0 can give the sequence numbers of an \
     aborted batch to their next transaction, and Kafka 4.4.0 then acknowledges the new batch without writing it.",
    "A producer writes in a transaction only after an AddPartitionsToTxn or AddOffsetsToTxn of that transaction has succeeded.",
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
    "One call of `KafkaProducer.sendOffsetsToTransaction` per transaction ensures that, as does the connection fence under TV1.",
    "Fencepost rejects it (`repair.bump_needs_mapping`). Without that, only fencing is lost: the bump (KIP-360) acts as a new instance would.",
    "Fencepost's connection fence ensures that, as `check connections-retry` shows. The scenario `retry` lifts this.",
    "Fencepost's connection fence ensures that, as `check connections-unprotected` shows. The scenario `librdkafka-late-write` lifts this.",
    "Fencepost delivers markers and verifications in order. The scenario `markers` lifts this.",
    "That is the default (KIP-890). The scenario `hanging` lifts this.",
    "Sequence numbers ensure that (KIP-98) while the partition has the producer's state.",
    "A Fencepost leader responds only after a quorum round. The scenario `stale-coordinator` lifts this.",
    "Fencepost rejects the sequence numbers of an ended transaction (`repair.reused_sequence_is_rejected`). \
     `rule: allow.abort_in_flight=on` lifts this for Kafka.",
    "KIP-98 requires that of clients. The scenario `any-client` lifts this.",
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
    "id-expiry",
    "request-order",
    "abandoned-writes",
    "marker-order",
    "verification",
    "sequences",
    "current-coordinator",
    "duplicates",
    "registration",
];

/// The assumptions that the connection fence ensures. The model has no connections, so a transition that violates one is skipped.
pub(crate) fn ordering(rules: &ProtocolRules) -> &'static [&'static str] {
    if !rules.client.bump_after_give_up {
        return &["request-order"];
    }
    // An aborted transaction's only late writes at the same epoch are then copies of acknowledged ones.
    &["request-order", "abandoned-writes"]
}

/// The assumptions about time that `action` may violate, because the model has no clock. A transition that violates one is skipped.
pub(crate) fn timing(action: &Action) -> &'static [&'static str] {
    match action {
        // The model's cleaner can remove a marker while a verification that the marker fenced is in flight.
        // Kafka's waits for `delete.retention.ms`.
        Action::Compact(_) => &["producer-state"],
        _ => &[],
    }
}

/// The scenarios with over 100,000 states each, which a nightly test searches instead of `fencepost prove`.
pub const LARGE_UNDER_TV1: [&str; 6] = [
    "markers",
    "election",
    "re-election",
    "offsets-restart",
    "reader-fail-over",
    "mix",
];

/// The only transaction version whose theorems need this assumption, unless both do.
pub fn only_version(name: &str) -> Option<Version> {
    match name {
        "takeover" => Some(Version::Tv2),
        "request-order"
        | "abandoned-writes"
        | "marker-order"
        | "verification"
        | "sequences"
        | "current-coordinator"
        | "duplicates"
        | "registration" => Some(Version::Tv1),
        _ => None,
    }
}

/// The rules to prove: Kafka's, with the assumed fixes and then the mutant's edit.
pub fn rules(version: Version, mutant: Option<&Mutant>) -> ProtocolRules {
    let level = match version {
        Version::Tv1 => TransactionVersion::Tv1,
        Version::Tv2 => TransactionVersion::Tv2,
    };
    assumed(ProtocolRules::with_kip_939(level), mutant)
}

/// A scenario under those rules. Only Fencepost orders TV1's requests, so under TV1 it has Fencepost's other rules too.
pub fn world(entry: &Entry, version: Version, mutant: Option<&Mutant>) -> System {
    let mut rules = match version {
        Version::Tv1 => entry.on_fencepost().protocol_rules(RuleSet::Tv1),
        Version::Tv2 => entry.protocol_rules(RuleSet::Tv2),
    };
    // Kafka's separate steps allow more interleavings than our single ones.
    rules.repair.append_applies_record = false;
    rules.repair.append_applies_marker = false;
    // The mapping learns from an emptied batch that its records were written, and our cleaner may remove that batch.
    rules.repair.cleaner_keeps_last_entry = false;
    System::new(entry.scenario(version.rule_set()), assumed(rules, mutant))
}

/// The scenarios of the catalogue that `fencepost check` searches under this version, except those without a transactional ID,
/// those with a fault inside a broker or a named client, those that lift the assumption `sender` or `verification`, and [`LARGE_UNDER_TV1`].
pub fn scenarios(version: Version) -> impl Iterator<Item = &'static Entry> {
    let set = version.rule_set();
    let has_run = move |entry: &Entry| entry.runs.iter().any(|(it, _)| *it == set);
    let entries = CATALOGUE.iter();
    let defaults = entries.filter(move |it| it.profile == Profile::Default && has_run(it));
    defaults
        .filter(|it| !it.has_internal_faults() && it.clients() == Clients::DEFAULT)
        .filter(move |it| it.scenario(set).ids > 0)
        .filter(move |it| it.protocol_rules(set).client.end_waits_for_registration)
        .filter(move |it| it.protocol_rules(set).verification || set == RuleSet::Tv2)
        .filter(move |it| !LARGE_UNDER_TV1.contains(&it.name.as_str()) || set == RuleSet::Tv2)
}

/// Whether the theorems assume that `action` never happens in `state`. The abstract protocol itself decides [`ordering`] and [`timing`].
pub(crate) fn excludes(state: &Actors, action: &Action) -> bool {
    let is_tv1 = state.version == TransactionVersion::Tv1;
    match action {
        Action::OperatorMarker(_) | Action::ArbitraryRequest { .. } => true,
        // `current-coordinator`.
        Action::Deliver {
            broker: Some(broker),
            ..
        } => is_tv1 && state.coordinators[usize::from(broker.0)].epoch != state.log.epoch,
        // `marker-order`.
        Action::Deliver {
            message: Message::WriteTxnMarkers(marker),
            ..
        }
        | Action::LoseMarkerResponse(marker) => {
            let logged = state.log.committed[usize::from(marker.transactional_id.0)];
            let mut log = state.partitions[usize::from(marker.partition.0)].log.iter();
            let copy = (marker.ghost, Some(marker.coordinator_epoch));
            is_tv1
                && logged.is_none_or(|it| it.ghost != marker.ghost)
                && log.any(|it| (it.ghost, it.coordinator_epoch) == copy)
        }
        _ => false,
    }
}

fn assumed(mut rules: ProtocolRules, mutant: Option<&Mutant>) -> ProtocolRules {
    rules.markers.drop_leaderless = false;
    rules.storage.compact_after_replicas = true;
    if let Some(mutant) = mutant {
        mutant.apply(&mut rules);
    }
    rules
}
