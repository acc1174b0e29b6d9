//! Size limits of requests, batches and responses.

use fencepost_wire::InitProducerId;

use super::{Case, ours};
use crate::suite::loopback::{Blocks, Order};
use crate::suite::stage::Damage;

/// `transactional.id.expiration.ms`.
const WEEK_MS: u64 = 7 * 24 * 3600 * 1000;
const LIMITS: &str = "Kafka's request limits";

pub(super) const CASES: &[Case] = &[
    ours(
        "size/01",
        "fetch-up-to-a-limit",
        LIMITS,
        "Fetch returns as many whole batches as fit, and at least one.",
        |s| {
            s.ongoing(1)?;
            for sequence in 1..=4 {
                s.produce(11, s.me(), sequence)?;
            }
            for (from, batches, expected) in [
                (0, 1, 1),
                (0, 2, 2),
                (0, 9, 5),
                (3, 1, 1),
                (3, 2, 2),
                (5, 1, 0),
            ] {
                s.read_limited(from, batches, expected)?;
            }
            Ok(())
        },
    ),
    ours(
        "size/02",
        "malformed-batches",
        LIMITS,
        "A malformed batch is rejected without effect.",
        |s| {
            s.empty(1)?;
            s.add(3, s.me())?;
            for (damage, allowed) in [
                (Damage::Nothing, "INVALID_RECORD"),
                (Damage::Checksum, "CORRUPT_MESSAGE"),
                (Damage::Gap, "INVALID_RECORD"),
                (Damage::Count, "INVALID_RECORD"),
                (Damage::Overflow, "INVALID_RECORD"),
                (Damage::Control, "INVALID_RECORD"),
                (Damage::NoId, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"),
            ] {
                s.produce_damaged(damage, allowed)?;
            }
            s.compare_all()?;
            s.partition = 0;
            s.produce(11, s.me(), 0)?;
            // This must come late: Kafka 4.4 verifies the batch first, and then rejects every sequence above its missing one.
            s.produce_damaged(Damage::NoSequence, "INVALID_RECORD")?;
            s.produce(11, s.me(), 1)?;
            // A batch without a producer ID is non-transactional.
            s.produce_damaged(Damage::NoProducer, "NONE")
        },
    ),
    ours(
        "size/03",
        "offset-fetch-of-all-partitions",
        LIMITS,
        "OffsetFetch for all partitions covers those with a committed offset, stable or not, and omits those with only a pending one.",
        |s| {
            s.empty(1)?;
            s.fetch_every_offset(false, "")?;
            s.commit_plainly(3)?;
            s.fetch_every_offset(false, "/0 NONE 3")?;
            s.partition = 1;
            s.add_offsets(3, s.me())?;
            s.stage_offset(3, s.me(), 7)?;
            s.fetch_every_offset(false, "/0 NONE 3")?;
            s.fetch_every_offset(true, "/0 NONE 3")?;
            s.partition = 0;
            s.stage_offset(3, s.me(), 8)?;
            s.fetch_every_offset(false, "/0 NONE 3")?;
            s.fetch_every_offset(true, "/0 UNSTABLE_OFFSET_COMMIT -1")
        },
    ),
    ours(
        "size/04",
        "offset-metadata-limit",
        LIMITS,
        "An offset may carry 4,096 bytes of metadata, and no more.",
        |s| {
            s.commit_beside(4096, 3, "NONE")?;
            s.commit_beside(4097, 4, "OFFSET_METADATA_TOO_LARGE")?;
            s.fetch_offset(true)
        },
    ),
    ours(
        "size/05",
        "transaction-timeout-limits",
        LIMITS,
        "A transaction timeout is above 0 and at most transaction.max.timeout.ms.",
        |s| {
            for (timeout_ms, allowed) in [
                (0, "INVALID_TRANSACTION_TIMEOUT"),
                (1, "NONE"),
                (900_000, "NONE"),
                (900_001, "INVALID_TRANSACTION_TIMEOUT"),
            ] {
                let request = InitProducerId {
                    timeout_ms,
                    ..InitProducerId::plain("timeouts")
                };
                s.init_refused(request, &[allowed], LIMITS)?;
            }
            Ok(())
        },
    ),
    ours(
        "size/06",
        "unknown-partition-fails-the-request",
        LIMITS,
        "If one partition is unknown, none is added.",
        |s| {
            s.empty(1)?;
            s.add_with_unknown("0 OPERATION_NOT_ATTEMPTED; 7 UNKNOWN_TOPIC_OR_PARTITION")?;
            s.describe()
        },
    ),
    ours(
        "size/07",
        "producer-ids-come-in-blocks",
        LIMITS,
        "Each producer ID block is exhausted before the next is used, and no ID is assigned without a block.",
        |s| {
            s.take_producer_ids(None, 65)?;
            s.operate(Order::ProducerIds(Blocks::Refused))?;
            let last = s.use_up_producer_ids("COORDINATOR_LOAD_IN_PROGRESS")?;
            s.operate(Order::LetGo)?;
            s.pass_ms(2_000)?;
            s.take_producer_ids(last, 45)
        },
    ),
    ours(
        "size/09",
        "one-block-at-a-time",
        "KIP-730: AllocateProducerIds, one request in flight",
        "Only one block request is in flight, so no block is lost.",
        |s| {
            s.operate(Order::ProducerIds(Blocks::Late))?;
            let last = s.use_up_producer_ids("COORDINATOR_LOAD_IN_PROGRESS")?;
            s.use_up_producer_ids("COORDINATOR_LOAD_IN_PROGRESS")?;
            s.operate(Order::LetGo)?;
            s.take_producer_ids(last, 45)
        },
    ),
    ours(
        "size/10",
        "invalid-producer-id-blocks",
        "KIP-98: a producer ID is given once",
        "A repeated, empty or overflowing block is rejected, and another is requested.",
        |s| {
            for blocks in [Blocks::GivenBefore, Blocks::Empty, Blocks::PastTheEnd] {
                s.operate(Order::StopClock)?;
                s.operate(Order::ProducerIds(blocks))?;
                let last = s.use_up_producer_ids("COORDINATOR_LOAD_IN_PROGRESS")?;
                s.pass_ms(49)?;
                s.use_up_producer_ids("COORDINATOR_LOAD_IN_PROGRESS")?;
                s.pass_ms(1)?;
                s.take_producer_ids(last, 25)?;
            }
            Ok(())
        },
    ),
    ours(
        "size/11",
        "full-batches-of-tombstones",
        "KAFKA-13099: IDs that expire together are removed in few batches",
        "Batches of tombstones are at least half full.",
        |s| {
            const ID: &str = "expiring-id";
            const IDS: usize = 40;
            const TIMES: &str = "transactional.id.expiration.ms";
            // Expire the existing IDs first.
            s.operate(Order::StopClock)?;
            s.pass_ms(WEEK_MS)?;
            let ids: Vec<String> = (10..10 + IDS).map(|n| format!("{ID}{n}")).collect();
            for id in &ids {
                s.init_refused(InitProducerId::plain(id), &["NONE"], TIMES)?;
            }
            // Six of them fit into 300 bytes and two into 100, as Kafka counts a record.
            let most = if s.is_tv2() { 6 } else { 2 };
            s.operate(Order::FillLog((IDS * 2).div_ceil(most) as u32))?;
            s.pass_ms(WEEK_MS)?;
            for id in &ids {
                s.described(id, "TRANSACTIONAL_ID_NOT_FOUND")?;
            }
            s.operate(Order::LetGo)
        },
    ),
    ours(
        "size/08",
        "transactional-id-length-limit",
        LIMITS,
        "A transactional ID may have 32,767 bytes, the limit of its record key.",
        |s| s.init_long(32_767, "NONE"),
    ),
    ours(
        "size/12",
        "batches-of-several-records",
        "KIP-98: a batch is identified by its first and last sequence",
        "A duplicate batch returns its original offset; a partial duplicate is out of order.",
        |s| {
            s.empty(1)?;
            s.add(3, s.me())?;
            s.produce_several(0, 3, "NONE at 0")?;
            s.produce_several(0, 3, "NONE at 0")?;
            s.produce_several(1, 2, "OUT_OF_ORDER_SEQUENCE_NUMBER at -1")?;
            s.produce_several(0, 2, "OUT_OF_ORDER_SEQUENCE_NUMBER at -1")?;
            s.produce_several(3, 4, "NONE at 3")?;
            s.produce_several(0, 3, "NONE at 0")?;
            s.operate(Order::Restart { gently: true })?;
            s.produce_several(3, 4, "NONE at 3")?;
            s.produce_several(7, 2, "NONE at 7")?;
            s.look("[epoch 1 sequence 8 open 0] end 9 stable 0 aborted 0")
        },
    ),
];
