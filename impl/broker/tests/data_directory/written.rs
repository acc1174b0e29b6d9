//! The client requests that write the sample.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord};
use fencepost_broker::test_support::requests::{self, *};
use fencepost_broker::test_support::{Client, Fixture};
use fencepost_storage::{Disk, Options, SimDisk};
use kafka_protocol::messages::ProducerId;

use super::broker::{self, NOW};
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
    let mut broker = broker::open(Arc::new(disk.clone()), SMALL, 1);
    metadata::write_before_checkpoint(&mut broker);
    in_segments(&mut broker);
    drop(broker);
    let mut broker = broker::open(Arc::new(disk.clone()), SMALL, 2);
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

fn in_segments(broker: &mut Fixture) {
    let request = create_configured_topic("orders", 2, &[("retention.ms", "-1")]);
    broker.succeed(7, &request);
    let request = create_configured_topic("prices", 1, &[("cleanup.policy", "compact")]);
    broker.succeed(7, &request);
    broker.create_topic("gone", 1);
    produce(broker, "gone", ("", "never seen again"));
    broker.checkpoint();
    broker.succeed(5, &delete_topic("gone"));

    let mut payments = Producer::new(broker, "payments");
    for number in 0..12 {
        payments.produce(broker, 0, &format!("payment {number}"));
        payments.commit_offset(broker, "billing", 100 + number);
        payments.end(broker, true);
        commit_offset(broker, "audit", 200 + number);
    }
    let mut refunds = Producer::new(broker, "refunds");
    refunds.produce(broker, 0, "refund 0");
    refunds.commit_offset(broker, "billing", 999);
    refunds.end(broker, false);
    let packed = [("a", "1"), ("b", "2"), ("a", "3")];
    produce_gzip(broker, "orders", 1, &packed);
    produce(broker, "prices", ("tea", "4"));
    broker.checkpoint();
    broker.background().compact(NOW).unwrap();
}

/// No checkpoint has any of this.
fn in_the_journal(broker: &mut Fixture) {
    broker.create_topic("late", 1);
    produce(broker, "late", ("", "gone as well"));
    broker.succeed(5, &delete_topic("late"));
    broker.succeed(3, &create_partitions("prices", 3));
    let limit = set_config((TOPIC_CONFIG, "orders"), "max.message.bytes", "5000");
    broker.succeed(1, &limit);
    broker.succeed(2, &delete_records("orders", 4));

    produce_gzip(broker, "prices", 2, &[("milk", "1"), ("milk", "2")]);
    let mut returns = Producer::new(broker, "returns");
    returns.produce(broker, 1, "return 0");
    returns.end(broker, true);
    returns.produce(broker, 1, "return 1");
    returns.end(broker, false);
    commit_offset(broker, "audit", 300);
    let mut shipping = Producer::new(broker, "shipping");
    shipping.produce(broker, 1, "shipment 0");
    shipping.commit_offset(broker, "billing", 500);
}

pub(crate) struct Producer {
    transactional_id: &'static str,
    id: ProducerId,
    epoch: i16,
    pub sequence: i32,
}

impl Producer {
    pub(crate) fn new(broker: &mut impl Client, transactional_id: &'static str) -> Self {
        let request = init_producer(transactional_id).with_transaction_timeout_ms(60_000);
        let response = broker.succeed(5, &request);
        Self {
            transactional_id,
            id: response.producer_id,
            epoch: response.producer_epoch,
            sequence: 0,
        }
    }

    pub(crate) fn produce(&mut self, broker: &mut impl Client, partition: i32, value: &str) {
        let mut batch = keyed(&[("", value)]);
        batch.producer = Some(batch_producer(self.id.0, self.epoch, self.sequence));
        batch.is_transactional = true;
        let request = requests::produce("orders", partition, &batch.write().unwrap());
        let id = Some(name(self.transactional_id));
        broker.succeed(12, &request.with_transactional_id(id));
        self.sequence += 1;
    }

    fn commit_offset(&self, broker: &mut impl Client, group: &str, offset: i64) {
        let mut request = commit_txn_offset(self.transactional_id, self.id, group, "orders");
        let partition = &mut request.topics[0].partitions[0];
        partition.committed_offset = offset;
        partition.committed_metadata = Some(name("by a transaction"));
        broker.succeed(5, &request.with_producer_epoch(self.epoch));
    }

    /// The next transaction has the next epoch, and restarts its sequences at 0.
    pub(crate) fn end(&mut self, broker: &mut impl Client, is_commit: bool) {
        let request = abort(self.transactional_id, self.id).with_producer_epoch(self.epoch);
        let response = broker.succeed(5, &request.with_committed(is_commit));
        (self.id, self.epoch) = (response.producer_id, response.producer_epoch);
        self.sequence = 0;
    }
}

/// An empty key stands for none.
fn keyed(records: &[(&str, &str)]) -> NewBatch {
    let record = |(key, value): &(&str, &str)| {
        let key = (!key.is_empty()).then(|| Bytes::from(key.to_string()));
        NewRecord::new(NOW, key, Some(Bytes::from(value.to_string())))
    };
    new_batch(0, records.iter().map(record).collect())
}

fn produce(broker: &mut Fixture, topic: &str, record: (&str, &str)) {
    let batch = keyed(&[record]).write().unwrap();
    broker.succeed(12, &requests::produce(topic, 0, &batch));
}

fn produce_gzip(broker: &mut Fixture, topic: &str, partition: i32, records: &[(&str, &str)]) {
    let batch = gzip(keyed(records).write().unwrap().bytes());
    broker.succeed(12, &produce_bytes(topic, partition, batch));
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

fn commit_offset(broker: &mut impl Client, group: &str, offset: i64) {
    let mut request = requests::commit_offset(group, "orders", 0);
    let partition = &mut request.topics[0].partitions[0];
    partition.committed_offset = offset;
    partition.committed_metadata = Some(name("by hand"));
    broker.succeed(8, &request);
}
