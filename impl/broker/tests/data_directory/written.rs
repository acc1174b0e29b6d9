//! The client requests that write the sample.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::{BatchProducer, NewBatch, NewRecord};
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence};
use fencepost_storage::{Disk, Options, SimDisk};
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest,
    EndTxnRequest, GroupId, IncrementalAlterConfigsRequest, InitProducerIdRequest,
    OffsetCommitRequest, ProduceRequest, ProducerId as WireProducerId, TopicName, TransactionalId,
    TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::broker::{Broker, NOW};
use super::client::Client;
use super::metadata;

/// Small files, so that there are several of each kind.
const SMALL: Options = Options {
    fsync: fencepost_storage::Fsync::Group,
    journal_file_bytes: 16 << 10,
    segment_bytes: 1000,
    segment_ms: i64::MAX,
    retention_ms: -1,
    retention_bytes: -1,
    producer_expiration_ms: i64::MAX,
};

/// Writes the sample into an empty directory. The broker shuts down cleanly once, and is killed at the end.
pub(crate) fn write(to: &Path) {
    let disk = SimDisk::new(1);
    let mut broker = Broker::open(Arc::new(disk.clone()), SMALL, 1);
    metadata::write_before_checkpoint(&mut broker);
    in_segments(&mut broker);
    drop(broker);
    let mut broker = Broker::open(Arc::new(disk.clone()), SMALL, 2);
    metadata::write_after_checkpoint(&mut broker);
    in_the_journal(&mut broker);
    save(&disk, to);
}

