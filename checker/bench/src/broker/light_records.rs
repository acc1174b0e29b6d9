//! A minimal producer and consumer of plain records. The producer sends the same batches again and again, and the consumer reads
//! only their headers, so the broker does nearly all the work.
//!
//! Batch sizes, requests in flight and fetch sizes are the Java clients' defaults.

use std::io::Write;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use fencepost::batch::{Codecs, Compression, NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};
use fencepost_client::{Connection, ErrorCode, Frame};
use fencepost_storage::Random;
use fencepost_storage::compression::KafkaCodecs;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{FetchRequest, FetchResponse, ProduceRequest, ProduceResponse};
use kafka_protocol::protocol::{Decodable, Encodable};

use super::admin::{self, Attempt, check, check_or_retry, text};
use super::light::PRODUCE;
use super::measured::Broker;
use fencepost_model::exit::Failure;

const FETCH: Frame = Frame {
    api_key: 1,
    api_version: 12,
    request_header: 2,
    response_header: 1,
};
const PARTITIONS_PER_SHARD: u16 = 10;
const BATCH_BYTES: u32 = 16 << 10;
const IN_FLIGHT: usize = 5;
const FETCH_BYTES: i32 = 1 << 20;
/// The vocabulary size, which determines how compressible values are.
const WORDS: u64 = 256;

/// Positions in a batch's header.
const LENGTH: usize = 8;
const CRC: usize = 17;
const ATTRIBUTES: usize = 21;
const LAST_OFFSET_DELTA: usize = 23;
const RECORDS: usize = 61;

/// Writes to all leaders concurrently.
pub(super) struct Producer(Vec<Sender>);

impl Producer {
    /// Creates the topic.
    pub(super) fn connect(
        broker: &Broker,
        topic: &str,
        size: u32,
        is_lz4: bool,
    ) -> Result<Self, Failure> {
        admin::create_topic(
            broker,
            topic,
            PARTITIONS_PER_SHARD * broker.layout().shards as u16,
        )?;
        let records_per_batch = (BATCH_BYTES / size).max(1);
        admin::retry(broker, "connecting a producer", |_| {
            // Kafka creates the partitions after its response, which must not count as producing.
            Consumer::connect(broker, topic)?.fetch()?;
            let batch = batch(size, records_per_batch, is_lz4)?;
            let mut senders = Vec::new();
            for (connection, partitions) in admin::connect_to_leaders(broker, topic)? {
                let partitions = partitions.into_iter().map(|index| {
                    PartitionProduceData::default()
                        .with_index(index)
                        .with_records(Some(batch.clone().into()))
                });
                let topic = TopicProduceData::default()
                    .with_name(text(topic))
                    .with_partition_data(partitions.collect());
                let mut request = Vec::new();
                ProduceRequest::default()
                    .with_acks(-1)
                    .with_timeout_ms(30_000)
                    .with_topic_data(vec![topic])
                    .encode(&mut request, PRODUCE.api_version)?;
                senders.push(Sender {
                    connection,
                    request,
                    records_per_batch,
                });
            }
            Ok(Self(senders))
        })
    }

    /// Returns the number of acknowledged records.
    pub(super) fn run(&mut self, time: Duration) -> Attempt<u64> {
        thread::scope(|scope| {
            let senders = self.0.iter_mut();
            let threads = Vec::from_iter(
                senders.map(|it| scope.spawn(move || it.run(time).map_err(|it| it.to_string()))),
            );
            threads
                .into_iter()
                .map(|it| Ok(it.join().expect("a sender does not panic")?))
                .sum()
        })
    }
}

/// Writes to the partitions of one leader.
struct Sender {
    connection: Connection,
    request: Vec<u8>,
    records_per_batch: u32,
}

impl Sender {
    fn run(&mut self, time: Duration) -> Attempt<u64> {
        let (end, mut in_flight, mut records) = (Instant::now() + time, 0, 0);
        loop {
            while in_flight < IN_FLIGHT && Instant::now() < end {
                self.connection.send(PRODUCE, &self.request)?;
                in_flight += 1;
            }
            if in_flight == 0 {
                return Ok(records);
            }
            in_flight -= 1;
            let mut body = self.connection.receive(PRODUCE)?;
            let topics = ProduceResponse::decode(&mut body, PRODUCE.api_version)?.responses;
            let mut is_rejected = false;
            for partition in topics.iter().flat_map(|it| &it.partition_responses) {
                match check_or_retry(ErrorCode(partition.error_code))? {
                    true => records += u64::from(self.records_per_batch),
                    false => is_rejected = true,
                }
            }
            if is_rejected {
                thread::sleep(Duration::from_millis(1));
            }
        }
    }
}

