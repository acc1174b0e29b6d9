//! Members of both protocols in one group, as their clients behave.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::*;
use crate::error_code::ErrorCode;
use crate::group::{Answer, Heartbeat, JoinGroup, Joined, LeaveGroup, SyncGroup};
use crate::records::assignment::{Assignment, ByTopic, encode};
use crate::types::{GenerationId, RequestId};

/// A coordinator and its responses.
pub(super) struct MultiMember {
    pub(super) host: Host,
    responses: BTreeMap<RequestId, Answer>,
    last: u64,
}

/// A client of the classic protocol.
#[derive(Clone, Debug, Default)]
pub(super) struct Classic {
    pub(super) id: String,
    pub(super) instance: Option<&'static str>,
    /// Whether it keeps its partitions while it joins again. KIP-429.
    pub(super) cooperates: bool,
    pub(super) generation: i32,
    pub(super) has: ByTopic,
}

/// Partitions of the topic `a`.
pub(super) fn of_a(partitions: &[i32]) -> ByTopic {
    let partitions = partitions.iter().copied();
    [(TopicName::new("a"), partitions.collect())].into()
}

fn subscription(topics: &str, owned: &ByTopic) -> Bytes {
    let mut bytes = vec![0, 1, 0, 0, 0, topics.len() as u8];
    topics.bytes().for_each(|name| bytes.extend([0, 1, name]));
    bytes.extend([0xff; 4]);
    // Owned partitions are encoded as in an assignment, without its version and user data.
    let owned = encode(0, owned).expect("fits");
    bytes.extend(&owned[2..owned.len() - 4]);
    bytes.into()
}

impl Classic {
    pub(super) fn join(&self, topics: &str, request: RequestId) -> JoinGroup {
        let owned = if self.cooperates {
            self.has.clone()
        } else {
            ByTopic::new()
        };
        JoinGroup {
            request,
            group: GroupId::new(G),
            member_id: MemberId::new(&self.id),
            instance_id: self.instance.map(GroupInstanceId::new),
            fresh_member_id: MemberId::new(&format!("fresh{}", request.0)),
            require_known_member_id: false,
            client_id: "client".to_owned(),
            client_host: "host".to_owned(),
            session_timeout_ms: 10_000,
            rebalance_timeout_ms: 20_000,
            protocol_type: "consumer".to_owned(),
            protocols: vec![("range".to_owned(), subscription(topics, &owned))],
        }
    }
}

impl MultiMember {
    pub(super) fn new(partitions: i32) -> Self {
        let host = Host::new(&[('a', partitions)]);
        Self {
            host,
            responses: BTreeMap::new(),
            last: 0,
        }
    }

    pub(super) fn step(&mut self, input: Event) {
        let mut effects = self.host.step(input);
        let up_to = self.host.group.partition().log().end_offset();
        effects.extend(self.host.step(Event::Replicated { up_to }));
        self.record_responses(effects);
    }

    pub(super) fn record_responses(&mut self, effects: Vec<Output>) {
        for effect in effects {
            if let Output::Reply {
                request,
                response: Response::Classic(response),
            } = effect
            {
                self.responses.insert(request, response);
            }
        }
    }

    pub(super) fn submit(&mut self, input: impl FnOnce(RequestId) -> Event) -> RequestId {
        self.last += 1;
        let request = RequestId(self.last);
        self.step(input(request));
        request
    }

    pub(super) fn pass(&mut self, millis: i64) {
        self.host.now += millis;
        self.step(Event::Tick);
    }

    /// A ConsumerGroupHeartbeat, which may also complete requests of other members.
    pub(super) fn send(
        &mut self,
        beat: &ConsumerHeartbeat,
    ) -> Result<HeartbeatAnswer, ConsumerGroupError> {
        let (outputs, response) = self.host.handle_heartbeat(beat);
        let response = response?;
        self.record_responses(outputs);
        self.step(Event::Tick);
        Ok(response)
    }

    pub(super) fn joins(&mut self, member: &Classic, topics: &str) -> RequestId {
        self.submit(|request| Event::JoinGroup(member.join(topics, request)))
    }

    /// The JoinGroup response, if it has arrived.
    pub(super) fn joined(&mut self, request: RequestId) -> Option<Result<Joined, ErrorCode>> {
        match self.responses.remove(&request)? {
            Answer::JoinGroup(response) => Some(response.map_err(|it| it.code)),
            other => panic!("{other:?} is not a JoinGroup response"),
        }
    }