pub(crate) fn save(disk: &SimDisk, to: &Path) {
    for (path, length) in disk.files() {
        let mut bytes = vec![0; length as usize];
        let file = disk.open(&path).unwrap();
        file.read_at(&mut bytes, 0).unwrap();
        let path = to.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
}

fn in_segments(broker: &mut Broker) {
    create(broker, "orders", 2, &[("retention.ms", "-1")]);
    create(broker, "prices", 1, &[("cleanup.policy", "compact")]);
    create(broker, "gone", 1, &[]);
    produce(broker, "gone", 0, None, &[("", "never seen again")], false);
    broker.store();
    delete(broker, "gone");

    let mut payments = Producer::new(broker, "payments");
    for number in 0..12 {
        payments.produce(broker, "orders", 0, &format!("payment {number}"));
        payments.commit_offset(broker, "billing", 100 + number);
        payments.end(broker, true);
        commit_offset(broker, "audit", 200 + number);
    }
    let mut refunds = Producer::new(broker, "refunds");
    refunds.produce(broker, "orders", 0, "refund 0");
    refunds.commit_offset(broker, "billing", 999);
    refunds.end(broker, false);
    let packed = [("a", "1"), ("b", "2"), ("a", "3")];
    produce(broker, "orders", 1, None, &packed, true);
    produce(broker, "prices", 0, None, &[("tea", "4")], false);
    broker.store();
    broker.compact();
}

/// No checkpoint has any of this.
fn in_the_journal(broker: &mut Broker) {
    create(broker, "late", 1, &[]);
    produce(broker, "late", 0, None, &[("", "gone as well")], false);
    delete(broker, "late");
    let topic = CreatePartitionsTopic::default()
        .with_assignments(None)
        .with_name(name("prices"))
        .with_count(3);
    let request = CreatePartitionsRequest::default().with_topics(vec![topic]);
    assert_eq!(broker.call(3, &request).results[0].error_code, 0);
    let setting = AlterableConfig::default()
        .with_name("max.message.bytes".into())
        .with_value(Some("5000".into()));
    let resource = AlterConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name("orders".into())
        .with_configs(vec![setting]);
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
    assert_eq!(broker.call(1, &request).responses[0].error_code, 0);
    let partition = DeleteRecordsPartition::default().with_offset(4);
    let topic = DeleteRecordsTopic::default()
        .with_name(name("orders"))
        .with_partitions(vec![partition]);
    let request = DeleteRecordsRequest::default().with_topics(vec![topic]);
    let response = broker.call(2, &request);
    assert_eq!(response.topics[0].partitions[0].error_code, 0);

    produce(
        broker,
        "prices",
        2,
        None,
        &[("milk", "1"), ("milk", "2")],
        true,
    );
    let mut returns = Producer::new(broker, "returns");
    returns.produce(broker, "orders", 1, "return 0");
    returns.end(broker, true);
    returns.produce(broker, "orders", 1, "return 1");
    returns.end(broker, false);
    commit_offset(broker, "audit", 300);
    let mut shipping = Producer::new(broker, "shipping");
    shipping.produce(broker, "orders", 1, "shipment 0");
    shipping.commit_offset(broker, "billing", 500);
}

pub(crate) struct Producer {
    id: TransactionalId,
    producer: (WireProducerId, i16),
    pub sequence: i32,
}

impl Producer {
    pub(crate) fn new(broker: &mut impl Client, id: &'static str) -> Self {
        let id = TransactionalId(StrBytes::from_static_str(id));
        let request = InitProducerIdRequest::default()
            .with_transactional_id(Some(id.clone()))
            .with_transaction_timeout_ms(60_000);
        let response = broker.call(5, &request);
        assert_eq!(response.error_code, 0);
        Self {
            id,
            producer: (response.producer_id, response.producer_epoch),
            sequence: 0,
        }
    }

    pub(crate) fn produce(
        &mut self,
        broker: &mut impl Client,
        topic: &'static str,
        partition: i32,
        value: &str,
    ) {
        produce(
            broker,
            topic,
            partition,
            Some(&*self),
            &[("", value)],
            false,
        );
        self.sequence += 1;
    }

    fn commit_offset(&self, broker: &mut impl Client, group: &'static str, offset: i64) {
        let partition = TxnOffsetCommitRequestPartition::default()
            .with_committed_offset(offset)
            .with_committed_metadata(Some("by a transaction".into()));
        let topic = TxnOffsetCommitRequestTopic::default()
            .with_name(name("orders"))
            .with_partitions(vec![partition]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(self.id.clone())
            .with_group_id(GroupId(StrBytes::from_static_str(group)))
            .with_producer_id(self.producer.0)
            .with_producer_epoch(self.producer.1)
            .with_topics(vec![topic]);
        let response = broker.call(5, &request);
        assert_eq!(response.topics[0].partitions[0].error_code, 0);
    }

    /// The next transaction has the next epoch, and restarts its sequences at 0.
    pub(crate) fn end(&mut self, broker: &mut impl Client, is_commit: bool) {
        let request = EndTxnRequest::default()
            .with_transactional_id(self.id.clone())
            .with_producer_id(self.producer.0)
            .with_producer_epoch(self.producer.1)
            .with_committed(is_commit);
        let response = broker.call(5, &request);
        assert_eq!(response.error_code, 0);
        self.producer = (response.producer_id, response.producer_epoch);
        self.sequence = 0;
    }
}

fn produce(
    broker: &mut impl Client,
    topic: &'static str,
    partition: i32,
    producer: Option<&Producer>,
    records: &[(&str, &str)],
    is_packed: bool,
) {
    let record = |(key, value): &(&str, &str)| {
        let key = (!key.is_empty()).then(|| Bytes::from(key.to_string()));
        NewRecord::new(NOW, key, Some(Bytes::from(value.to_string())))
    };
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: producer.map(|it| BatchProducer {
            producer_id: ProducerId::new(it.producer.0.0),
            producer_epoch: ProducerEpoch::new(it.producer.1),
            base_sequence: Some(Sequence::new(it.sequence)),
        }),
        is_transactional: producer.is_some(),
        is_control: false,
        records: records.iter().map(record).collect(),
    };
    let mut bytes = batch.write().unwrap().bytes().clone();
    if is_packed {
        bytes = gzip(&bytes);
    }
    let data = PartitionProduceData::default()
        .with_index(partition)
        .with_records(Some(bytes));
    let topic = TopicProduceData::default()
        .with_name(name(topic))
        .with_partition_data(vec![data]);
    let request = ProduceRequest::default()
        .with_transactional_id(producer.map(|it| it.id.clone()))
        .with_acks(-1)
        .with_topic_data(vec![topic]);
    let response = broker.call(12, &request);
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

/// The batch as a client sends it with `compression.type=gzip`.
fn gzip(batch: &[u8]) -> Bytes {
    let (header, records) = batch.split_at(61);
    let mut encoder = flate2::write::GzEncoder::new(header.to_vec(), Default::default());
    encoder.write_all(records).unwrap();
    let mut packed = encoder.finish().unwrap();
    // After the offset: the length of all that follows it; then the checksum, and the attributes, which it covers.
    let length = u32::try_from(packed.len() - 12).unwrap();
    packed[8..12].copy_from_slice(&length.to_be_bytes());
    packed[22] |= 1;
    let crc = crc32c::crc32c(&packed[21..]);
    packed[17..21].copy_from_slice(&crc.to_be_bytes());
    packed.into()
}

pub(crate) fn name(topic: &'static str) -> TopicName {
    TopicName(StrBytes::from_static_str(topic))
}

pub(crate) fn create(
    broker: &mut impl Client,
    topic: &'static str,
    partitions: i32,
    config: &[(&'static str, &'static str)],
) {
    let config = config.iter().map(|&(key, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_static_str(key))
            .with_value(Some(StrBytes::from_static_str(value)))
    });
    let topic = CreatableTopic::default()
        .with_name(name(topic))
        .with_num_partitions(partitions)
        .with_replication_factor(1)
        .with_configs(config.collect());
    let request = CreateTopicsRequest::default().with_topics(vec![topic]);
    assert_eq!(broker.call(7, &request).topics[0].error_code, 0);
}

pub(crate) fn delete(broker: &mut impl Client, topic: &'static str) {
    let request = DeleteTopicsRequest::default().with_topic_names(vec![name(topic)]);
    assert_eq!(broker.call(5, &request).responses[0].error_code, 0);
}

fn commit_offset(broker: &mut impl Client, group: &'static str, offset: i64) {
    let partition = OffsetCommitRequestPartition::default()
        .with_committed_offset(offset)
        .with_committed_metadata(Some("by hand".into()));
    let topic = OffsetCommitRequestTopic::default()
        .with_name(name("orders"))
        .with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default()
        .with_group_id(GroupId(StrBytes::from_static_str(group)))
        .with_generation_id_or_member_epoch(-1)
        .with_topics(vec![topic]);
    let response = broker.call(8, &request);
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
}
