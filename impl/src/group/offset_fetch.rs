//! OffsetFetch: returns a group's committed offsets.

use super::{Answer, GroupCoordinator, OffsetFetch, Output};
use crate::error_code::ErrorCode;
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::TopicPartition;

impl GroupCoordinator {
    /// A stable fetch reads at the log end and waits for replication, so that it cannot miss an in-flight commit
    /// (KAFKA-9346). Other fetches read at the high watermark.
    pub(super) fn offset_fetch(&mut self, fetch: OffsetFetch) -> Vec<Output> {
        let request = fetch.request;
        let mut effects = Vec::new();
        if let Err(code) = self.serving() {
            effects.push(Output::reply(request, Answer::OffsetFetch(Err(code))));
            return effects;
        }
        let offsets = if fetch.require_stable {
            self.offsets.latest()
        } else {
            self.offsets.replicated()
        };
        // As in Kafka 4.4, a fetch of all partitions omits those with only a pending offset.
        let everything = || {
            let committed = offsets.committed_of(&fetch.group);
            let current = committed.filter(|(key, it)| self.is_of(&key.partition.topic, it));
            current.map(|(key, _)| key.partition.clone()).collect()
        };
        let partitions = fetch.partitions.unwrap_or_else(everything);
        let line = |partition: TopicPartition| {
            let key = OffsetCommitKey {
                group: fetch.group.clone(),
                partition,
            };
            let unstable = fetch.require_stable && offsets.is_staged(&key);
            let result = if unstable {
                Err(ErrorCode::UnstableOffsetCommit)
            } else {
                let committed = offsets.committed(&key);
                Ok(committed
                    .filter(|it| self.is_of(&key.partition.topic, it))
                    .cloned())
            };
            (key.partition, result)
        };
        let response = Answer::OffsetFetch(Ok(partitions.into_iter().map(line).collect()));
        let reached = if fetch.require_stable {
            self.partition.log().end_offset()
        } else {
            self.partition.high_watermark()
        };
        self.reply_at(reached, request, response, &mut effects);
        effects
    }
}
