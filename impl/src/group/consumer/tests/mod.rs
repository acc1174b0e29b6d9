//! Consumer groups: random histories, and the rules that the suite's `consumer` cases do not reach.

mod assignors;
mod events;
mod members;
mod migration;
mod mixed;
mod multi_member;
mod records;

use std::collections::BTreeSet;
use std::sync::Arc;

use super::*;
use crate::group::tests::{assert_deadlines_indexed, response_to};
use crate::group::{Event, GroupConfig, GroupCoordinator, Output, Response, Topic};
use crate::partition::PartitionConfig;
use crate::records::consumer_group::TopicPartitions;
use crate::types::{GroupId, LeaderEpoch, RequestId, Timestamp, TopicName};

const G: &str = "g";

pub(super) fn topic_id(of: u8) -> [u8; 16] {
    [of; 16]
}

/// A coordinator on the only replica, which knows topics by a letter each.
#[derive(Clone)]
struct Host {
    group: GroupCoordinator,
    topics: Topics,
    now: i64,
}

/// Treats a regex as a prefix of topic names.
fn begins_with(prefix: &str, topics: &Topics) -> BTreeSet<TopicName> {
    let names = topics.names().filter(|it| it.as_str().starts_with(prefix));
    names.cloned().collect()
}

fn partitions(of: &[(u8, &[i32])]) -> TopicPartitions {
    let line = |(topic, partitions): &(u8, &[i32])| {
        (topic_id(*topic), partitions.iter().copied().collect())
    };
    of.iter().map(line).collect()
}

impl Host {
    fn new(topics: &[(char, i32)]) -> Self {
        let mut host = Self {
            group: GroupCoordinator::new(GroupConfig::default(), PartitionConfig::default()),
            topics: Topics::default(),
            now: 1,
        };
        for (name, count) in topics {
            host.set_topic(*name, *count);
        }
        let leader_epoch = LeaderEpoch::new(1);
        host.step(Event::BecomeLeader { leader_epoch });
        host.step(Event::Load { leader_epoch });
        host.configure(|config| config.assignment_interval_ms = 0);
        host
    }

    fn configure(&mut self, change: impl FnOnce(&mut ConsumerGroupConfig)) {
        let mut config = self.group.consumer_config.clone();
        change(&mut config);
        self.group.set_consumer_config(config);
    }

    fn set_topic(&mut self, name: char, partitions: i32) {
        let id = topic_id(name as u8);
        let name = TopicName::new(&name.to_string());
        self.topics.insert(name, Topic { id, partitions });
        self.step(Event::TopicsChanged(self.topics.clone()));
    }

    fn step(&mut self, input: Event) -> Vec<Output> {
        let effects = self.group.handle(input, Timestamp::from_millis(self.now));
        assert_deadlines_indexed(&self.group);
        effects
    }

    fn replicate_all(&mut self) {
        let up_to = self.group.partition().log().end_offset();
        self.step(Event::Replicated { up_to });
    }

    /// Handles a heartbeat, with its regexes resolved. Returns the outputs, and the response even if it waits for replication.
    fn handle_heartbeat(
        &mut self,
        beat: &ConsumerHeartbeat,
    ) -> (Vec<Output>, Result<HeartbeatAnswer, ConsumerGroupError>) {
        let stale = self
            .group
            .consumer_group(&beat.group)
            .filter(|it| !it.has_seen(&self.topics));
        let mut wanted = stale.map(|group| group.regexes()).unwrap_or_default();
        wanted.extend(beat.topic_regex.as_deref().filter(|it| !it.is_empty()));
        let resolve = |regex: &str| (regex.to_owned(), Arc::new(begins_with(regex, &self.topics)));
        let request = RequestId(u64::MAX - self.group.pending_responses().count() as u64);
        let outputs = self.step(Event::ConsumerHeartbeat {
            request,
            heartbeat: Box::new(beat.clone()),
            regexes: wanted.into_iter().map(resolve).collect(),
        });
        let Response::ConsumerHeartbeat(response) = response_to(request, &self.group, &outputs)
        else {
            panic!("{outputs:?}");
        };
        (outputs, response)
    }

    fn send(&mut self, beat: &ConsumerHeartbeat) -> Result<HeartbeatAnswer, ConsumerGroupError> {
        let response = self.handle_heartbeat(beat).1?;
        self.replicate_all();
        Ok(response)
    }

    /// Joins with this subscription. Returns the member epoch and assignment.
    fn join(&mut self, member: &str, topics: &str) -> (i32, TopicPartitions) {
        let response = self.send(&joining(member, topics)).expect("joins");
        (
            response.epoch,
            response
                .assignment
                .expect("a joining member gets an assignment"),
        )
    }

    /// Heartbeats with the current member epoch and these owned partitions.
    fn beat(&mut self, member: &str, owned: TopicPartitions) -> HeartbeatAnswer {
        let epoch = self.member(member).current.epoch;
        let mut beat = beating(member, epoch);
        beat.owned = Some(owned);
        self.send(&beat).expect("a valid heartbeat")
    }

    fn value(&self) -> &ConsumerGroup {
        let group = self.group.consumer_group(&GroupId::new(G));
        group.expect("a consumer group")
    }

    fn members(&self) -> Vec<String> {
        let members = self.value().members();
        members.map(|(id, _)| id.as_str().to_owned()).collect()
    }

    fn member(&self, id: &str) -> ConsumerMember {
        let member = self.value().members.get(&MemberId::new(id));
        member.expect("a member").clone()
    }

    /// How many partitions each member has, in the order of their ids.
    fn loads(&self) -> Vec<usize> {
        let members = self.value().members();
        let load = |it: &ConsumerMember| it.current.assigned.values().map(|it| it.len()).sum();
        members.map(|(_, member)| load(member)).collect()
    }
}

fn beating(member: &str, epoch: i32) -> ConsumerHeartbeat {
    ConsumerHeartbeat::new(GroupId::new(G), MemberId::new(member), epoch)
}

fn joining(member: &str, topics: &str) -> ConsumerHeartbeat {
    let mut beat = beating(member, 0);
    beat.rebalance_timeout_ms = Some(60_000);
    beat.owned = Some(TopicPartitions::new());
    let names = topics.chars().map(|it| TopicName::new(&it.to_string()));
    beat.topics = Some(names.collect());
    beat
}
