//! Disk: writes that fail.

use fencepost::error_code::ErrorCode;

use super::{Case, fencepost_case};
use crate::oracle::Elapsed;
use crate::suite::context::{Abort, Commit};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{
    broker, compare, coordinator, group, partition, setup,
    unmodelled::{self, Api},
};

const DISK: &str = "a failed append has no effect";

const LOG: &str = "TransactionStateManager: error mapping for failed appends";

/// Each append error, and the error that the client gets.
const REJECTIONS: [(ErrorCode, &str); 9] = [
    (
        ErrorCode::UnknownTopicOrPartition,
        "COORDINATOR_NOT_AVAILABLE",
    ),
    (ErrorCode::NotEnoughReplicas, "COORDINATOR_NOT_AVAILABLE"),
    (
        ErrorCode::NotEnoughReplicasAfterAppend,
        "COORDINATOR_NOT_AVAILABLE",
    ),
    (ErrorCode::RequestTimedOut, "COORDINATOR_NOT_AVAILABLE"),
    (ErrorCode::NotLeaderOrFollower, "NOT_COORDINATOR"),
    (ErrorCode::KafkaStorageError, "NOT_COORDINATOR"),
    (ErrorCode::MessageTooLarge, "UNKNOWN_SERVER_ERROR"),
    (ErrorCode::RecordListTooLarge, "UNKNOWN_SERVER_ERROR"),
    (ErrorCode::CorruptMessage, "CORRUPT_MESSAGE"),
];

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "disk/01",
        "batch-append-fails",
        DISK,
        "A batch whose append fails is rejected without effect, and its retry succeeds.",
        |s| {
            setup::ongoing(s, 1)?;
            unmodelled::produce_to_a_failing_disk(s, 1)?;
            compare::all(s)?;
            s.topics.select(0);
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "disk/02",
        "first-batch-append-fails",
        DISK,
        "A transaction whose first batch fails is not open at the partition.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add(s, 3, s.me())?;
            unmodelled::produce_to_a_failing_disk(s, 0)?;
            compare::log(s)?;
            compare::producers(s)?;
            partition::produce(s, 11, s.me(), 0)?;
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "disk/03",
        "offset-append-fails",
        DISK,
        "A transactional offset whose append fails is rejected and is not pending.",
        |s| {
            setup::empty(s, 1)?;
            group::offset_commit(s, 3)?;
            coordinator::add_offsets(s, 3, s.me())?;
            unmodelled::txn_offset_commit_to_a_failing_disk(s, 3, "NOT_COORDINATOR")?;
            group::fetch_offset(s, true)?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
        "disk/04",
        "failed-append-after-producer-expiry",
        DISK,
        "A failed append does not restore expired producer state.",
        |s| {
            setup::complete(s, 1, Commit, 4)?;
            broker::advance(s, Elapsed::Day)?;
            compare::producers(s)?;
            s.producers.switch();
            setup::ongoing(s, 1)?;
            unmodelled::produce_to_a_failing_disk(s, 1)?;
            compare::producers(s)?;
            partition::produce(s, 11, s.me(), 1)?;
            unmodelled::produce_to_a_failing_disk(s, 2)?;
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "disk/05",
        "transaction-log-append-fails",
        LOG,
        "A failed transaction log append returns an error that clients handle, and changes no state.",
        |s| {
            setup::empty(s, 1)?;
            for (error, allowed) in REJECTIONS {
                for api in [Api::Init, Api::Add, Api::AddOffsets] {
                    s.faults.apply(FaultCommand::FailLog(0, error))?;
                    unmodelled::expect_error(s, api, allowed)?;
                    compare::transaction(s)?;
                }
            }
            setup::begin(s)?;
            for (error, allowed) in REJECTIONS {
                s.faults.apply(FaultCommand::FailLog(0, error))?;
                unmodelled::expect_error(s, Api::End, allowed)?;
                compare::transaction(s)?;
            }
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "disk/06",
        "fencing-append-fails",
        "KAFKA-9666: a failed fencing append consumes no further epoch",
        "InitProducerId can be retried after its abort fails to append, and the next one bumps the epoch again.",
        |s| {
            setup::ongoing(s, 1)?;
            for _ in 0..2 {
                for (error, allowed) in REJECTIONS {
                    s.faults.apply(FaultCommand::FailLog(0, error))?;
                    unmodelled::expect_error(s, Api::Init, allowed)?;
                }
                coordinator::init(s)?;
                compare::transaction(s)?;
                setup::begin(s)?;
                // Nothing fails: the fence is as any other.
                coordinator::init(s)?;
                compare::transaction(s)?;
                setup::begin(s)?;
            }
            compare::all(s)
        },
    ),
    fencepost_case(
        "disk/07",
        "timeout-abort-append-fails",
        "KAFKA-9666, KAFKA-19367: the timeout is retried",
        "A timeout abort that fails to append is retried by the next check, and the next timeout bumps the epoch.",
        |s| {
            setup::ongoing(s, 1)?;
            for _ in 0..2 {
                s.faults
                    .apply(FaultCommand::FailLog(0, ErrorCode::NotEnoughReplicas))?;
                broker::advance_ms(s, 60_001)?;
                broker::advance_to_next_timeout_check(s)?;
                setup::await_time_out(s)?;
                compare::all(s)?;
                s.topics.select(0);
                coordinator::init(s)?;
                setup::begin(s)?;
                broker::advance(s, Elapsed::Minute)?;
                compare::all(s)?;
                s.topics.select(0);
                coordinator::init(s)?;
                setup::begin(s)?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "disk/08",
        "completion-append-fails",
        "KAFKA-10080: completion is retried after a retriable error",
        "A transaction whose completion fails to append completes later, at the latest after failover.",
        |s| {
            setup::ongoing(s, 1)?;
            s.faults
                .apply(FaultCommand::FailLog(1, ErrorCode::RequestTimedOut))?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)?;
            s.topics.select(0);
            coordinator::init(s)?;
            setup::begin(s)?;
            s.faults
                .apply(FaultCommand::FailLog(1, ErrorCode::NotLeaderOrFollower))?;
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            s.faults.apply(FaultCommand::Restart { gently: false })?;
            setup::settle(s)?;
            // Its markers were sent again, which the model's are not.
            compare::transaction(s)?;
            compare::producers(s)
        },
    ),
];
