//! A group coordinator with several groups and partitions, composed of the model's actors.
//!
//! The model decides every request: its offsets partition checks the producer, and one of its groups checks the member. An
//! [`Instance`] for each group and partition then stores the offsets. This file adds three rules that the model lacks:
//!
//! - An invalid element of a commit gets its own error, and does not affect the others.
//! - OffsetCommit acts as a transaction that commits at once, and requires a member.
//! - A response that reflects a batch waits for its replication. OffsetFetch without `require_stable` reads only replicated batches.

use super::input::*;
use super::instance::{self, Instance, code};
use crate::equivalence::forms::{PARTITION, Retained};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::actors::{Context, Out};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{GroupMember, Message, TxnOffsetCommit, WriteTxnMarkers};
use fencepost_spec::types::*;
use std::array::from_fn;

const KEYS: usize = GROUPS.len() * UNKNOWN;

/// The marker that commits an OffsetCommit. No producer has its ID.
const PLAIN: WriteTxnMarkers = WriteTxnMarkers {
    broker: BrokerId(0),
    coordinator_epoch: CoordinatorEpoch(0),
    transactional_id: TransactionalId(u8::MAX),
    round: 0,
    partition: PARTITION,
    identity: Identity {
        producer_id: ProducerId(u8::MAX),
        producer_epoch: ProducerEpoch::FIRST,
    },
    result: TransactionResult::Commit,
    version: TransactionVersion::Tv1,
    ghost: Ghost::NONE,
};

/// It never joins a group.
pub(super) const NON_MEMBER: ProducerIndex = ProducerIndex(7);

type Outputs = Vec<(Tag, Output)>;

#[derive(Clone, Debug, Hash)]
pub(super) struct Model {
    /// The producers' state. It has one record for each TxnOffsetCommit and marker.
    pub log: Partition,
    /// The members and generations.
    pub groups: [Group; GROUPS.len()],
    instances: [Instance; KEYS],
    /// The commits that await verification.
    pub unverified: Vec<Commit>,
    /// The state at the high watermark, and after each later batch.
    versions: Vec<Version>,
    /// The highest offset that a request has had and that may be stored.
    pub last_value: Payload,
}

#[derive(Clone, Debug, Hash)]
struct Version {
    log_end: Offset,
    /// The log end and committed offset of each instance.
    instances: [(Offset, Payload); KEYS],
    /// The responses that wait for its replication.
    held: Outputs,
}

impl Model {
    pub(super) fn new() -> Self {
        let mut model = Self {
            log: instance::empty_log(),
            groups: from_fn(|_| Group::default()),
            instances: from_fn(|_| Instance::new()),
            unverified: Vec::new(),
            versions: Vec::new(),
            last_value: Payload(0),
        };
        model.append(Vec::new());
        model
    }

    pub(super) fn unreplicated_batches(&self) -> usize {
        self.versions.len() - 1
    }

    /// The length of the longest of the model's logs.
    pub(super) fn longest_log(&self) -> usize {
        let lengths = self.instances.iter().map(|it| it.log.log.len());
        lengths.fold(self.log.log.len(), usize::max)
    }

    pub(super) fn unused_tag(&self) -> Tag {
        let held = self
            .versions
            .iter()
            .flat_map(|it| &it.held)
            .map(|(tag, _)| *tag);
        let used = held.chain(self.unverified.iter().map(|it| it.tag));
        used.max().map_or(0, |highest| highest + 1)
    }

    /// Every committed and pending offset at the log end.
    pub(super) fn offsets(&self) -> Vec<StoredOffset> {
        let mut offsets = Vec::new();
        for (key, Instance { group, .. }) in self.instances.iter().enumerate() {
            let stored = |pending_for, offset| StoredOffset {
                pending_for,
                group: key / UNKNOWN,
                partition: key % UNKNOWN,
                offset,
            };
            offsets.extend(instance::committed(group.committed).map(|it| stored(None, it)));
            let pending = group.staged.iter();
            offsets.extend(pending.map(|it| stored(Some(it.identity.producer_id), it.offset)));
        }
        offsets
    }

