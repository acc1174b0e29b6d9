//! Requests with several parts, in random order. Each part must get the response that it would get alone.
//!
//! The broker must have no internal step left, or the parts could see different states.

use fencepost_client::{
    Connection, CoordinatorKey, ErrorCode, TopicPartition, TransactionToAdd, WireError,
};
use fencepost_spec::types::Identity;
use fencepost_storage::Random;
use kafka_protocol::messages::ApiKey;
use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{DescribeProducersRequest, ProduceRequest, TransactionalId};
use kafka_protocol::protocol::StrBytes;

use super::{MISSING, shuffled, topic_name};
use crate::suite::context::{Observed, Outcome, Stop, TestContext, first_error, is_retriable};
use crate::suite::steps::partition::Write;
use crate::suite::steps::{coordinator, group};

const RULE: &str = "a batched request agrees with its parts";
const UNKNOWN_PARTITION: &str = "UNKNOWN_TOPIC_OR_PARTITION";

/// Both partitions, and sometimes one that does not exist.
fn partitions(random: &mut Random, percent_missing: u64) -> Vec<i32> {
    let missing = random.chance(percent_missing).then_some(MISSING);
    shuffled(random, [0, 1].into_iter().chain(missing).collect())
}

/// Checks that a response has each requested partition once.
fn expect_partitions(
    s: &mut TestContext,
    request: &str,
    requested: &[i32],
    returned: impl Iterator<Item = i32>,
) -> Outcome {
    let text = |mut indexes: Vec<i32>| {
        indexes.sort_unstable();
        format!("results for partitions {indexes:?}")
    };
    let request = format!("{request} of partitions {requested:?}");
    let expected = text(requested.to_vec());
    s.expect(&request, &text(returned.collect()), &[&expected], RULE)
}

/// One Produce with a batch for each partition. The model receives them one after the other.
pub(super) fn produce(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    sequences: [i32; 2],
    random: &mut Random,
) -> Outcome {
    let writes = [0, 1].map(|index| {
        s.topics.select(index);
        Write::new(s, version, who, sequences[usize::from(index)], true)
    });
    let indexes = partitions(random, 30);
    let data = indexes.iter().map(|index| {
        let write = writes.get(*index as usize).unwrap_or(&writes[0]);
        PartitionProduceData::default()
            .with_index(*index)
            .with_records(Some(write.batch.encode()))
    });
    let mut topic = TopicProduceData::default().with_partition_data(data.collect());
    match version {
        ..13 => topic.name = topic_name(s),
        13.. => topic.topic_id = group::topic_id(s)?,
    }
    let id = TransactionalId(StrBytes::from_string(s.producers.id()));
    let request = ProduceRequest::default()
        .with_transactional_id(Some(id))
        .with_acks(-1)
        .with_timeout_ms(10_000)
        .with_topic_data(vec![topic]);
    let partition = s.topics.partition();
    let response = s.reconnecting(|router| router.leader(&partition)?.call(version, &request))?;
    let topics = response.responses.into_iter();
    let results = Vec::from_iter(topics.flat_map(|it| it.partition_responses));
    let request = format!("Produce v{version}");
    expect_partitions(s, &request, &indexes, results.iter().map(|it| it.index))?;
    for result in results {
        let error = ErrorCode(result.error_code);
        match writes.get(result.index as usize) {
            Some(write) => {
                let observed = Observed {
                    offset: result.base_offset,
                    ..Observed::error(error)
                };
                write.check(s, Some(observed))?;
            }
            None if is_retriable(error) && !s.faults.is_in_process() => {}
            None => {
                let request = format!("{request} partition {MISSING}");
                let allowed = [UNKNOWN_PARTITION, "NOT_LEADER_OR_FOLLOWER"];
                s.expect(&request, &error.to_string(), &allowed, RULE)?;
            }
        }
    }
    Ok(())
}

/// One AddPartitionsToTxn for both partitions. With a third that does not exist, it adds none.
pub(super) fn add(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    random: &mut Random,
) -> Outcome {
    let version = s.features.require(ApiKey::AddPartitionsToTxn, version)?;
    let indexes = partitions(random, 20);
    let named = indexes.iter();
    let named = Vec::from_iter(named.map(|it| TopicPartition::new(s.topics.name(), *it)));
    let (id, producer) = (s.producers.id(), s.wire(who));
    // Without the missing partition, each result is compared with the model, and retried alone.
    let is_final =
        |error| error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION || !indexes.contains(&MISSING);
    let (_, results) = s.retry_unless(is_final, |router| {
        let coordinator = router.coordinator(CoordinatorKey::Transaction(&id))?;
        let results = coordinator.add_partitions_to_txn(version, &id, producer, &named)?;
        Ok((
            first_error(results.iter().map(|(_, error)| error.0)),
            results,
        ))
    })?;
    let request = format!("AddPartitionsToTxn v{version}");
    expect_partitions(
        s,
        &request,
        &indexes,
        results.iter().map(|it| it.0.partition),
    )?;
    for (TopicPartition { partition, .. }, error) in results {
        if indexes.contains(&MISSING) {
            let expected = match partition {
                MISSING => UNKNOWN_PARTITION,
                _ => "OPERATION_NOT_ATTEMPTED",
            };
            let request = format!("{request} partition {partition}");
            let rule = "KIP-98: all partitions are added, or none";
            s.expect(&request, &error.to_string(), &[expected], rule)?;
        } else {
            s.topics.select(partition as u8);
            coordinator::check_add(s, version, who, Some(error))?;
        }
    }
    Ok(())
}

