//! The member's side of the KIP-848 consumer protocol: a single heartbeat RPC reports owned partitions and returns the
//! assignment.

use std::collections::BTreeSet;
use std::time::Duration;

use fencepost::client::ConsumerGroupMetadata;
use fencepost::types::{GenerationId, GroupId, MemberId};
use fencepost_broker::protocol::producer::topic_name;
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, GroupId as WireGroupId,
};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::group::{GROUP, Member, SESSION_MS};
use super::producer::TOPIC;
use super::{Connection, Context};
use crate::network::Cut;

const RETRY: Duration = Duration::from_millis(40);

/// A member's local state.
#[derive(Debug, Default)]
pub(super) struct Consumer {
    id: String,
    epoch: i32,
    /// The topic ID, which assignments use instead of the name.
    topic: Option<Uuid>,
    has: BTreeSet<i32>,
}

impl Consumer {
    /// Heartbeats until the member has partitions or the workload ends.
    pub(super) async fn join(
        &mut self,
        context: &Context,
        connection: &Connection,
    ) -> Result<Member, Cut> {
        loop {
            if self.id.is_empty() {
                self.id = format!("consumer-{}", context.below(u64::MAX));
            }
            // A member acknowledges a revocation immediately.
            let has_assignment = self.beat(connection).await?;
            if !has_assignment && !self.has.is_empty() {
                return Ok(self.member());
            }
            if !context.goes_on() {
                return Err(Cut);
            }
            if !has_assignment {
                context.pause(RETRY).await;
            }
        }
    }

    /// Whether the member's assignment is still valid. Its epoch may have changed.
    pub(super) async fn is_current(
        &mut self,
        connection: &Connection,
        member: &mut Member,
    ) -> Result<bool, Cut> {
        let has_assignment = self.beat(connection).await?;
        let has_same = self.has.iter().eq(&member.assigned);
        if has_same {
            *member = self.member();
        }
        Ok(!has_assignment && has_same)
    }

    /// Sends a heartbeat and returns whether the assignment changed. The member is idle meanwhile, so it adopts the new
    /// assignment immediately.
    async fn beat(&mut self, connection: &Connection) -> Result<bool, Cut> {
        let owned = self.topic.map(|topic| {
            TopicPartitions::default()
                .with_topic_id(topic)
                .with_partitions(self.has.iter().copied().collect())
        });
        let owned = owned.filter(|it| !it.partitions.is_empty());
        let request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(WireGroupId(StrBytes::from_static_str(GROUP)))
            .with_member_id(StrBytes::from_string(self.id.clone()))
            .with_member_epoch(self.epoch)
            .with_rebalance_timeout_ms(SESSION_MS)
            .with_subscribed_topic_names(Some(vec![topic_name(TOPIC)]))
            .with_topic_partitions(Some(owned.into_iter().collect()));
        let response: ConsumerGroupHeartbeatResponse = connection.call(1, &request).await?;
        connection.expect_leader(response.error_code).await?;
        if response.error_code != 0 {
            // Fenced or unknown: the member gives up its partitions and rejoins.
            self.epoch = 0;
            self.has.clear();
            return Ok(false);
        }
        self.epoch = response.member_epoch;
        let Some(assignment) = response.assignment else {
            return Ok(false);
        };
        let mut is_to_have = BTreeSet::new();
        for topic in assignment.topic_partitions {
            self.topic = Some(topic.topic_id);
            is_to_have.extend(topic.partitions);
        }
        let differs = is_to_have != self.has;
        self.has = is_to_have;
        Ok(differs)
    }

    fn member(&self) -> Member {
        Member {
            metadata: ConsumerGroupMetadata {
                group: GroupId::new(GROUP),
                generation: GenerationId::from_wire(self.epoch),
                member_id: MemberId::new(&self.id),
                instance_id: None,
            },
            assigned: self.has.iter().copied().collect(),
        }
    }
}
