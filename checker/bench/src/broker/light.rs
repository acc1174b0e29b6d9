//! A minimal producer, for machines on which Java clients would take the CPU from the broker.
//!
//! Like Kafka's producer under transaction version 2, it sends one Produce with `acks=all` to each leader, then EndTxn.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use fencepost_client::{Batch, Connection, ErrorCode, Frame, InitProducerId, TransactionResult};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{ProduceRequest, ProduceResponse};
use kafka_protocol::protocol::{Decodable, Encodable};

use super::admin::{self, Attempt, TIMEOUT, check, check_or_retry, text};
use super::measured::Broker;
use super::statistics::percentile;
use super::usage::Used;
use super::workload::{Locality, Observed, PREFIX, Timing, Workload};
use fencepost_model::exit::Failure;

pub(super) const PRODUCE: Frame = Frame {
    api_key: 0,
    api_version: 12,
    request_header: 2,
    response_header: 1,
};
const VALUE_BYTES: usize = 100;
const RETRIES: usize = 1_000;
const BACKOFF: Duration = Duration::from_millis(1);

/// Takes one sample. Also returns the broker's resource use before and after its measured phase.
pub(super) fn run(
    broker: &Broker,
    workload: &Workload,
    timing: Timing,
) -> Result<(Observed, Used, Used), Failure> {
    let connect = |number| {
        admin::retry(broker, "initializing a producer", |bootstrap| {
            Producer::connect(broker, bootstrap, workload, number)
        })
    };
    let producers = (0..workload.producers)
        .map(connect)
        .collect::<Result<Vec<_>, _>>()?;
    let begin = Instant::now() + timing.ramp_up;
    let end = begin + timing.measured;
    let work = |number, mut producer: Producer| {
        let (mut latencies, mut failed) = (Vec::new(), 0);
        while let Some(started) = Some(Instant::now()).filter(|now| *now < end) {
            if let Err(error) = producer.transaction() {
                eprintln!("{}, producer {number}: {error}", broker.name());
                failed += 1;
                producer = connect(number)?;
            } else if (begin..end).contains(&Instant::now()) {
                latencies.push(started.elapsed().as_secs_f64() * 1e3);
            }
        }
        Ok::<_, Failure>((latencies, failed))
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..)
            .zip(producers)
            .map(|(number, it)| scope.spawn(move || work(number, it)))
            .collect();
        let [before, after] = [begin, end].map(|instant| {
            thread::sleep(instant.saturating_duration_since(Instant::now()));
            broker.used()
        });
        let (mut latencies, mut failed) = (Vec::new(), 0);
        for thread in threads {
            let result = thread.join().expect("a producer does not panic")?;
            latencies.extend(result.0);
            failed += result.1;
        }
        let observed = Observed {
            commits: latencies.len() as u64,
            failed,
            seconds: timing.measured.as_secs_f64(),
            p50_ms: percentile(&latencies, 50),
            p99_ms: percentile(&latencies, 99),
            flushes: None,
        };
        Ok((observed, before, after))
    })
}

pub(super) fn transactional_id(number: u16) -> String {
    format!("{PREFIX}{number}")
}

pub(super) struct Producer {
    transactional_id: String,
    /// The next transaction's batch, with the current producer ID and epoch. Every epoch starts at sequence 0.
    batch: Batch,
    /// By node ID.
    nodes: BTreeMap<i32, Connection>,
    coordinator: i32,
    /// By the node ID of the leader.
    requests: BTreeMap<i32, ProduceRequest>,
}

