//! Fetch. Waiting and sessions are in `state::fetches`.

use std::time::Duration;

use bytes::Bytes;
use fencepost::types::{self, TopicPartition};
use fencepost_storage::RecentRange;
use itertools::Itertools;
use kafka_protocol::messages::fetch_response::FetchableTopicResponse;
use kafka_protocol::messages::{FetchRequest, FetchResponse};
use kafka_protocol::protocol::Encodable;

use super::context::{Handled, RequestContext, Response};
use super::convert::{isolation_level, text};
use crate::protocol::{Head, ResponseFrame};
use crate::state::fetches::Fetch;
use crate::state::fetches::read::{FetchLimits, Fetcher};
use crate::state::fetches::sessions::{Key, Partitions, SessionRequest, SessionResponse, Wanted};
use crate::state::topics::Topics;
use fencepost_codec::WireError;

/// The first version with compact lengths and tagged fields (KIP-482).
const FLEXIBLE_VERSION: i16 = 12;
/// The first version that identifies topics by ID (KIP-516).
const TOPIC_ID_VERSION: i16 = 13;

pub(super) fn handle(cx: RequestContext<'_>, topics: &Topics) -> Handled {
    let request: FetchRequest = cx.decode()?;
    let bytes = |count: i32| usize::try_from(count).unwrap_or(0);
    let mut partitions = Partitions::new();
    for topic in &request.topics {
        let name = types::TopicName::new(&topic.topic);
        let resolved = topics
            .resolve(&topic.topic, topic.topic_id)
            .filter(|_| cx.version() < TOPIC_ID_VERSION || !topic.topic_id.is_nil())
            .map(types::TopicName::new);
        for it in &topic.partitions {
            let partition = it.partition;
            let key = Key {
                topic: name.clone(),
                id: topic.topic_id,
                partition,
            };
            let wanted = Wanted {
                at: resolved
                    .clone()
                    .map(|topic| TopicPartition { topic, partition }),
                offset: it.fetch_offset,
                max_bytes: bytes(it.partition_max_bytes),
                leader_epoch: it.current_leader_epoch,
                last_fetched_epoch: it.last_fetched_epoch,
            };
            partitions.insert(key, wanted);
        }
    }
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| Key {
            topic: types::TopicName::new(&topic.topic),
            id: topic.topic_id,
            partition: *partition,
        })
    });
    Ok(Response::Fetch(Fetch {
        fetcher: match request.replica_id.0 >= 0 || request.replica_state.replica_id.0 >= 0 {
            true => Fetcher::Replica(cx.access.clone()),
            false => Fetcher::Consumer(cx.access.clone()),
        },
        session: SessionRequest {
            session_id: request.session_id,
            epoch: request.session_epoch,
            by_id: cx.version() >= TOPIC_ID_VERSION,
        },
        partitions,
        forgotten: forgotten.collect(),
        limits: FetchLimits {
            isolation: isolation_level(request.isolation_level)?,
            min_bytes: bytes(request.min_bytes),
            max_bytes: bytes(request.max_bytes),
            can_send_files: cx.can_send_files,
        },
        max_wait: Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)),
    }))
}

/// Encodes a response without its records, and splices the batches in while framing it.
pub(crate) fn frame(
    head: &Head,
    mut response: SessionResponse,
) -> Result<ResponseFrame, WireError> {
    let unencodable = |error| WireError::Unencodable(format!("{error}"));
    let files = response
        .partitions
        .iter_mut()
        .filter_map(|(_, it)| it.file.take())
        .collect();
    let (response, records) = without_records(response);
    let (version, is_flexible) = (head.version, head.version >= FLEXIBLE_VERSION);
    let mut body = Vec::new();
    response.encode(&mut body, version).map_err(unencodable)?;
    let body = Bytes::from(body);
    // The records end a partition, the partitions end a topic, and the topics end the response, each apart from an empty list
    // of tagged fields. Positions are therefore found from the end.
    let (tags, length_bytes) = if is_flexible { (1, 1) } else { (0, 4) };
    let mut topic_end = body.len() - tags;
    let (mut records, mut splices) = (records.into_iter().rev(), Vec::new());
    for topic in response.responses.iter().rev() {
        let mut end = topic_end - tags;
        for (partition, records) in topic.partitions.iter().rev().zip(&mut records) {
            if records.bytes() > 0 {
                splices.push((end - tags, records));
            }
            end -= partition.compute_size(version).map_err(unencodable)?;
        }
        topic_end -= topic.compute_size(version).map_err(unencodable)?;
    }
    let (mut parts, mut recent, mut done) = (Vec::new(), Vec::new(), 0);
    for (at, records) in splices.into_iter().rev() {
        let length = records_length(records.bytes(), is_flexible);
        parts.extend([body.slice(done..at - length_bytes), length.into()]);
        parts.extend(records.batches);
        recent.extend(records.recent.map(|range| (parts.len(), range)));
        done = at;
    }
    parts.push(body.slice(done..));
    head.frame_parts(&body, parts, files, recent)
}

