//! Unsent messages for other shards, and the requests that await their response.

use std::collections::BTreeMap;
use std::time::Duration;

use super::shard_message::ShardMessage;
use super::topology::{LeaderId, Topology};

/// A node whose owner never takes them keeps no more times than this.
const MAX_TIMES: usize = 4096;

#[derive(Debug, Default)]
pub(crate) struct ShardOutbox {
    /// A message is addressed when it is created. Later, a deposed leader could name a term that began after its successor's.
    messages: Vec<(LeaderId, ShardMessage)>,
    /// The receiver and the sending time of each request, by token.
    outstanding: BTreeMap<u64, (LeaderId, Duration)>,
    /// How long the requests that have ended took, for the metrics.
    times: Vec<Duration>,
}

impl ShardOutbox {
    pub(crate) fn send(&mut self, to: LeaderId, message: ShardMessage) {
        self.messages.push((to, message));
    }

    pub(super) fn request(
        &mut self,
        to: LeaderId,
        token: u64,
        message: ShardMessage,
        now: Duration,
    ) {
        self.outstanding.insert(token, (to, now));
        self.send(to, message);
    }

    /// The last unsent message, so that the next one can be batched with it.
    pub(super) fn last_mut(&mut self) -> Option<&mut ShardMessage> {
        self.messages.last_mut().map(|(_, message)| message)
    }

    pub(crate) fn take_messages(&mut self) -> Vec<(LeaderId, ShardMessage)> {
        std::mem::take(&mut self.messages)
    }

    /// Ends a request. Returns whether it was still outstanding.
    pub(crate) fn finish(&mut self, token: u64, now: Duration) -> bool {
        let Some((_, sent)) = self.outstanding.remove(&token) else {
            return false;
        };
        if self.times.len() < MAX_TIMES {
            self.times.push(now.saturating_sub(sent));
        }
        true
    }

    pub(crate) fn take_times(&mut self) -> Vec<Duration> {
        std::mem::take(&mut self.times)
    }

    /// The outstanding requests, oldest first.
    pub(crate) fn tokens(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.outstanding.keys().copied()
    }

    /// Ends the requests that have timed out or whose receiver no longer leads, and returns their tokens.
    pub(super) fn take_failed(&mut self, topology: &Topology, now: Duration) -> Vec<u64> {
        let failed = self.outstanding.iter().filter(|(_, (to, sent))| {
            now >= *sent + topology.shard_timeout || topology.serving(to.shard) != Some(*to)
        });
        let mut tokens = Vec::from_iter(failed.map(|(token, _)| *token));
        tokens.retain(|token| self.finish(*token, now));
        tokens
    }
}
