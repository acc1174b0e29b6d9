//! Sends a producer's batches, one request at a time or pipelined, and records the responses.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::batch::Compression;
use fencepost_client::{ErrorCode, WireError};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{ProduceRequest, ProduceResponse, TransactionalId};

use super::batches::Batch;
use super::client::Client;
use super::history::{Fact, PARTITIONS, Subject};
use crate::suite::context::{Outcome, Stop, first_error, is_one_of};

/// What brokers return for a codec that they lack.
const LACKS_CODEC: [ResponseError; 5] = [
    ResponseError::UnknownServerError,
    ResponseError::CorruptMessage,
    ResponseError::UnsupportedForMessageFormat,
    ResponseError::UnsupportedCompressionType,
    ResponseError::InvalidRecord,
];
/// Any retriable error makes [`Client::retry`] send the pending batches again.
const RESEND: ErrorCode = ErrorCode::NETWORK_EXCEPTION;
/// An offset that no log reaches.
const BEYOND_LOG: i64 = i64::MAX / 2;
/// The first version of Produce that identifies topics by ID (KIP-516).
const TOPIC_ID_VERSION: i16 = 13;

/// The batches of one Produce request, by partition.
pub(super) type Request = BTreeMap<usize, Batch>;

/// Each partition's error, and its base offset if it has one.
type Results = BTreeMap<usize, (ErrorCode, Option<i64>)>;

/// The producer of a request.
#[derive(Clone, Copy)]
pub(super) struct Sender<'a> {
    /// `None` if it is not transactional.
    pub id: Option<&'a str>,
    pub is_tv2: bool,
}

/// Sends the batches until each is acknowledged.
pub(super) fn send(
    client: &mut Client<'_>,
    sender: Sender<'_>,
    mut pending: Request,
    api: &str,
) -> Outcome {
    let mut outcome = Ok(());
    client.retry(api, |client| {
        let mut errors = Vec::new();
        for partitions in client.by_leader(pending.keys().copied())? {
            let part = select(&pending, &partitions);
            let (results, failure) = exchange(client, sender, std::slice::from_ref(&part));
            for (partition, error) in record_rejected(client, api, &part, results.first()) {
                let mut batch = part[&partition].clone();
                let request = format!("{api} {}", batch.numbering());
                if error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
                    && sender.id.is_none()
                    && outcome.is_ok()
                    && batch.producer.epoch < i16::MAX
                {
                    // The broker denies having the batch, so Kafka's producer sends it again under a new epoch (KIP-360).
                    batch.producer.epoch += 1;
                    batch.sequence = 0;
                    outcome = Err(client.rejected(&request, error));
                    errors.push((partition, batch, RESEND));
                } else if may_lack_codec(&batch, error) {
                    // Compression is optional, so the batch is sent again without it.
                    batch.codec = Compression::None;
                    errors.push((partition, batch, RESEND));
                } else {
                    client.check_rejection(&request, error);
                    errors.push((partition, batch, error));
                }
            }
            pending.retain(|partition, _| !partitions.contains(partition));
            pending.extend(
                errors
                    .iter()
                    .map(|(partition, batch, _)| (*partition, batch.clone())),
            );
            failure?;
        }
        Ok(first_error(errors.iter().map(|(_, _, error)| error.0)))
    })?;
    outcome
}

/// Sends each request once, without waiting for the previous responses. Removes the batches that are acknowledged.
pub(super) fn pipeline(
    client: &mut Client<'_>,
    sender: Sender<'_>,
    requests: &mut [Request],
) -> Outcome {
    const API: &str = "Pipelined Produce";
    let mut leaders = Vec::new();
    client.retry("Metadata", |client| {
        leaders = client.by_leader(0..PARTITIONS)?;
        Ok(ErrorCode::NONE)
    })?;
    for partitions in leaders {
        let mut shares = Vec::from_iter(requests.iter_mut());
        shares.retain(|request| {
            partitions
                .iter()
                .any(|partition| request.contains_key(partition))
        });
        let parts = Vec::from_iter(shares.iter().map(|request| select(request, &partitions)));
        let (results, failure) = exchange(client, sender, &parts);
        // After a batch has failed, the partition's later ones are rightly out of order.
        let mut has_failed = BTreeSet::new();
        for (nth, (request, part)) in shares.into_iter().zip(&parts).enumerate() {
            let rejected = record_rejected(client, API, part, results.get(nth));
            for (partition, error) in &rejected {
                let batch = &part[partition];
                if has_failed.insert(*partition) && !may_lack_codec(batch, *error) {
                    client.check_rejection(
                        &format!("pipelined Produce {}", batch.numbering()),
                        *error,
                    );
                }
            }
            request.retain(|partition, _| {
                !part.contains_key(partition) || rejected.contains_key(partition)
            });
        }
        match failure.map_err(Stop::from) {
            Ok(()) => {}
            Err(Stop::ResponseFailure(failure)) if failure.is_malformed() => client.router.reset(),
            Err(stop) => return Err(Stop::Unclear(format!("{API}: {}", stop.reason()))),
        }
    }
    Ok(())
}

fn select(request: &Request, partitions: &[usize]) -> Request {
    let mut part = request.clone();
    part.retain(|partition, _| partitions.contains(partition));
    part
}

