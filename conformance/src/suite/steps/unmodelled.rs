//! Requests whose responses the model does not cover: limits, corruption and disk failures.

use bytes::{Bytes, BytesMut};
use fencepost_client::{
    Batch, CoordinatorKey, ErrorCode, GroupMember, IsolationLevel, TopicPartition,
    TransactionToAdd, TxnOffsetCommit,
};

use crate::suite::context::format::pair;
use crate::suite::context::{Outcome, Stop, TestContext};
use crate::suite::loopback::FaultCommand;

/// The positions of the batch fields that are corrupted here.
const ATTRIBUTES: usize = 21;
const LAST_OFFSET_DELTA: usize = 23;
const PRODUCER_ID: usize = 43;
const BASE_SEQUENCE: usize = 53;
const RECORD_COUNT: usize = 57;
const CRC: usize = 17;
const CONTROL: i16 = 0x20;

/// A request whose response is not checked against the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Api {
    /// InitProducerId v4.
    Init,
    /// EndTxn v4.
    End,
    /// AddOffsetsToTxn v3.
    AddOffsets,
    /// AddPartitionsToTxn v3.
    Add,
    /// DescribeTransactions.
    Describe,
    /// TxnOffsetCommit in a version.
    Stage(i16),
    /// Produce v11.
    Produce,
    /// EndTxn v5, which commits.
    EndTv2,
    /// AddPartitionsToTxn v5 of a broker that adds.
    AddByBroker,
    /// Produce v12, which adds its partition.
    ProduceTv2,
}

/// What is wrong with a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Corruption {
    /// Nothing at all is sent.
    Nothing,
    /// Another checksum.
    Checksum,
    /// More offsets than records.
    Gap,
    /// More records announced than there are.
    Count,
    /// The last offset delta is the largest number, so that no count follows it.
    Overflow,
    /// A client's control batch.
    Control,
    /// A producer without a sequence.
    NoSequence,
    /// Transactional, but without a producer ID.
    NoProducer,
    /// No transactional ID beside a transactional batch.
    NoId,
}

impl Corruption {
    fn of(self, batch: &Batch) -> Bytes {
        let mut bytes = BytesMut::from(&batch.encode()[..]);
        let mut put = |at: usize, with: &[u8]| bytes[at..at + with.len()].copy_from_slice(with);
        match self {
            Self::Nothing => return Bytes::new(),
            Self::NoId => {}
            Self::Checksum => put(CRC, &[0, 0, 0, 0]),
            Self::Gap => put(LAST_OFFSET_DELTA, &1_i32.to_be_bytes()),
            Self::Count => put(RECORD_COUNT, &2_i32.to_be_bytes()),
            Self::Overflow => put(LAST_OFFSET_DELTA, &i32::MAX.to_be_bytes()),
            Self::Control => put(ATTRIBUTES, &(CONTROL | 0x10).to_be_bytes()),
            Self::NoSequence => put(BASE_SEQUENCE, &(-1_i32).to_be_bytes()),
            Self::NoProducer => put(PRODUCER_ID, &[0xff; 14]),
        }
        if self != Self::Checksum {
            let sum = crc32c::crc32c(&bytes[ATTRIBUTES..]);
            bytes[CRC..ATTRIBUTES].copy_from_slice(&sum.to_be_bytes());
        }
        bytes.freeze()
    }
}

/// Sends a malformed batch, which must have no effect.
pub(crate) fn produce_corrupt(
    s: &mut TestContext,
    corruption: Corruption,
    allowed: &str,
) -> Outcome {
    let (id, partition) = (s.producers.id(), s.topics.partition());
    let batch = Batch::transactional(s.wire(s.me()), 0, "damaged");
    let id = (corruption != Corruption::NoId).then_some(id.as_str());
    let bytes = corruption.of(&batch);
    let leader = s.router.leader(&partition)?;
    let response = leader.produce_bytes(11, id, &partition, bytes)?;
    let request = format!("Produce v11 {} {corruption:?}", pair(s.me()));
    let error = response.error.to_string();
    s.expect(&request, &error, &[allowed], "Kafka's record validation")
}

/// Fails the next batch's append, which must be rejected without effect.
pub(crate) fn produce_to_a_failing_disk(s: &mut TestContext, sequence: i32) -> Outcome {
    s.faults.apply(FaultCommand::FailWrite)?;
    let (id, partition) = (s.producers.id(), s.topics.partition());
    let batch = Batch::transactional(s.wire(s.me()), sequence, "lost");
    let leader = s.router.leader(&partition)?;
    let response = leader.produce(11, Some(&id), &partition, &batch)?;
    let request = format!(
        "Produce v11 {} sequence {sequence}, append fails",
        pair(s.me())
    );
    let error = response.error.to_string();
    s.expect(
        &request,
        &error,
        &["KAFKA_STORAGE_ERROR"],
        "a failed append has no effect",
    )
}

