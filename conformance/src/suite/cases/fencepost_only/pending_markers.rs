//! Prepared transactions complete despite faults.

use std::time::Duration;

use super::{Case, fencepost_case};
use crate::suite::context::{Abort, Commit};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{compare, coordinator, partition, pending_markers, setup};

/// Longer than any step of these cases.
const AN_HOUR: Duration = Duration::from_secs(3600);

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "undone/01",
        "prepared-transaction-survives-a-crash",
        "KIP-98: a coordinator that loads a prepared transaction sends its markers",
        "A prepared transaction is completed by the next coordinator after a crash.",
        |s| {
            for result in [Commit, Abort] {
                setup::ongoing(s, 1)?;
                pending_markers::block(s)?;
                coordinator::end(s, s.features.end_version(), s.me(), result)?;
                compare::transaction(s)?;
                pending_markers::restart(s)?;
                pending_markers::completes(s)?;
                compare::all(s)?;
                s.topics.select(0);
            }
            Ok(())
        },
    ),
    fencepost_case(
        "undone/02",
        "failed-marker-is-retried",
        "KIP-98: markers are sent until they are written",
        "A marker that a partition cannot write is sent again, and the transaction completes.",
        |s| {
            for result in [Commit, Abort] {
                setup::ongoing(s, 1)?;
                s.faults.apply(FaultCommand::FailWrite)?;
                coordinator::end(s, s.features.end_version(), s.me(), result)?;
                pending_markers::completes(s)?;
                compare::all(s)?;
                s.topics.select(0);
            }
            Ok(())
        },
    ),
    fencepost_case(
        "undone/03",
        "marker-for-a-deleted-topic",
        "TransactionMarkerChannelManager: an unknown partition is treated as deleted, and skipped",
        "A prepared transaction completes even if its topic is deleted before the marker is written.",
        |s| {
            setup::ongoing(s, 1)?;
            pending_markers::block(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            partition::delete_topic(s)?;
            pending_markers::release(s)?;
            pending_markers::completes(s)?;
            compare::transaction(s)
        },
    ),
    fencepost_case(
        "undone/04",
        "clock-steps-back",
        "KAFKA-5415, KAFKA-8803: timestamps need not be monotonic",
        "A transaction completes, and the next begins, after the broker's clock steps back.",
        |s| {
            setup::empty(s, 1)?;
            s.faults.apply(FaultCommand::Pass(AN_HOUR))?;
            setup::begin(s)?;
            s.faults.apply(FaultCommand::SetBack(AN_HOUR))?;
            compare::transaction(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)?;
            s.topics.select(0);
            coordinator::init(s)?;
            setup::begin(s)
        },
    ),
];
