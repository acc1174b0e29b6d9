//! Every rule of the group coordinator, by name; then offsets against a replay of the log.

mod commits;
mod load;
mod log;
mod members;
mod operator;
mod regressions;

use bytes::Bytes;

use super::*;
use crate::batch::no_codecs;
use crate::partition::WriteTxnMarker;
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::{
    CoordinatorEpoch, GenerationId, GroupInstanceId, MemberId, ProducerEpoch, ProducerId,
    ProducerIdAndEpoch, TopicPartition, TransactionResult, TransactionVersion, TransactionalId,
};

pub(super) const G: &str = "g";

/// A coordinator on the only replica, with a helper for each message.
#[derive(Clone)]
pub(super) struct Host {
    pub(super) group: GroupCoordinator,
    pub(super) now: i64,
    /// The version of TxnOffsetCommit that producers send.
    pub(super) version: i16,
    requests: u64,
}

impl Host {
    pub(super) fn with(config: GroupConfig) -> Self {
        let mut host = Self {
            group: GroupCoordinator::new(config, PartitionConfig::default()),
            now: 0,
            version: 4,
            requests: 0,
        };
        let leader_epoch = LeaderEpoch::new(1);
        host.step(Event::BecomeLeader { leader_epoch });
        host.step(Event::Load { leader_epoch });
        host
    }

    pub(super) fn new() -> Self {
        Self::with(GroupConfig {
            initial_rebalance_delay_ms: 0,
            ..GroupConfig::default()
        })
    }

    pub(super) fn step(&mut self, input: Event) -> Vec<Output> {
        let effects = self.group.handle(input, Timestamp::from_millis(self.now));
        assert_deadlines_indexed(&self.group);
        effects
    }

    pub(super) fn request(&mut self) -> RequestId {
        self.requests += 1;
        RequestId(self.requests)
    }

    pub(super) fn replicate_all(&mut self) -> Vec<Output> {
        let up_to = self.group.partition().log().end_offset();
        self.step(Event::Replicated { up_to })
    }

    /// Sends TxnOffsetCommit, and leaves its verification pending.
    pub(super) fn send_staged(
        &mut self,
        id: i64,
        epoch: i16,
        member: MemberIdentity,
        offsets: &[(i32, i64)],
    ) -> (RequestId, Vec<Output>) {
        let request = self.request();
        let commit = TxnOffsetCommit {
            request,
            version: self.version,
            transactional_id: TransactionalId::new("t"),
            producer: producer(id, epoch),
            group: GroupId::new(G),
            member,
            offsets: to_commit(offsets),
        };
        (request, self.step(Event::TxnOffsetCommit(commit)))
    }

    /// Sends TxnOffsetCommit, whose verification succeeds. Returns the result of the first partition.
    pub(super) fn stage_as(
        &mut self,
        id: i64,
        epoch: i16,
        member: MemberIdentity,
        offsets: &[(i32, i64)],
    ) -> Result<(), ErrorCode> {
        let (request, mut effects) = self.send_staged(id, epoch, member, offsets);
        if effects
            .iter()
            .any(|it| matches!(it, Output::AskCoordinator { .. }))
        {
            effects = self.complete_verification(request, Ok(()));
        }
        effects.extend(self.replicate_all());
        first_line(&effects)
    }

    pub(super) fn stage(&mut self, id: i64, epoch: i16, offsets: &[(i32, i64)]) {
        let result = self.stage_as(id, epoch, MemberIdentity::anonymous(), offsets);
        assert_eq!(result, Ok(()));
    }

    pub(super) fn complete_verification(
        &mut self,
        request: RequestId,
        response: Result<(), ErrorCode>,
    ) -> Vec<Output> {
        self.step(Event::CoordinatorAnswered {
            request,
            answer: response,
        })
    }

