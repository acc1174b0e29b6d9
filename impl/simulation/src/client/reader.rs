//! Consumers that only read.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Context;
use super::group::{committed_offsets, coordinator};
use super::processor::OUT;
use super::producer::TOPIC;
use super::records::{fetch, key};
use super::routing::{Connections, connect};
use crate::history::{Key, Kind, What};
use crate::plan::PARTITIONS;

const RETRY: Duration = Duration::from_millis(60);

/// Offset 0 of every partition.
pub(crate) fn beginning() -> BTreeMap<Key, i64> {
    let topics = [TOPIC, OUT].into_iter();
    let keys = topics.flat_map(|topic| (0..PARTITIONS).map(move |it| key(topic, it)));
    keys.map(|key| (key, 0)).collect()
}

/// Consumes from the beginning until the workload ends.
pub(crate) async fn follow(context: Context) {
    read(&context, beginning(), |_| context.goes_on()).await;
}

/// Polls the group's committed offsets, as a lag monitor does.
pub(crate) async fn watch(context: Context) {
    let process = context.new_process();
    let all: Vec<i32> = (0..PARTITIONS).collect();
    let assign = |offsets| What::Assign {
        offsets,
        is_committed: true,
    };
    while context.goes_on() {
        let connection = connect(&context, &coordinator()).await;
        while context.goes_on() {
            context.record(process, Kind::Invoke, assign(BTreeMap::new()));
            let Ok(offsets) = committed_offsets(&context, &connection, &all).await else {
                break;
            };
            context.record(process, Kind::Ok, assign(offsets));
            context.pause(RETRY).await;
        }
        context.pause(RETRY).await;
    }
}

/// Reads from the beginning to the end.
pub(super) async fn read_to_the_end(context: Context) {
    // With shards, partitions are fetched in turn, so those at their end would delay the others.
    let assignments = match context.topology().is_sharded() {
        true => beginning().into_iter().map(|it| [it].into()).collect(),
        false => vec![beginning()],
    };
    for positions in assignments {
        read(&context, positions, |is_at_the_end| !is_at_the_end).await;
    }
}

/// Consumes while `goes_on` returns `true`. Its argument is whether every partition has been read to its end.
async fn read(
    context: &Context,
    mut positions: BTreeMap<Key, i64>,
    goes_on: impl Fn(bool) -> bool,
) {
    let process = context.new_process();
    let assigned = What::Assign {
        offsets: positions.clone(),
        is_committed: false,
    };
    context.record(process, Kind::Ok, assigned);
    let mut connections = Connections::open(context);
    let mut is_at_the_end = false;
    while goes_on(is_at_the_end) {
        match fetch(&mut connections, &mut positions, 200).await {
            Ok(fetched) => {
                is_at_the_end = fetched.is_at_the_end && !fetched.has_failed;
                if !fetched.records.is_empty() {
                    context.record(process, Kind::Ok, What::Poll(fetched.records));
                } else {
                    context.pause(RETRY).await;
                }
            }
            Err(_) => {
                is_at_the_end = false;
                context.pause(RETRY).await;
                connections = Connections::open(context);
            }
        }
    }
}