    pub(super) fn syncs(&mut self, member: &Classic, assignments: &[(&str, ByTopic)]) -> RequestId {
        let assignments = assignments.iter().map(|(to, partitions)| {
            let bytes = encode(1, partitions).expect("fits");
            (MemberId::new(to), bytes)
        });
        let assignments = assignments.collect();
        self.submit(|request| {
            Event::SyncGroup(SyncGroup {
                request,
                group: GroupId::new(G),
                member_id: MemberId::new(&member.id),
                instance_id: member.instance.map(GroupInstanceId::new),
                generation: GenerationId::new(member.generation),
                assignments,
            })
        })
    }

    pub(super) fn synced(&mut self, request: RequestId) -> Option<Result<ByTopic, ErrorCode>> {
        match self.responses.remove(&request)? {
            Answer::SyncGroup(response) => {
                let read = |it: Bytes| Assignment::decode(&it).expect("an assignment").partitions;
                Some(response.map(read))
            }
            other => panic!("{other:?} is not a SyncGroup response"),
        }
    }

    pub(super) fn beats(&mut self, member: &Classic) -> Result<(), ErrorCode> {
        let request = self.submit(|request| {
            Event::Heartbeat(Heartbeat {
                request,
                group: GroupId::new(G),
                member_id: MemberId::new(&member.id),
                instance_id: member.instance.map(GroupInstanceId::new),
                generation: GenerationId::new(member.generation),
            })
        });
        match self.responses.remove(&request) {
            Some(Answer::Heartbeat(response)) => response,
            other => panic!("{other:?} is not a Heartbeat response"),
        }
    }

    pub(super) fn leaves(&mut self, member: &str) {
        self.submit(|request| {
            Event::LeaveGroup(LeaveGroup {
                request,
                group: GroupId::new(G),
                member_id: MemberId::new(member),
                instance_id: None,
            })
        });
    }

    /// A KIP-848 member revokes the partitions that are no longer assigned to it.
    pub(super) fn gives_up(&mut self, member: &str) {
        for _ in 0..2 {
            let has = self
                .host
                .member(member)
                .current
                .assigned
                .clone()
                .into_iter();
            let has = has.map(|(topic, it)| (topic, it.into_keys().collect()));
            self.host.beat(member, has.collect());
        }
    }

    /// In a KIP-848 group: rejoins and accepts its assignment.
    pub(super) fn catches_up(&mut self, member: &mut Classic, topics: &str) {
        let request = self.joins(member, topics);
        let joined = self.joined(request).expect("an immediate response");
        let joined = joined.expect("joins");
        member.id = joined.member_id.as_str().to_owned();
        member.generation = joined.generation.get();
        assert_eq!((joined.leader.as_str(), joined.members.len()), ("", 0));
        let request = self.syncs(member, &[]);
        let synced = self.synced(request).expect("an immediate response");
        member.has = synced.expect("an assignment");
    }

    /// A classic group in its first generation, whose leader gives each member these partitions of `a`.
    pub(super) fn classic(&mut self, shares: &[&[i32]]) -> Vec<Classic> {
        let member = Classic::default();
        let requests = shares.iter().map(|_| self.joins(&member, "a"));
        let requests: Vec<RequestId> = requests.collect();
        // The group waits for more members.
        (0..3).for_each(|_| self.pass(3000));
        let joined = requests.into_iter().map(|it| self.joined(it));
        let joined: Vec<Joined> = joined.map(|it| it.expect("told").expect("joins")).collect();
        let members = joined.iter().zip(shares).map(|(joined, share)| Classic {
            id: joined.member_id.as_str().to_owned(),
            generation: joined.generation.get(),
            has: of_a(share),
            ..Classic::default()
        });
        let members: Vec<Classic> = members.collect();
        let all = members.iter().map(|it| (it.id.as_str(), it.has.clone()));
        let all: Vec<(&str, ByTopic)> = all.collect();
        let leader = members.iter().zip(&joined);
        let (leader, _) = leader
            .into_iter()
            .find(|(_, it)| it.leader == it.member_id)
            .expect("a leader");
        self.syncs(leader, &all);
        for member in members.iter().filter(|it| it.id != leader.id) {
            let request = self.syncs(member, &[]);
            let synced = self.synced(request).expect("told").expect("assigned");
            assert_eq!(synced, member.has);
        }
        members
    }
}