    pub(super) fn commit_as(
        &mut self,
        member: MemberIdentity,
        offsets: &[(i32, i64)],
    ) -> Result<(), ErrorCode> {
        let request = self.request();
        let mut effects = self.step(Event::OffsetCommit {
            commit: OffsetCommit {
                request,
                group: GroupId::new(G),
                member,
                offsets: to_commit(offsets),
            },
            retention_ms: None,
        });
        effects.extend(self.replicate_all());
        first_line(&effects)
    }

    pub(super) fn commit(&mut self, offsets: &[(i32, i64)]) {
        assert_eq!(self.commit_as(MemberIdentity::anonymous(), offsets), Ok(()));
    }

    pub(super) fn mark(
        &mut self,
        id: i64,
        epoch: i16,
        result: TransactionResult,
    ) -> Result<(), ErrorCode> {
        let request = self.request();
        let mut effects = self.step(Event::WriteTxnMarker(WriteTxnMarker {
            request,
            producer_id: ProducerId::new(id),
            producer_epoch: ProducerEpoch::new(epoch),
            result,
            coordinator_epoch: CoordinatorEpoch::new(0),
            transaction_version: TransactionVersion::V0,
        }));
        effects.extend(self.replicate_all());
        match responses_in(&effects).pop() {
            Some(Answer::WriteTxnMarker(result)) => result,
            other => panic!("{other:?}"),
        }
    }

    /// The offset or error that OffsetFetch returns for a partition from 0 to 9.
    pub(super) fn fetch(
        &mut self,
        partition: i32,
        require_stable: bool,
    ) -> Result<Option<i64>, ErrorCode> {
        let request = self.request();
        let mut effects = self.step(Event::OffsetFetch(OffsetFetch {
            request,
            group: GroupId::new(G),
            partitions: Some(vec![TopicPartition::new("in", partition)]),
            require_stable,
        }));
        effects.extend(self.replicate_all());
        match responses_in(&effects).pop() {
            Some(Answer::OffsetFetch(Ok(lines))) => lines[0]
                .1
                .clone()
                .map(|found| found.map(|it| it.value.offset.get())),
            Some(Answer::OffsetFetch(Err(code))) => Err(code),
            other => panic!("{other:?}"),
        }
    }

    /// What is committed at the log end, by partition.
    pub(super) fn committed(&self) -> Vec<(i32, i64)> {
        let all = self.group.offsets().iter();
        all.map(|(key, it)| (key.partition.partition, it.value.offset.get()))
            .collect()
    }
}

/// The incrementally maintained deadline index equals one built from scratch.
pub(super) fn assert_deadlines_indexed(coordinator: &GroupCoordinator) {
    let mut rebuilt = coordinator.clone();
    rebuilt.schedule_all();
    assert_eq!(coordinator.deadlines, rebuilt.deadlines);
}

/// The response to a request, whether it is among the outputs or still waits for replication.
pub(super) fn response_to(
    request: RequestId,
    coordinator: &GroupCoordinator,
    outputs: &[Output],
) -> Response {
    let sent = outputs.iter().filter_map(|output| match output {
        Output::Reply { request, response } => Some((*request, response)),
        Output::Append(_) | Output::Truncate { .. } | Output::AskCoordinator { .. } => None,
    });
    let waiting = coordinator
        .pending_responses()
        .map(|(_, request, response)| (request, response));
    let (_, response) = sent
        .chain(waiting)
        .filter(|(to, _)| *to == request)
        .last()
        .expect("a response");
    response.clone()
}

pub(super) fn producer(id: i64, epoch: i16) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch {
        producer_id: ProducerId::new(id),
        producer_epoch: ProducerEpoch::new(epoch),
    }
}

pub(super) fn to_commit(offsets: &[(i32, i64)]) -> Vec<OffsetToCommit> {
    let one = |(partition, offset): &(i32, i64)| OffsetToCommit {
        partition: TopicPartition::new("in", *partition),
        offset: Offset::committed(*offset),
        leader_epoch: None,
        metadata: String::new(),
    };
    offsets.iter().map(one).collect()
}

