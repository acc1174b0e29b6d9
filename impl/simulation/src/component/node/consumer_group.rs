//! KIP-848 members change their subscriptions and are slow to revoke. No partition has two owners, members expire exactly on time,
//! and the group converges.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_broker::test_support::{CLIENT_ID, Client, Fixture, TICK_MS, first_error};
use fencepost_storage::Random;
use itertools::Itertools;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;
use uuid::Uuid;

use crate::requests::*;
use crate::swarm::pick;

const TOPICS: [&str; 2] = ["a", "b"];
const SESSION_MS: i64 = 1200;
const REBALANCE_MS: i64 = 300;

type Partitions = BTreeSet<(Uuid, i32)>;

#[derive(Clone, Debug, Default)]
struct Member {
    epoch: i32,
    topics: &'static [&'static str],
    /// Matches the topics whose names it contains.
    regex: &'static str,
    rack: Option<&'static str>,
    assigned: Partitions,
    owned: Partitions,
    last_seen: i64,
    revoking_since: Option<i64>,
}

impl Member {
    fn subscribes_to(&self, topic: &str) -> bool {
        self.topics.contains(&topic) || self.regex.contains(topic)
    }
}

struct Run {
    broker: Fixture,
    /// The ID and partition count of each of `TOPICS`.
    topics: [(Uuid, i32); 2],
    assignor: &'static str,
    members: BTreeMap<&'static str, Member>,
}

pub(in crate::component) fn check(random: &mut Random) {
    let mut broker = Fixture::new(|it| {
        it.consumer_groups.session_timeout_ms = SESSION_MS as i32;
        it.consumer_groups.max_size = pick(random, &[2, 3]);
        it.consumer_groups.assignment_interval_ms = pick(random, &[0, 200]);
    });
    let topics = TOPICS.map(|it| (broker.create_topic(it, 2), 2));
    let mut run = Run {
        broker,
        topics,
        assignor: pick(random, &["uniform", "range"]),
        members: BTreeMap::new(),
    };
    for _ in 0..2 {
        for _ in 0..40 {
            run.step(random);
            run.compare_description();
            run.compare_commits(random);
        }
        run.converge();
    }
}

fn heartbeat(id: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    consumer_heartbeat("g", id, epoch)
}

impl Run {
    fn step(&mut self, random: &mut Random) {
        let (id, topic) = (pick(random, &["x", "y", "z"]), random.below(2) as usize);
        let Some(mut member) = self.members.get(id).cloned() else {
            return self.join(id, topic);
        };
        let mut request = heartbeat(id, member.epoch);
        match random.below(100) {
            0..30 => return self.tick(),
            30..33 => {
                self.members.remove(id);
                return assert_eq!(self.broker.succeed(1, &heartbeat(id, -1)).member_epoch, -1);
            }
            33..35 => return self.restart(),
            35..37 => self.broker.jump(pick(random, &[-5000, 5000])),
            37..40 => {
                self.topics[topic].1 += 1;
                self.broker
                    .succeed(3, &create_partitions(TOPICS[topic], self.topics[topic].1));
            }
            40..55 => {
                member.topics = pick(random, &[&[][..], &["a"], &["b"], &TOPICS]);
                request.subscribed_topic_names =
                    Some(member.topics.iter().map(|it| name(it)).collect());
            }
            55..63 => {
                member.regex = pick(random, &["", "", "a", "a|b"]);
                request.subscribed_topic_regex = Some(name(member.regex));
            }
            63..67 => {
                member.rack = Some(pick(random, &["east", "west"]));
                request.rack_id = member.rack.map(name);
            }
            67..75 => self.check_fencing(id, member.epoch, TOPICS[topic]),
            _ => {}
        }
        if random.chance(40) {
            member.owned = member.assigned.clone();
        }
        self.send(id, member, request);
    }

    fn join(&mut self, id: &'static str, topic: usize) {
        let request = join_consumer("g", id, TOPICS[topic])
            .with_rebalance_timeout_ms(REBALANCE_MS as i32)
            .with_server_assignor(Some(name(self.assignor)));
        if self.members.len() == self.broker.config.consumer_groups.max_size {
            self.broker.expect(1, &request, Some(GroupMaxSizeReached));
        } else {
            self.send(
                id,
                Member {
                    topics: &TOPICS[topic..=topic],
                    ..Member::default()
                },
                request,
            );
        }
    }

