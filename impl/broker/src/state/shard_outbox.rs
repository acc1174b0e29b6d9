//! Unsent messages for other shards, and the requests that await their response.

use std::collections::BTreeMap;
use std::time::Duration;

use super::shard_message::ShardMessage;
use super::topology::{LeaderId, Topology};

#[derive(Debug, Default)]
pub(crate) struct ShardOutbox {
    /// A message is addressed when it is created. Later, a deposed leader could name a term that began after its successor's.
    messages: Vec<(LeaderId, ShardMessage)>,
    /// The receiver and the sending time of each request, by token.
    outstanding: BTreeMap<u64, (LeaderId, Duration)>,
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
    pub(crate) fn finish(&mut self, token: u64) -> bool {
        self.outstanding.remove(&token).is_some()
    }

    /// The outstanding requests, oldest first.
    pub(crate) fn tokens(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.outstanding.keys().copied()
    }

    /// Ends the requests that have timed out or whose receiver no longer leads, and returns their tokens.
    pub(super) fn take_failed(&mut self, topology: &Topology, now: Duration) -> Vec<u64> {
        let failed = self.outstanding.extract_if(.., |_, (to, sent)| {
            now >= *sent + topology.shard_timeout || topology.serving(to.shard) != Some(*to)
        });
        failed.map(|(token, _)| token).collect()
    }
}
