//! Translates the actions of the offsets model to events of the group coordinator.

use super::driver::{REQUEST, load, marker, send, txn_offset_commit};
use crate::Mismatch;
use crate::map::{self, GROUP};
use crate::models::search::{Production, Tally};
use crate::report::mismatch::same;
use fencepost::error_code::ErrorCode;
use fencepost::group::{
    Answer, CommittedOffset, Event, GroupConfig, GroupCoordinator, MemberIdentity, OffsetCommit,
    OffsetFetch, OffsetToCommit, Response, Topic, TopicIds, Topics, TxnOffsetCommit,
};
use fencepost::partition::PartitionConfig;
use fencepost::types::{Offset, ProducerEpoch, ProducerId, ProducerIdAndEpoch, TopicPartition};
use fencepost_search::Fingerprint;
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::offsets::{Action, Commit, Group, State, TOPICS, violated};

/// A group coordinator whose appends and verifications succeed at once.
#[derive(Clone, Hash)]
pub(super) struct Coordinator(GroupCoordinator);

impl Production<Group> for Coordinator {
    fn new(_: &Group, initial: &State, _: &mut Tally) -> Result<Self, Mismatch> {
        // Any metadata is too large, which is how a single partition gets rejected.
        let config = GroupConfig {
            offset_metadata_max_bytes: 0,
            ..GroupConfig::default()
        };
        let mut coordinator = Self(GroupCoordinator::new(config, PartitionConfig::default()));
        coordinator.send(topics(initial));
        load(&mut coordinator.0, 0);
        Ok(coordinator)
    }

    fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(self)
    }

    fn violated(model: &Group, state: &State) -> u32 {
        violated(model, state)
    }

    fn take(
        &mut self,
        model: &Group,
        (before, action, after): (&State, Action, &State),
        _: &mut Tally,
    ) -> Result<(), Mismatch> {
        let (event, expected) = match action {
            // `compare` fetches in every state.
            Action::Read => return Ok(()),
            Action::Stage | Action::StageWithout(_) => {
                return self.stage(model, action, after);
            }
            // An empty transaction has no marker.
            Action::End(_) if before.member.processed.is_empty() => return Ok(()),
            Action::End(result) => {
                let marker = marker(producer(model, after), result, model.version);
                (marker, Some(Answer::WriteTxnMarker(Ok(()))))
            }
            Action::CommitPlainly(topic, offset) => {
                let commit = OffsetCommit {
                    request: REQUEST,
                    group: GROUP.into(),
                    member: MemberIdentity::anonymous(),
                    offsets: vec![to_commit(topic, offset)],
                };
                let committed = Answer::OffsetCommit(vec![(partition(topic), Ok(()))]);
                (
                    Event::OffsetCommit {
                        commit,
                        retention_ms: None,
                    },
                    Some(committed),
                )
            }
            Action::Delete(topic) => {
                self.send(topics(after));
                let name = partition(topic).topic;
                let id = Some(topic_id(before, topic));
                (Event::TopicDeleted { name, id }, None)
            }
            Action::Create(_) => (topics(after), None),
        };
        same("response", Vec::from_iter(expected), self.send(event))
    }

    fn compare(&self, _: &Group, model: &State) -> Result<(), Mismatch> {
        let mut copy = self.clone();
        let log_end = self.0.partition().log().end_offset().get();
        same("log end offset", model.log.len() as i64, log_end)?;
        for topic in 0..TOPICS as u8 {
            copy.compare_topic(model, topic)?;
        }
        load(&mut copy.0, 2);
        same("offsets after a reload", self.0.offsets(), copy.0.offsets())
    }
}

