//! The shards of the cluster, and the shard of each partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencepost_cluster::{CONTROLLER, ShardId};
use im::OrdMap;
use itertools::Itertools;
use uuid::Uuid;

use super::shard_record::{Fencing, Registration, ShardRecord, Truncation};

/// The shard of each partition, by topic ID. Clones share their structure.
#[derive(Clone, Debug, Default)]
pub(crate) struct Placements(OrdMap<Uuid, Arc<[ShardId]>>);

impl Placements {
    /// A partition from before the cluster had shards is the controller's.
    pub(crate) fn shard(&self, topic: Uuid, partition: i32) -> ShardId {
        let placed = || self.0.get(&topic)?.get(usize::try_from(partition).ok()?);
        placed().copied().unwrap_or(CONTROLLER)
    }

    pub(crate) fn contains(&self, topic: Uuid) -> bool {
        self.0.contains_key(&topic)
    }
}

/// The state that the [`ShardRecord`]s add up to. It is empty in a cluster without shards.
#[derive(Debug, Default)]
pub(crate) struct Registry {
    shards: BTreeMap<ShardId, Registration>,
    placements: Placements,
    /// The number of placed partitions on each shard.
    loads: BTreeMap<ShardId, usize>,
    fencing: Fencing,
    truncations: BTreeMap<ShardId, BTreeMap<Uuid, Vec<Truncation>>>,
}

impl Registry {
    pub(super) fn apply(&mut self, record: ShardRecord) {
        match record {
            ShardRecord::Registration(shard, it) => drop(self.shards.insert(shard, it)),
            ShardRecord::Fencing(it) => self.fencing = it,
            ShardRecord::Truncations(shard, topic, truncations) => {
                let topics = self.truncations.entry(shard).or_default();
                topics.insert(topic, truncations);
            }
            ShardRecord::Placement(topic, shards) => {
                for shard in self
                    .placements
                    .0
                    .remove(&topic)
                    .as_deref()
                    .unwrap_or_default()
                {
                    *self.loads.entry(*shard).or_default() -= 1;
                }
                for shard in shards.iter().flatten() {
                    *self.loads.entry(*shard).or_default() += 1;
                }
                if let Some(shards) = shards {
                    self.placements.0.insert(topic, shards.into());
                }
            }
        }
    }

    /// The records that other shards copy.
    pub(super) fn records(&self) -> impl Iterator<Item = ShardRecord> {
        let shards = self
            .shards
            .iter()
            .map(|(shard, it)| ShardRecord::Registration(*shard, it.clone()));
        let placements = self.placements.0.iter();
        shards
            .chain(placements.map(|(topic, it)| ShardRecord::Placement(*topic, Some(it.to_vec()))))
    }

    pub(crate) fn is_sharded(&self) -> bool {
        !self.shards.is_empty()
    }

    pub(crate) fn shards(&self) -> &BTreeMap<ShardId, Registration> {
        &self.shards
    }

    /// Oldest first.
    pub(crate) fn lineages(&self, shard: ShardId) -> &[Uuid] {
        self.shards.get(&shard).map_or(&[], |it| &it.lineages)
    }

    /// The controller's first lineage, which tells apart clusters with the same cluster ID.
    pub(crate) fn origin(&self) -> Option<Uuid> {
        self.lineages(CONTROLLER).first().copied()
    }

    /// The current lineage of each shard that has ever been recovered.
    pub(crate) fn recoveries(&self) -> impl Iterator<Item = Uuid> {
        let recovered = self.shards.values().filter(|it| it.lineages.len() > 1);
        recovered.filter_map(|it| it.lineages.last().copied())
    }

    pub(crate) fn fencing(&self) -> &Fencing {
        &self.fencing
    }

    /// Whether this shard has yet to remove its transactional IDs after a recovery.
    pub(crate) fn needs_fencing(&self) -> bool {
        self.recoveries()
            .any(|it| !self.fencing.recoveries.contains(&it))
    }

    /// Whether any partition of a shard has been truncated, as far as this shard knows.
    pub(crate) fn has_truncations(&self, shard: ShardId) -> bool {
        self.truncations.contains_key(&shard)
    }

    /// Whether any shard has reported a truncation of a topic, as each does after its recovery.
    pub(crate) fn is_truncated(&self, topic: Uuid) -> bool {
        let mut shards = self.truncations.values();
        shards.any(|topics| topics.contains_key(&topic))
    }

    /// Oldest first.
    pub(crate) fn truncations(&self, shard: ShardId, topic: Uuid) -> &[Truncation] {
        let known = self.truncations.get(&shard);
        known
            .and_then(|topics| topics.get(&topic))
            .map_or(&[], Vec::as_slice)
    }

    pub(crate) fn placements(&self) -> &Placements {
        &self.placements
    }

    /// Chooses shards for `added` more partitions of a topic: those with the fewest of that topic, and then of all topics. It uses
    /// only the shards of the highest rank.
    pub(crate) fn choose<R: Ord>(
        &self,
        current: &[ShardId],
        added: usize,
        rank: impl Fn(ShardId) -> R,
    ) -> Vec<ShardId> {
        let of_topic = current.iter().counts();
        let count = |it: Option<&usize>| it.copied().unwrap_or(0);
        let shards = self.shards.keys().max_set_by_key(|it| rank(**it));
        let mut loads = shards
            .into_iter()
            .map(|it| (count(of_topic.get(it)), count(self.loads.get(it)), *it))
            .collect_vec();
        let next = || {
            let (of_topic, of_all, shard) = loads.iter_mut().min()?;
            *of_topic += 1;
            *of_all += 1;
            Some(*shard)
        };
        std::iter::from_fn(next).take(added).collect()
    }
}

#[cfg(test)]
mod tests {
    use fencepost_storage::Random;

    use super::*;

    #[test]
    fn each_topic_and_all_topics_together_are_spread_evenly() {
        let mut random = Random::new(1);
        for count in 1..8 {
            let (mut registry, mut all) = (Registry::default(), Vec::new());
            for shard in 0..count {
                registry.apply(ShardRecord::Registration(shard, Registration::default()));
            }
            let is_even = |placed: &[ShardId]| {
                let loads =
                    || (0..count).map(|shard| placed.iter().filter(|it| **it == shard).count());
                loads().max().unwrap() - loads().min().unwrap() <= 1
            };
            for topic in (0..50).map(Uuid::from_u128) {
                let placed = registry.choose(&[], 1 + random.below(12) as usize, |_| true);
                let grown = [placed.clone(), registry.choose(&placed, 3, |_| false)].concat();
                assert!(is_even(&placed) && is_even(&grown), "{grown:?}");
                registry.apply(ShardRecord::Placement(topic, Some(placed.clone())));
                match random.below(3) {
                    0 => registry.apply(ShardRecord::Placement(topic, None)),
                    _ => all.extend(placed),
                }
                assert!(is_even(&all), "{all:?}");
            }
        }
    }
}
