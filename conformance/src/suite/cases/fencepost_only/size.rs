//! Size limits of requests, batches and responses.

use fencepost_client::InitProducerId;

use super::{Case, fencepost_case};
use crate::suite::loopback::{Blocks, FaultCommand};
use crate::suite::steps::{
    broker, classic, compare, coordinator, group, partition, setup, unclean_election,
    unmodelled::{self, Corruption},
};

/// `transactional.id.expiration.ms`.
const WEEK_MS: u64 = 7 * 24 * 3600 * 1000;
const LIMITS: &str = "Kafka's request limits";

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "size/01",
        "fetch-up-to-a-limit",
        LIMITS,
        "Fetch returns as many whole batches as fit, and at least one.",
        |s| {
            setup::ongoing(s, 1)?;
            for sequence in 1..=4 {
                partition::produce(s, 11, s.me(), sequence)?;
            }
            for (from, batches, expected) in [
                (0, 1, 1),
                (0, 2, 2),
                (0, 9, 5),
                (3, 1, 1),
                (3, 2, 2),
                (5, 1, 0),
            ] {
                unmodelled::read_limited(s, from, batches, expected)?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "size/02",
        "malformed-batches",
        LIMITS,
        "A malformed batch is rejected without effect.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add(s, 3, s.me())?;
            for (damage, allowed) in [
                (Corruption::Nothing, "INVALID_RECORD"),
                (Corruption::Checksum, "CORRUPT_MESSAGE"),
                (Corruption::Gap, "INVALID_RECORD"),
                (Corruption::Count, "INVALID_RECORD"),
                (Corruption::Overflow, "INVALID_RECORD"),
                (Corruption::Control, "INVALID_RECORD"),
                (Corruption::NoId, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"),
            ] {
                unmodelled::produce_corrupt(s, damage, allowed)?;
            }
            compare::all(s)?;
            s.topics.select(0);
            partition::produce(s, 11, s.me(), 0)?;
            // This must come late: Kafka 4.4 verifies the batch first, and then rejects every sequence above its missing one.
            unmodelled::produce_corrupt(s, Corruption::NoSequence, "INVALID_RECORD")?;
            partition::produce(s, 11, s.me(), 1)?;
            // A batch without a producer ID is non-transactional.
            unmodelled::produce_corrupt(s, Corruption::NoProducer, "NONE")
        },
    ),
    fencepost_case(
        "size/03",
        "offset-fetch-of-all-partitions",
        LIMITS,
        "OffsetFetch for all partitions covers those with a committed offset, stable or not, and omits those with only a pending one.",
        |s| {
            setup::empty(s, 1)?;
            classic::fetch_every_offset(s, false, "")?;
            group::offset_commit(s, 3)?;
            classic::fetch_every_offset(s, false, "/0 NONE 3")?;
            s.topics.select(1);
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            classic::fetch_every_offset(s, false, "/0 NONE 3")?;
            classic::fetch_every_offset(s, true, "/0 NONE 3")?;
            s.topics.select(0);
            group::txn_offset_commit(s, 3, s.me(), 8)?;
            classic::fetch_every_offset(s, false, "/0 NONE 3")?;
            classic::fetch_every_offset(s, true, "/0 UNSTABLE_OFFSET_COMMIT -1")
        },
    ),
    fencepost_case(
        "size/04",
        "offset-metadata-limit",
        LIMITS,
        "An offset may carry 4,096 bytes of metadata, and no more.",
        |s| {
            classic::commit_with_metadata(s, 4096, 3, "NONE")?;
            classic::commit_with_metadata(s, 4097, 4, "OFFSET_METADATA_TOO_LARGE")?;
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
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
                coordinator::init_rejected(s, request, &[allowed], LIMITS)?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "size/06",
        "unknown-partition-fails-the-request",
        LIMITS,
        "If one partition is unknown, none is added.",
        |s| {
            setup::empty(s, 1)?;
            unmodelled::add_with_unknown(
                s,
                "0 OPERATION_NOT_ATTEMPTED; 7 UNKNOWN_TOPIC_OR_PARTITION",
            )?;
            compare::transaction(s)
        },
    ),
    fencepost_case(
        "size/07",
        "producer-ids-come-in-blocks",
        LIMITS,
        "Each producer ID block is exhausted before the next is used, and no ID is assigned without a block.",
        |s| {
            unmodelled::take_producer_ids(s, None, 65)?;
            s.faults.apply(FaultCommand::ProducerIds(Blocks::Refused))?;
            let last = unmodelled::use_up_producer_ids(s, "COORDINATOR_LOAD_IN_PROGRESS")?;
            s.faults.apply(FaultCommand::LetGo)?;
            broker::advance_ms(s, 2_000)?;
            unmodelled::take_producer_ids(s, last, 45)
        },
    ),
    fencepost_case(
        "size/09",
        "one-block-at-a-time",
        "KIP-730: AllocateProducerIds, one request in flight",
        "Only one block request is in flight, so no block is lost.",
        |s| {
            s.faults.apply(FaultCommand::ProducerIds(Blocks::Late))?;
            let last = unmodelled::use_up_producer_ids(s, "COORDINATOR_LOAD_IN_PROGRESS")?;
            unmodelled::use_up_producer_ids(s, "COORDINATOR_LOAD_IN_PROGRESS")?;
            s.faults.apply(FaultCommand::LetGo)?;
            unmodelled::take_producer_ids(s, last, 45)
        },
    ),
    fencepost_case(
        "size/10",
        "invalid-producer-id-blocks",
        "KIP-98: a producer ID is given once",
        "A repeated, empty or overflowing block is rejected, and another is requested.",
        |s| {
            for blocks in [Blocks::GivenBefore, Blocks::Empty, Blocks::PastTheEnd] {
                s.faults.apply(FaultCommand::StopClock)?;
                s.faults.apply(FaultCommand::ProducerIds(blocks))?;
                let last = unmodelled::use_up_producer_ids(s, "COORDINATOR_LOAD_IN_PROGRESS")?;
                broker::advance_ms(s, 49)?;
                unmodelled::use_up_producer_ids(s, "COORDINATOR_LOAD_IN_PROGRESS")?;
                broker::advance_ms(s, 1)?;
                unmodelled::take_producer_ids(s, last, 25)?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "size/11",
        "full-batches-of-tombstones",
        "KAFKA-13099: IDs that expire together are removed in few batches",
        "Batches of tombstones are at least half full.",
        |s| {
            const ID: &str = "expiring-id";
            const IDS: usize = 40;
            const TIMES: &str = "transactional.id.expiration.ms";
            // Expire the existing IDs first.
            s.faults.apply(FaultCommand::StopClock)?;
            broker::advance_ms(s, WEEK_MS)?;
            let ids: Vec<String> = (10..10 + IDS).map(|n| format!("{ID}{n}")).collect();
            for id in &ids {
                coordinator::init_rejected(s, InitProducerId::plain(id), &["NONE"], TIMES)?;
            }
            // Six of them fit into 300 bytes and two into 100, as Kafka counts a record.
            let most = if s.features.is_tv2() { 6 } else { 2 };
            s.faults
                .apply(FaultCommand::FillLog((IDS * 2).div_ceil(most) as u32))?;
            broker::advance_ms(s, WEEK_MS)?;
            for id in &ids {
                unmodelled::described(s, id, "TRANSACTIONAL_ID_NOT_FOUND")?;
            }
            s.faults.apply(FaultCommand::LetGo)
        },
    ),
    fencepost_case(
        "size/08",
        "transactional-id-length-limit",
        LIMITS,
        "A transactional ID may have 32,767 bytes, the limit of its record key.",
        |s| unmodelled::init_long(s, 32_767, "NONE"),
    ),
    fencepost_case(
        "size/12",
        "batches-of-several-records",
        "KIP-98: a batch is identified by its first and last sequence",
        "A duplicate batch returns its original offset; a partial duplicate is out of order.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add(s, 3, s.me())?;
            unclean_election::produce_several(s, 0, 3, "NONE at 0")?;
            unclean_election::produce_several(s, 0, 3, "NONE at 0")?;
            unclean_election::produce_several(s, 1, 2, "OUT_OF_ORDER_SEQUENCE_NUMBER at -1")?;
            unclean_election::produce_several(s, 0, 2, "OUT_OF_ORDER_SEQUENCE_NUMBER at -1")?;
            unclean_election::produce_several(s, 3, 4, "NONE at 3")?;
            unclean_election::produce_several(s, 0, 3, "NONE at 0")?;
            s.faults.apply(FaultCommand::Restart { gently: true })?;
            unclean_election::produce_several(s, 3, 4, "NONE at 3")?;
            unclean_election::produce_several(s, 7, 2, "NONE at 7")?;
            unclean_election::expect_state(
                s,
                "[epoch 1 sequence 8 open 0] end 9 stable 0 aborted 0",
            )
        },
    ),
];
