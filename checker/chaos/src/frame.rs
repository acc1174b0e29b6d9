//! The fields of a request that a recording leaves out.

use bytes::{Buf, Bytes};
use fencepost::batch::scan;
use fencepost_broker::protocol::compression::decompress;
use fencepost_conformance::recording::{PartitionId, Sent, TopicNames};
use kafka_protocol::messages::{
    ApiKey, ConsumerGroupHeartbeatRequest, ConsumerProtocolAssignment, JoinGroupRequest,
    ListOffsetsRequest, ProduceRequest, RequestHeader, SyncGroupRequest, TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::{Decodable, Request};

use crate::compare::Output;

/// A request's header and body.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Frame(pub(crate) Bytes);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Member {
    pub(crate) group: String,
    pub(crate) id: String,
    /// Its `group.instance.id`.
    pub(crate) static_id: Option<String>,
    /// False under KIP-848.
    pub(crate) is_classic: bool,
}

impl Frame {
    pub(crate) fn api(&self) -> Option<ApiKey> {
        ApiKey::try_from(self.0.get(..2)?.get_i16()).ok()
    }

    pub(crate) fn version(&self) -> Option<i16> {
        Some(self.0.get(2..4)?.get_i16())
    }

    fn body<R: Request>(&self) -> Option<Bytes> {
        self.api().filter(|it| *it as i16 == R::KEY)?;
        let mut bytes = self.0.clone();
        RequestHeader::decode(&mut bytes, R::header_version(self.version()?)).ok()?;
        Some(bytes)
    }

    pub(crate) fn decode<R: Request>(&self) -> Option<R> {
        R::decode(&mut self.body::<R>()?, self.version()?).ok()
    }

    pub(crate) fn member(&self) -> Option<Member> {
        let join = |it: JoinGroupRequest| (it.group_id, it.member_id, it.group_instance_id);
        let sync = |it: SyncGroupRequest| (it.group_id, it.member_id, it.group_instance_id);
        let beat = |it: ConsumerGroupHeartbeatRequest| (it.group_id, it.member_id, it.instance_id);
        let classic = self.decode().map(join).or(self.decode().map(sync));
        let (group, id, static_id) = classic.clone().or(self.decode().map(beat))?;
        Some(Member {
            group: group.to_string(),
            id: id.to_string(),
            static_id: static_id.map(|it| it.to_string()),
            is_classic: classic.is_some(),
        })
    }

    pub(crate) fn lacks_generation(&self) -> bool {
        self.decode()
            .is_some_and(|it: TxnOffsetCommitRequest| it.generation_id_or_member_epoch < 0)
    }

    /// The partitions that a ConsumerGroupHeartbeat reports as its member's, if they have changed.
    pub(crate) fn owned(&self, names: &TopicNames) -> Option<Vec<PartitionId>> {
        let request: ConsumerGroupHeartbeatRequest = self.decode()?;
        let mut owned = Vec::new();
        for topic in request.topic_partitions? {
            let name = names.resolve("", topic.topic_id);
            owned.extend(topic.partitions.iter().map(|it| (name.clone(), *it)));
        }
        Some(owned)
    }

    /// The partitions of each member ID in a group leader's SyncGroup.
    pub(crate) fn assignments(&self) -> impl Iterator<Item = (String, Vec<PartitionId>)> {
        let request = self.decode::<SyncGroupRequest>().unwrap_or_default();
        request.assignments.into_iter().filter_map(|mut member| {
            // Every version starts like version 0.
            member.assignment.try_get_i16().ok()?;
            let decoded = ConsumerProtocolAssignment::decode(&mut member.assignment, 0).ok()?;
            let topics = decoded.assigned_partitions.iter();
            let all =
                topics.flat_map(|it| it.partitions.iter().map(|n| (it.topic.to_string(), *n)));
            Some((member.member_id.to_string(), all.collect()))
        })
    }

    /// The partitions of a ListOffsets, and whether it has `read_committed`.
    pub(crate) fn listed(&self) -> Option<(Vec<PartitionId>, bool)> {
        let request: ListOffsetsRequest = self.decode()?;
        let partitions = request.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|it| (topic.name.to_string(), it.partition_index))
        });
        Some((partitions.collect(), request.isolation_level == 1))
    }

    /// The records of a Produce, for each partition. Its recorded batches supply the topic names.
    pub(crate) fn records(&self, sent: &[Sent]) -> Vec<(PartitionId, Vec<Output>)> {
        let mut all = Vec::new();
        let request = self.decode::<ProduceRequest>().unwrap_or_default();
        let topics = request.topic_data.into_iter();
        for (data, sent) in topics.flat_map(|it| it.partition_data).zip(sent) {
            let batches = scan(data.records.unwrap_or_default()).batches;
            let opened = batches.first().and_then(|it| it.open(&decompress).ok());
            let records = opened.iter().flat_map(|it| it.iter().map_while(Result::ok));
            let records = records.map(|it| Output {
                topic: sent.at.0.clone(),
                key: it.key.map(Bytes::copy_from_slice),
                value: it.value.map(Bytes::copy_from_slice),
            });
            all.push((sent.at.clone(), records.collect()));
        }
        all
    }
}
