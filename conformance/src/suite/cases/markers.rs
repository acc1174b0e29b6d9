//! WriteTxnMarkers at a partition leader.
//!
//! The core cases send coordinator epoch 0, which no real coordinator is below, and raise an epoch
//! no further than the coordinator's own abort will: nothing of them outlives the case.

use super::*;
use crate::suite::context::{Abort, Commit, Outcome, TestContext};
use crate::suite::steps::{
    compare,
    partition::{self, MarkerForm},
    setup,
};

const KIP_98: &str = "KIP-98: WriteTxnMarkers";
const KIP_1228: &str = "KIP-1228: WriteTxnMarkers v2";

/// A marker at `epoch` over a transaction that is open at epoch 3.
fn over_open(s: &mut TestContext, form: MarkerForm, epoch: i16) -> Outcome {
    setup::ongoing(s, 3)?;
    partition::marker(s, form, s.at(epoch), Abort, 0)?;
    compare::producers(s)?;
    compare::log(s)
}

/// Markers where nothing is open any more: below, equal, above, again, below.
fn over_closed(s: &mut TestContext, form: MarkerForm) -> Outcome {
    setup::ongoing(s, 3)?;
    partition::marker(s, MarkerForm::V1, s.me(), Abort, 0)?;
    for epoch in [2, 3, 4, 4, 3] {
        partition::marker(s, form, s.at(epoch), Abort, 0)?;
    }
    compare::log(s)
}

/// An older coordinator's marker after a newer one's.
fn older_coordinator(s: &mut TestContext, form: MarkerForm) -> Outcome {
    setup::ongoing(s, 3)?;
    partition::marker(s, MarkerForm::V1, s.me(), Abort, 5)?;
    partition::marker(s, form, s.at(4), Abort, 4)?;
    partition::marker(s, form, s.at(4), Abort, 5)?;
    partition::marker(s, form, s.at(5), Abort, 6)?;
    partition::marker(s, form, s.at(6), Abort, 5)?;
    partition::marker(s, form, s.at(2), Abort, 1)?;
    compare::log(s)
}

const V1: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, MARKERS_1];
const V2: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, MARKERS_1, MARKERS_2];

pub(super) const CASES: &[Case] = &[
    core(
        "markers/01",
        "v1-lower-epoch-is-refused",
        V1,
        KIP_98,
        "A marker below the partition's epoch returns INVALID_PRODUCER_EPOCH and appends nothing.",
        |s| over_open(s, MarkerForm::V1, 2),
    ),
    core(
        "markers/02",
        "v1-equal-epoch-ends",
        V1,
        KIP_98,
        "A v1 marker at the partition's epoch ends the transaction.",
        |s| over_open(s, MarkerForm::V1, 3),
    ),
    core(
        "markers/03",
        "v1-higher-epoch-ends-and-raises",
        V1,
        KIP_98,
        "A marker above the partition's epoch ends the transaction and bumps the epoch.",
        |s| over_open(s, MarkerForm::V1, 4),
    ),
    core(
        "markers/04",
        "v2-lower-epoch-is-refused",
        V2,
        KIP_1228,
        "A marker below the partition's epoch returns INVALID_PRODUCER_EPOCH and appends nothing.",
        |s| over_open(s, MarkerForm::V2, 2),
    ),
    core(
        "markers/05",
        "v2-equal-epoch-is-refused-while-open",
        V2,
        KIP_1228,
        "A TV2 marker must carry a higher epoch than the open transaction's.",
        |s| over_open(s, MarkerForm::V2, 3),
    ),
    core(
        "markers/06",
        "v2-higher-epoch-ends-and-raises",
        V2,
        KIP_1228,
        "A TV2 marker with the next epoch ends the transaction and bumps the epoch.",
        |s| over_open(s, MarkerForm::V2, 4),
    ),
    core(
        "markers/07",
        "v1-repeats",
        V1,
        "KIP-98; KAFKA-19999",
        "Without an open transaction, a marker with the same or a higher epoch is appended; a lower one is rejected.",
        |s| over_closed(s, MarkerForm::V1),
    ),
    core(
        "markers/08",
        "v2-repeats",
        V2,
        "KAFKA-19999: a retry is idempotent",
        "Without an open transaction, a TV2 marker with the same epoch is accepted as a retry.",
        |s| over_closed(s, MarkerForm::V2),
    ),
    core(
        "markers/09",
        "v1-older-coordinator-is-fenced",
        V1,
        KIP_98,
        "A marker of an older coordinator epoch returns TRANSACTION_COORDINATOR_FENCED; the producer epoch is checked first.",
        |s| older_coordinator(s, MarkerForm::V1),
    )
    .at(Level::Fault),
    core(
        "markers/10",
        "v2-older-coordinator-is-fenced",
        V2,
        KIP_98,
        "WriteTxnMarkers v2 also fences an older coordinator epoch.",
        |s| older_coordinator(s, MarkerForm::V2),
    )
    .at(Level::Fault),
    core(
        "markers/11",
        "unknown-producer-is-accepted",
        &[INIT_4, MARKERS_1],
        OBSERVED,
        "A marker for a producer ID that the partition does not know is appended.",
        |s| {
            setup::empty(s, 0)?;
            partition::marker(s, MarkerForm::V1, s.me(), Commit, 0)?;
            compare::log(s)
        },
    )
    .should()
    .at(Level::Full),
    core(
        "markers/12",
        "marker-fences-late-produce",
        V1,
        "KIP-98, KIP-890",
        "After a marker at a higher epoch the older epoch's Produce returns INVALID_PRODUCER_EPOCH.",
        |s| {
            setup::ongoing(s, 3)?;
            partition::marker(s, MarkerForm::V1, s.at(4), Abort, 0)?;
            partition::produce(s, 11, s.at(3), 1)?;
            compare::log(s)
        },
    ),
    core(
        "markers/13",
        "commit-marker-publishes",
        V1,
        KIP_98,
        "A COMMIT marker alone makes the records visible.",
        |s| {
            setup::ongoing(s, 3)?;
            partition::marker(s, MarkerForm::V1, s.me(), Commit, 0)?;
            compare::log(s)
        },
    ),
    core(
        "markers/14",
        "last-epoch",
        V1,
        "KIP-98: epoch 32767 is reserved for fencing and markers",
        "A marker at epoch 32767 is accepted, also when retried; lower epochs are then rejected.",
        |s| {
            setup::ongoing(s, 3)?;
            partition::marker(s, MarkerForm::V1, s.at(i16::MAX), Abort, 0)?;
            partition::marker(s, MarkerForm::V1, s.at(i16::MAX), Abort, 0)?;
            partition::marker(s, MarkerForm::V1, s.at(i16::MAX - 1), Abort, 0)?;
            compare::log(s)
        },
    )
    .at(Level::Fault),
    core(
        "markers/15",
        "one-partition-at-a-time",
        V1,
        KIP_98,
        "A marker affects only its own partition.",
        |s| {
            setup::ongoing(s, 3)?;
            s.topics.select(1);
            setup::begin(s)?;
            partition::marker(s, MarkerForm::V1, s.at(4), Abort, 0)?;
            compare::log(s)?;
            s.topics.select(0);
            compare::log(s)
        },
    ),
];
