//! Known limitations: the violations expected under the unmutated rules.

use super::super::plan::expected;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M21: Mutant = Mutant {
    id: "M21",
    bug: "B21",
    description: "LastProducerEpoch is not persisted.",
    edit: |_| {},
    // At transaction.version 2 a client requests an epoch bump only when it upgrades from version 1.
    plans: &[
        expected(
            Tv1,
            "bump-retry",
            S7,
            "Kafka 4.4.0 does not write LastProducerEpoch (KAFKA-20357 is later)",
        ),
        expected(
            Upgrade,
            "upgrade-retry",
            S7,
            "Kafka 4.4.0 does not write LastProducerEpoch (KAFKA-20357 is later)",
        ),
    ],
};

const CLEANER_IGNORES_REPLICAS: &str =
    "Kafka 4.4.0 waits only for delete.retention.ms; with the rule repaired the scenario holds";

pub(super) const M39B: Mutant = Mutant {
    id: "M39b",
    bug: "B39",
    description: "Compaction drops a marker that a replica does not have.",
    edit: |r| r.storage.compact_after_replicas = false,
    plans: &[
        expected(Tv1, "compaction-replica", L1, CLEANER_IGNORES_REPLICAS),
        expected(Tv2, "compaction-replica", L1, CLEANER_IGNORES_REPLICAS),
        expected(Tv1, "compaction-replica", S10, CLEANER_IGNORES_REPLICAS),
        expected(Tv2, "compaction-replica", S10, CLEANER_IGNORES_REPLICAS),
    ],
};

pub(super) const M49: Mutant = Mutant {
    id: "M49",
    bug: "B49",
    description: "An operator writes an abort marker while the coordinator still owns the transaction.",
    edit: |_| {},
    plans: &[
        expected(Tv1, "operator", S3, "a documented limitation of KIP-664"),
        expected(Tv2, "operator", S3, "a documented limitation of KIP-664"),
    ],
};

pub(super) const M62B: Mutant = Mutant {
    id: "M62b",
    bug: "B62",
    description: "A leaderless partition is treated as deleted.",
    edit: |_| {},
    plans: &[
        expected(
            Tv1,
            "leaderless",
            L1,
            "Kafka 4.4.0 drops the marker (KAFKA-20734); with the rule repaired the scenario holds",
        ),
        expected(
            Tv2,
            "leaderless",
            L1,
            "Kafka 4.4.0 drops the marker (KAFKA-20734); with the rule repaired the scenario holds",
        ),
    ],
};
