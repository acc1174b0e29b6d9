//! The model's one or two shards. In the model a request takes effect in one step, so every commit and message is immediate.

use std::mem::take;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::TransactionVersion;
use fencepost_broker::node::ConnectionId;
use fencepost_broker::protocol::client::Encoder;
use fencepost_broker::protocol::producer::topic_name;
use fencepost_cluster::Event;
use fencepost_lockstep::map::GROUP;
use fencepost_spec_models::connections::Scenario;
use fencepost_storage::Random;
use kafka_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use kafka_protocol::messages::{BrokerId, CreateTopicsRequest};

use crate::journal_replay::broker::DATA_TOPIC;
use crate::journal_replay::call::{Call, any_of};
use crate::journal_replay::client::same;
use crate::journal_replay::settings::{LogLayout, fewest_partitions, node_config};
use crate::journal_replay::shard::{Members, Role, Shard};

/// The number of data partitions.
pub(super) const PARTITIONS: u8 = 2;
/// The shard with the transaction coordinator, which is also the controller.
pub(super) const COORDINATOR: usize = 0;

/// A client's connection to a member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub shard: usize,
    /// The member's current role.
    pub role: Role,
    pub connection: ConnectionId,
}

pub(super) struct Cluster {
    pub shards: Vec<Shard>,
}

impl Cluster {
    /// Founds the cluster. The last shard has the partitions and the group.
    pub(super) fn new(scenario: &Scenario, random: &mut Random) -> Result<Self, String> {
        let layout = LogLayout::of(random.number());
        // A TV1 client behaves alike at both levels.
        let version = any_of(random, &[TransactionVersion::V1, TransactionVersion::V2]);
        let mut config = node_config(version, layout, random.below(u32::MAX.into()));
        let (count, last) = (scenario.shards, scenario.shards - 1);
        config.coordinator.offsets_partitions = fewest_partitions(GROUP, last, count);
        let members = if scenario.has_elections() {
            Members::Two
        } else {
            Members::One
        };
        let shard =
            |number| Shard::new(number as u16, count as u16, members, config.clone(), layout);
        let mut cluster = Self {
            shards: (0..count).map(shard).collect::<Result<_, _>>()?,
        };
        cluster.send_heartbeats()?;
        cluster.create_topic(last)?;
        Ok(cluster)
    }

    fn create_topic(&mut self, shard: usize) -> Result<(), String> {
        let assignments = (0..PARTITIONS).map(|index| {
            CreatableReplicaAssignment::default()
                .with_partition_index(index.into())
                .with_broker_ids(vec![BrokerId(shard as i32)])
        });
        let topic = CreatableTopic::default()
            .with_name(topic_name(DATA_TOPIC))
            .with_num_partitions(-1)
            .with_replication_factor(-1)
            .with_assignments(assignments.collect());
        let request = CreateTopicsRequest::default().with_topics(vec![topic]);
        let call = Call::at(5, Encoder(""), &request, |it| it.topics[0].error_code)?;
        same("CreateTopics error", 0, self.call_once(call)?)
    }

    /// The shard with the partitions and the group.
    pub(super) fn data_shard(&mut self) -> &mut Shard {
        self.shards.last_mut().expect("a cluster has a shard")
    }

    pub(super) fn open(&mut self, shard: usize, role: Role) -> Result<Link, String> {
        let connection = self.shards[shard].open(role)?;
        Ok(Link {
            shard,
            role,
            connection,
        })
    }

    pub(super) fn close(&mut self, link: Link) -> Result<(), String> {
        self.shards[link.shard].close(link.role, link.connection)
    }

    /// Sends a request to the coordinator's leader, on a connection of its own.
    pub(super) fn call_once<T>(&mut self, call: Call<T>) -> Result<T, String> {
        let link = self.open(COORDINATOR, Role::Leader)?;
        let response = self.exchange(link, call.frame)?;
        self.close(link)?;
        (call.decode)(response)
    }

    pub(super) fn exchange(&mut self, link: Link, frame: Bytes) -> Result<Bytes, String> {
        self.shards[link.shard].send_on(link.role, link.connection, frame)?;
        self.settle()?;
        match &take(&mut self.shards[link.shard].responses)[..] {
            [(connection, Some(frame))] if *connection == link.connection => Ok(frame.clone()),
            other => Err(format!("expected one response on {link:?}, got {other:?}")),
        }
    }

    /// Lets time pass on every shard, and runs the tasks that are then due.
    pub(super) fn pass(&mut self, time: Duration) -> Result<(), String> {
        for shard in &mut self.shards {
            shard.advance(time);
            shard.report_status()?;
            shard.wake()?;
        }
        self.settle()
    }

    /// Each leader learns of the others, and has the controller's metadata.
    pub(super) fn send_heartbeats(&mut self) -> Result<(), String> {
        self.settle()?;
        self.shards.iter_mut().try_for_each(Shard::report_status)?;
        self.settle()
    }

    /// Commits and delivers until every leader is idle.
    pub(super) fn settle(&mut self) -> Result<(), String> {
        loop {
            self.shards.iter_mut().try_for_each(Shard::commit)?;
            let Some(from) = self.shards.iter().position(|it| !it.sent.is_empty()) else {
                return Ok(());
            };
            for (to, payload) in take(&mut self.shards[from].sent) {
                let sender = self.shards[from].sender();
                self.shards[to].notify(Event::FromShard(sender, payload))?;
            }
        }
    }
}