/// Fails the next offset's append, which must be rejected without effect.
pub(crate) fn txn_offset_commit_to_a_failing_disk(
    s: &mut TestContext,
    version: i16,
    allowed: &str,
) -> Outcome {
    s.faults.apply(FaultCommand::FailWrite)?;
    let (id, group, producer) = (s.producers.id(), s.group.id(), s.wire(s.me()));
    let commit = TxnOffsetCommit {
        transactional_id: &id,
        producer,
        group_id: &group,
        member: GroupMember::unknown(),
        partition: s.topics.partition(),
        offset: 98,
    };
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.txn_offset_commit(version, &commit)?.to_string();
    let request = format!("TxnOffsetCommit v{version} {}, append fails", pair(s.me()));
    s.expect(
        &request,
        &error,
        &[allowed],
        "a failed append has no effect",
    )
}

/// AddPartitionsToTxn with one existing and one unknown partition.
pub(crate) fn add_with_unknown(s: &mut TestContext, allowed: &str) -> Outcome {
    let (id, producer) = (s.producers.id(), s.wire(s.me()));
    let known = s.topics.partition();
    let unknown = TopicPartition::new(s.topics.name(), 7);
    let coordinator = s.router.coordinator(CoordinatorKey::Transaction(&id))?;
    let mut errors = coordinator.add_partitions_to_txn(3, &id, producer, &[known, unknown])?;
    // The order of results is unspecified.
    errors.sort_by_key(|(at, _)| at.partition);
    let found: Vec<String> = errors
        .iter()
        .map(|(at, error)| format!("{} {error}", at.partition))
        .collect();
    let request = "AddPartitionsToTxn v3 of partitions 0 and 7";
    s.expect(request, &found.join("; "), &[allowed], "KIP-98")
}

/// Expects this response, regardless of the model.
pub(crate) fn expect_error(s: &mut TestContext, api: Api, allowed: &str) -> Outcome {
    let (id, producer, group) = (s.producers.id(), s.wire(s.me()), s.group.id());
    let partition = s.topics.partition();
    let error = match api {
        Api::Init => {
            let plain = fencepost_client::InitProducerId::plain(&id);
            s.router.any()?.init_producer_id(4, plain)?.error
        }
        Api::End => {
            let commit = fencepost_client::TransactionResult::Commit;
            s.router.any()?.end_txn(4, &id, producer, commit)?.error
        }
        Api::AddOffsets => {
            let any = s.router.any()?;
            any.add_offsets_to_txn(3, &id, producer, &group)?
        }
        Api::Add => {
            let add = std::slice::from_ref(&partition);
            let errors = s
                .router
                .any()?
                .add_partitions_to_txn(3, &id, producer, add)?;
            errors.first().map_or(ErrorCode::NONE, |(_, error)| *error)
        }
        Api::Describe => s.router.any()?.describe_transaction(&id)?.error,
        Api::Stage(version) => {
            let commit = TxnOffsetCommit {
                transactional_id: &id,
                producer,
                group_id: &group,
                member: GroupMember::unknown(),
                partition,
                offset: 97,
            };
            s.router.any()?.txn_offset_commit(version, &commit)?
        }
        Api::Produce | Api::ProduceTv2 => {
            let version = if api == Api::Produce { 11 } else { 12 };
            let batch = Batch::transactional(producer, 0, "refused");
            let leader = s.router.leader(&partition)?;
            leader
                .produce(version, Some(&id), &partition, &batch)?
                .error
        }
        Api::EndTv2 => {
            let commit = fencepost_client::TransactionResult::Commit;
            s.router.any()?.end_txn(5, &id, producer, commit)?.error
        }
        Api::AddByBroker => {
            let transaction = TransactionToAdd {
                transactional_id: &id,
                producer,
                verify_only: false,
                partitions: vec![partition],
            };
            let any = s.router.any()?;
            let (whole, each) = any.add_partitions_to_txn_batched(5, &[transaction])?;
            let first = each.first().and_then(|(_, errors)| errors.first());
            first.map_or(whole, |(_, error)| *error)
        }
    };
    s.expect(
        &format!("{api:?} {}", pair(s.me())),
        &error.to_string(),
        &[allowed],
        "KIP-98",
    )
}

/// Requests idempotent producer IDs, which must be consecutive after `last`.
pub(crate) fn take_producer_ids(
    s: &mut TestContext,
    mut last: Option<i64>,
    count: usize,
) -> Outcome {
    let mut gaps = 0;
    for _ in 0..count {
        let found = plain_producer_id(s)?;
        gaps += usize::from(last.is_some_and(|last: i64| found != last + 1));
        last = Some(found);
    }
    let request = format!("InitProducerId v2 without transactional ID, {count} times");
    s.expect(
        &request,
        &format!("{gaps} gaps"),
        &["0 gaps"],
        "KIP-98: producer IDs come in blocks",
    )
}

