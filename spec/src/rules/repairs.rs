//! Repairs of Kafka's defects, beyond those that are values of Kafka's own rules.

use super::Rule;

/// All are off in Kafka 4.4.0. [`REPAIRS`] describes Fencepost's, and `later::TRUNK` Kafka's own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Repairs {
    pub retry_needs_tv2: bool,
    pub guard_only_for_tv1: bool,
    pub bump_needs_mapping: bool,
    pub sequence_follows_state: bool,
    pub entry_version_follows_epoch: bool,
    pub last_bump_can_be_retried: bool,
    pub retried_bump_keeps_outcome: bool,
    pub aborting_bump_can_be_retried: bool,
    pub reused_sequence_is_rejected: bool,
    pub snapshot_keeps_batches: bool,
    pub connection_fence: bool,
    pub late_failure_bumps: bool,
    pub abort_in_flight: bool,
    pub empty_commit: bool,
    pub follower_rejects_requests: bool,
    pub empty_log_starts_at_0: bool,
    pub late_commit_must_be_fenced: bool,
}

pub(super) const REPAIRS: &[Rule] = &[
    Rule {
        key: "repair.retry_needs_tv2",
        description: "EndTxn v5 is a retry only of a transaction that ended under TV2. After one that ended under TV1, the previous epoch is a fenced instance's.",
        source: "KIP-890",
        field: |it| Box::new(&mut it.repairs.retry_needs_tv2),
    },
    Rule {
        key: "repair.guard_only_for_tv1",
        description: "The verification guard is compared only for TV1 writes, which need it. `produce.compare_guard=off` affects all writes.",
        source: "KAFKA-14884",
        field: |it| Box::new(&mut it.repairs.guard_only_for_tv1),
    },
    Rule {
        key: "repair.bump_needs_mapping",
        description: "InitProducerId with an expected epoch gets PRODUCER_FENCED if the transactional ID is unknown.",
        source: "KAFKA-18019",
        field: |it| Box::new(&mut it.repairs.bump_needs_mapping),
    },
    Rule {
        key: "repair.sequence_follows_state",
        description: "The lowest sequence submitted for verification limits a batch only if the partition has no state for its producer.",
        source: "KAFKA-14920",
        field: |it| Box::new(&mut it.repairs.sequence_follows_state),
    },
    Rule {
        key: "repair.entry_version_follows_epoch",
        description: "A verification entry takes the version of a request with a higher epoch.",
        source: "KIP-890",
        field: |it| Box::new(&mut it.repairs.entry_version_follows_epoch),
    },
    Rule {
        key: "repair.last_bump_can_be_retried",
        description: "An epoch bump to 32766, or from there to a new producer ID, can be retried as often as any other.",
        source: "KIP-360",
        field: |it| Box::new(&mut it.repairs.last_bump_can_be_retried),
    },
    Rule {
        key: "repair.retried_bump_keeps_outcome",
        description: "A retried epoch bump changes nothing once a TV1 transaction has ended at that epoch, so its EndTxn can still be retried.",
        source: "KIP-360",
        field: |it| Box::new(&mut it.repairs.retried_bump_keeps_outcome),
    },
    Rule {
        key: "repair.aborting_bump_can_be_retried",
        description: "Under TV1, as under TV2, an epoch bump that has aborted its sender's own transaction succeeds when it is retried.",
        source: "KIP-360",
        field: |it| Box::new(&mut it.repairs.aborting_bump_can_be_retried),
    },
    Rule {
        key: "repair.reused_sequence_is_rejected",
        description: "A transactional batch is a duplicate only of a batch in the open transaction. With an earlier sequence number, it is rejected.",
        source: "KAFKA-14397",
        field: |it| Box::new(&mut it.repairs.reused_sequence_is_rejected),
    },
    Rule {
        key: "repair.snapshot_keeps_batches",
        description: "A producer snapshot has each producer's last five batches, not only the last one.",
        source: "KIP-98",
        field: |it| Box::new(&mut it.repairs.snapshot_keeps_batches),
    },
    Rule {
        key: "repair.connection_fence",
        description: "No copy of a retried TV1 request acts on a later transaction. This excludes Produce, and a producer that has given up a write.",
        source: "KAFKA-17754",
        field: |it| Box::new(&mut it.repairs.connection_fence),
    },
    Rule {
        key: "repair.late_failure_bumps",
        description: "A TV1 producer also bumps its epoch if a batch fails after the application has begun to end the transaction.",
        source: "KIP-360",
        field: |it| Box::new(&mut it.repairs.late_failure_bumps),
    },
    // No repair, but the client's steps can read only these rules.
    Rule {
        key: "allow.abort_in_flight",
        description: "The application may abort while batches are in flight. The producer waits for them before it sends EndTxn.",
        source: "KIP-98",
        field: |it| Box::new(&mut it.repairs.abort_in_flight),
    },
];
