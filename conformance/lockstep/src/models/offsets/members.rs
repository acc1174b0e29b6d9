//! Translates the actions of the consumer group model to events of the group coordinator.
//!
//! Every response and a stable OffsetFetch of each member are compared. For each membership, so is TxnOffsetCommit of every
//! member, epoch and partition, on the running coordinator and on one loaded from its log.

use super::driver::{REQUEST, load, marker, send, txn_offset_commit, unexpected};
use crate::Mismatch;
use crate::map::GROUP;
use crate::models::search::{Production, Tally};
use crate::report::mismatch::same;
use fencepost::error_code::ErrorCode;
use fencepost::group::consumer::{Assignor, ConsumerGroupConfig, ConsumerHeartbeat};
use fencepost::group::{
    Answer, Event, GroupConfig, GroupCoordinator, LeaveGroup, MemberIdentity, OffsetFetch,
    OffsetToCommit, Response, Topic, Topics, TxnOffsetCommit,
};
use fencepost::partition::PartitionConfig;
use fencepost::types::{
    GenerationId, MemberId, Offset, ProducerEpoch, ProducerId, ProducerIdAndEpoch, TopicPartition,
};
use fencepost_search::Fingerprint;
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::consumer_group::{
    self as spec, Action, ConsumerGroup, GroupError, MEMBERS, PARTITIONS, Partitions, State,
};
use std::array::from_fn;
use std::collections::BTreeSet;

const TOPIC: &str = "input";
const TOPIC_ID: [u8; 16] = [1; 16];

/// A group coordinator, and the producer epoch of each member.
#[derive(Clone)]
pub(super) struct Members {
    coordinator: GroupCoordinator,
    producer_epochs: [i16; MEMBERS],
}

impl Production<ConsumerGroup> for Members {
    fn new(_: &ConsumerGroup, _: &State, _: &mut Tally) -> Result<Self, Mismatch> {
        let mut coordinator =
            GroupCoordinator::new(GroupConfig::default(), PartitionConfig::default());
        let mut config = ConsumerGroupConfig::default();
        config.assignors = vec![Assignor::Range];
        config.assignment_interval_ms = 0;
        coordinator.set_consumer_config(config);
        let mut topics = Topics::default();
        let partitions = PARTITIONS as i32;
        let id = TOPIC_ID;
        topics.insert(TOPIC.into(), Topic { id, partitions });
        send(&mut coordinator, Event::TopicsChanged(topics));
        load(&mut coordinator, 0);
        Ok(Self {
            coordinator,
            producer_epochs: [0; MEMBERS],
        })
    }

    /// The log is left out, because aborted transactions make it grow without bound.
    fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&self.coordinator.consumer_group(&GROUP.into()))
    }

    fn violated(_: &ConsumerGroup, state: &State) -> u32 {
        state.violated()
    }

    fn take(
        &mut self,
        model: &ConsumerGroup,
        (before, action, after): (&State, Action, &State),
        _: &mut Tally,
    ) -> Result<(), Mismatch> {
        let member = action.member;
        match (action.event, after.clients[member].transaction) {
            (spec::Event::Heartbeat | spec::Event::LoseHeartbeat, _) => {
                self.heartbeat(model, before, member)
            }
            // All sessions have the same deadline here. LeaveGroup removes a single member, with the same function.
            (spec::Event::Expire, _) => {
                let leave = LeaveGroup {
                    request: REQUEST,
                    group: GROUP.into(),
                    member_id: member_id(member),
                    instance_id: None,
                };
                self.expect(Event::LeaveGroup(leave), Answer::LeaveGroup(Ok(())))
            }
            (spec::Event::CommitOffset, Some(open)) => {
                let found =
                    self.commit(model, member, open.epoch, (open.partition, open.offset))?;
                same("TxnOffsetCommit", open.response.map(code), Some(found))
            }
            (spec::Event::End(result), _) => {
                self.producer_epochs[member] += i16::from(model.version == TransactionVersion::Tv2);
                let marker = marker(self.producer(member), result, model.version);
                self.expect(marker, Answer::WriteTxnMarker(Ok(())))
            }
            // The remaining steps are the client's, and `compare` fetches in every state.
            _ => Ok(()),
        }
    }

    fn compare(&self, model: &ConsumerGroup, state: &State) -> Result<(), Mismatch> {
        let mut copy = self.clone();
        for partition in 0..PARTITIONS {
            let stable = copy.fetch(partition)?;
            let expected = (!state.is_pending(partition)).then_some(state.committed[partition]);
            same("stable offset", expected.map(i64::from), stable)?;
            for member in 0..model.scenario.members.into() {
                let id = member_id(member);
                let epoch = state.clients[member].epoch.into();
                let coordinator = &self.coordinator;
                let validated = coordinator.may_fetch_offsets(&GROUP.into(), Some(&id), epoch);
                let fetched = stable.filter(|_| validated.is_ok() && epoch > 0);
                let expected = model.fetch(state, member, partition).map(i64::from);
                same("OffsetFetch of a member", expected, fetched)?;
            }
        }
        Ok(())
    }

    fn probe_key(state: &State) -> Option<Fingerprint> {
        Some(Fingerprint::of(&state.coordinator))
    }

    /// Tries a commit of each member at each epoch for each partition, before and after a failover.
    fn probe(&self, model: &ConsumerGroup, state: &State) -> Result<(), Mismatch> {
        let mut reloaded = self.clone();
        load(&mut reloaded.coordinator, 2);
        let epochs = 1..=state.coordinator.epoch() + 1;
        for (mut copy, when) in [(self.clone(), "before"), (reloaded, "after")] {
            for member in 0..model.scenario.members.into() {
                for (epoch, partition) in epochs.clone().flat_map(|epoch| [(epoch, 0), (epoch, 1)])
                {
                    let expected = model.validate_commit(state, member, epoch, partition);
                    let found = copy.commit(model, member, epoch, (partition, 1))?;
                    let what = format!(
                        "TxnOffsetCommit of member {member} at epoch {epoch} for p{partition}, {when} a failover"
                    );
                    same(&what, code(expected), found)?;
                }
            }
        }
        Ok(())
    }
}

