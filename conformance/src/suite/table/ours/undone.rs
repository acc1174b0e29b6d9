//! Prepared transactions complete despite faults.

use std::time::Duration;

use super::{Case, ours};
use crate::suite::loopback::Order;
use crate::suite::stage::{Abort, Commit};

/// Longer than any step of these cases.
const AN_HOUR: Duration = Duration::from_secs(3600);

pub(super) const CASES: &[Case] = &[
    ours(
        "undone/01",
        "prepared-transaction-survives-a-crash",
        "KIP-98: a coordinator that loads a prepared transaction sends its markers",
        "A prepared transaction is completed by the next coordinator after a crash.",
        |s| {
            for result in [Commit, Abort] {
                s.ongoing(1)?;
                s.send_no_markers()?;
                s.end(s.end_version(), s.me(), result)?;
                s.describe()?;
                s.restart_undone()?;
                s.completes()?;
                s.compare_all()?;
                s.partition = 0;
            }
            Ok(())
        },
    ),
    ours(
        "undone/02",
        "failed-marker-is-retried",
        "KIP-98: markers are sent until they are written",
        "A marker that a partition cannot write is sent again, and the transaction completes.",
        |s| {
            for result in [Commit, Abort] {
                s.ongoing(1)?;
                s.operate(Order::FailWrite)?;
                s.end(s.end_version(), s.me(), result)?;
                s.completes()?;
                s.compare_all()?;
                s.partition = 0;
            }
            Ok(())
        },
    ),
    ours(
        "undone/03",
        "marker-for-a-deleted-topic",
        "TransactionMarkerChannelManager: an unknown partition is treated as deleted, and skipped",
        "A prepared transaction completes even if its topic is deleted before the marker is written.",
        |s| {
            s.ongoing(1)?;
            s.send_no_markers()?;
            s.end(s.end_version(), s.me(), Commit)?;
            s.delete_topic()?;
            s.send_markers()?;
            s.completes()?;
            s.describe()
        },
    ),
    ours(
        "undone/04",
        "clock-steps-back",
        "KAFKA-5415, KAFKA-8803: timestamps need not be monotonic",
        "A transaction completes, and the next begins, after the broker's clock steps back.",
        |s| {
            s.empty(1)?;
            s.operate(Order::Pass(AN_HOUR))?;
            s.begin()?;
            s.operate(Order::SetBack(AN_HOUR))?;
            s.describe()?;
            s.end(s.end_version(), s.me(), Commit)?;
            s.settle()?;
            s.compare_all()?;
            s.partition = 0;
            s.init()?;
            s.begin()
        },
    ),
];
