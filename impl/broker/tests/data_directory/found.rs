//! The contents of a data directory as clients see them, one line per item.

use fencepost::batch::{ControlRecord, RecordBatch};
use fencepost::types::{ProducerEpoch, ProducerId, TransactionResult};
use fencepost_broker::protocol::compression::decompress;
use fencepost_broker::test_support::Client;
use fencepost_broker::test_support::requests::{self, *};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use kafka_protocol::messages::{
    DescribeTransactionsRequest, GroupId, InitProducerIdRequest, ListGroupsRequest,
    ListTransactionsRequest, OffsetFetchRequest,
};

/// The fetch size in bytes.
const PIECE: i32 = 300;
/// The config source DYNAMIC_TOPIC_CONFIG.
const OF_THE_TOPIC: i8 = 1;

/// Everything that clients can see.
pub(crate) fn everything(broker: &mut impl Client) -> Vec<String> {
    let mut lines = topics(broker);
    lines.extend(transactions(broker));
    lines.extend(groups(broker));
    lines.extend(super::metadata::describe(broker));
    lines
}

/// An unused producer ID.
pub(crate) fn new_producer_id(broker: &mut impl Client) -> i64 {
    let request = InitProducerIdRequest::default().with_transactional_id(None);
    broker.succeed(5, &request).producer_id.0
}

fn topics(broker: &mut impl Client) -> Vec<String> {
    let mut topics = broker.call(12, &all_metadata()).topics;
    topics.sort_by(|one, other| one.name.cmp(&other.name));
    let mut lines = Vec::new();
    for topic in topics {
        let (name, id) = (topic.name.unwrap(), topic.topic_id);
        lines.push(format!("topic {} {id}{}", name.0, settings(broker, &name)));
        for partition in 0..topic.partitions.len() {
            let at = (name.as_str(), partition as i32);
            let (head, batches) = log(broker, at);
            if topic.is_internal {
                // The contents of internal topics are checked through the coordinators.
                let left = batches.iter().map(|it| it.header().record_count);
                lines.push(format!("{head}, {} records", left.sum::<i32>()));
            } else {
                lines.push(head);
                lines.extend(batches.iter().flat_map(records));
            }
        }
    }
    lines
}

fn settings(broker: &mut impl Client, topic: &str) -> String {
    let mut request = describe_config((TOPIC_CONFIG, topic), "");
    request.resources[0].configuration_keys = None;
    let response = broker.call(4, &request).results.remove(0);
    let own = response.configs.into_iter();
    let own = own.filter(|it| it.config_source == OF_THE_TOPIC);
    own.map(|it| format!(" {}={}", it.name, it.value.unwrap()))
        .collect()
}

fn log_start(broker: &mut impl Client, (topic, partition): (&str, i32)) -> i64 {
    const EARLIEST: i64 = -2;
    let mut request = list_offsets(topic, EARLIEST);
    request.topics[0].partitions[0].partition_index = partition;
    broker.call(7, &request).topics[0].partitions[0].offset
}

fn fetch(
    broker: &mut impl Client,
    (topic, partition): (&str, i32),
    from: i64,
    isolation: i8,
) -> PartitionData {
    let mut request = requests::fetch(topic, partition..partition + 1, from);
    request.topics[0].partitions[0].partition_max_bytes = PIECE;
    let mut response = broker.succeed(12, &request.with_isolation_level(isolation));
    response.responses.remove(0).partitions.remove(0)
}

