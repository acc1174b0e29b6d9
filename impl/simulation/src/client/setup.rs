//! Setup before the workload, and the final reads after it.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_broker::protocol::producer::topic_name;
use kafka_protocol::messages::CreateTopicsRequest;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};

use super::group::{committed_offsets, coordinator};
use super::processor::OUT;
use super::producer::TOPIC;
use super::reader::read_to_the_end;
use super::routing::connect;
use super::{Connection, Context};
use crate::history::{Kind, What};
use crate::plan::PARTITIONS;

const RETRY: Duration = Duration::from_millis(20);

/// Creates the topics. Some recompress what producers send.
pub(crate) async fn create_topics(context: Context, is_compacted: bool) {
    let topics = [TOPIC, OUT].into_iter().map(|name| {
        let configs = [
            (
                "cleanup.policy",
                if is_compacted { "compact" } else { "delete" },
            ),
            ("min.cleanable.dirty.ratio", "0.1"),
            (
                "compression.type",
                if context.below(4) == 0 {
                    "lz4"
                } else {
                    "producer"
                },
            ),
        ];
        // The administrator changes the broker's defaults.
        let unlimited = [("retention.ms", "-1"), ("retention.bytes", "-1")];
        let unlimited = unlimited
            .iter()
            .filter(|_| context.shared.borrow().swarm.is_enabled);
        let configs = configs.iter().chain(unlimited).map(|&(name, value)| {
            CreatableTopicConfig::default()
                .with_name(name.into())
                .with_value(Some(value.into()))
        });
        CreatableTopic::default()
            .with_configs(configs.collect())
            .with_name(topic_name(name))
            .with_num_partitions(PARTITIONS)
            .with_replication_factor(1)
    });
    let request = CreateTopicsRequest::default().with_topics(topics.collect());
    while Connection::open(&context).call(7, &request).await.is_err() {
        context.pause(RETRY).await;
    }
    if context.shared.borrow().swarm.is_enabled {
        super::scratch::set_up(context).await;
    }
}

/// Reads every partition to its end and fetches the group's committed offsets.
pub(crate) async fn look_back(context: Context) {
    read_to_the_end(context.clone()).await;
    let process = context.new_process();
    let assign = |offsets| What::Assign {
        offsets,
        is_committed: true,
    };
    context.record(process, Kind::Invoke, assign(BTreeMap::new()));
    let all: Vec<i32> = (0..PARTITIONS).collect();
    loop {
        let connection = connect(&context, &coordinator()).await;
        if let Ok(offsets) = committed_offsets(&context, &connection, &all).await {
            return context.record(process, Kind::Ok, assign(offsets));
        }
        context.pause(RETRY).await;
    }
}
