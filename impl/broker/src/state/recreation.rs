//! Tells a recreated topic from its predecessors by its leader epochs (KIP-320), because most requests have only its name.
//!
//! A partition's leader epoch is its shard's, raised by as much as the topic needs to start above its predecessor's last one. A
//! running consumer then sees a new epoch, learns that its position's epoch ended at offset 0, and starts there.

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
    /// No partition of the topic has a lower leader epoch.
    first_epoch: i32,
    /// The leader epoch of each shard when the topic was created, as far as the controller knew.
    shard_epochs: Vec<i32>,
}

impl Recreation {
    /// Reads the form `FIRST:EPOCH,EPOCH,...` from a topic's config.
    pub(crate) fn of(config: &Config) -> Self {
        let parse = |text: &String| {
            let (first, epochs) = text.split_once(':')?;
            Some(Self {
                first_epoch: first.parse().ok()?,
                shard_epochs: epochs.split(',').map(str::parse).try_collect().ok()?,
            })
        };
        config.get(KEY).and_then(parse).unwrap_or_default()
    }

    pub(crate) fn store_in(&self, config: &mut Config) {
        let epochs = self.shard_epochs.iter().join(",");
        config.insert(KEY.to_owned(), format!("{}:{epochs}", self.first_epoch));
    }

    /// The leader epoch of the topic's partitions on a shard, in an epoch of that shard. An unknown one, -1, stays unknown.
    pub(crate) fn epoch(&self, shard: ShardId, shard_epoch: i32) -> i32 {
        if shard_epoch < 0 {
            return shard_epoch;
        }
        // Each shard is raised by its own amount. A recovered one is 100 million epochs ahead of the others, and a common
        // amount would add that distance with every recreation.
        let raise = self.first_epoch - epoch_of(&self.shard_epochs, shard);
        shard_epoch.saturating_add(raise.max(0))
    }

    /// As [`Self::epoch`], for a known epoch.
    pub(crate) fn leader_epoch(&self, shard: ShardId, shard_epoch: LeaderEpoch) -> LeaderEpoch {
        LeaderEpoch::new(self.epoch(shard, shard_epoch.get()))
    }

    /// Whether a position with this epoch, in a partition on this shard, belongs to a deleted topic.
    pub(crate) fn is_of_predecessor(&self, shard: ShardId, epoch: LeaderEpoch) -> bool {
        epoch.get() < self.epoch(shard, epoch_of(&self.shard_epochs, shard))
    }

    /// The deletion of this topic, which has partitions on `shards`.
    pub(crate) fn deletion(&self, shards: &[ShardId], shard_epochs: &[i32]) -> Deletion {
        let epoch = |&shard: &ShardId| self.epoch(shard, epoch_of(shard_epochs, shard));
        Deletion {
            last_epoch: shards.iter().map(epoch).fold(self.first_epoch, i32::max),
            elections: elections(shard_epochs),
        }
    }
}

/// What the controller knew of a topic's leader epochs when it deleted the topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deletion {
    last_epoch: i32,
    /// The sum of the shards' leader epochs.
    elections: i64,
}

impl Deletion {
    /// For the next topic of that name.
    pub(crate) fn successor(self, shard_epochs: Vec<i32>) -> Recreation {
        // A shard that is cut off keeps the deleted topic, whose epoch rises with each election there.
        let since = (elections(&shard_epochs) - self.elections).max(0);
        let first_epoch = i64::from(self.last_epoch) + since + 1;
        Recreation {
            first_epoch: first_epoch.try_into().unwrap_or(i32::MAX),
            shard_epochs,
        }
    }
}

fn epoch_of(shard_epochs: &[i32], shard: ShardId) -> i32 {
    shard_epochs.get(usize::from(shard)).copied().unwrap_or(0)
}

fn elections(shard_epochs: &[i32]) -> i64 {
    shard_epochs.iter().copied().map(i64::from).sum()
}

/// The topics that were deleted last.
#[derive(Debug, Default)]
pub(crate) struct DeletedTopics {
    /// By a hash of the name, oldest first. A collision only raises the epochs of another topic.
    deletions: VecDeque<(u32, Deletion)>,
    is_unsaved: bool,
}

impl DeletedTopics {
    /// Reads what [`Self::take_unsaved`] has returned.
    pub(crate) fn parse(text: Option<&String>) -> Self {
        let entries = text.into_iter().flat_map(|text| text.split(','));
        let deletions = entries.filter_map(|entry| {
            let (hash, last_epoch, elections) = entry.split(':').collect_tuple()?;
            let deletion = Deletion {
                last_epoch: last_epoch.parse().ok()?,
                elections: elections.parse().ok()?,
            };
            Some((u32::from_str_radix(hash, 16).ok()?, deletion))
        });
        Self {
            deletions: deletions.collect(),
            is_unsaved: false,
        }
    }

    pub(crate) fn insert(&mut self, name: &str, mut deletion: Deletion) {
        if let Some(earlier) = self.get(name) {
            deletion.last_epoch = deletion.last_epoch.max(earlier.last_epoch);
        }
        let deleted = hash(name);
        self.deletions.retain(|(hash, _)| *hash != deleted);
        if self.deletions.len() >= MAX_DELETED_TOPICS {
            self.deletions.pop_front();
        }
        self.deletions.push_back((deleted, deletion));
        self.is_unsaved = true;
    }

    /// The deletion of the last topic of this name.
    pub(crate) fn get(&self, name: &str) -> Option<Deletion> {
        let wanted = hash(name);
        let entry = self.deletions.iter().find(|(hash, _)| *hash == wanted);
        entry.map(|(_, deletion)| *deletion)
    }

    /// The text to store, if a topic was deleted since the last call.
    pub(crate) fn take_unsaved(&mut self) -> Option<String> {
        std::mem::take(&mut self.is_unsaved).then(|| {
            let entries = self.deletions.iter();
            entries
                .map(|(hash, it)| format!("{hash:x}:{}:{}", it.last_epoch, it.elections))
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

    const SHARDS: [ShardId; 3] = [0, 1, 2];

    #[test]
    fn every_old_epoch_is_a_predecessors_on_every_shard() {
        let old = Recreation::default().deletion(&[0], &[7, 0, 3]);
        let old = old.successor(vec![7, 0, 3]);
        // Shard 1 has elections before it learns of the deletion.
        let epochs = [7, 4, 3];
        let new = old.deletion(&SHARDS, &[7, 0, 3]).successor(epochs.to_vec());
        let current = |topic: &Recreation, shard| {
            topic.leader_epoch(shard, LeaderEpoch::new(epoch_of(&epochs, shard)))
        };
        for (from, to) in iproduct!(SHARDS, SHARDS) {
            assert!(new.is_of_predecessor(to, current(&old, from)));
            assert!(!new.is_of_predecessor(to, current(&new, to)));
        }
    }

    #[test]
    fn a_recreation_adds_one_epoch_however_far_apart_the_shards_are() {
        let epochs = [2, 100_000_000, 5];
        let mut topic = Recreation::default();
        for recreations in 1..=30 {
            topic = topic.deletion(&SHARDS, &epochs).successor(epochs.to_vec());
            assert_eq!(topic.epoch(0, 2), 100_000_000 + recreations);
        }
    }
}
