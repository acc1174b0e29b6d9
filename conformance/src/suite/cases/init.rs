//! InitProducerId.

use fencepost_client::{InitProducerId, Producer};

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, partition, setup};

const KIP_360: &str = "KIP-360: expected producer ID and epoch";

pub(super) const CASES: &[Case] = &[
    core(
        "init/01",
        "new-id-epoch-0",
        &[INIT_4],
        "KIP-98: InitProducerId",
        "A new transactional ID gets a producer ID at epoch 0.",
        |s| coordinator::init(s).map(drop),
    ),
    core(
        "init/02",
        "again-bumps-epoch",
        &[INIT_4],
        "KIP-98: InitProducerId",
        "Each InitProducerId for an idle transactional ID bumps the epoch by one.",
        |s| setup::empty(s, 3),
    ),
    core(
        "init/03",
        "idempotent-producer",
        &[INIT_4],
        "KIP-98: InitProducerId",
        "Without a transactional ID every request gets a new producer ID at epoch 0.",
        |s| {
            coordinator::init_idempotent(s)?;
            coordinator::init_idempotent(s).map(drop)
        },
    ),
    core(
        "init/04",
        "two-ids-two-producer-ids",
        &[INIT_4],
        "KIP-98: InitProducerId",
        "Two transactional IDs never share a producer ID.",
        |s| {
            coordinator::init(s)?;
            s.producers.switch();
            coordinator::init(s).map(drop)
        },
    ),
    core(
        "init/05",
        "expected-current-bumps",
        &[INIT_4],
        KIP_360,
        "The current producer ID and epoch are accepted, and the epoch is bumped.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::init_expecting(s, s.me()).map(drop)
        },
    ),
    core(
        "init/06",
        "expected-retry-does-not-bump",
        &[INIT_4],
        KIP_360,
        "A retry after a lost response returns the same epoch.",
        |s| {
            setup::empty(s, 1)?;
            let before = s.me();
            coordinator::init_expecting(s, before)?;
            coordinator::init_expecting(s, before)?;
            coordinator::init_expecting(s, before).map(drop)
        },
    ),
    core(
        "init/07",
        "expected-older-is-fenced",
        &[INIT_4],
        KIP_360,
        "An older epoch returns PRODUCER_FENCED.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::init_expecting(s, s.at(0)).map(drop)
        },
    ),
    core(
        "init/08",
        "expected-newer-is-fenced",
        &[INIT_4],
        KIP_360,
        "An epoch that was never assigned returns PRODUCER_FENCED.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::init_expecting(s, s.at(2)).map(drop)
        },
    ),
    core(
        "init/09",
        "expected-other-producer-id-is-fenced",
        &[INIT_4],
        KIP_360,
        "Another producer ID returns PRODUCER_FENCED.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::init_expecting(s, s.unassigned()).map(drop)
        },
    ),
    core(
        "init/10",
        "plain-init-ends-retries",
        &[INIT_4],
        KIP_360,
        "After an InitProducerId without an expected epoch, a retry with the older epoch returns PRODUCER_FENCED.",
        |s| {
            setup::empty(s, 1)?;
            let before = s.me();
            coordinator::init_expecting(s, before)?;
            coordinator::init(s)?;
            coordinator::init_expecting(s, before).map(drop)
        },
    ),
    core(
        "init/11",
        "version-3-knows-no-fenced",
        &[INIT_4, api!(InitProducerId, 3)],
        "KIP-588: PRODUCER_FENCED since v4",
        "Below v4 a fenced producer gets INVALID_PRODUCER_EPOCH.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::init_version(s, 3, Some(s.at(0))).map(drop)
        },
    ),
    core(
        "init/12",
        "open-transaction-is-aborted",
        ONE_TRANSACTION,
        "KIP-98, KIP-890: fence and abort",
        "InitProducerId aborts an open transaction with a bumped epoch, returns CONCURRENT_TRANSACTIONS until the abort \
         completes, and then the next epoch.",
        |s| {
            setup::ongoing(s, 1)?;
            coordinator::init(s)?;
            setup::settle(s)?;
            compare::log(s)?;
            coordinator::init(s)?;
            compare::transaction(s)
        },
    ),
    core(
        "init/13",
        "open-transaction-other-producer-id",
        ONE_TRANSACTION,
        KIP_360,
        "Another producer ID does not abort an open transaction.",
        |s| {
            setup::ongoing(s, 1)?;
            coordinator::init_expecting(s, s.unassigned())?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        },
    ),
    core(
        "init/14",
        "open-transaction-expected-current",
        ONE_TRANSACTION,
        "KIP-360, KAFKA-19367",
        "With the current producer ID and epoch, the open transaction is aborted and a retry succeeds.",
        |s| {
            setup::ongoing(s, 1)?;
            let before = s.me();
            coordinator::init_expecting(s, before)?;
            setup::settle(s)?;
            coordinator::init_expecting(s, before).map(drop)
        },
    ),
    core(
        "init/15",
        "after-commit",
        ONE_TRANSACTION,
        "KIP-98: InitProducerId",
        "After a commit the epoch is bumped; older and newer epochs are fenced.",
        |s| {
            setup::complete(s, 1, Commit, 4)?;
            coordinator::init_expecting(s, s.at(0))?;
            coordinator::init_expecting(s, s.at(2))?;
            coordinator::init_expecting(s, s.me())?;
            coordinator::init(s).map(drop)
        },
    ),
    core(
        "init/16",
        "after-abort",
        ONE_TRANSACTION,
        "KIP-98: InitProducerId",
        "After an abort the epoch is bumped; older and newer epochs are fenced.",
        |s| {
            setup::complete(s, 1, Abort, 4)?;
            coordinator::init_expecting(s, s.at(0))?;
            coordinator::init_expecting(s, s.at(2))?;
            coordinator::init_expecting(s, s.me())?;
            coordinator::init(s).map(drop)
        },
    ),
    core(
        "init/17",
        "after-v5-end-the-older-pair-is-a-retry",
        ONE_V5,
        "KIP-890: the bump at EndTxn; KIP-360",
        "After EndTxn v5, the previous epoch is treated as a retry and is not bumped again.",
        |s| {
            setup::ongoing(s, 1)?;
            let before = s.me();
            coordinator::end(s, 5, before, Commit)?;
            setup::settle(s)?;
            coordinator::init_expecting(s, before)?;
            coordinator::init(s).map(drop)
        },
    ),
    core(
        "init/18",
        "empty-id-is-invalid",
        &[INIT_4],
        "KIP-98: InitProducerId",
        "An empty transactional ID is invalid.",
        |s| {
            coordinator::init_rejected(s, InitProducerId::plain(""), &["INVALID_REQUEST"], "KIP-98")
        },
    ),
    core(
        "init/19",
        "timeout-above-the-broker-limit",
        &[INIT_4],
        "KIP-98: transaction.max.timeout.ms",
        "A timeout of 0, below 0 or above the broker's limit returns INVALID_TRANSACTION_TIMEOUT.",
        |s| {
            for timeout_ms in [0, -1, i32::MAX] {
                coordinator::init_with_timeout(s, timeout_ms)?;
            }
            Ok(())
        },
    ),
    core(
        "init/20",
        "half-a-pair-is-invalid",
        &[INIT_4],
        KIP_360,
        "A producer ID without an epoch, or an epoch without a producer ID, returns INVALID_REQUEST.",
        |s| {
            for expected in [Producer { id: 5, epoch: -1 }, Producer { id: -1, epoch: 5 }] {
                let request = InitProducerId::plain("fencepost-refused").expecting(expected);
                coordinator::init_rejected(s, request, &["INVALID_REQUEST"], KIP_360)?;
            }
            Ok(())
        },
    ),
    core(
        "init/21",
        "pending-decision-comes-first",
        &[INIT_4, ADD_3, MARKERS_1, END_4],
        "KIP-98; observed on Kafka 4.4.0",
        "While a commit or abort is pending, every InitProducerId returns CONCURRENT_TRANSACTIONS.",
        |s| {
            setup::ongoing(s, 1)?;
            partition::hold_markers(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            coordinator::init(s)?;
            coordinator::init_expecting(s, s.at(0))?;
            coordinator::init_expecting(s, s.unassigned()).map(drop)
        },
    )
    .at(Level::Fault),
    core(
        "init/22",
        "expected-of-another-id-is-fenced",
        &[INIT_4],
        KIP_360,
        "Expecting another transactional ID's producer ID returns PRODUCER_FENCED and does not affect that producer.",
        |s| {
            setup::empty(s, 1)?;
            let other = s.me();
            s.producers.switch();
            setup::empty(s, 1)?;
            coordinator::init_expecting(s, other)?;
            coordinator::init_expecting(s, s.me())?;
            s.producers.switch();
            coordinator::init_expecting(s, other).map(drop)
        },
    ),
];
