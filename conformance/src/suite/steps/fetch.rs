//! The Fetch and ListOffsets requests of consumers: in every version, from any offset, and waiting for records.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use fencepost_client::IsolationLevel::{self, ReadCommitted, ReadUncommitted};
use fencepost_client::{ErrorCode, PartitionLeader, TopicPartition, WireError};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::{
    ApiKey, FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse,
    OffsetForLeaderEpochRequest, TopicName,
};

use super::partition_log::PartitionLog;
use super::{compare, group, setup, topic_name};
use crate::suite::context::{Outcome, Stop, TestContext, first_error};

/// The timestamps with which ListOffsets asks for the end of the log, its start, and the record with the highest timestamp.
pub(crate) const LATEST: i64 = -1;
pub(crate) const EARLIEST: i64 = -2;
pub(crate) const MAX_TIMESTAMP: i64 = -3;
const FIRST_MAX_TIMESTAMP_VERSION: i16 = 7;
/// The first version of ListOffsets that has a timeout.
const FIRST_TIMEOUT_VERSION: i16 = 10;
/// The first version of Fetch with the epoch of the consumer's last batch (KIP-595).
const FIRST_LAST_EPOCH_VERSION: i16 = 12;
/// The first version of Fetch that identifies topics by ID (KIP-516).
const FIRST_TOPIC_ID_VERSION: i16 = 13;
const MAX_BYTES: i32 = 1 << 20;
/// The wait of a Fetch that the end of a transaction must cut short.
const LONG_WAIT: Duration = Duration::from_secs(20);
/// Such a Fetch has five seconds to return.
const WAKE_POLLS: u32 = 250;
const WAKE_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The wait of a Fetch that must run out. It also gives a Fetch time to reach the broker.
const SHORT_WAIT: Duration = Duration::from_millis(200);

/// Fetches the active partition at both isolation levels: from its start in every version, and from every offset in the last
/// version that names topics. Each response must agree with the log.
pub(crate) fn from_every_offset(s: &mut TestContext) -> Outcome {
    s.comparing(|s| {
        let log = compare::read_log(s)?;
        let named = s.features.supported(ApiKey::Fetch, 4..=12).pop();
        for version in s.features.supported(ApiKey::Fetch, 4..=18) {
            let last = if named == Some(version) {
                log.end
            } else {
                log.start
            };
            let mut request = request(s, version)?;
            for from in log.start..=last {
                request.topics[0].partitions[0].fetch_offset = from;
                for level in [ReadCommitted, ReadUncommitted] {
                    request.isolation_level = level.code();
                    expect_log(s, &log, version, level, &request)?;
                }
            }
        }
        expect_no_truncation(s, &log)
    })
}

/// A consumer that resumes from a committed offset asks where its leader epoch ends, and rewinds to a lower offset (KIP-320).
fn expect_no_truncation(s: &mut TestContext, log: &PartitionLog) -> Outcome {
    const VERSION: i16 = 4;
    let partition = s.topics.partition();
    let epoch = leader(s, &partition)?.leader_epoch;
    if epoch < 0 || !s.features.supports(ApiKey::OffsetForLeaderEpoch, VERSION) {
        return Ok(());
    }
    let wanted = OffsetForLeaderPartition::default()
        .with_partition(partition.partition)
        .with_current_leader_epoch(epoch)
        .with_leader_epoch(epoch);
    let topic = OffsetForLeaderTopic::default()
        .with_topic(topic_name(s))
        .with_partitions(vec![wanted]);
    let request = OffsetForLeaderEpochRequest::default()
        .with_replica_id((-1).into())
        .with_topics(vec![topic]);
    let (error, ends) = s.retry(|router| {
        let topics = router.leader(&partition)?.call(VERSION, &request)?.topics;
        let results = Vec::from_iter(topics.iter().flat_map(|topic| &topic.partitions));
        let error = first_error(results.iter().map(|result| result.error_code));
        let ends = Vec::from_iter(results.iter().map(|result| result.end_offset));
        Ok((error, ends))
    })?;
    let text = format!("OffsetForLeaderEpoch v{VERSION} of the current epoch");
    let expected = format!("NONE [{}]", log.end);
    s.expect(&text, &format!("{error} {ends:?}"), &[&expected], "KIP-320")
}