/// The log start offset, last stable offset, log end offset and aborted transactions, and then all batches.
pub(crate) fn log(broker: &mut impl Client, at: (&str, i32)) -> (String, Vec<RecordBatch>) {
    let start = log_start(broker, at);
    let first = fetch(broker, at, start, 1);
    let (stable, end) = (first.last_stable_offset, first.high_watermark);
    let mut head = format!("{}-{} {start}..{stable}..{end}", at.0, at.1);
    let (mut from, mut aborted, mut batches) = (start, Vec::new(), Vec::new());
    while from < end {
        let committed = fetch(broker, at, from, 1).aborted_transactions;
        for it in committed.unwrap_or_default() {
            aborted.push((it.first_offset, it.producer_id.0));
        }
        let mut rest = fetch(broker, at, from, 0).records.unwrap_or_default();
        assert!(!rest.is_empty(), "nothing from {from} on");
        while !rest.is_empty() {
            let (batch, after) = RecordBatch::parse_first(rest).unwrap();
            (from, rest) = (batch.next_offset().get(), after);
            batches.push(batch);
        }
    }
    aborted.sort();
    // An aborted transaction is listed in every response that overlaps it.
    aborted.dedup();
    for (first, id) in aborted {
        head.push_str(&format!(" aborted {id} from {first}"));
    }
    (head, batches)
}

pub(crate) fn records(batch: &RecordBatch) -> Vec<String> {
    let by = batch.producer().map_or(String::new(), |it| {
        format!(" by {}", identity(it.producer_id, it.producer_epoch))
    });
    let base = batch.base_offset();
    if let Some(ControlRecord::EndTxn(marker)) = batch.control_record().unwrap() {
        let result = match marker.result {
            TransactionResult::Commit => "commit",
            TransactionResult::Abort => "abort",
        };
        return vec![format!("  {base} {result}{by}")];
    }
    let records = batch.open(&decompress).unwrap();
    let line = |record: fencepost::batch::Record<'_>| {
        let text = |bytes: Option<&[u8]>| String::from_utf8(bytes.unwrap_or_default().into());
        let key = text(record.key).unwrap();
        let value = text(record.value).unwrap();
        let compression = batch.header().compression;
        format!("  {} {key}:{value} {compression:?}{by}", record.offset)
    };
    records.iter().map(|it| line(it.unwrap())).collect()
}

fn identity(id: ProducerId, epoch: ProducerEpoch) -> String {
    format!("{id}/{epoch}")
}

pub(crate) fn transactions(broker: &mut impl Client) -> Vec<String> {
    let listed = broker.call(0, &ListTransactionsRequest::default());
    let mut ids: Vec<_> = listed
        .transaction_states
        .into_iter()
        .map(|it| it.transactional_id)
        .collect();
    ids.sort();
    let request = DescribeTransactionsRequest::default().with_transactional_ids(ids);
    let described = broker.call(0, &request).transaction_states;
    let line = |it: kafka_protocol::messages::describe_transactions_response::TransactionState| {
        let topics = it.topics.iter();
        let topics = topics.map(|it| format!(" {}{:?}", it.topic.0, it.partitions));
        format!(
            "transaction {} {} {}/{} {} ms{}",
            it.transactional_id.0,
            it.transaction_state,
            it.producer_id.0,
            it.producer_epoch,
            it.transaction_timeout_ms,
            topics.collect::<String>()
        )
    };
    described.into_iter().map(line).collect()
}

fn groups(broker: &mut impl Client) -> Vec<String> {
    let listed = broker.call(4, &ListGroupsRequest::default()).groups;
    let mut ids: Vec<GroupId> = listed.into_iter().map(|it| it.group_id).collect();
    ids.sort();
    let groups = ids.into_iter().map(|id| {
        OffsetFetchRequestGroup::default()
            .with_group_id(id)
            .with_topics(None)
    });
    let request = OffsetFetchRequest::default().with_groups(groups.collect());
    let mut lines = Vec::new();
    for group in broker.call(8, &request).groups {
        for topic in group.topics {
            for it in topic.partitions {
                let (group, topic) = (&group.group_id.0, &topic.name.0);
                let note = it.metadata.unwrap_or_default();
                let (partition, offset) = (it.partition_index, it.committed_offset);
                lines.push(format!("group {group} {topic}-{partition} {offset} {note}"));
            }
        }
    }
    lines
}