impl Coordinator {
    fn stage(&mut self, model: &Group, action: Action, after: &State) -> Result<(), Mismatch> {
        let mut offsets = Vec::new();
        let mut topic_ids = TopicIds::new();
        for input in &after.member.processed {
            let mut offset = to_commit(input.topic, input.number + 1);
            if action == Action::StageWithout(input.topic) {
                offset.metadata.push('x');
            }
            topic_ids.insert(offset.partition.topic.clone(), id(input.topic, input.id));
            offsets.push(offset);
        }
        let commit = TxnOffsetCommit {
            request: REQUEST,
            version: map::version_of(model.version),
            transactional_id: "member".into(),
            producer: producer(model, after),
            group: GROUP.into(),
            member: MemberIdentity::anonymous(),
            offsets,
        };
        let topic_ids = model.rules.topics_have_ids.then_some(topic_ids);
        let results = txn_offset_commit(&mut self.0, commit, topic_ids)?;
        let accepted = results.into_iter().filter(|(_, code)| *code == 0);
        let accepted: Vec<_> = accepted.map(|(partition, _)| partition).collect();
        let pending = after
            .offsets
            .staged
            .iter()
            .map(|pending| partition(pending.topic));
        same("accepted partitions", pending.collect(), accepted)
    }

    fn compare_topic(&mut self, model: &State, topic: u8) -> Result<(), Mismatch> {
        let partition = partition(topic);
        let expected = |commit: Commit| (i64::from(commit.offset), i64::from(commit.at));
        let found = |committed: &CommittedOffset| {
            (committed.value.offset.get(), committed.record_offset.get())
        };
        let offsets = self.0.offsets();
        let committed = offsets.iter().find(|(key, _)| key.partition == partition);
        let committed = committed.map(|(_, offset)| offset.clone());
        same(
            "committed offset and its log position",
            model.offsets.committed[usize::from(topic)].map(expected),
            committed.as_ref().map(found),
        )?;
        let pending = model
            .offsets
            .staged
            .iter()
            .find(|pending| pending.topic == topic);
        let staged = offsets
            .staged()
            .find(|(_, key, _)| key.partition == partition);
        same(
            "pending offset and its log position",
            pending.map(|pending| expected(pending.commit)),
            staged.map(|staged| found(staged.2)),
        )?;
        let fetched = self.send(Event::OffsetFetch(OffsetFetch {
            request: REQUEST,
            group: GROUP.into(),
            partitions: Some(vec![partition.clone()]),
            require_stable: true,
        }));
        let result = pending.map_or(Ok(committed), |_| Err(ErrorCode::UnstableOffsetCommit));
        same(
            "response",
            vec![Answer::OffsetFetch(Ok(vec![(partition, result)]))],
            fetched,
        )
    }

    /// A response of another kind shows as a missing one.
    fn send(&mut self, event: Event) -> Vec<Answer> {
        let classic = |response| match response {
            Response::Classic(reply) => Some(reply),
            _ => None,
        };
        let responses = send(&mut self.0, event).into_iter();
        responses.filter_map(classic).collect()
    }
}

/// Under TV2 each transaction has its own epoch, and its marker has the next one.
fn producer(model: &Group, state: &State) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch {
        producer_id: ProducerId::new(0),
        producer_epoch: match model.version {
            TransactionVersion::Tv1 => ProducerEpoch::ZERO,
            TransactionVersion::Tv2 => ProducerEpoch::new(state.member.transaction.into()),
        },
    }
}

fn partition(topic: u8) -> TopicPartition {
    TopicPartition::new(&format!("input-{topic}"), 0)
}

fn topic_id(state: &State, topic: u8) -> [u8; 16] {
    id(topic, state.topics[usize::from(topic)].id)
}

fn id(topic: u8, incarnation: u8) -> [u8; 16] {
    // Never all zeros, which a record stores for "no ID".
    let mut id = [1; 16];
    id[..2].copy_from_slice(&[topic, incarnation]);
    id
}

fn topics(state: &State) -> Event {
    let mut topics = Topics::default();
    for (topic, _) in (0..).zip(&state.topics).filter(|(_, it)| it.exists) {
        let id = topic_id(state, topic);
        topics.insert(partition(topic).topic, Topic { id, partitions: 1 });
    }
    Event::TopicsChanged(topics)
}

fn to_commit(topic: u8, offset: u8) -> OffsetToCommit {
    OffsetToCommit {
        partition: partition(topic),
        offset: Offset::new(offset.into()),
        leader_epoch: None,
        metadata: String::new(),
    }
}