fn expect_log(
    s: &mut TestContext,
    log: &PartitionLog,
    version: i16,
    level: IsolationLevel,
    request: &FetchRequest,
) -> Outcome {
    const EXPECTED: &str = "the records of the log";
    let partition = s.topics.partition();
    let from = request.topics[0].partitions[0].fetch_offset;
    let text = format!("Fetch v{version} {level:?} from offset {from}");
    s.expect_soon(&text, EXPECTED, "KIP-98: isolation levels", |s| {
        let (_, data) =
            s.retry(|router| only_partition(router.leader(&partition)?.call(version, request)?))?;
        Ok(match log.check_fetch(version, level, from, &data) {
            Ok(0) if !log.readable(from, level).is_empty() => "no batch".to_owned(),
            Ok(_) => EXPECTED.to_owned(),
            Err(difference) => difference,
        })
    })
}

/// A `read_committed` Fetch of the active partition from offset 0, which does not wait.
fn request(s: &mut TestContext, version: i16) -> Result<FetchRequest, Stop> {
    let epoch = leader(s, &s.topics.partition())?.leader_epoch;
    let mut request = FetchRequest::default();
    let mut partition = FetchPartition::default()
        .with_partition(s.topics.index().into())
        .with_current_leader_epoch(epoch)
        .with_partition_max_bytes(MAX_BYTES);
    if version >= FIRST_LAST_EPOCH_VERSION {
        partition.last_fetched_epoch = epoch;
    } else {
        // kafka-go and sarama send these instead of the defaults, and Kafka ignores both.
        request.session_id = -1;
        partition.log_start_offset = 0;
    }
    let mut topic = FetchTopic::default().with_partitions(vec![partition]);
    match version {
        ..FIRST_TOPIC_ID_VERSION => topic.topic = topic_name(s),
        FIRST_TOPIC_ID_VERSION.. => topic.topic_id = group::topic_id(s)?,
    }
    Ok(request
        .with_max_bytes(MAX_BYTES)
        .with_isolation_level(ReadCommitted.code())
        .with_topics(vec![topic]))
}

/// A partition's leader. Its epoch is -1 if Metadata has none.
fn leader(s: &mut TestContext, wanted: &TopicPartition) -> Result<PartitionLeader, Stop> {
    let (error, leaders) = s.retry(|router| router.any()?.leaders(&wanted.topic))?;
    let leader = leaders
        .into_iter()
        .find(|leader| leader.partition == wanted.partition);
    leader.ok_or_else(|| Stop::Unclear(format!("Metadata lists no leader: {error}")))
}

fn only_partition(response: FetchResponse) -> Result<(ErrorCode, PartitionData), WireError> {
    let mut partitions = response
        .responses
        .into_iter()
        .flat_map(|topic| topic.partitions);
    match (partitions.next(), partitions.next()) {
        (Some(data), None) => Ok((ErrorCode(data.error_code), data)),
        _ => Err(WireError::Malformed(
            "Fetch of one partition returns another number".to_owned(),
        )),
    }
}

/// Looks up a timestamp in the active partition with every version of ListOffsets, and expects an offset for each level. The
/// request first names those of the `empty` partitions that have the same leader.
pub(crate) fn list_offsets(
    s: &mut TestContext,
    empty: &[TopicPartition],
    timestamp: i64,
    [committed, uncommitted]: [i64; 2],
) -> Outcome {
    let partition = s.topics.partition();
    let own_leader = leader(s, &partition)?.leader;
    let mut topics = BTreeMap::<&str, Vec<ListOffsetsPartition>>::new();
    let mut named = Vec::new();
    for wanted in empty.iter().chain([&partition]) {
        let leader = leader(s, wanted)?;
        if leader.leader == own_leader {
            let entry = ListOffsetsPartition::default()
                .with_partition_index(wanted.partition)
                .with_current_leader_epoch(leader.leader_epoch)
                .with_timestamp(timestamp);
            topics.entry(&wanted.topic).or_default().push(entry);
            named.push(wanted);
        }
    }
    let topics = topics.into_iter().rev().map(|(name, partitions)| {
        ListOffsetsTopic::default()
            .with_name(TopicName(name.to_owned().into()))
            .with_partitions(partitions)
    });
    let in_empty = if matches!(timestamp, LATEST | EARLIEST) {
        0
    } else {
        -1
    };
    let mut request = ListOffsetsRequest::default()
        .with_replica_id((-1).into())
        .with_topics(topics.collect());
    let first = if timestamp == MAX_TIMESTAMP {
        FIRST_MAX_TIMESTAMP_VERSION
    } else {
        2
    };
    for version in s.features.supported(ApiKey::ListOffsets, first..=11) {
        if version >= FIRST_TIMEOUT_VERSION {
            request.timeout_ms = 10_000;
        }
        for (level, offset) in [(ReadCommitted, committed), (ReadUncommitted, uncommitted)] {
            request.isolation_level = level.code();
            let text = format!("ListOffsets v{version} {level:?} of timestamp {timestamp}");
            let offset_of = |wanted: &TopicPartition| {
                if *wanted == partition {
                    offset
                } else {
                    in_empty
                }
            };
            let expected = named
                .iter()
                .map(|wanted| ((*wanted).clone(), offset_of(wanted)));
            let expected = offsets_text(ErrorCode::NONE, expected.collect());
            s.expect_soon(&text, &expected, "KIP-79, KIP-98", |s| {
                let (error, offsets) = s.retry(|router| {
                    Ok(listed_offsets(
                        router.leader(&partition)?.call(version, &request)?,
                    ))
                })?;
                Ok(offsets_text(error, offsets))
            })?;
        }
    }
    Ok(())
}

