//! Changes to topics during a transaction, and writes to partitions that the model does not have.

use std::time::SystemTime;

use bytes::Bytes;
use fencepost_client::{Batch, CoordinatorKey, ErrorCode, IsolationLevel, TopicPartition};
use kafka_protocol::ResponseError::InvalidPartitions;
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::{ApiKey, DeleteRecordsRequest};

use super::controller::{self, administer};
use super::observe::delivered;
use super::partition_log::fetch_all;
use super::{setup, topic_name};
use crate::suite::context::{Outcome, RETRY_DELAY, Stop, TestContext, first_error};

/// Creates a second topic with these settings, and returns its first partition.
pub(crate) fn create_other(
    s: &mut TestContext,
    configs: &[(&str, &str)],
) -> Result<TopicPartition, Stop> {
    let name = format!("{}-b", s.topics.name());
    s.topics.add(name.clone(), false);
    setup::create_named_topic(s, &name, configs)?;
    Ok(TopicPartition::new(&name, 0))
}

/// Deletes a topic, and waits until Metadata no longer lists it.
pub(crate) fn delete(s: &mut TestContext, topic: &str) -> Outcome {
    let error = controller::delete_topic(s, topic)?;
    s.expect("DeleteTopics", &error.to_string(), &["NONE"], "KIP-4")?;
    while s.reconnecting(|router| router.any()?.leaders(topic))?.0 == ErrorCode::NONE {
        if !s.router.pause(RETRY_DELAY) {
            return Err(Stop::Unclear(
                "Metadata still lists a deleted topic".to_owned(),
            ));
        }
    }
    Ok(())
}

/// Deletes the case's topic, and creates another of the same name.
pub(crate) fn recreate(s: &mut TestContext) -> Outcome {
    let partition = s.topics.partition();
    s.history.waive();
    delete(s, &partition.topic)?;
    s.router.forget_routes();
    setup::create_named_topic(s, &partition.topic, &[])?;
    s.oracle.recreate_topic();
    // The old leader may not have learned of the deletion yet.
    s.expect_soon("ListOffsets of the new topic", "NONE 0", "KIP-516", |s| {
        s.router.forget_routes();
        let level = IsolationLevel::ReadUncommitted;
        let (error, end) =
            s.retry(|router| router.leader(&partition)?.latest_offset(&partition, level))?;
        Ok(format!("{error} {end}"))
    })
}

/// Raises the number of partitions of the case's topic to `count`, and returns the last one.
pub(crate) fn grow(s: &mut TestContext, count: i32) -> Result<TopicPartition, Stop> {
    let last = TopicPartition::new(s.topics.name(), count - 1);
    let error = administer(s, InvalidPartitions, |broker| {
        broker.grow_topic(&last.topic, count)
    })?;
    let request = format!("CreatePartitions v3 to {count}");
    s.expect(&request, &error.to_string(), &["NONE"], "KIP-195")?;
    Ok(last)
}

/// Deletes the records below an offset, in each of these partitions of the case's topic. They must have the same leader.
pub(crate) fn delete_records(s: &mut TestContext, version: i16, parts: &[(u8, i64)]) -> Outcome {
    s.history.waive();
    let partitions = parts.iter().map(|(index, offset)| {
        DeleteRecordsPartition::default()
            .with_partition_index((*index).into())
            .with_offset(*offset)
    });
    let topic = DeleteRecordsTopic::default()
        .with_name(topic_name(s))
        .with_partitions(partitions.collect());
    let request = DeleteRecordsRequest::default()
        .with_topics(vec![topic])
        .with_timeout_ms(10_000);
    let partition = s.topics.partition();
    let (_, results) = s.retry(|router| {
        let topics = router.leader(&partition)?.call(version, &request)?.topics;
        let results = Vec::from_iter(topics.into_iter().flat_map(|topic| topic.partitions));
        Ok((
            first_error(results.iter().map(|result| result.error_code)),
            results,
        ))
    })?;
    for &(index, offset) in parts {
        s.topics.select(index);
        s.topics.delete_below(offset);
        let result = results
            .iter()
            .find(|result| result.partition_index == i32::from(index));
        let response = result.map_or("no result".to_owned(), |result| {
            let error = ErrorCode(result.error_code);
            format!("{error} low watermark {}", result.low_watermark)
        });
        let expected = format!("NONE low watermark {}", s.topics.log_start());
        let request = format!("DeleteRecords v{version} partition {index} below {offset}");
        s.expect(&request, &response, &[&expected], "KIP-107")?;
    }
    Ok(())
}

/// Adds a partition that the model does not have to the open transaction, and writes two records to it: a value and a tombstone.
pub(crate) fn write_to(s: &mut TestContext, partition: &TopicPartition, sequence: i32) -> Outcome {
    setup::await_leader(s, partition)?;
    let (id, producer) = (s.producers.id(), s.wire(s.me()));
    let version = s.features.require(ApiKey::AddPartitionsToTxn, 3)?;
    let error = s.retry(|router| {
        let coordinator = router.coordinator(CoordinatorKey::Transaction(&id))?;
        let partitions = std::slice::from_ref(partition);
        let errors = coordinator.add_partitions_to_txn(version, &id, producer, partitions)?;
        Ok(first_error(errors.iter().map(|(_, error)| error.0)))
    })?;
    let request = format!("AddPartitionsToTxn v{version} of another partition");
    s.expect(&request, &error.to_string(), &["NONE"], "KIP-98")?;
    // No key repeats, so compaction removes nothing that is committed.
    let key = |nth| {
        Some(Bytes::from(format!(
            "{}/{}",
            producer.epoch,
            sequence + nth
        )))
    };
    let batch = Batch {
        producer,
        base_sequence: sequence,
        transactional: true,
        records: vec![(key(0), Some(Bytes::from_static(b"0"))), (key(1), None)],
    };
    let records = batch.encode_at(SystemTime::now());
    let version = s.features.require(ApiKey::Produce, 11)?;
    let error = s.retry(|router| {
        let leader = router.leader(partition)?;
        Ok(leader
            .produce_bytes(version, Some(&id), partition, records.clone())?
            .error)
    })?;
    let request = format!("Produce v{version} sequence {sequence} to another partition");
    s.expect(&request, &error.to_string(), &["NONE"], "KIP-98")
}

/// Expects a `read_committed` consumer to receive the records at these offsets, from a partition that the model does not have.
pub(crate) fn expect_delivered(
    s: &mut TestContext,
    partition: &TopicPartition,
    offsets: &[i64],
) -> Outcome {
    let text = |offsets: &[i64]| format!("records at offsets {offsets:?}");
    s.expect_soon(
        "Fetch ReadCommitted of another partition",
        &text(offsets),
        "KIP-98",
        |s| {
            let fetched = fetch_all(s, partition, 0, IsolationLevel::ReadCommitted)?;
            let records = delivered(&fetched.batches, &fetched.aborted);
            Ok(text(&Vec::from_iter(
                records.iter().map(|(offset, _)| *offset),
            )))
        },
    )
}
