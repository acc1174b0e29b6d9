//! Converts requests with several partitions to production's, and its responses and offsets back.

use super::input::*;
use super::members::{self, group_id};
use fencepost::error_code::ErrorCode;
use fencepost::group::{
    Answer, CommittedOffset, Event, GroupConfig, OffsetCommit, OffsetFetch, OffsetToCommit,
    Offsets, Topic, Topics, TxnOffsetCommit,
};
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::types::{self as imp, LeaderEpoch, RequestId, TopicName, TopicPartition};
use fencepost_lockstep::map::{self, Unmapped};
use fencepost_spec::types::Payload;
use std::sync::LazyLock;

static TOPIC_PARTITIONS: LazyLock<[TopicPartition; PARTITIONS.len()]> =
    LazyLock::new(|| PARTITIONS.map(|(topic, number)| TopicPartition::new(topic, number)));

/// The cluster's topics.
pub(super) fn topics() -> Topics {
    let mut topics = Topics::default();
    for (name, number) in &PARTITIONS[..UNKNOWN] {
        let topic = Topic {
            id: topic_id(name),
            partitions: number + 1,
        };
        topics.insert(TopicName::new(name), topic);
    }
    topics
}

fn topic_id(name: &str) -> [u8; 16] {
    [name.as_bytes()[0]; 16]
}

pub(super) fn request_id(tag: Tag) -> RequestId {
    RequestId(tag.into())
}

pub(super) fn commit(commit: &Commit) -> Result<Event, Unmapped> {
    let (request, group) = (request_id(commit.tag), group_id(commit.group));
    let offsets = commit.offsets.iter().map(offset_to_commit).collect();
    let member = members::identity(commit.member);
    let Some(producer) = commit.producer else {
        let commit = OffsetCommit {
            request,
            group,
            member,
            offsets,
        };
        return Ok(Event::OffsetCommit {
            commit,
            retention_ms: None,
        });
    };
    Ok(Event::TxnOffsetCommit(TxnOffsetCommit {
        request,
        group,
        offsets,
        ..map::txn_offset_commit(&commit.request(producer), member)?
    }))
}

/// The leader epoch and the metadata follow from the offset, so that [`value`] notices if they belong to another element.
fn offset_to_commit(&(target, offset): &(Target, Payload)) -> OffsetToCommit {
    OffsetToCommit {
        partition: TOPIC_PARTITIONS[target.partition()].clone(),
        offset: imp::Offset::new(offset.0.into()),
        leader_epoch: Some(LeaderEpoch::new(offset.0.into())),
        metadata: match target {
            Target::Partition(_) => offset.0.to_string(),
            Target::LargeMetadata => {
                "x".repeat(GroupConfig::default().offset_metadata_max_bytes + 1)
            }
        },
    }
}

pub(super) fn fetch(fetch: &Fetch) -> Event {
    let named = |indices: &Vec<usize>| {
        indices
            .iter()
            .map(|it| TOPIC_PARTITIONS[*it].clone())
            .collect()
    };
    Event::OffsetFetch(OffsetFetch {
        request: request_id(fetch.tag),
        group: group_id(fetch.group),
        partitions: fetch.partitions.as_ref().map(named),
        require_stable: fetch.require_stable,
    })
}

pub(super) fn response(answer: Answer) -> Result<Output, Unmapped> {
    let code = |result: Result<(), ErrorCode>| result.err().unwrap_or(ErrorCode::None);
    match answer {
        Answer::TxnOffsetCommit(results) | Answer::OffsetCommit(results) => {
            let results = results
                .iter()
                .map(|(it, result)| Ok((index(it)?, code(*result))));
            Ok(Output::Commit(results.collect::<Result<_, _>>()?))
        }
        Answer::OffsetFetch(Ok(results)) => {
            let mut fetched = Vec::new();
            for (partition, result) in results {
                let result = match result {
                    Ok(offset) => Ok(offset.map(|it| value(&partition, &it)).transpose()?),
                    Err(error) => Err(error),
                };
                fetched.push((index(&partition)?, result));
            }
            Ok(Output::Fetch(Ok(fetched)))
        }
        Answer::OffsetFetch(Err(error)) => Ok(Output::Fetch(Err(error))),
        Answer::WriteTxnMarker(result) => Ok(Output::Marker(code(result))),
        Answer::JoinGroup(_)
        | Answer::SyncGroup(_)
        | Answer::Heartbeat(_)
        | Answer::LeaveGroup(_) => Err(Unmapped::new("response", answer)),
    }
}

/// Every committed and pending offset.
pub(super) fn stored_offsets(offsets: &Offsets) -> Result<Vec<StoredOffset>, Unmapped> {
    let stored = |(producer, key, offset): (Option<imp::ProducerId>, &OffsetCommitKey, _)| {
        let group = GROUPS.iter().position(|it| *it == key.group.as_str());
        Ok(StoredOffset {
            pending_for: producer.map(map::spec_producer_id).transpose()?,
            group: group.ok_or_else(|| Unmapped::new("group", key))?,
            partition: index(&key.partition)?,
            offset: value(&key.partition, offset)?,
        })
    };
    let committed = offsets.iter().map(|(key, offset)| (None, key, offset));
    let pending = offsets
        .staged()
        .map(|(id, key, offset)| (Some(id), key, offset));
    committed.chain(pending).map(stored).collect()
}

fn index(partition: &TopicPartition) -> Result<usize, Unmapped> {
    let index = TOPIC_PARTITIONS.iter().position(|it| it == partition);
    index.ok_or_else(|| Unmapped::new("partition", partition))
}

fn value(partition: &TopicPartition, offset: &CommittedOffset) -> Result<Payload, Unmapped> {
    let stored = &offset.value;
    let is_whole = |value: &u8| {
        stored.leader_epoch == Some(LeaderEpoch::new((*value).into()))
            && stored.metadata.parse() == Ok(*value)
            && stored.topic_id == Some(topic_id(partition.topic.as_str()))
    };
    let value = u8::try_from(stored.offset.get()).ok().filter(is_whole);
    value
        .map(Payload)
        .ok_or_else(|| Unmapped::new("offset", (partition, stored)))
}