/// Some brokers close the connection on a codec that they lack.
fn may_lack_codec(batch: &Batch, error: ErrorCode) -> bool {
    let is_suspect = is_one_of(error, &LACKS_CODEC) || error == ErrorCode::NETWORK_EXCEPTION;
    batch.codec != Compression::None && is_suspect
}

/// Records an attempt at every record of the request, and returns the errors of the batches that are not acknowledged.
fn record_rejected(
    client: &Client<'_>,
    api: &str,
    request: &Request,
    results: Option<&Results>,
) -> BTreeMap<usize, ErrorCode> {
    let mut rejected = BTreeMap::new();
    for (nth, (&partition, batch)) in (1..).zip(request) {
        let result = results.and_then(|all| all.get(&partition)).copied();
        let (error, base) = result.unwrap_or((ErrorCode::NETWORK_EXCEPTION, None));
        // Clients count a duplicate as written.
        let is_acknowledged =
            [ErrorCode::NONE, ErrorCode::DUPLICATE_SEQUENCE_NUMBER].contains(&error);
        let subject = Subject::Records(partition);
        let part = format!("{api} {subject} ({nth} of {})", request.len());
        for (value, nth) in batch.values.clone().zip(0..) {
            let position = base.map_or("no offset".to_owned(), |first| format!("{}", first + nth));
            let text = format!("{part}, record {value} {batch} -> {error} at {position}");
            let mut offset = None;
            if is_acknowledged {
                // A record without an offset must not seem to have taken another's place.
                offset = Some(base.map_or(BEYOND_LOG + value as i64, |first| first + nth));
            }
            client.record(subject, Fact::Sent { value, offset }, text);
        }
        if !is_acknowledged {
            rejected.insert(partition, error);
        }
    }
    rejected
}

/// Sends one leader all the requests, between the client's new additions that it coordinates, and then reads the responses. Returns
/// the results up to the first failure, and that failure.
fn exchange(
    client: &mut Client<'_>,
    sender: Sender<'_>,
    requests: &[Request],
) -> (Vec<Results>, Result<(), WireError>) {
    let mut responses = Vec::new();
    let mut run = || {
        let Some(first) = requests.first().and_then(|request| request.keys().next()) else {
            return Ok(());
        };
        let partition = &client.run.partitions[*first];
        let newest = match sender.is_tv2 {
            // The number of attempts depends on the broker, so the version must not take one of the producer's random numbers.
            true if client.has_topic_ids() && client.txn.is_multiple_of(2) => TOPIC_ID_VERSION,
            true => 12,
            false => 11,
        };
        let version = client
            .router
            .leader(partition)?
            .version::<ProduceRequest>(3..=newest)?;
        // Compression is slow, so it comes first, and the requests follow each other closely.
        let encoded = requests
            .iter()
            .map(|request| encode(client, sender, version, request));
        let encoded = encoded.collect::<Result<Vec<_>, _>>()?;
        let mut additions = Vec::new();
        for addition in &mut client.additions {
            if !addition.is_sent() && client.router.leads(addition.coordinator(), partition)? {
                additions.push(addition);
            }
        }
        let half = additions.len() / 2;
        let (before, after) = additions.split_at_mut(half);
        let leader = client.router.leader(partition)?;
        before.iter_mut().try_for_each(|it| it.put(leader))?;
        encoded.iter().try_for_each(|it| leader.put(version, it))?;
        after.iter_mut().try_for_each(|it| it.put(leader))?;
        for addition in before {
            addition.take(leader)?;
        }
        for _ in &encoded {
            responses.push(leader.take::<ProduceRequest>(version)?);
        }
        for addition in after {
            addition.take(leader)?;
        }
        Ok(())
    };
    let failure = run();
    let results = responses.into_iter().map(|it| decode(client, it));
    (results.collect(), failure)
}

fn encode(
    client: &Client<'_>,
    sender: Sender<'_>,
    version: i16,
    batches: &Request,
) -> Result<ProduceRequest, WireError> {
    let mut request = ProduceRequest::default().with_acks(-1);
    request.timeout_ms = 10_000;
    request.transactional_id = sender.id.map(|id| TransactionalId(id.to_owned().into()));
    for (name, partitions) in client
        .run
        .by_topic(&Vec::from_iter(batches.keys().copied()))
    {
        let mut topic = TopicProduceData::default();
        match version {
            ..TOPIC_ID_VERSION => topic.name = name,
            TOPIC_ID_VERSION.. => topic.topic_id = client.topic_id(&name),
        }
        for (index, number) in partitions {
            let mut data = PartitionProduceData::default().with_index(number);
            data.records = Some(batches[&index].encode(index, sender.id.is_some())?);
            topic.partition_data.push(data);
        }
        request.topic_data.push(topic);
    }
    Ok(request)
}

fn decode(client: &Client<'_>, response: ProduceResponse) -> Results {
    let mut results = Results::new();
    for topic in response.responses {
        let name = client.topic_name(topic.name, topic.topic_id);
        for response in topic.partition_responses {
            if let Some(index) = client.run.index(&name, response.index) {
                let mut base = None;
                if (0..BEYOND_LOG).contains(&response.base_offset) {
                    base = Some(response.base_offset);
                }
                results.insert(index, (ErrorCode(response.error_code), base));
            }
        }
    }
    results
}
