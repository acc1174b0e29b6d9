//! The released entry points of a group coordinator, as conversions to [`GroupCoordinator::handle`].

mod heartbeat;
mod types;

use std::sync::Arc;

pub use heartbeat::{HeartbeatTurn, MatchTopics};
pub use types::{DeletedOffsets, Effect, Input};

use super::consumer::{ConsumerGroupError, ConsumerHeartbeat, ResolvedRegexes};
use super::{Answer, Event, GroupCoordinator, GroupError, OffsetCommit, Output, Response, Topics};
use crate::error_code::ErrorCode;
use crate::types::{GroupId, Offset, RequestId, Timestamp, TopicName, TopicPartition};

/// For events that do not read the clock.
const ANY_TIME: Timestamp = Timestamp::from_millis(0);

/// Superseded by [`GroupCoordinator::handle`]. These methods drop responses that [`Effect`] cannot express, so do not
/// call them while such a request, submitted through `handle`, is pending.
impl GroupCoordinator {
    /// [`Self::handle`] for an [`Input`].
    pub fn step(&mut self, input: Input, now: Timestamp) -> Vec<Effect> {
        effects(self.handle(input.into(), now))
    }

    /// [`Event::OffsetCommit`] with a retention time.
    pub fn commit_with_retention(
        &mut self,
        commit: &OffsetCommit,
        retention_ms: i64,
        now: Timestamp,
    ) -> Vec<Effect> {
        let event = Event::OffsetCommit {
            commit: commit.clone(),
            retention_ms: Some(retention_ms),
        };
        effects(self.handle(event, now))
    }

    /// [`Event::ConsumerHeartbeat`]. The caller must hold the response until the appends are replicated.
    ///
    /// # Errors
    /// Why the heartbeat is rejected; nothing has changed then.
    pub fn consumer_heartbeat(
        &mut self,
        beat: &ConsumerHeartbeat,
        matches: MatchTopics<'_>,
        now: Timestamp,
    ) -> Result<HeartbeatTurn, ConsumerGroupError> {
        let topics = self.topics.clone().unwrap_or_default();
        let stale = self
            .consumers
            .get(&beat.group)
            .filter(|it| !it.has_seen(&topics));
        let mut wanted = stale.map(|group| group.regexes()).unwrap_or_default();
        wanted.extend(beat.topic_regex.as_deref().filter(|it| !it.is_empty()));
        let resolve = |regex: &str| (regex.to_owned(), Arc::new(matches(regex, &topics)));
        let regexes: ResolvedRegexes = wanted.into_iter().map(resolve).collect();
        let event = |request| Event::ConsumerHeartbeat {
            request,
            heartbeat: Box::new(beat.clone()),
            regexes,
        };
        match self.call(event, now) {
            (effects, Some(Response::ConsumerHeartbeat(result))) => {
                result.map(|response| HeartbeatTurn {
                    effects,
                    answer: response,
                })
            }
            (_, other) => unreachable!("response to ConsumerGroupHeartbeat: {other:?}"),
        }
    }

    /// [`Event::DeleteGroup`]. The caller must hold the response until the appends are replicated.
    ///
    /// # Errors
    /// [`GroupError::NotFound`], [`GroupError::NotEmpty`], or why the append failed.
    pub fn delete_group(
        &mut self,
        id: &GroupId,
        now: Timestamp,
    ) -> Result<Vec<Effect>, GroupError> {
        let group = id.clone();
        match self.call(|request| Event::DeleteGroup { request, group }, now) {
            (effects, Some(Response::DeleteGroup(result))) => result.map(|()| effects),
            (_, other) => unreachable!("response to DeleteGroups: {other:?}"),
        }
    }

    /// [`Event::DeleteOffsets`]. The caller must hold the response until the appends are replicated.
    ///
    /// # Errors
    /// [`GroupError::NotFound`], [`GroupError::NotEmpty`] if the members are not consumers, or why the append failed.
    pub fn delete_offsets(
        &mut self,
        id: &GroupId,
        partitions: &[TopicPartition],
        now: Timestamp,
    ) -> Result<DeletedOffsets, GroupError> {
        let event = |request| Event::DeleteOffsets {
            request,
            group: id.clone(),
            partitions: partitions.to_vec(),
        };
        match self.call(event, now) {
            (effects, Some(Response::DeleteOffsets(result))) => {
                result.map(|results| DeletedOffsets { effects, results })
            }
            (_, other) => unreachable!("response to OffsetDelete: {other:?}"),
        }
    }

    /// [`Event::TopicDeleted`].
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
    pub fn topic_deleted(
        &mut self,
        name: &TopicName,
        id: Option<[u8; 16]>,
        now: Timestamp,
    ) -> Result<Vec<Effect>, ErrorCode> {
        self.serving()?;
        let name = name.clone();
        Ok(effects(self.handle(Event::TopicDeleted { name, id }, now)))
    }

    /// [`Event::ExpireMembers`].
    pub fn tick_members(&mut self, now: Timestamp) -> Vec<Effect> {
        effects(self.handle(Event::ExpireMembers, now))
    }

    /// [`Event::TopicsChanged`].
    pub fn set_topics(&mut self, topics: Topics) {
        self.handle(Event::TopicsChanged(topics), ANY_TIME);
    }

    /// [`Event::ClockSet`].
    pub fn clock_was_set(&mut self, by_ms: i64) {
        self.handle(Event::ClockSet { by_ms }, ANY_TIME);
    }

    /// The [`Response::Classic`] ones among [`Self::pending_responses`].
    pub fn waiting(&self) -> impl Iterator<Item = (Offset, RequestId, &Answer)> {
        self.pending_responses()
            .filter_map(|(reached, request, response)| {
                let Response::Classic(reply) = response else {
                    return None;
                };
                Some((reached, request, reply))
            })
    }

    /// Handles a request and returns its response without waiting for replication.
    fn call(
        &mut self,
        event: impl FnOnce(RequestId) -> Event,
        now: Timestamp,
    ) -> (Vec<Effect>, Option<Response>) {
        let mut request = RequestId(u64::MAX);
        while self.waiting.iter().any(|(_, used, _)| used == request) {
            request.0 -= 1;
        }
        let outputs = self.handle(event(request), now);
        let log_end = self.partition.log().end_offset();
        let response = self.waiting.remove(log_end, request).or_else(|| {
            let Output::Reply { response, .. } = outputs.last()? else {
                return None;
            };
            Some(response.clone())
        });
        (effects(outputs), response)
    }
}

fn effects(outputs: Vec<Output>) -> Vec<Effect> {
    outputs.into_iter().flat_map(Effect::try_from).collect()
}
