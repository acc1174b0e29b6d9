//! What the brokers of a sharded cluster report once its faults have ended.

use std::time::Duration;

use fencepost_broker::protocol::producer::topic_name;
use fencepost_storage::PartitionId;
use itertools::Itertools;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::metadata_response::MetadataResponseTopic;
use kafka_protocol::messages::{CreateTopicsRequest, MetadataRequest};

use super::{Connection, Context, Shared};

const RETRY: Duration = Duration::from_millis(200);
const TOPIC: &str = "last";

/// Ends when every node gives the same, true description of every partition.
pub(crate) async fn await_agreement(context: Context) {
    let request = MetadataRequest::default().with_topics(None);
    loop {
        let mut views = Vec::new();
        for node in context.topology().nodes() {
            let response = Connection::to(&context, node).call(12, &request).await;
            let complete = response
                .ok()
                .filter(|it| it.brokers.len() == context.topology().size() as usize);
            views.push(complete.map(|it| it.topics));
        }
        if let Ok(Some(topics)) = views.iter().all_equal_value()
            && topics
                .iter()
                .all(|it| is_true(&context.shared.borrow(), it))
        {
            return;
        }
        context.sleep(RETRY).await;
    }
}

fn is_true(shared: &Shared, topic: &MetadataResponseTopic) -> bool {
    topic.partitions.iter().all(|partition| {
        let at = PartitionId {
            topic: topic.topic_id,
            partition: partition.partition_index,
        };
        let replicas = partition.replica_nodes.iter().map(|it| it.0).sorted();
        let mut shards = shared.monitor.shards.iter().enumerate();
        partition.leader_id.0 > 0
            && shards.all(|(number, shard)| {
                if number != shared.topology.shard_of(partition.leader_id.0) {
                    return shard
                        .reference
                        .log(at)
                        .is_some_and(|it| it.1.batches.is_empty());
                }
                shared
                    .leaders
                    .as_ref()
                    .is_some_and(|it| it.newest(number).1 == partition.leader_id.0)
                    && shard.reference.log(at).is_some_and(|(topic, _)| {
                        partition.leader_epoch
                            == topic.leader_epoch(number, shard.conditions.leader_epoch)
                    })
                    && replicas.clone().eq(shared.topology.members(number))
            })
    })
}

/// Checks that every shard has a new topic when its creation is acknowledged.
pub(crate) async fn create_topic(context: Context) {
    let topic = CreatableTopic::default()
        .with_name(topic_name(TOPIC))
        .with_num_partitions(context.topology().shards as i32)
        .with_replication_factor(-1);
    let request = CreateTopicsRequest::default().with_topics(vec![topic]);
    let events = context.shared.borrow().history.len();
    let response = Connection::open(&context).call(7, &request).await;
    let shared = &mut *context.shared.borrow_mut();
    // A crash that was waiting for its disk operation may have made a shard unreachable.
    if shared.history.len() == events
        && response.is_ok_and(|it| it.topics.iter().all(|it| it.error_code == 0))
        && let Some(shard) = shared
            .monitor
            .shards
            .iter()
            .position(|it| it.reference.live().all(|it| it.name != TOPIC))
    {
        shared.monitor.violate(
            "unwritten-acknowledgement",
            format!("CreateTopics succeeds before shard {shard} has the topic"),
        );
    }
}