    pub(super) fn step(&mut self, context: &Context<'_>, input: &Input) -> Outputs {
        match input {
            Input::Commit(commit) => match commit.producer {
                Some(producer) => {
                    self.unverified.push(commit.clone());
                    let request = Message::TxnOffsetCommit(commit.request(producer));
                    self.deliver(context, commit.group, &request)
                }
                None => self.commit_plainly(context, commit),
            },
            Input::Verified(commit, error) => {
                let (identity, _) = commit
                    .producer
                    .expect("only a producer's commit is verified");
                let response = Message::VerifyResponse {
                    partition: PARTITION,
                    identity,
                    sequence: Sequence(commit.tag.into()),
                    error: *error,
                    coordinator_epoch: CoordinatorEpoch(0),
                };
                self.deliver(context, commit.group, &response)
            }
            Input::Marker(tag, marker) => self.write_marker(context, *tag, marker),
            Input::Fetch(fetch) => self.fetch(context, fetch),
            Input::Replicate(batches) => {
                let reached = self.versions[1..=*batches].iter_mut();
                let responses = reached
                    .flat_map(|it| std::mem::take(&mut it.held))
                    .collect();
                self.versions.drain(..batches);
                responses
            }
            Input::PrepareRebalance(group) => {
                self.groups[*group].prepare_rebalance();
                Vec::new()
            }
            Input::Rebalance(rebalance) => {
                let group = &mut self.groups[rebalance.group];
                group.prepare_rebalance();
                if rebalance.leaving.is_some() {
                    group.expire_member();
                }
                group.complete_rebalance(rebalance.owner);
                Vec::new()
            }
            Input::NewLeader(retained, _) => self.elect(context, *retained),
        }
    }

    fn deliver(&mut self, context: &Context<'_>, group: usize, message: &Message) -> Outputs {
        let mut out = Out::default();
        self.groups[group].receive(context, &mut self.log, message, &mut out);
        self.conclude_commits(context, &out)
    }

    /// Turns the model's messages about transactional commits into outputs, and stores the accepted offsets.
    fn conclude_commits(&mut self, context: &Context<'_>, out: &Out) -> Outputs {
        let mut outputs = Vec::new();
        for message in &out.messages {
            if let Message::VerifyPartition(request) = message {
                let commit = self.unverified.last().expect("it has just arrived");
                let verify = Output::Verify {
                    id: request.transactional_id,
                    producer: request.identity,
                    verify_only: request.verify_only,
                };
                outputs.push((commit.tag, verify));
                self.last_value = self.last_value.max(highest(commit));
            }
            if let Message::TxnOffsetCommitResponse { correlation, error } = message {
                let at = self
                    .unverified
                    .iter()
                    .position(|it| it.tag == correlation.number);
                let commit = self
                    .unverified
                    .remove(at.expect("a response has a request"));
                outputs.extend(self.conclude(context, &commit, *error));
            }
        }
        outputs
    }

    fn commit_plainly(&mut self, context: &Context<'_>, commit: &Commit) -> Outputs {
        // Only a group without members accepts an anonymous OffsetCommit, and these groups have some.
        let member = commit.member.or(Some(GroupMember {
            id: NON_MEMBER,
            generation: Generation(0),
        }));
        let request = TxnOffsetCommit {
            member,
            ..commit.request((PLAIN.identity, PLAIN.version))
        };
        let (mut group, mut out) = (self.groups[commit.group].clone(), Out::default());
        let log = &mut instance::empty_log();
        group.txn_offset_commit_verified(log, context, (&request, true), ErrorCode::None, &mut out);
        let [Message::TxnOffsetCommitResponse { error, .. }] = out.messages[..] else {
            unreachable!("a verified commit gets its response at once");
        };
        self.conclude(context, commit, error)
    }

