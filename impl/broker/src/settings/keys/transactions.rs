//! The transaction coordinator and producer state.

use fencepost::types::TransactionVersion;

use crate::settings::key::{Definition, field, millis, setting};
use crate::settings::value::{BOOLEAN, INT_FROM_1, integers};

pub(super) const ALL: &[Definition] = &[
    millis!(
        "producer.id.expiration.check.interval.ms",
        INT_FROM_1,
        producer_expiration_check,
        "interval between checks for expired producer IDs"
    ),
    field!(
        "producer.id.expiration.ms",
        INT_FROM_1,
        partition.producer_id_expiration_ms,
        "how long a partition retains the state of an idle producer that has no open transaction"
    ),
    field!(
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        INT_FROM_1,
        timeouts_every_ms,
        "interval between checks for timed-out transactions"
    ),
    field!(
        "transaction.connection.fence.enable",
        BOOLEAN,
        connection_fence,
        "whether a TV1 request or an InitProducerId that may be late gets a retriable error; Kafka applies such a request"
    ),
    field!(
        "transaction.max.timeout.ms",
        INT_FROM_1,
        coordinator.transaction_max_timeout_ms,
        "maximum transaction timeout that a producer may request"
    ),
    field!(
        "transaction.partition.verification.enable",
        BOOLEAN,
        partition.verification,
        "whether a partition verifies with the coordinator that it belongs to a transaction before appending (KIP-890)"
    ),
    millis!(
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        INT_FROM_1,
        transactional_id_expiration_check,
        "interval between checks for expired transactional IDs"
    ),
    field!(
        "transaction.state.log.num.partitions",
        integers!(Int, 1..=10000),
        coordinator.transaction_log_partitions,
        "number of partitions of __transaction_state in a new data directory"
    ),
    field!(
        "transaction.state.log.segment.bytes",
        INT_FROM_1,
        transaction_log_segment_bytes,
        "segment.bytes of __transaction_state in a new data directory"
    ),
    field!(
        "transaction.two.phase.commit.enable",
        BOOLEAN,
        coordinator.two_phase_commit_enable,
        "whether producers may use two-phase commit (KIP-939)"
    ),
    setting!(
        "transaction.version",
        integers!(Short, 0..=2, "0, 1 or 2"),
        "the feature level of a new data directory",
        |it, value| it.transaction_version = TransactionVersion::from_level(value.parse().ok()?)?,
        |it| it.transaction_version.level().to_string()
    ),
    field!(
        "transactional.id.expiration.ms",
        INT_FROM_1,
        coordinator.transactional_id_expiration_ms,
        "an unused transactional ID expires after this time, but its producer can resume for as long as the ID is retained"
    ),
];
