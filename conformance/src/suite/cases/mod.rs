//! The cases, by area. IDs are permanent and never reused.

mod admin;
pub(super) mod broker_faults;
mod client;
mod end;
mod epoch;
mod fence;
pub(super) mod fencepost_only;
mod fetch;
mod init;
mod lso;
mod markers;
mod member;
mod offsets;
mod parts;
pub(super) mod restart;
mod seq;
mod topic;
mod tv2;
mod two_phase;
mod visible;

use super::case::{Body, Case, Level, Need, Requirement, api};
use super::context::{Outcome, TestContext};

/// Every case, in the order of the areas and of the IDs.
#[must_use]
pub(super) fn all() -> Vec<Case> {
    [
        init::CASES,
        seq::CASES,
        parts::CASES,
        offsets::CASES,
        member::CASES,
        end::CASES,
        markers::CASES,
        fence::CASES,
        visible::CASES,
        lso::CASES,
        fetch::CASES,
        topic::CASES,
        tv2::CASES,
        client::CASES,
        epoch::CASES,
        admin::CASES,
        two_phase::CASES,
    ]
    .concat()
}

/// A MUST of the core level.
const fn core(
    id: &'static str,
    name: &'static str,
    needs: &'static [Need],
    source: &'static str,
    title: &'static str,
    body: fn(&mut TestContext) -> Outcome,
) -> Case {
    Case {
        id,
        name,
        requirement: Requirement::Must,
        level: Level::Core,
        needs,
        source,
        title,
        body: Body::Written(body),
    }
}

impl Case {
    const fn should(self) -> Self {
        Self {
            requirement: Requirement::Should,
            ..self
        }
    }

    const fn may(self) -> Self {
        Self {
            requirement: Requirement::May,
            ..self
        }
    }

    const fn at(self, level: Level) -> Self {
        Self { level, ..self }
    }
}

const OBSERVED: &str = "observed on Kafka 4.4.0";

const PRODUCE_11: Need = api!(Produce, 11);
const PRODUCE_12: Need = api!(Produce, 12);
const INIT_4: Need = api!(InitProducerId, 4);
const ADD_3: Need = api!(AddPartitionsToTxn, 3);
const ADD_4: Need = api!(AddPartitionsToTxn, 4);
const OFFSETS_3: Need = api!(AddOffsetsToTxn, 3);
const END_4: Need = api!(EndTxn, 4);
const END_5: Need = api!(EndTxn, 5);
const MARKERS_1: Need = api!(WriteTxnMarkers, 1);
const MARKERS_2: Need = api!(WriteTxnMarkers, 2);
const STAGE_3: Need = api!(TxnOffsetCommit, 3);
const STAGE_5: Need = api!(TxnOffsetCommit, 5);
const DESCRIBE_0: Need = api!(DescribeTransactions, 0);
const TV1: Need = Need::TransactionVersion(1);
const TV2: Need = Need::TransactionVersion(2);

/// What a transaction of one record needs.
pub(super) const ONE_TRANSACTION: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_4];
/// What a transaction of one record needs under TV2.
const ONE_TV2: &[Need] = &[INIT_4, PRODUCE_12, END_5, TV2];
/// What EndTxn v5 needs where the partition is added by the client.
const ONE_V5: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_5, TV1];