    fn conclude(&mut self, context: &Context<'_>, commit: &Commit, error: ErrorCode) -> Outputs {
        let result = |(target, _): &(Target, Payload)| {
            let error = match *target {
                Target::Partition(UNKNOWN) => ImplError::UnknownTopicOrPartition,
                Target::LargeMetadata if error == ErrorCode::None => {
                    ImplError::OffsetMetadataTooLarge
                }
                Target::Partition(_) | Target::LargeMetadata => code(error),
            };
            (target.partition(), error)
        };
        let response = vec![(
            commit.tag,
            Output::Commit(commit.offsets.iter().map(result).collect()),
        )];
        if error != ErrorCode::None {
            return response;
        }
        let request = commit.request(commit.producer.unwrap_or((PLAIN.identity, PLAIN.version)));
        for &(target, offset) in commit.offsets.iter().filter(|(it, _)| it.is_valid()) {
            let instance = &mut self.instances[key(commit.group, target.partition())];
            instance.stage(context, &TxnOffsetCommit { offset, ..request });
            if commit.producer.is_none() {
                instance.apply_marker(context, &PLAIN);
            }
        }
        self.last_value = self.last_value.max(highest(commit));
        self.append(response);
        Vec::new()
    }

    fn write_marker(
        &mut self,
        context: &Context<'_>,
        tag: Tag,
        marker: &WriteTxnMarkers,
    ) -> Outputs {
        let mut out = Out::default();
        self.log.handle_write_txn_markers(context, marker, &mut out);
        let [Message::WriteTxnMarkersResponse(result)] = out.messages[..] else {
            unreachable!("this log is replicated at once");
        };
        let response = vec![(tag, Output::Marker(code(result.error)))];
        if result.error != ErrorCode::None {
            return response;
        }
        for instance in &mut self.instances {
            instance.apply_marker(context, marker);
        }
        self.append(response);
        Vec::new()
    }

    fn fetch(&mut self, context: &Context<'_>, fetch: &Fetch) -> Outputs {
        let last = if fetch.require_stable {
            self.unreplicated_batches()
        } else {
            0
        };
        let version = &mut self.versions[last];
        let committed =
            |partition| instance::committed(version.instances[key(fetch.group, partition)].1);
        // As in Kafka, a fetch of all partitions omits those that have only a pending offset.
        let all = || (0..UNKNOWN).filter(|it| committed(*it).is_some()).collect();
        let partitions: Vec<usize> = fetch.partitions.clone().unwrap_or_else(all);
        let result = |partition| match partition {
            UNKNOWN => (partition, Ok(None)),
            _ if fetch.require_stable => (
                partition,
                self.instances[key(fetch.group, partition)].fetch(context),
            ),
            _ => (partition, Ok(committed(partition))),
        };
        let response = (
            fetch.tag,
            Output::Fetch(Ok(partitions.into_iter().map(result).collect())),
        );
        if last == 0 {
            return vec![response];
        }
        version.held.push(response);
        Vec::new()
    }

    fn append(&mut self, held: Outputs) {
        let instances = self.instances.each_ref();
        self.versions.push(Version {
            log_end: self.log.log_end,
            instances: instances.map(|it| (it.log.log_end, it.group.committed)),
            held,
        });
    }

    fn elect(&mut self, context: &Context<'_>, retained: Retained) -> Outputs {
        let held = self
            .versions
            .iter_mut()
            .flat_map(|it| std::mem::take(&mut it.held));
        let mut outputs = Vec::from_iter(held.map(|(tag, response)| (tag, lost(response))));
        if retained == Retained::Replicated {
            self.versions.truncate(1);
        }
        let last = &self.versions[self.unreplicated_batches()];
        for (instance, (end, _)) in self.instances.iter_mut().zip(last.instances) {
            instance.reload(context, end);
        }
        let mut out = Out::default();
        instance::fail_over(&mut self.log, context, last.log_end, &mut out);
        outputs.extend(self.conclude_commits(context, &out));
        outputs
    }
}

fn key(group: usize, partition: usize) -> usize {
    group * UNKNOWN + partition
}

/// The offsets of a commit ascend.
fn highest(commit: &Commit) -> Payload {
    commit
        .offsets
        .last()
        .map_or(Payload(0), |(_, offset)| *offset)
}

/// The response to a request whose batch is not replicated when the leadership ends.
fn lost(response: Output) -> Output {
    match response {
        Output::Commit(mut results) => {
            for (_, error) in results.iter_mut().filter(|(_, it)| *it == ImplError::None) {
                *error = ImplError::NotCoordinator;
            }
            Output::Commit(results)
        }
        Output::Marker(_) => Output::Marker(ImplError::NotLeaderOrFollower),
        Output::Fetch(_) => Output::Fetch(Err(ImplError::NotCoordinator)),
        Output::Verify { .. } => response,
    }
}
