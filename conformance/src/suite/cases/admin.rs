//! The describe and list APIs (KIP-664).

use std::time::Duration;

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, setup};

const KIP_664: &str = "KIP-664: describe and list transactions";
const LIST: Need = api!(ListTransactions, 1);

pub(super) const CASES: &[Case] = &[
    core(
        "admin/01",
        "describe-along-a-transaction",
        &[INIT_4, ADD_3, PRODUCE_11, END_4, DESCRIBE_0],
        KIP_664,
        "DescribeTransactions reports the state, producer and partitions in every phase.",
        |s| {
            compare::transaction(s)?;
            setup::empty(s, 0)?;
            compare::transaction(s)?;
            setup::begin(s)?;
            compare::transaction(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::transaction(s)
        },
    )
    .at(Level::Admin),
    core(
        "admin/02",
        "producers-along-a-transaction",
        &[INIT_4, ADD_3, PRODUCE_11, END_4, api!(DescribeProducers, 0)],
        KIP_664,
        "DescribeProducers shows epoch, last sequence and the open transaction's first offset.",
        |s| {
            setup::ongoing(s, 0)?;
            compare::producers(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            setup::settle(s)?;
            compare::producers(s)
        },
    )
    .at(Level::Admin),
    core(
        "admin/03",
        "list-filter-state",
        &[INIT_4, ADD_3, PRODUCE_11, LIST],
        KIP_664,
        "ListTransactions filters by state; an unknown state matches nothing.",
        |s| {
            setup::ongoing(s, 0)?;
            compare::transactions(s, &[], true, -1, "NONE [Ongoing]")?;
            compare::transactions(s, &["Ongoing"], true, -1, "NONE [Ongoing]")?;
            compare::transactions(s, &["Empty"], true, -1, "NONE []")?;
            compare::transactions(s, &["no-such-state"], true, -1, "NONE []")
        },
    )
    .at(Level::Admin),
    core(
        "admin/04",
        "list-filter-producer-id",
        &[INIT_4, ADD_3, PRODUCE_11, LIST],
        KIP_664,
        "ListTransactions filters by producer ID.",
        |s| {
            setup::ongoing(s, 0)?;
            compare::transactions(s, &[], true, -1, "NONE [Ongoing]")?;
            compare::transactions(s, &[], false, -1, "NONE []")
        },
    )
    .at(Level::Admin),
    core(
        "admin/05",
        "list-filter-duration",
        &[INIT_4, ADD_3, PRODUCE_11, LIST],
        "KIP-994: duration filter",
        "ListTransactions filters by how long a transaction has been open.",
        |s| {
            setup::ongoing(s, 0)?;
            // Longer than 0 ms: the next millisecond of the broker's clock.
            setup::sleep(s, Duration::from_millis(5))?;
            compare::transactions(s, &[], true, 0, "NONE [Ongoing]")?;
            compare::transactions(s, &[], true, 3_600_000, "NONE []")
        },
    )
    .may()
    .at(Level::Admin),
];