fn plain_producer_id(s: &mut TestContext) -> Result<i64, Stop> {
    let plain = fencepost_client::InitProducerId {
        transactional_id: None,
        ..fencepost_client::InitProducerId::plain("")
    };
    loop {
        let response = s.router.any()?.init_producer_id(2, plain)?;
        if response.error == ErrorCode::NONE {
            return Ok(response.producer.id);
        }
        if response.error != ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            || !s.router.pause(std::time::Duration::from_millis(1))
        {
            return Err(Stop::Wrong(format!(
                "InitProducerId v2: {}",
                response.error
            )));
        }
    }
}

/// Requests idempotent producer IDs until the block is exhausted, checking the last ID and the error.
pub(crate) fn use_up_producer_ids(s: &mut TestContext, allowed: &str) -> Result<Option<i64>, Stop> {
    const MOST: usize = 5_000;
    let plain = fencepost_client::InitProducerId {
        transactional_id: None,
        ..fencepost_client::InitProducerId::plain("")
    };
    let mut error = ErrorCode::NONE;
    let mut last = None;
    for _ in 0..MOST {
        let response = s.router.any()?.init_producer_id(2, plain)?;
        error = response.error;
        if error != ErrorCode::NONE {
            break;
        }
        last = Some(response.producer.id);
    }
    let request = "InitProducerId v2 without transactional ID, to the end of the block";
    s.expect(
        request,
        &error.to_string(),
        &[allowed],
        "KIP-98: producer IDs come in blocks",
    )?;
    Ok(last)
}

/// An unauthorized InitProducerId v6 with enable2Pc.
pub(crate) fn init_two_phase_rejected(s: &mut TestContext, allowed: &str) -> Outcome {
    let id = s.producers.id();
    let flags = fencepost_client::InitProducerId {
        enable_2pc: true,
        ..fencepost_client::InitProducerId::plain(&id)
    };
    let response = s.router.any()?.init_producer_id(6, flags)?;
    let error = response.error.to_string();
    s.expect("InitProducerId v6 enable2Pc", &error, &[allowed], "KIP-939")
}

/// InitProducerId v6 with keepPreparedTxn where it cannot be served.
pub(crate) fn init_keep_prepared_rejected(s: &mut TestContext, allowed: &str) -> Outcome {
    let id = s.producers.id();
    let flags = fencepost_client::InitProducerId {
        keep_prepared: true,
        ..fencepost_client::InitProducerId::plain(&id)
    };
    let response = s.router.any()?.init_producer_id(6, flags)?;
    let error = response.error.to_string();
    s.expect(
        "InitProducerId v6 keepPreparedTxn",
        &error,
        &[allowed],
        "KIP-939",
    )
}

/// The timer has aborted the active ID's transaction by now.
pub(crate) fn assume_timed_out(s: &mut TestContext) -> Outcome {
    s.oracle.time_out(s.producers.model_id());
    s.oracle.settle();
    Ok(())
}

/// Fetches the active partition with a byte limit of this many batches. At least one must be returned.
pub(crate) fn read_limited(
    s: &mut TestContext,
    from: i64,
    batches: usize,
    expected: usize,
) -> Outcome {
    let partition = s.topics.partition();
    let leader = s.router.leader(&partition)?;
    let level = IsolationLevel::ReadUncommitted;
    let first = leader.fetch_up_to(&partition, from, level, 1)?;
    let size = first.1;
    let limit = size * batches;
    let (response, _) = leader.fetch_up_to(&partition, from, level, limit.max(1))?;
    let request = format!("Fetch v12 from {from}, up to {batches} batches");
    let found = format!("{} and {}", first.0.batches.len(), response.batches.len());
    let expected = format!("{} and {expected}", expected.min(1));
    s.expect(&request, &found, &[&expected], "KIP-74")
}

/// When the active ID's transaction began, in milliseconds since 1970.
pub(crate) fn start_time_ms(s: &mut TestContext) -> Result<i64, Stop> {
    let id = s.producers.id();
    Ok(s.router.any()?.describe_transaction(&id)?.start_time_ms)
}

/// DescribeTransactions of some other ID.
pub(crate) fn described(s: &mut TestContext, id: &str, allowed: &str) -> Outcome {
    let error = s.router.any()?.describe_transaction(id)?.error;
    let request = format!("DescribeTransactions of {id:?}");
    s.expect(&request, &error.to_string(), &[allowed], "KIP-664")
}

/// InitProducerId with a transactional ID of this length.
pub(crate) fn init_long(s: &mut TestContext, letters: usize, allowed: &str) -> Outcome {
    let id = "x".repeat(letters);
    let request = fencepost_client::InitProducerId::plain(&id);
    let response = s.router.any()?.init_producer_id(4, request)?;
    let words = format!("InitProducerId v4 with an ID of {letters} bytes");
    s.expect(
        &words,
        &response.error.to_string(),
        &[allowed],
        "the size limit of a record key",
    )
}