impl Members {
    fn heartbeat(
        &mut self,
        model: &ConsumerGroup,
        before: &State,
        member: usize,
    ) -> Result<(), Mismatch> {
        let client = before.clients[member];
        let owned = (0..).zip(client.owned).filter(|(_, it)| *it);
        let owned: BTreeSet<i32> = owned.map(|(index, _)| index).collect();
        let mut heartbeat =
            ConsumerHeartbeat::new(GROUP.into(), member_id(member), client.epoch.into());
        // A full request, to which the response always has the assignment.
        heartbeat.rebalance_timeout_ms = Some(300_000);
        heartbeat.topics = Some([TOPIC.into()].into());
        let owned = (!owned.is_empty()).then_some((TOPIC_ID, owned));
        heartbeat.owned = Some(owned.into_iter().collect());
        let event = Event::ConsumerHeartbeat {
            request: REQUEST,
            heartbeat: Box::new(heartbeat),
            regexes: Default::default(),
        };
        let found = match &send(&mut self.coordinator, event)[..] {
            [Response::ConsumerHeartbeat(Ok(response))] => {
                let assigned = response
                    .assignment
                    .as_ref()
                    .and_then(|topics| topics.get(&TOPIC_ID));
                let is_assigned =
                    |p| assigned.is_some_and(|partitions| partitions.contains(&(p as i32)));
                let partitions: Partitions = from_fn(is_assigned);
                Ok((response.epoch, partitions))
            }
            [Response::ConsumerHeartbeat(Err(error))] => Err(error.code()),
            other => return Err(unexpected("ConsumerGroupHeartbeat", other)),
        };
        let expected = model.heartbeat(&mut { *before }, member);
        let expected = expected.map(|response| (response.epoch.into(), response.partitions));
        same("heartbeat", expected.map_err(|error| error as i16), found)
    }

    /// Sends TxnOffsetCommit and returns its error code.
    fn commit(
        &mut self,
        model: &ConsumerGroup,
        member: usize,
        epoch: u8,
        (partition, offset): (usize, u8),
    ) -> Result<i16, Mismatch> {
        let (version, topic_ids) = match model.version {
            TransactionVersion::Tv1 => (4, None),
            TransactionVersion::Tv2 => (6, Some([(TOPIC.into(), TOPIC_ID)].into())),
        };
        let commit = TxnOffsetCommit {
            request: REQUEST,
            version,
            transactional_id: member_id(member).as_str().into(),
            producer: self.producer(member),
            group: GROUP.into(),
            member: MemberIdentity {
                generation: Some(GenerationId::new(epoch.into())),
                member_id: member_id(member),
                instance_id: None,
            },
            offsets: vec![OffsetToCommit {
                partition: TopicPartition::new(TOPIC, partition as i32),
                offset: Offset::new(offset.into()),
                leader_epoch: None,
                metadata: String::new(),
            }],
        };
        match &txn_offset_commit(&mut self.coordinator, commit, topic_ids)?[..] {
            [(_, code)] => Ok(*code),
            other => Err(unexpected("TxnOffsetCommit", other)),
        }
    }

    /// The committed offset, 0 if there is none; `None` for UNSTABLE_OFFSET_COMMIT.
    fn fetch(&mut self, partition: usize) -> Result<Option<i64>, Mismatch> {
        let fetch = OffsetFetch {
            request: REQUEST,
            group: GROUP.into(),
            partitions: Some(vec![TopicPartition::new(TOPIC, partition as i32)]),
            require_stable: true,
        };
        let responses = send(&mut self.coordinator, Event::OffsetFetch(fetch));
        let [Response::Classic(Answer::OffsetFetch(Ok(results)))] = &responses[..] else {
            return Err(unexpected("OffsetFetch", &responses));
        };
        match &results[..] {
            [(_, Ok(committed))] => Ok(Some(
                committed
                    .as_ref()
                    .map_or(0, |committed| committed.value.offset.get()),
            )),
            [(_, Err(ErrorCode::UnstableOffsetCommit))] => Ok(None),
            other => Err(unexpected("OffsetFetch", other)),
        }
    }

    fn expect(&mut self, event: Event, expected: Answer) -> Result<(), Mismatch> {
        let found = send(&mut self.coordinator, event);
        same("response", vec![expected.into()], found)
    }

    fn producer(&self, member: usize) -> ProducerIdAndEpoch {
        ProducerIdAndEpoch {
            producer_id: ProducerId::new(member as i64),
            producer_epoch: ProducerEpoch::new(self.producer_epochs[member]),
        }
    }
}

fn member_id(member: usize) -> MemberId {
    format!("member-{member}").as_str().into()
}

fn code(response: Result<(), GroupError>) -> i16 {
    response.err().map_or(0, |error| error as i16)
}