pub(super) fn key(partition: i32) -> OffsetCommitKey {
    OffsetCommitKey {
        group: GroupId::new(G),
        partition: TopicPartition::new("in", partition),
    }
}

pub(super) fn responses_in(effects: &[Output]) -> Vec<Answer> {
    let response = |effect: &Output| match effect {
        Output::Reply {
            response: Response::Classic(response),
            ..
        } => Some(response.clone()),
        Output::Reply { .. }
        | Output::Append(_)
        | Output::Truncate { .. }
        | Output::AskCoordinator { .. } => None,
    };
    effects.iter().filter_map(response).collect()
}

/// The first partition's result in the last commit response.
pub(super) fn first_line(effects: &[Output]) -> Result<(), ErrorCode> {
    match responses_in(effects).pop() {
        Some(Answer::TxnOffsetCommit(lines) | Answer::OffsetCommit(lines)) => lines[0].1,
        other => panic!("{other:?}"),
    }
}

pub(super) fn member(generation: Option<i32>, id: &str, instance: Option<&str>) -> MemberIdentity {
    MemberIdentity {
        generation: generation.map(GenerationId::new),
        member_id: MemberId::new(id),
        instance_id: instance.map(GroupInstanceId::new),
    }
}

pub(super) fn join(request: RequestId, id: &str, fresh: &str) -> JoinGroup {
    JoinGroup {
        request,
        group: GroupId::new(G),
        member_id: MemberId::new(id),
        instance_id: None,
        fresh_member_id: MemberId::new(fresh),
        require_known_member_id: false,
        client_id: "c".to_owned(),
        client_host: "h".to_owned(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![("range".to_owned(), Bytes::from_static(b"s"))],
    }
}

impl Host {
    pub(super) fn join(&mut self, id: &str, fresh: &str) -> Vec<Answer> {
        let request = self.request();
        responses_in(&self.step(Event::JoinGroup(join(request, id, fresh))))
    }

    pub(super) fn sync(
        &mut self,
        id: &str,
        generation: i32,
        assignments: &[(&str, &str)],
    ) -> Vec<Answer> {
        let request = self.request();
        let given = |(id, bytes): &(&str, &str)| {
            (MemberId::new(id), Bytes::copy_from_slice(bytes.as_bytes()))
        };
        let mut effects = self.step(Event::SyncGroup(SyncGroup {
            request,
            group: GroupId::new(G),
            member_id: MemberId::new(id),
            instance_id: None,
            generation: GenerationId::new(generation),
            assignments: assignments.iter().map(given).collect(),
        }));
        effects.extend(self.replicate_all());
        responses_in(&effects)
    }

    pub(super) fn beat(&mut self, id: &str, generation: i32) -> Result<(), ErrorCode> {
        let request = self.request();
        let effects = self.step(Event::Heartbeat(Heartbeat {
            request,
            group: GroupId::new(G),
            member_id: MemberId::new(id),
            instance_id: None,
            generation: GenerationId::new(generation),
        }));
        match responses_in(&effects).pop() {
            Some(Answer::Heartbeat(result)) => result,
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn leave(&mut self, id: &str) -> Vec<Answer> {
        let request = self.request();
        responses_in(&self.step(Event::LeaveGroup(LeaveGroup {
            request,
            group: GroupId::new(G),
            member_id: MemberId::new(id),
            instance_id: None,
        })))
    }

    pub(super) fn phase(&self) -> GroupPhase {
        self.group
            .groups()
            .next()
            .map(|(_, group)| group.phase())
            .unwrap()
    }

    /// A stable group of one member, `a`, in generation 1.
    pub(super) fn stable() -> Self {
        let mut host = Self::new();
        host.join("", "a");
        host.sync("a", 1, &[("a", "0")]);
        assert_eq!(host.phase(), GroupPhase::Stable);
        host
    }
}
