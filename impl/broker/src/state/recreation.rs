//! Tells a recreated topic from its predecessors by its leader epochs (KIP-320), because most requests have only its name.
//!
//! A partition's leader epoch is its shard's, plus its topic's *epoch offset*. That is 0 for a new name, and rises each time the
//! name is reused. A running consumer then sees a new epoch, learns that its position's epoch ended at offset 0, and starts there.

use std::collections::VecDeque;

use fencepost::types::LeaderEpoch;
use fencepost_cluster::ShardId;
use fencepost_storage::Config;
use itertools::Itertools;

/// The private topic config that has a [`Recreation`].
const KEY: &str = "fencepost.recreated";
/// How many deletions the controller remembers.
const MAX_DELETED_TOPICS: usize = 1024;

/// How a topic's leader epochs relate to its shards'. The default is that of a topic without a predecessor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Recreation {
    pub(crate) epoch_offset: i32,
    /// The leader epoch of each shard when the topic was created, as far as the controller knew.
    pub(crate) shard_epochs: Vec<i32>,
}

impl Recreation {
    /// For the successor of a topic with this epoch offset.
    pub(crate) fn after(previous_offset: i32, shard_epochs: Vec<i32>) -> Self {
        // A partition may move to a shard that has had fewer elections.
        let (lowest, highest) = shard_epochs
            .iter()
            .minmax()
            .into_option()
            .unwrap_or((&0, &0));
        Self {
            epoch_offset: previous_offset
                .saturating_add(highest - lowest)
                .saturating_add(1),
            shard_epochs,
        }
    }

    /// Reads the form `OFFSET:EPOCH,EPOCH,...` from a topic's config.
    pub(crate) fn of(config: &Config) -> Self {
        let parse = |text: &String| {
            let (offset, epochs) = text.split_once(':')?;
            Some(Self {
                epoch_offset: offset.parse().ok()?,
                shard_epochs: epochs.split(',').map(str::parse).try_collect().ok()?,
            })
        };
        config.get(KEY).and_then(parse).unwrap_or_default()
    }

    pub(crate) fn store_in(&self, config: &mut Config) {
        let epochs = self.shard_epochs.iter().join(",");
        config.insert(KEY.to_owned(), format!("{}:{epochs}", self.epoch_offset));
    }

    /// The topic's leader epoch in an epoch of its shard. An unknown one, -1, stays unknown.
    pub(crate) fn epoch(&self, shard_epoch: i32) -> i32 {
        if shard_epoch < 0 {
            return shard_epoch;
        }
        shard_epoch.saturating_add(self.epoch_offset)
    }

    /// As [`Self::epoch`], for a known epoch.
    pub(crate) fn leader_epoch(&self, shard_epoch: LeaderEpoch) -> LeaderEpoch {
        LeaderEpoch::new(self.epoch(shard_epoch.get()))
    }

    /// Whether a position with this epoch, in a partition on this shard, belongs to a deleted topic.
    pub(crate) fn is_of_predecessor(&self, shard: ShardId, epoch: LeaderEpoch) -> bool {
        let created_in = self.shard_epochs.get(usize::from(shard)).copied();
        epoch.get() < self.epoch(created_in.unwrap_or(0))
    }
}

/// The epoch offsets of the topics that were deleted last.
#[derive(Debug, Default)]
pub(crate) struct DeletedTopics {
    /// By a hash of the name, oldest first. A collision only raises the epochs of another topic.
    offsets: VecDeque<(u32, i32)>,
    is_unsaved: bool,
}

impl DeletedTopics {
    /// Reads what [`Self::take_unsaved`] has returned.
    pub(crate) fn parse(text: Option<&String>) -> Self {
        let entries = text.into_iter().flat_map(|text| text.split(','));
        let offsets = entries.filter_map(|entry| {
            let (hash, offset) = entry.split_once(':')?;
            Some((u32::from_str_radix(hash, 16).ok()?, offset.parse().ok()?))
        });
        Self {
            offsets: offsets.collect(),
            is_unsaved: false,
        }
    }

    pub(crate) fn insert(&mut self, name: &str, epoch_offset: i32) {
        let highest = self.epoch_offset(name).unwrap_or(0).max(epoch_offset);
        let deleted = hash(name);
        self.offsets.retain(|(hash, _)| *hash != deleted);
        if self.offsets.len() >= MAX_DELETED_TOPICS {
            self.offsets.pop_front();
        }
        self.offsets.push_back((deleted, highest));
        self.is_unsaved = true;
    }

    /// The epoch offset of the last topic of this name.
    pub(crate) fn epoch_offset(&self, name: &str) -> Option<i32> {
        let wanted = hash(name);
        let entry = self.offsets.iter().find(|(hash, _)| *hash == wanted);
        entry.map(|(_, offset)| *offset)
    }

    /// The text to store, if a topic was deleted since the last call.
    pub(crate) fn take_unsaved(&mut self) -> Option<String> {
        std::mem::take(&mut self.is_unsaved).then(|| {
            let entries = self.offsets.iter();
            entries
                .map(|(hash, offset)| format!("{hash:x}:{offset}"))
                .join(",")
        })
    }
}

fn hash(name: &str) -> u32 {
    crc32c::crc32c(name.as_bytes())
}

#[cfg(test)]
mod tests {
    use itertools::iproduct;

    use super::*;

    #[test]
    fn every_old_epoch_is_a_predecessors_on_every_shard() {
        let epochs = [7, 0, 3];
        let recreation = Recreation::after(2, epochs.to_vec());
        for (old, (shard, new)) in iproduct!(epochs, (0..).zip(epochs)) {
            assert!(recreation.is_of_predecessor(shard, LeaderEpoch::new(old + 2)));
            assert!(!recreation.is_of_predecessor(shard, LeaderEpoch::new(recreation.epoch(new))));
        }
    }
}
