//! A group coordinator whose appends are replicated late or fail. A failure restores the offsets and groups as they were before
//! the first lost append, a new leader loads the same, and every request gets one response.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::group::consumer::ConsumerHeartbeat;
use fencepost::group::{
    Event, GroupConfig, GroupCoordinator, JoinGroup, LeaveGroup, MemberIdentity, OffsetCommit,
    OffsetToCommit, Output, Status, SyncGroup,
};
use fencepost::partition::PartitionConfig;
use fencepost::types::{
    GenerationId, GroupId, LeaderEpoch, MemberId, Offset, RequestId, TopicPartition,
};
use fencepost_storage::Random;

use crate::event_queue::BEGIN;
use crate::swarm::pick;

/// Version 0, with no topics and no user data.
const SUBSCRIPTION: &[u8] = &[0; 10];

struct Run {
    coordinator: GroupCoordinator,
    group: GroupId,
    pending: BTreeSet<RequestId>,
    leader_epoch: i32,
}

/// The state from which an append started.
struct Before {
    recorded: String,
    deletes_classic_group: bool,
}

pub(super) fn check(random: &mut Random) {
    let config = GroupConfig {
        initial_rebalance_delay_ms: 0,
        ..GroupConfig::default()
    };
    let mut run = Run {
        coordinator: GroupCoordinator::new(config, PartitionConfig::default()),
        group: GroupId::new("g"),
        pending: BTreeSet::new(),
        leader_epoch: 0,
    };
    run.fail_over();
    let mut unreplicated = BTreeMap::<Offset, Before>::new();
    for number in 0..300 {
        let end = run.end();
        let boundary = unreplicated.keys().nth(random.below(3) as usize).copied();
        match (random.below(40), boundary) {
            (0..4, Some(from)) => {
                let before = &unreplicated.split_off(&from)[&from];
                run.handle(Event::AppendFailed { from });
                assert_eq!(run.recorded(), before.recorded);
                assert!(
                    !before.deletes_classic_group || run.is_classic(),
                    "a failed deletion is not undone"
                );
            }
            (4..7, _) => {
                let up_to = boundary.unwrap_or(end);
                unreplicated = unreplicated.split_off(&up_to);
                run.handle(Event::Replicated { up_to });
            }
            (7, _) => {
                run.fail_over();
                unreplicated.clear();
            }
            _ => {
                let (recorded, was_classic) = (run.recorded(), run.is_classic());
                let event = run.random_request(RequestId(number), random);
                run.pending.insert(RequestId(number));
                run.handle(event);
                if run.end() > end {
                    unreplicated.insert(
                        end,
                        Before {
                            recorded,
                            deletes_classic_group: was_classic && !run.is_classic(),
                        },
                    );
                }
            }
        }
        assert!(
            !run.is_classic() || run.coordinator.consumer_group(&run.group).is_none(),
            "a group has both types"
        );
    }
    run.fail_over();
}

impl Run {
    fn end(&self) -> Offset {
        self.coordinator.partition().log().end_offset()
    }

    fn is_classic(&self) -> bool {
        self.coordinator.group(&self.group).is_some()
    }

    /// What changes only with an append. A classic group's members also change without one.
    fn recorded(&self) -> String {
        let offsets = self
            .coordinator
            .offsets()
            .iter()
            .map(|(key, it)| (key, it.value.offset));
        format!(
            "{:?} {:?}",
            Vec::from_iter(offsets),
            self.coordinator.describe_consumer_group(&self.group).ok()
        )
    }

    fn handle(&mut self, event: Event) {
        for output in self.coordinator.handle(event, BEGIN) {
            if let Output::Reply { request, response } = output {
                assert!(
                    self.pending.remove(&request),
                    "a second response: {response:?}"
                );
            }
        }
    }

    fn fail_over(&mut self) {
        let before = self.recorded();
        self.leader_epoch += 2;
        let [previous, leader_epoch] =
            [self.leader_epoch - 1, self.leader_epoch].map(LeaderEpoch::new);
        self.handle(Event::BecomeFollower {
            leader_epoch: previous,
        });
        assert_eq!(self.pending, BTreeSet::new(), "requests without a response");
        assert_eq!(
            self.coordinator.estimated_bytes(),
            0,
            "a follower keeps groups or offsets"
        );
        self.handle(Event::BecomeLeader { leader_epoch });
        self.handle(Event::Load {
            leader_epoch: previous,
        });
        assert_eq!(self.coordinator.status(), Status::Loading(leader_epoch));
        assert!(
            self.coordinator.list_groups().is_err() && self.coordinator.consumer_groups().is_err()
        );
        self.handle(Event::Load { leader_epoch });
        self.handle(Event::Replicated { up_to: self.end() });
        assert_eq!(self.recorded(), before);
    }

    fn random_request(&self, request: RequestId, random: &mut Random) -> Event {
        let (group, member_id) = (self.group.clone(), MemberId::new("classic"));
        let (classic, consumer) = (
            self.coordinator.group(&group),
            self.coordinator.consumer_group(&group),
        );
        let is_member = classic.is_some_and(|it| it.members().contains_key(&member_id))
            || consumer.is_some_and(|it| it.member(&member_id).is_some());
        let partition = TopicPartition::new("t", random.below(2) as i32);
        match random.below(10) {
            0 => Event::JoinGroup(JoinGroup {
                request,
                group,
                member_id: MemberId::new(if is_member { "classic" } else { "" }),
                instance_id: None,
                fresh_member_id: member_id,
                require_known_member_id: false,
                client_id: String::new(),
                client_host: String::new(),
                session_timeout_ms: 10_000,
                rebalance_timeout_ms: 10_000,
                protocol_type: "consumer".to_owned(),
                protocols: vec![("range".to_owned(), SUBSCRIPTION.into())],
            }),
            1 => {
                let generation = classic
                    .and_then(|it| it.generation())
                    .unwrap_or(GenerationId::new(1));
                Event::SyncGroup(SyncGroup {
                    request,
                    group,
                    member_id,
                    instance_id: None,
                    generation,
                    assignments: Vec::new(),
                })
            }
            2 | 3 => Event::LeaveGroup(LeaveGroup {
                request,
                group,
                member_id,
                instance_id: None,
            }),
            4 => Event::DeleteGroup { request, group },
            5 => Event::DeleteOffsets {
                request,
                group,
                partitions: vec![partition],
            },
            6 => {
                let offsets = vec![OffsetToCommit {
                    partition,
                    offset: Offset::new(request.0 as i64),
                    leader_epoch: None,
                    metadata: String::new(),
                }];
                Event::OffsetCommit {
                    commit: OffsetCommit {
                        request,
                        group,
                        member: MemberIdentity::anonymous(),
                        offsets,
                    },
                    retention_ms: None,
                }
            }
            _ => {
                let mut heartbeat = Box::new(ConsumerHeartbeat::new(
                    group,
                    MemberId::new("consumer"),
                    pick(random, &[0, -1, -1]),
                ));
                heartbeat.rebalance_timeout_ms = Some(10_000);
                (heartbeat.topics, heartbeat.owned) =
                    (Some(BTreeSet::new()), Some(BTreeMap::new()));
                Event::ConsumerHeartbeat {
                    request,
                    heartbeat,
                    regexes: Default::default(),
                }
            }
        }
    }
}
