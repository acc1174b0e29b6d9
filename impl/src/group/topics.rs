//! The group coordinator's topic metadata, used to reject offsets of unknown partitions and to distinguish a recreated
//! topic from the original.

use std::collections::BTreeMap;

use im::ordmap::DiffItem;
use im::{OrdMap, OrdSet};

use super::GroupCoordinator;
use super::offsets::CommittedOffset;
use crate::types::{TopicName, TopicPartition};

/// A topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Topic {
    /// Its ID, which no other topic ever has. KIP-516.
    pub id: [u8; 16],
    /// How many partitions it has.
    pub partitions: i32,
}

/// The IDs by which a request identified its topics.
pub type TopicIds = BTreeMap<TopicName, [u8; 16]>;

/// The topics of the cluster. A persistent map: keep one, update it in O(log n) per topic, and pass O(1) clones to the
/// coordinators.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Topics {
    by_name: OrdMap<TopicName, Topic>,
    by_id: OrdSet<([u8; 16], TopicName)>,
}

impl Topics {
    /// Adds a topic, or gives it more partitions.
    pub fn insert(&mut self, name: TopicName, topic: Topic) {
        self.remove(&name);
        self.by_id.insert((topic.id, name.clone()));
        self.by_name.insert(name, topic);
    }

    /// Removes a topic.
    pub fn remove(&mut self, name: &TopicName) {
        if let Some(topic) = self.by_name.remove(name) {
            self.by_id.remove(&(topic.id, name.clone()));
        }
    }

    /// The topic of this name.
    #[must_use]
    pub fn get(&self, name: &TopicName) -> Option<&Topic> {
        self.by_name.get(name)
    }

    /// Every topic's name.
    pub fn names(&self) -> impl Iterator<Item = &TopicName> {
        self.by_name.keys()
    }

    /// The name of the topic with this ID.
    #[must_use]
    pub fn name_of(&self, id: &[u8; 16]) -> Option<&TopicName> {
        let (found, name) = self.by_id.range((*id, TopicName::new(""))..).next()?;
        (found == id).then_some(name)
    }

    /// The topics created, deleted or changed since `earlier`, by name. If `self` is an updated clone of `earlier`, the
    /// parts that they still share are skipped.
    pub fn changed_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a TopicName> {
        earlier.by_name.diff(&self.by_name).map(|item| match item {
            DiffItem::Add(name, _)
            | DiffItem::Remove(name, _)
            | DiffItem::Update { new: (name, _), .. } => name,
        })
    }

    /// Whether both are clones of one value. It may return `false` for equal contents.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.by_name.ptr_eq(&other.by_name)
    }

    /// Whether there is such a partition.
    #[must_use]
    pub fn contains(&self, partition: &TopicPartition) -> bool {
        let topic = self.get(&partition.topic);
        topic.is_some_and(|topic| (0..topic.partitions).contains(&partition.partition))
    }
}

impl GroupCoordinator {
    /// The topics of the last [`super::Event::TopicsChanged`].
    #[must_use]
    pub fn topics(&self) -> Option<&Topics> {
        self.topics.as_ref()
    }

    pub(super) fn topic_id(&self, name: &TopicName) -> Option<[u8; 16]> {
        let topic = self.topics.as_ref()?.get(name)?;
        Some(topic.id)
    }

    pub(super) fn exists(&self, partition: &TopicPartition) -> bool {
        let topics = self.topics.as_ref();
        topics.is_none_or(|topics| topics.contains(partition))
    }

    /// Whether the offset belongs to the current topic of this name. Older records have no topic ID, and always match.
    pub(super) fn is_of(&self, name: &TopicName, offset: &CommittedOffset) -> bool {
        match (offset.value.topic_id, self.topic_id(name)) {
            (Some(committed), Some(current)) => committed == current,
            (None, _) | (_, None) => true,
        }
    }
}
