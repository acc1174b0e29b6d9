//! Disk: writes that fail.

use fencepost::error_code::ErrorCode;

use super::{Case, ours};
use crate::oracle::Elapsed;
use crate::suite::loopback::Order;
use crate::suite::stage::{Abort, Commit, Refused};

const DISK: &str = "a failed append has no effect";

const LOG: &str = "TransactionStateManager: error mapping for failed appends";

/// Each append error, and the error that the client gets.
const REFUSALS: [(ErrorCode, &str); 9] = [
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
    ours(
        "disk/01",
        "batch-append-fails",
        DISK,
        "A batch whose append fails is rejected without effect, and its retry succeeds.",
        |s| {
            s.ongoing(1)?;
            s.produce_to_a_failing_disk(1)?;
            s.compare_all()?;
            s.partition = 0;
            s.produce(11, s.me(), 1)?;
            s.end(s.end_version(), s.me(), Commit)?;
            s.settle()?;
            s.compare_all()
        },
    ),
    ours(
        "disk/02",
        "first-batch-append-fails",
        DISK,
        "A transaction whose first batch fails is not open at the partition.",
        |s| {
            s.empty(1)?;
            s.add(3, s.me())?;
            s.produce_to_a_failing_disk(0)?;
            s.read()?;
            s.describe_producers()?;
            s.produce(11, s.me(), 0)?;
            s.end(s.end_version(), s.me(), Abort)?;
            s.settle()?;
            s.compare_all()
        },
    ),
    ours(
        "disk/03",
        "offset-append-fails",
        DISK,
        "A transactional offset whose append fails is rejected and is not pending.",
        |s| {
            s.empty(1)?;
            s.commit_plainly(3)?;
            s.add_offsets(3, s.me())?;
            s.stage_on_a_failing_disk(3, "NOT_COORDINATOR")?;
            s.fetch_offset(true)?;
            s.stage_offset(3, s.me(), 7)?;
            s.end(4, s.me(), Commit)?;
            s.settle()?;
            s.fetch_offset(true)
        },
    ),
    ours(
        "disk/04",
        "failed-append-after-producer-expiry",
        DISK,
        "A failed append does not restore expired producer state.",
        |s| {
            s.complete(1, Commit, 4)?;
            s.pass(Elapsed::Day)?;
            s.describe_producers()?;
            s.switch();
            s.ongoing(1)?;
            s.produce_to_a_failing_disk(1)?;
            s.describe_producers()?;
            s.produce(11, s.me(), 1)?;
            s.produce_to_a_failing_disk(2)?;
            s.produce(11, s.me(), 1)?;
            s.end(s.end_version(), s.me(), Abort)?;
            s.settle()?;
            s.compare_all()
        },
    ),
    ours(
        "disk/05",
        "transaction-log-append-fails",
        LOG,
        "A failed transaction log append returns an error that clients handle, and changes no state.",
        |s| {
            s.empty(1)?;
            for (error, allowed) in REFUSALS {
                for api in [Refused::Init, Refused::Add, Refused::AddOffsets] {
                    s.operate(Order::FailLog(0, error))?;
                    s.answered(api, allowed)?;
                    s.describe()?;
                }
            }
            s.begin()?;
            for (error, allowed) in REFUSALS {
                s.operate(Order::FailLog(0, error))?;
                s.answered(Refused::End, allowed)?;
                s.describe()?;
            }
            s.end(s.end_version(), s.me(), Commit)?;
            s.settle()?;
            s.compare_all()
        },
    ),
    ours(
        "disk/06",
        "fencing-append-fails",
        "KAFKA-9666: a failed fencing append consumes no further epoch",
        "InitProducerId can be retried after its abort fails to append, and the next one bumps the epoch again.",
        |s| {
            s.ongoing(1)?;
            for _ in 0..2 {
                for (error, allowed) in REFUSALS {
                    s.operate(Order::FailLog(0, error))?;
                    s.answered(Refused::Init, allowed)?;
                }
                s.init()?;
                s.describe()?;
                s.begin()?;
                // Nothing fails: the fence is as any other.
                s.init()?;
                s.describe()?;
                s.begin()?;
            }
            s.compare_all()
        },
    ),
    ours(
        "disk/07",
        "timeout-abort-append-fails",
        "KAFKA-9666, KAFKA-19367: the timeout is retried",
        "A timeout abort that fails to append is retried by the next check, and the next timeout bumps the epoch.",
        |s| {
            s.ongoing(1)?;
            for _ in 0..2 {
                s.operate(Order::FailLog(0, ErrorCode::NotEnoughReplicas))?;
                s.pass_ms(60_001)?;
                s.await_time_out()?;
                s.compare_all()?;
                s.partition = 0;
                s.init()?;
                s.begin()?;
                s.pass(Elapsed::Minute)?;
                s.compare_all()?;
                s.partition = 0;
                s.init()?;
                s.begin()?;
            }
            Ok(())
        },
    ),
    ours(
        "disk/08",
        "completion-append-fails",
        "KAFKA-10080: completion is retried after a retriable error",
        "A transaction whose completion fails to append completes later, at the latest after failover.",
        |s| {
            s.ongoing(1)?;
            s.operate(Order::FailLog(1, ErrorCode::RequestTimedOut))?;
            s.end(s.end_version(), s.me(), Commit)?;
            s.settle()?;
            s.compare_all()?;
            s.partition = 0;
            s.init()?;
            s.begin()?;
            s.operate(Order::FailLog(1, ErrorCode::NotLeaderOrFollower))?;
            s.end(s.end_version(), s.me(), Abort)?;
            s.operate(Order::Restart { gently: false })?;
            s.settle()?;
            // Its markers were sent again, which the model's are not.
            s.describe()?;
            s.describe_producers()
        },
    ),
];