fn listed_offsets(response: ListOffsetsResponse) -> (ErrorCode, BTreeMap<TopicPartition, i64>) {
    let (mut errors, mut offsets) = (Vec::new(), BTreeMap::new());
    for topic in &response.topics {
        for result in &topic.partitions {
            errors.push(result.error_code);
            offsets.insert(
                TopicPartition::new(&topic.name, result.partition_index),
                result.offset,
            );
        }
    }
    (first_error(errors), offsets)
}

fn offsets_text(error: ErrorCode, offsets: BTreeMap<TopicPartition, i64>) -> String {
    format!("{error} {:?}", Vec::from_iter(offsets.into_values()))
}

/// A `read_committed` Fetch of the active partition that waits for its first record, and the version in which to send it.
fn waiting_request(s: &mut TestContext, max_wait: Duration) -> Result<(i16, FetchRequest), Stop> {
    let version = s.features.supported(ApiKey::Fetch, 4..=12).pop();
    let version = version.ok_or_else(|| Stop::Skip("the broker lacks Fetch v4".to_owned()))?;
    let request = request(s, version)?.with_min_bytes(1);
    Ok((
        version,
        request.with_max_wait_ms(max_wait.as_millis() as i32),
    ))
}

/// The active partition begins with an open transaction. A Fetch must wait, or consumers would poll in a busy loop.
pub(crate) fn waits_for_open_transaction(s: &mut TestContext) -> Outcome {
    const EXPECTED: &str = "no records, after waiting";
    let (version, request) = waiting_request(s, SHORT_WAIT)?;
    let partition = s.topics.partition();
    let sent = Instant::now();
    let (error, data) =
        s.retry(|router| only_partition(router.leader(&partition)?.call(version, &request)?))?;
    let response = if error != ErrorCode::NONE {
        error.to_string()
    } else if data.records.is_some_and(|records| !records.is_empty()) {
        "records of the open transaction".to_owned()
    } else if sent.elapsed() < SHORT_WAIT / 2 {
        "no records, without waiting".to_owned()
    } else {
        EXPECTED.to_owned()
    };
    let text = format!(
        "Fetch v{version} ReadCommitted, waiting up to {} ms",
        request.max_wait_ms
    );
    s.expect(&text, &response, &[EXPECTED], "KIP-98: last stable offset")
}

/// Runs `end_transaction` while a Fetch waits behind that transaction, which begins the active partition. The Fetch must return
/// long before its wait runs out.
pub(crate) fn is_woken_by(
    s: &mut TestContext,
    end_transaction: impl FnOnce(&mut TestContext) -> Outcome,
) -> Outcome {
    const EXPECTED: &str = "a response when the transaction ends";
    let (version, request) = waiting_request(s, LONG_WAIT)?;
    let partition = s.topics.partition();
    let mut consumer = s.router.fork(LONG_WAIT);
    let waiter = std::thread::spawn(move || {
        // Any response, and even a closed connection, makes a consumer fetch again.
        let _ = consumer
            .leader(&partition)
            .and_then(|leader| leader.call(version, &request));
    });
    setup::sleep(s, SHORT_WAIT)?;
    end_transaction(s)?;
    setup::settle(s)?;
    // Polls are counted instead of time, so that a suspended process accuses no broker.
    for _ in 0..WAKE_POLLS {
        if waiter.is_finished() {
            break;
        }
        setup::sleep(s, WAKE_POLL_INTERVAL)?;
    }
    let response = if waiter.is_finished() {
        EXPECTED
    } else {
        "no response 5 s after the transaction has ended"
    };
    let text = format!(
        "Fetch v{version} ReadCommitted, waiting up to {} s",
        LONG_WAIT.as_secs()
    );
    s.expect(&text, response, &[EXPECTED], "KIP-98: last stable offset")
}