/// The records of one partition, which are in memory or in a file.
struct Records {
    batches: Vec<Bytes>,
    recent: Option<RecentRange>,
}

impl Records {
    fn bytes(&self) -> usize {
        let in_memory: usize = self.batches.iter().map(Bytes::len).sum();
        in_memory + self.recent.as_ref().map_or(0, RecentRange::bytes)
    }
}

/// The length prefix of a partition's records. Framing rejects a length that does not fit.
fn records_length(length: usize, is_flexible: bool) -> Vec<u8> {
    if !is_flexible {
        return (length as u32).to_be_bytes().into();
    }
    let (mut rest, mut varint) = (length + 1, Vec::new());
    while rest >= 0x80 {
        varint.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    varint.push(rest as u8);
    varint
}

/// A response, and the batches of each of its partitions. Only adjacent partitions of a topic are grouped, because their order
/// matters.
fn without_records(response: SessionResponse) -> (FetchResponse, Vec<Records>) {
    let (partitions, batches): (Vec<_>, _) = response
        .partitions
        .into_iter()
        .map(|(key, it)| {
            let (batches, recent) = (it.batches, it.recent);
            ((key, it.data), Records { batches, recent })
        })
        .unzip();
    let runs = partitions
        .into_iter()
        .chunk_by(|(key, _)| (key.topic.clone(), key.id));
    let topics = runs.into_iter().map(|((name, id), run)| {
        FetchableTopicResponse::default()
            .with_topic(text(name.as_str()).into())
            .with_topic_id(id)
            .with_partitions(run.map(|(_, data)| data).collect())
    });
    let response = FetchResponse::default()
        .with_error_code(response.error.map_or(0, |it| it.code()))
        .with_session_id(response.session_id)
        .with_responses(topics.collect());
    (response, batches)
}

#[cfg(test)]
mod tests {
    use fencepost_storage::Random;
    use kafka_protocol::messages::fetch_response::{AbortedTransaction, PartitionData};
    use kafka_protocol::protocol::Message;
    use uuid::Uuid;

    use super::*;
    use crate::protocol::split;
    use crate::state::fetches::sessions::PartitionResponse;

    /// Batch sizes add up to either side of the varint boundaries.
    fn partition(random: &mut Random, version: i16) -> (Key, PartitionResponse) {
        let topic = random.below(3);
        let key = Key {
            topic: types::TopicName::new(&"t".repeat(1 + topic as usize)),
            id: Uuid::from_u128(topic.into()),
            partition: 0,
        };
        let batches: Vec<Bytes> = (0..random.below(4))
            .map(|it| vec![it as u8 + 1; [1, 126, 16_256][random.below(3) as usize]].into())
            .collect();
        let aborted = vec![AbortedTransaction::default(); random.below(3) as usize];
        let mut data = PartitionData::default().with_aborted_transactions(Some(aborted));
        if batches.is_empty() && version >= FLEXIBLE_VERSION {
            // A tagged field.
            data.diverging_epoch.epoch = random.below(2) as i32 - 1;
        }
        (
            key,
            PartitionResponse {
                batches,
                ..data.into()
            },
        )
    }

    #[test]
    fn a_spliced_frame_equals_the_encoding_of_the_whole_response() {
        let mut random = Random::new(1);
        for version in FetchResponse::VERSIONS.min..=FetchResponse::VERSIONS.max {
            let request = vec![0, 1, 0, version as u8, 0, 0, 0, 7, 0, 0, 0];
            let (head, _) = split(request.into()).unwrap();
            for count in 0..20 {
                let partitions: Vec<_> = (0..count)
                    .map(|_| partition(&mut random, version))
                    .collect();
                let response = |partitions| SessionResponse {
                    error: None,
                    session_id: 0,
                    partitions,
                };
                let without_batches = partitions
                    .iter()
                    .map(|(key, it)| (key.clone(), it.data.clone().into()))
                    .collect();
                let mut whole = partitions.clone();
                for (_, it) in &mut whole {
                    it.data.records = Some(it.batches.concat().into());
                }
                let mut body = Vec::new();
                without_records(response(whole))
                    .0
                    .encode(&mut body, version)
                    .unwrap();
                let outline = frame(&head, response(without_batches)).unwrap();
                let spliced = frame(&head, response(partitions)).unwrap();
                assert!(
                    spliced.contiguous() == head.frame(&body).unwrap(),
                    "v{version}, {count} partitions"
                );
                assert_eq!(*spliced.outline(), outline.contiguous());
            }
        }
    }
}
