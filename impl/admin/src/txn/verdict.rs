//! Decides from the coordinator's state whether an open transaction is hanging, and whether aborting it is safe.

use fencepost_client::{TopicPartition, TransactionDescription};

use super::age_ms;

/// A coordinator looks for timed-out transactions every 10 s by default.
const TIMEOUT_CHECK_MS: i64 = 15_000;
/// Kafka's default `transaction.max.timeout.ms`. It limits a two-phase transaction, which has no timeout, once that is decided.
const MAX_DECIDED_MS: i64 = 900_000;

/// The coordinator-side evidence about a producer ID.
#[derive(Clone, Copy)]
pub(super) enum Evidence<'a> {
    Described(&'a TransactionDescription),
    /// Missing from a listing that is known to be complete.
    Absent,
    /// Missing from a listing that may be incomplete, for this reason.
    Unknown(&'a str),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The coordinator will write a marker to the partition.
    Healthy,
    /// The coordinator should have aborted it after its timeout.
    OverdueTimeout,
    /// The coordinator has committed it, but its deadline has passed without the marker.
    OverdueCommit,
    /// The same for an abort.
    OverdueAbort,
    /// No coordinator will write a marker, and it has begun no transaction at this epoch, so none has committed.
    Hanging,
    /// Hanging, and nothing indicates a commit. But the coordinator has forgotten the ID, or any earlier transaction of this epoch.
    Unrecorded,
    /// Hanging, and the coordinator has moved to a later epoch, which erased the outcome.
    Superseded,
    /// Hanging, but the coordinator's last commit may be this transaction's, with its marker lost (KAFKA-20734).
    PossiblyCommitted,
    /// Hanging, but the producer has a transaction in progress at the same epoch and may still add the partition to it.
    ProducerActive,
    Inconclusive(String),
}

/// `epoch` is the producer epoch that the partition held before the coordinator was queried.
pub(super) fn decide(partition: &TopicPartition, epoch: i16, evidence: Evidence<'_>) -> Verdict {
    let coordinator = match evidence {
        Evidence::Described(coordinator) => coordinator,
        Evidence::Absent => return Verdict::Unrecorded,
        Evidence::Unknown(reason) => return Verdict::Inconclusive(reason.to_owned()),
    };
    let is_included = coordinator.partitions.contains(partition);
    let epochs_ahead = i32::from(coordinator.producer.epoch) - i32::from(epoch);
    match (coordinator.state.as_str(), epochs_ahead) {
        ("Ongoing" | "PrepareCommit" | "PrepareAbort" | "PrepareEpochFence", _) if is_included => {
            by_deadline(coordinator)
        }
        (_, ..0) => Verdict::Inconclusive(
            "the coordinator holds an older producer epoch than the partition".to_owned(),
        ),
        // KIP-890: under transaction.version 2 the commit itself bumps the epoch.
        ("PrepareCommit" | "CompleteCommit", 0 | 1) => Verdict::PossiblyCommitted,
        ("Ongoing", 0) => Verdict::ProducerActive,
        ("Empty", 0) => Verdict::Hanging,
        ("PrepareAbort" | "CompleteAbort" | "PrepareEpochFence" | "Dead", 0) => Verdict::Unrecorded,
        // An abort one epoch ahead may be this transaction's, or under transaction.version 1 that of the producer's next session.
        ("PrepareCommit" | "CompleteCommit", 2..)
        | (
            "Ongoing" | "Empty" | "PrepareAbort" | "CompleteAbort" | "PrepareEpochFence" | "Dead",
            1..,
        ) => Verdict::Superseded,
        (state, 0..) => Verdict::Inconclusive(format!("unknown transaction state {state:?}")),
    }
}

/// The verdict on a transaction whose coordinator lists the partition.
fn by_deadline(coordinator: &TransactionDescription) -> Verdict {
    let timeout = i64::from(coordinator.timeout_ms);
    let (deadline, verdict) = match coordinator.state.as_str() {
        "PrepareCommit" => (timeout.min(MAX_DECIDED_MS), Verdict::OverdueCommit),
        "PrepareAbort" => (timeout.min(MAX_DECIDED_MS), Verdict::OverdueAbort),
        // Only its transaction manager may end a two-phase transaction (KIP-939).
        _ if coordinator.timeout_ms == i32::MAX => return Verdict::Healthy,
        _ => (timeout + TIMEOUT_CHECK_MS, Verdict::OverdueTimeout),
    };
    match age_ms(coordinator.start_time_ms) {
        Some(age) if age > deadline => verdict,
        Some(_) | None => Verdict::Healthy,
    }
}

#[cfg(test)]
mod tests {
    use fencepost_client::{ErrorCode, Producer};

    use super::*;

    /// The verdict on a transaction that orders-0 holds at epoch 5.
    fn verdict(state: &str, epoch: i16, included: i32) -> Verdict {
        let coordinator = TransactionDescription {
            error: ErrorCode::NONE,
            state: state.to_owned(),
            producer: Producer { id: 7, epoch },
            timeout_ms: 60_000,
            start_time_ms: -1,
            partitions: vec![TopicPartition::new("orders", included)],
        };
        let partition = TopicPartition::new("orders", 0);
        decide(&partition, 5, Evidence::Described(&coordinator))
    }

    #[test]
    fn the_coordinator_state_determines_whether_a_transaction_is_hanging() {
        for (state, epoch, included, expected) in [
            ("Ongoing", 5, 0, Verdict::Healthy),
            ("PrepareCommit", 6, 0, Verdict::Healthy),
            ("PrepareAbort", 6, 0, Verdict::Healthy),
            ("Ongoing", 5, 1, Verdict::ProducerActive),
            ("Ongoing", 6, 1, Verdict::Superseded),
            ("PrepareCommit", 6, 1, Verdict::PossiblyCommitted),
            ("CompleteCommit", 5, 1, Verdict::PossiblyCommitted),
            ("CompleteCommit", 6, 1, Verdict::PossiblyCommitted),
            ("CompleteCommit", 7, 1, Verdict::Superseded),
            ("CompleteAbort", 5, 1, Verdict::Unrecorded),
            ("CompleteAbort", 6, 1, Verdict::Superseded),
            ("Empty", 6, 1, Verdict::Superseded),
            ("Empty", 5, 1, Verdict::Hanging),
        ] {
            assert_eq!(verdict(state, epoch, included), expected, "{state} {epoch}");
        }
    }

    #[test]
    fn a_stale_or_unknown_coordinator_state_is_inconclusive() {
        for (state, epoch) in [("CompleteAbort", 4), ("", 5), ("Suspended", 6)] {
            assert!(matches!(verdict(state, epoch, 1), Verdict::Inconclusive(_)));
        }
    }
}