impl Producer {
    pub(super) fn connect(
        broker: &Broker,
        mut bootstrap: Connection,
        workload: &Workload,
        number: u16,
    ) -> Attempt<Self> {
        let transactional_id = transactional_id(number);
        let (topic, _) = workload.topic();
        let (error, mut leaders) = bootstrap.leaders(&topic)?;
        check(error)?;
        let coordinator = admin::coordinator(&mut bootstrap, &transactional_id)?.node_id;
        leaders.sort_by_key(|it| it.partition);
        if let Some((_, locality)) = workload.placement {
            leaders.retain(|it| (it.leader == coordinator) == (locality == Locality::Local));
        }
        if leaders.len() < workload.partitions.into() {
            return Err("too few partitions have a suitable leader".into());
        }
        let empty = ProduceRequest::default()
            .with_transactional_id(Some(text(&transactional_id)))
            .with_acks(-1)
            .with_timeout_ms(30_000)
            .with_topic_data(vec![TopicProduceData::default().with_name(text(&topic))]);
        let mut requests = BTreeMap::new();
        let own = leaders.iter().cycle().skip(number.into());
        for partition in own.take(workload.partitions.into()) {
            check(partition.error)?;
            let request = requests
                .entry(partition.leader)
                .or_insert_with(|| empty.clone());
            request.topic_data[0]
                .partition_data
                .push(PartitionProduceData::default().with_index(partition.partition));
        }
        let mut nodes = BTreeMap::new();
        for node in bootstrap.brokers()? {
            if node.id == coordinator || requests.contains_key(&node.id) {
                let endpoint = broker.endpoint(0).sibling(&node.host, node.port);
                nodes.insert(node.id, Connection::connect(&endpoint, TIMEOUT)?);
            }
        }
        let init = node(&mut nodes, coordinator)?
            .init_producer_id(5, InitProducerId::plain(&transactional_id))?;
        check(init.error)?;
        let batch = Batch::transactional(init.producer, 0, &"x".repeat(VALUE_BYTES));
        Ok(Self {
            transactional_id,
            batch,
            nodes,
            coordinator,
            requests,
        })
    }

    pub(super) fn transaction(&mut self) -> Attempt<()> {
        retrying(|| self.produce())?;
        retrying(|| self.commit())
    }

    /// Writes to all leaders concurrently. On a retry, those that already have the batch deduplicate it.
    fn produce(&mut self) -> Attempt<ErrorCode> {
        let records = Some(encode_with_timestamp(&self.batch)?.into());
        for (leader, request) in &mut self.requests {
            for partition in &mut request.topic_data[0].partition_data {
                partition.records.clone_from(&records);
            }
            let mut body = Vec::new();
            request.encode(&mut body, PRODUCE.api_version)?;
            node(&mut self.nodes, *leader)?.send(PRODUCE, &body)?;
        }
        let mut error = None;
        for leader in self.requests.keys() {
            let mut body = node(&mut self.nodes, *leader)?.receive(PRODUCE)?;
            let topics = ProduceResponse::decode(&mut body, PRODUCE.api_version)?.responses;
            let partitions = topics.iter().flat_map(|it| &it.partition_responses);
            error = error.or(partitions.map(|it| it.error_code).find(|it| *it != 0));
        }
        Ok(error.map_or(ErrorCode::NONE, ErrorCode))
    }

    fn commit(&mut self) -> Attempt<ErrorCode> {
        let coordinator = node(&mut self.nodes, self.coordinator)?;
        let fencepost_client::EndTxnResponse { error, producer } = coordinator.end_txn(
            5,
            &self.transactional_id,
            self.batch.producer,
            TransactionResult::Commit,
        )?;
        if error == ErrorCode::NONE {
            self.batch.producer = producer;
        }
        Ok(error)
    }
}

fn node(nodes: &mut BTreeMap<i32, Connection>, id: i32) -> Attempt<&mut Connection> {
    Ok(nodes
        .get_mut(&id)
        .ok_or("the node is not in the metadata")?)
}

fn retrying(mut request: impl FnMut() -> Attempt<ErrorCode>) -> Attempt<()> {
    for _ in 0..RETRIES {
        if check_or_retry(request()?)? {
            return Ok(());
        }
        thread::sleep(BACKOFF);
    }
    check(request()?)
}

/// [`Batch::encode`] writes timestamp 0, with which retention would delete segments during the benchmark.
fn encode_with_timestamp(batch: &Batch) -> Attempt<Vec<u8>> {
    const CRC: usize = 17;
    const BASE_TIMESTAMP: usize = 27;
    const MAX_TIMESTAMP: usize = 35;
    let mut bytes = Vec::from(batch.encode());
    let now = (UNIX_EPOCH.elapsed()?.as_millis() as u64).to_be_bytes();
    bytes[BASE_TIMESTAMP..][..8].copy_from_slice(&now);
    bytes[MAX_TIMESTAMP..][..8].copy_from_slice(&now);
    let (crc, covered) = bytes[CRC..].split_at_mut(4);
    crc.copy_from_slice(&crc32c::crc32c(covered).to_be_bytes());
    Ok(bytes)
}
