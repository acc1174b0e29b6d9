//! A group changes between the classic and KIP-848 protocols under each policy. Its classic member keeps its subscription,
//! partitions and timeouts.

use bytes::{BufMut, Bytes, BytesMut};
use fencepost::group::consumer::MigrationPolicy::{
    self, Bidirectional, Disabled, Downgrade, Upgrade,
};
use fencepost_broker::test_support::{Client, Fixture, TICK_MS};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, Encodable};

use crate::requests::*;
use crate::swarm::pick;

const SESSION_MS: i64 = 900;
const REBALANCE_MS: i64 = 400;

struct ClassicMember {
    broker: Fixture,
    join: JoinGroupRequest,
    /// The version of its subscription.
    version: i16,
    generation: i32,
    owned: Vec<i32>,
}

fn versioned(version: i16, message: &impl Encodable) -> Bytes {
    let mut bytes = BytesMut::new();
    bytes.put_i16(version);
    message
        .encode(&mut bytes, version)
        .expect("a valid message");
    bytes.freeze()
}

fn partitions(assignment: &Bytes) -> Vec<i32> {
    let decoded = ConsumerProtocolAssignment::decode(&mut assignment.slice(2..), 0);
    let topics = decoded.expect("a valid assignment").assigned_partitions;
    topics.into_iter().flat_map(|it| it.partitions).collect()
}

pub(in crate::component) fn check(random: &mut Random) {
    for policy in [
        Bidirectional,
        Bidirectional,
        Upgrade,
        pick(random, &[Downgrade, Disabled]),
    ] {
        let mut broker = Fixture::new(|it| {
            (
                it.consumer_groups.migration,
                it.consumer_groups.max_size,
                it.group_max_size,
            ) = (policy, 2, 1);
        });
        broker.create_topic("t", 2);
        let join = join_classic("g", &["range"], &Bytes::new())
            .with_group_instance_id(random.chance(50).then(|| name("static")))
            .with_session_timeout_ms(SESSION_MS as i32)
            .with_rebalance_timeout_ms(REBALANCE_MS as i32);
        let mut member = ClassicMember {
            broker,
            join,
            version: 1 + random.below(3) as i16,
            generation: 0,
            owned: Vec::new(),
        };
        if member.upgrade(policy, random) {
            member.reconcile(policy, random);
        }
        member.broker.succeed(1, &join_consumer("other", "m", "t"));
        let join = member
            .join
            .with_group_id(name("other"))
            .with_member_id(name(""))
            .with_group_instance_id(None);
        member.broker.expect(
            5,
            &join,
            Some(if policy == Disabled {
                InconsistentGroupProtocol
            } else {
                MemberIdRequired
            }),
        );
    }
}

impl ClassicMember {
    fn rejoin(&mut self) {
        let owned = message!(consumer_protocol_subscription::TopicPartition {
            topic: name("t"),
            partitions: self.owned.clone()
        });
        let subscription = message!(ConsumerProtocolSubscription {
            topics: vec![name("t")],
            owned_partitions: vec![owned],
            rack_id: Some(name("rack"))
        });
        self.join.protocols[0].metadata = versioned(self.version, &subscription);
        let version = if self.join.group_instance_id.is_some() {
            5
        } else {
            3
        };
        let response = self.broker.succeed(version, &self.join);
        assert!(self.join.member_id.is_empty() || self.join.member_id == response.member_id);
        (self.join.member_id, self.generation) = (response.member_id, response.generation_id);
    }

    /// Only a classic group uses the assignment in the request.
    fn sync(&mut self, user_data: Option<Bytes>, error: Option<ResponseError>) -> Bytes {
        let all = message!(consumer_protocol_assignment::TopicPartition {
            topic: name("t"),
            partitions: vec![0, 1]
        });
        let all = message!(ConsumerProtocolAssignment {
            assigned_partitions: vec![all],
            user_data: user_data
        });
        let own = message!(sync_group_request::SyncGroupRequestAssignment {
            member_id: self.join.member_id.clone(),
            assignment: versioned(self.version, &all)
        });
        let request = message!(SyncGroupRequest {
            group_id: name("g"),
            member_id: self.join.member_id.clone(),
            generation_id: self.generation,
            protocol_type: Some(name("consumer")),
            protocol_name: Some(name("range")),
            assignments: vec![own]
        });
        let response = self.broker.expect(5, &request, error);
        assert_eq!(response.protocol_name.is_some(), error.is_none());
        response.assignment
    }

    fn heartbeat(&self) -> HeartbeatRequest {
        classic_heartbeat("g", &self.join.member_id, self.generation)
            .with_group_instance_id(self.join.group_instance_id.clone())
    }