/// Reads from the leaders in turn.
pub(super) struct Consumer(Vec<Fetcher>);

impl Consumer {
    /// Starts at offset 0.
    pub(super) fn connect(broker: &Broker, topic: &str) -> Attempt<Self> {
        let fetcher = |(connection, partitions): (Connection, Vec<i32>)| {
            let partitions = partitions.into_iter().map(|index| {
                FetchPartition::default()
                    .with_partition(index)
                    .with_partition_max_bytes(FETCH_BYTES)
            });
            let topic = FetchTopic::default()
                .with_topic(text(topic))
                .with_partitions(partitions.collect());
            let request = FetchRequest::default()
                .with_max_bytes(50 << 20)
                .with_topics(vec![topic]);
            Fetcher {
                connection,
                request,
            }
        };
        let leaders = admin::connect_to_leaders(broker, topic)?;
        Ok(Self(leaders.into_iter().map(fetcher).collect()))
    }

    /// Reads until the end of the topic or of the time. Returns the number of records.
    pub(super) fn run(&mut self, time: Duration) -> Attempt<u64> {
        let (end, mut records) = (Instant::now() + time, 0);
        while Instant::now() < end {
            match self.fetch()? {
                0 => break,
                fetched => records += fetched,
            }
        }
        Ok(records)
    }

    /// Sends a Fetch, and leaves its response in the socket.
    pub(super) fn stall(&mut self) -> Attempt<()> {
        self.0.iter_mut().try_for_each(Fetcher::send)
    }

    fn fetch(&mut self) -> Attempt<u64> {
        self.0.iter_mut().map(Fetcher::fetch).sum()
    }
}

/// Reads the partitions of one leader.
struct Fetcher {
    connection: Connection,
    request: FetchRequest,
}

impl Fetcher {
    fn send(&mut self) -> Attempt<()> {
        let mut body = Vec::new();
        self.request.encode(&mut body, FETCH.api_version)?;
        Ok(self.connection.send(FETCH, &body)?)
    }

    fn fetch(&mut self) -> Attempt<u64> {
        // `Connection::call` copies the response, which would make this client the limit.
        self.send()?;
        let response =
            FetchResponse::decode(&mut self.connection.receive(FETCH)?, FETCH.api_version)?;
        let mut records = 0;
        for data in response.responses.iter().flat_map(|it| &it.partitions) {
            check(ErrorCode(data.error_code))?;
            let wanted = self.request.topics[0].partitions.iter_mut();
            let mut wanted = wanted.filter(|it| it.partition == data.partition_index);
            let offset = &mut wanted.next().ok_or("unknown partition")?.fetch_offset;
            let mut log = data.records.as_deref().unwrap_or_default();
            // Kafka may end with a partial batch.
            while let Some(length) = number_at(log, LENGTH)
                && let Some((batch, rest)) = log.split_at_checked(LENGTH + 4 + length as usize)
            {
                let count = number_at(batch, LAST_OFFSET_DELTA).ok_or("a short batch")? + 1;
                *offset += i64::from(count);
                records += u64::from(count);
                log = rest;
            }
        }
        Ok(records)
    }
}

fn number_at(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(at..)?.first_chunk()?))
}

/// Values are words in a random order, the same in every run.
fn batch(size: u32, records: u32, is_lz4: bool) -> Attempt<Vec<u8>> {
    let now = Timestamp::from_millis(UNIX_EPOCH.elapsed()?.as_millis().try_into()?);
    let mut random = Random::new(1);
    let mut value = || {
        let mut text = Vec::new();
        while text.len() < size as usize {
            let word = Random::new(random.below(WORDS)).number() as u32;
            text.extend(format!("{word:x} ").bytes());
        }
        text.truncate(size as usize);
        text.into()
    };
    let plain = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: (0..records)
            .map(|_| NewRecord::new(now, None, Some(value())))
            .collect(),
    }
    .write()?;
    let plain = plain.bytes();
    if !is_lz4 {
        return Ok(plain.to_vec());
    }
    let mut bytes = plain[..RECORDS].to_vec();
    let mut encoder = KafkaCodecs::for_log().encoder(Compression::Lz4, &mut bytes)?;
    encoder.write_all(&plain[RECORDS..])?;
    encoder.finish()?;
    let length = u32::try_from(bytes.len() - LENGTH - 4)?;
    bytes[LENGTH..][..4].copy_from_slice(&length.to_be_bytes());
    bytes[ATTRIBUTES + 1] |= 3;
    let crc = crc32c::crc32c(&bytes[ATTRIBUTES..]);
    bytes[CRC..][..4].copy_from_slice(&crc.to_be_bytes());
    Ok(bytes)
}