    fn send(
        &mut self,
        id: &'static str,
        mut member: Member,
        request: ConsumerGroupHeartbeatRequest,
    ) {
        let owned = member.owned.iter().map(|it| {
            message!(consumer_group_heartbeat_request::TopicPartitions {
                topic_id: it.0,
                partitions: vec![it.1]
            })
        });
        let response = self
            .broker
            .call(1, &request.with_topic_partitions(Some(owned.collect())));
        assert!(
            response.error_code == 0 && response.member_epoch >= member.epoch.max(1),
            "{response:?} for {member:?}"
        );
        member.last_seen = self.broker.elapsed_ms();
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.iter();
            let assigned = topics
                .flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, *it)))
                .collect();
            assert!(
                member.epoch == 0 || assigned != member.assigned,
                "an unchanged assignment is sent again"
            );
            (member.assigned, member.revoking_since) = (assigned, Some(member.last_seen));
        }
        member.owned.extend(&member.assigned);
        if member.owned == member.assigned {
            (member.epoch, member.revoking_since) = (response.member_epoch, None);
        }
        assert_eq!(
            response.member_epoch, member.epoch,
            "the epoch advances before a revocation"
        );
        assert!(
            member
                .assigned
                .is_subset(&self.partitions(|it| member.subscribes_to(it))),
            "{member:?}"
        );
        self.members.insert(id, member);
        assert!(
            self.members.values().flat_map(|it| &it.owned).all_unique(),
            "{:?}",
            self.members
        );
    }

    fn partitions(&self, selects: impl Fn(&str) -> bool) -> Partitions {
        let topics = TOPICS
            .into_iter()
            .zip(self.topics)
            .filter(|it| selects(it.0));
        topics
            .flat_map(|(_, (id, count))| (0..count).map(move |it| (id, it)))
            .collect()
    }

    fn check_fencing(&mut self, id: &str, epoch: i32, topic: &str) {
        let broker = &mut self.broker;
        broker.expect(1, &heartbeat(id, epoch + 1), Some(FencedMemberEpoch));
        broker.expect(1, &heartbeat("unknown", epoch), Some(UnknownMemberId));
        for (epoch, error) in [(epoch, None), (epoch + 1, Some(StaleMemberEpoch))] {
            let commit = commit_offset("g", topic, 0)
                .with_member_id(name(id))
                .with_generation_id_or_member_epoch(epoch);
            broker.expect(8, &commit, Some(UnsupportedVersion));
            broker.expect(9, &commit, error);
            let group = message!(offset_fetch_request::OffsetFetchRequestGroup {
                group_id: name("g"),
                member_id: Some(name(id)),
                member_epoch: epoch
            });
            broker.expect(
                9,
                &OffsetFetchRequest::default().with_groups(vec![group]),
                error,
            );
        }
    }

    /// Whether a member may commit an offset depends on when it got the partition. It may commit several if it may commit each.
    fn compare_commits(&mut self, random: &mut Random) {
        let id = pick(random, &["x", "y", "z"]);
        let Some(member) = self.members.get(id) else {
            return;
        };
        let epoch = member.epoch - random.below(2) as i32;
        let producer = self.broker.succeed(4, &init_producer("t"));
        self.broker.succeed(
            3,
            &add_offsets("t", producer.producer_id, "g")
                .with_producer_epoch(producer.producer_epoch),
        );
        let items = [0, 1].map(|partition| (pick(random, &TOPICS), partition));
        let mut accepts = |items: &[(&str, i32)]| {
            let mut plain = commit_offset("g", "", 0)
                .with_member_id(name(id))
                .with_generation_id_or_member_epoch(epoch);
            plain.topics = items
                .iter()
                .flat_map(|(topic, index)| commit_offset("g", topic, *index).topics)
                .collect();
            let mut pending = commit_txn_offset("t", producer.producer_id, "g", "")
                .with_producer_epoch(producer.producer_epoch)
                .with_member_id(name(id))
                .with_generation_id_or_member_epoch(epoch);
            pending
                .topics
                .resize(items.len(), pending.topics[0].clone());
            for (topic, item) in pending.topics.iter_mut().zip(items) {
                (topic.name, topic.partitions[0].partition_index) = (name(item.0), item.1);
            }
            [
                first_error(&self.broker.call(9, &plain)),
                first_error(&self.broker.call(3, &pending)),
            ]
            .map(|error| error.is_none())
        };
        let [first, second] = items.map(|item| accepts(&[item]));
        assert_eq!(
            accepts(&items),
            [0, 1].map(|api| first[api] && second[api]),
            "{items:?} at epoch {epoch} of {member:?}"
        );
        self.broker.succeed(
            3,
            &abort("t", producer.producer_id).with_producer_epoch(producer.producer_epoch),
        );
    }

    fn tick(&mut self) {
        self.broker.skip(TICK_MS);
        let now = self.broker.elapsed_ms();
        self.members.retain(|_, it| {
            now < it.last_seen + SESSION_MS
                && it
                    .revoking_since
                    .is_none_or(|since| now < since + REBALANCE_MS)
        });
    }

    /// Only the timers start again.
    fn restart(&mut self) {
        let before = self.broker.call(1, &describe_consumer("g"));
        self.broker.restart();
        assert_eq!(self.broker.call(1, &describe_consumer("g")), before);
        for member in self.members.values_mut() {
            member.last_seen = self.broker.elapsed_ms();
            member.revoking_since = member.revoking_since.and(Some(member.last_seen));
        }
    }

    fn compare_description(&mut self) {
        let group = &self.broker.call(1, &describe_consumer("g")).groups[0];
        let ids = group.members.iter().map(|it| &*it.member_id);
        assert!(
            ids.eq(self.members.keys().copied()),
            "{:?} at {} ms is not {group:?}",
            self.members,
            self.broker.elapsed_ms()
        );
        let mut is_reconciled = true;
        for (described, member) in group.members.iter().zip(self.members.values()) {
            let topics = described.assignment.topic_partitions.iter();
            let owned =
                topics.flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, *it)));
            assert_eq!(Partitions::from_iter(owned), member.owned);
            assert_eq!(
                (described.member_epoch, described.rack_id.as_deref()),
                (member.epoch, member.rack)
            );
            assert_eq!(
                (&*described.client_id, &*described.client_host),
                (CLIENT_ID, "/127.0.0.1")
            );
            assert_eq!(
                described.subscribed_topic_regex.as_deref(),
                Some(member.regex)
            );
            assert_eq!(&*group.assignor_name, self.assignor);
            is_reconciled &= member.epoch == group.group_epoch
                && described.assignment == described.target_assignment
                && member.revoking_since.is_none();
        }
        let state = match is_reconciled {
            _ if self.members.is_empty() => "Empty",
            _ if group.assignment_epoch < group.group_epoch => "Assigning",
            true => "Stable",
            false => "Reconciling",
        };
        assert_eq!(&*group.group_state, state, "{group:?}");
    }

    fn converge(&mut self) {
        let mut writes = 0;
        for _ in 0..8 {
            writes = self.broker.journal_writes;
            for (id, mut member) in self.members.clone() {
                member.owned = member.assigned.clone();
                let request = heartbeat(id, member.epoch);
                self.send(id, member, request);
            }
            self.tick();
        }
        assert_eq!(self.broker.journal_writes, writes, "a stable group writes");
        let is_subscribed = |topic: &str| self.members.values().any(|it| it.subscribes_to(topic));
        let owned = self.members.values().flat_map(|it| it.owned.clone());
        assert_eq!(Partitions::from_iter(owned), self.partitions(is_subscribed));
        for topic in TOPICS {
            self.broker.expect(
                0,
                &delete_offset("g", topic),
                is_subscribed(topic).then_some(GroupSubscribedToTopic),
            );
            self.check_balance(topic);
        }
    }

    /// No subscriber of a topic could relieve another: `range` balances each topic, and `uniform` the totals.
    fn check_balance(&self, topic: &str) {
        let partitions = self.partitions(|it| it == topic);
        let load = |member: &Member| {
            member
                .owned
                .iter()
                .filter(|it| self.assignor == "uniform" || partitions.contains(it))
                .count()
        };
        let subscribers = self.members.values().filter(|it| it.subscribes_to(topic));
        let most = subscribers
            .clone()
            .filter(|it| !it.owned.is_disjoint(&partitions))
            .map(load)
            .max();
        assert!(
            most <= subscribers.map(|it| load(it) + 1).min(),
            "{:?}",
            self.members
        );
    }
}