    fn described(&mut self) -> Option<consumer_group_describe_response::Member> {
        let group = self
            .broker
            .call(1, &describe_consumer("g"))
            .groups
            .remove(0);
        group
            .members
            .into_iter()
            .find(|it| it.member_id == self.join.member_id)
    }

    fn upgrade(&mut self, policy: MigrationPolicy, random: &mut Random) -> bool {
        let has_user_data = random.chance(10);
        self.rejoin();
        self.owned = partitions(&self.sync(has_user_data.then(|| "data".into()), None));
        self.broker
            .expect(0, &delete_offset("g", "t"), Some(GroupSubscribedToTopic));
        let upgrades = matches!(policy, Bidirectional | Upgrade) && !has_user_data;
        let join = join_consumer("g", "new", "t");
        self.broker
            .expect(1, &join.clone().with_member_epoch(1), Some(GroupIdNotFound));
        let response = self
            .broker
            .expect(1, &join, (!upgrades).then_some(GroupIdNotFound));
        assert_eq!(response.assignment.unwrap_or_default().topic_partitions, []);
        upgrades
    }

    fn check_rejections(&mut self) {
        let (heartbeat, join, broker) = (self.heartbeat(), &self.join, &mut self.broker);
        for generation in [-1, self.generation + 1] {
            broker.expect(
                4,
                &heartbeat.clone().with_generation_id(generation),
                Some(IllegalGeneration),
            );
        }
        let is_static = join.group_instance_id.is_some();
        let [of_member, of_join] = if is_static {
            [FencedInstanceId; 2]
        } else {
            [UnknownMemberId, GroupMaxSizeReached]
        };
        broker.expect(4, &heartbeat.with_member_id(name("other")), Some(of_member));
        broker.expect(
            4,
            &leave_group("g", "other", join.group_instance_id.clone()),
            Some(of_member),
        );
        for (request, error) in [
            (join.clone().with_member_id(name("other")), of_join),
            (
                join.clone().with_group_instance_id(Some(name("other"))),
                UnknownMemberId,
            ),
            (
                join.clone().with_session_timeout_ms(1),
                InvalidSessionTimeout,
            ),
            (
                join.clone().with_protocol_type(name("connect")),
                InconsistentGroupProtocol,
            ),
            (
                join.clone()
                    .with_protocols(vec![join.protocols[0].clone().with_name(name("other"))]),
                InconsistentGroupProtocol,
            ),
        ] {
            broker.expect(5, &request, Some(error));
        }
    }

    /// Takes a random number of the steps of a cooperative revocation. Then one of the two members disappears.
    fn reconcile(&mut self, policy: MigrationPolicy, random: &mut Random) {
        if random.chance(20) {
            self.broker.restart();
        }
        let mut timeout = SESSION_MS;
        for step in 0..random.below(9) {
            self.broker.skip(TICK_MS);
            match step {
                0 if random.chance(50) => drop(self.sync(None, Some(RebalanceInProgress))),
                0 | 3 => drop(
                    self.broker
                        .expect(4, &self.heartbeat(), Some(RebalanceInProgress)),
                ),
                1 | 4 => self.rejoin(),
                2 | 5 => self.owned = partitions(&self.sync(None, None)),
                6 => drop(self.broker.succeed(4, &self.heartbeat())),
                _ => {
                    if self.join.group_instance_id.is_some() {
                        self.join.member_id = name("");
                    }
                    self.rejoin();
                }
            }
            assert_eq!(self.owned.len(), if step < 2 { 2 } else { 1 });
            timeout = if matches!(step, 2 | 5 | 6) {
                SESSION_MS
            } else {
                REBALANCE_MS
            };
        }
        self.check_rejections();
        let described = self.described().expect("the member is in the group");
        assert_eq!(
            (described.member_type, described.member_epoch),
            (0, self.generation)
        );
        assert_eq!(described.rack_id.is_some(), self.version >= 3);
        if random.chance(50) {
            self.broker.run_for(timeout - TICK_MS);
            assert!(self.described().is_some(), "expired before {timeout} ms");
            self.broker.skip(TICK_MS);
            return assert_eq!(self.described(), None, "after {timeout} ms");
        }
        self.broker.succeed(4, &leave_group("g", "new", None));
        let classic = self.broker.expect(
            6,
            &describe_classic("g"),
            (policy == Upgrade).then_some(GroupIdNotFound),
        );
        if policy == Bidirectional {
            assert_eq!(&*classic.groups[0].group_state, "PreparingRebalance");
            assert_eq!(
                partitions(&classic.groups[0].members[0].member_assignment),
                described.assignment.topic_partitions[0].partitions
            );
        }
        self.owned.clear();
        self.rejoin();
        assert_eq!(partitions(&self.sync(None, None)), [0, 1]);
    }
}