/// The error code and the description of each part's result.
type Results = Result<Vec<(i16, String)>, WireError>;

/// The active ID's coordinator, or the active partition's leader.
#[derive(Clone, Copy)]
enum Destination {
    Coordinator,
    Leader,
}

/// Sends a request that changes nothing, first with all parts and then with each alone, to the same broker.
fn compare_with_parts<P>(
    s: &mut TestContext,
    request: &str,
    parts: &[P],
    destination: Destination,
    send: impl Fn(&mut Connection, &[P]) -> Results,
) -> Outcome {
    let (id, partition) = (s.producers.id(), s.topics.partition());
    let (batched, alone) = s.reconnecting(|router| {
        let connection = match destination {
            Destination::Coordinator => router.coordinator(CoordinatorKey::Transaction(&id))?,
            Destination::Leader => router.leader(&partition)?,
        };
        let batched = send(connection, parts)?;
        let mut alone = Vec::new();
        for part in parts.chunks(1) {
            alone.extend(send(connection, part)?);
        }
        Ok((batched, alone))
    })?;
    // A retriable error that only one side has may have passed between the requests.
    let is_passing = |result: &(i16, String)| {
        is_retriable(ErrorCode(result.0)) && batched.contains(result) != alone.contains(result)
    };
    if batched.iter().chain(&alone).any(is_passing) {
        return Ok(());
    }
    let [batched, alone] = [batched, alone].map(|results| {
        let lines = results.iter();
        let mut lines = Vec::from_iter(lines.map(|it| format!("{} {}", it.1, ErrorCode(it.0))));
        lines.sort();
        lines.join("; ")
    });
    s.expect(request, &batched, &[&alone], RULE)
}

/// Both transactional IDs and an unknown one.
pub(super) fn describe_transactions(s: &mut TestContext, random: &mut Random) -> Outcome {
    if !s.features.supports(ApiKey::DescribeTransactions, 0) {
        return Ok(());
    }
    let mut ids = s.producers.initialized();
    ids.push(format!("{}-unknown", s.producers.id()));
    let ids = shuffled(random, ids.iter().map(String::as_str).collect());
    let request = "DescribeTransactions v0 of several IDs";
    compare_with_parts(
        s,
        request,
        &ids,
        Destination::Coordinator,
        |connection, ids| {
            let states = connection.describe_transactions(ids)?.into_iter();
            Ok(Vec::from_iter(
                states.map(|(id, it)| (it.error.0, format!("{id} {it:?}"))),
            ))
        },
    )
}

pub(super) fn describe_producers(s: &mut TestContext, random: &mut Random) -> Outcome {
    if !s.features.supports(ApiKey::DescribeProducers, 0) {
        return Ok(());
    }
    let (name, indexes) = (topic_name(s), partitions(random, 50));
    let request = format!("DescribeProducers v0 of partitions {indexes:?}");
    compare_with_parts(
        s,
        &request,
        &indexes,
        Destination::Leader,
        |connection, indexes| {
            let topic = TopicRequest::default()
                .with_name(name.clone())
                .with_partition_indexes(indexes.to_vec());
            let request = DescribeProducersRequest::default().with_topics(vec![topic]);
            let topics = connection.call(0, &request)?.topics.into_iter();
            let results = topics.flat_map(|it| it.partitions).map(|mut it| {
                it.active_producers.sort_by_key(|it| it.producer_id);
                let text = format!("{} {:?}", it.partition_index, it.active_producers);
                (it.error_code, text)
            });
            Ok(results.collect())
        },
    )
}

/// A broker's request that verifies both partitions for both transactional IDs.
pub(super) fn verify(s: &mut TestContext, version: i16, random: &mut Random) -> Result<(), Stop> {
    let version = s.features.require(ApiKey::AddPartitionsToTxn, version)?;
    let mut parts = Vec::new();
    for _ in 0..2 {
        for index in partitions(random, 0) {
            let partition = TopicPartition::new(s.topics.name(), index);
            parts.push((s.producers.id(), s.wire(s.stored()), partition));
        }
        s.producers.switch();
    }
    let request = format!("AddPartitionsToTxn v{version} (broker, verifyOnly) of both IDs");
    compare_with_parts(
        s,
        &request,
        &parts,
        Destination::Coordinator,
        |connection, parts| {
            let transactions = parts
                .chunk_by(|a, b| a.0 == b.0)
                .map(|own| TransactionToAdd {
                    transactional_id: &own[0].0,
                    producer: own[0].1,
                    verify_only: true,
                    partitions: own.iter().map(|it| it.2.clone()).collect(),
                });
            let transactions = Vec::from_iter(transactions);
            let (_, results) = connection.add_partitions_to_txn_batched(version, &transactions)?;
            let results = results.iter().flat_map(|(id, errors)| {
                let errors = errors.iter();
                errors.map(move |(at, error)| (error.0, format!("{id} {}", at.partition)))
            });
            Ok(results.collect())
        },
    )
}
