//! `flush.messages` and `flush.ms`: when the journal must be fsynced although [`crate::Fsync::Never`] is set.
//!
//! One fsync covers all partitions, so it resets every counter.

use std::collections::HashMap;
use std::time::Duration;

use uuid::Uuid;

use super::entry::Entry;
use crate::metadata::{Config, Metadata, PartitionId};
use crate::settings::{Defaults, METADATA_TOPIC_ID};

#[derive(Clone, Copy, Debug)]
struct Limits {
    messages: Option<u64>,
    interval: Option<Duration>,
}

#[derive(Debug)]
pub(super) struct FlushPolicy {
    defaults: Defaults,
    configs: HashMap<Uuid, Config>,
    /// Only topics that have a limit.
    topics: HashMap<Uuid, Limits>,
    unflushed: HashMap<PartitionId, u64>,
    /// The shortest `flush.ms` among the batches since the last [`Self::is_due`].
    interval: Option<Duration>,
    deadline: Option<Duration>,
}

impl FlushPolicy {
    pub(super) fn new(defaults: Defaults) -> Self {
        Self {
            defaults,
            configs: HashMap::new(),
            topics: HashMap::new(),
            unflushed: HashMap::new(),
            interval: None,
            deadline: None,
        }
    }

    pub(super) fn configure(&mut self, topic: Uuid, config: &Config) {
        self.configs.insert(topic, config.clone());
        let changed = match topic == METADATA_TOPIC_ID {
            true => self.configs.keys().copied().collect(),
            false => vec![topic],
        };
        changed.into_iter().for_each(|it| self.resolve(it));
    }

    fn resolve(&mut self, topic: Uuid) {
        let settings = self.defaults.with(
            self.configs.get(&topic),
            self.configs.get(&METADATA_TOPIC_ID),
        );
        match (
            settings.flush_messages(),
            settings.flush_ms().map(Duration::from_millis),
        ) {
            (None, None) => self.topics.remove(&topic),
            (messages, interval) => self.topics.insert(topic, Limits { messages, interval }),
        };
    }

    /// Whether the topic's batches can require an fsync.
    pub(super) fn limits(&self, topic: Uuid) -> bool {
        self.topics.contains_key(&topic)
    }

    /// Records an entry. Returns whether it must be fsynced before it is acknowledged, as all metadata must.
    pub(super) fn record(&mut self, entry: &Entry) -> bool {
        match entry {
            Entry::Batch { at, batch } => return self.count(*at, batch.header().record_count),
            Entry::Metadata(
                Metadata::TopicCreated { id, config, .. }
                | Metadata::TopicConfigured { id, config },
            ) => self.configure(*id, config),
            Entry::Metadata(Metadata::TopicDeleted { id }) => {
                self.topics.remove(id);
                self.configs.remove(id);
            }
            Entry::Metadata(_) => {}
        }
        true
    }

    fn count(&mut self, at: PartitionId, records: i32) -> bool {
        let Some(limits) = self.topics.get(&at.topic) else {
            return false;
        };
        let unflushed = self.unflushed.entry(at).or_default();
        *unflushed += u64::from(records.unsigned_abs());
        self.interval = self.interval.into_iter().chain(limits.interval).min();
        limits.messages.is_some_and(|limit| *unflushed >= limit)
            || limits.interval == Some(Duration::ZERO)
    }

    /// Starts the timer of newly recorded batches, and returns whether any timer has expired.
    pub(super) fn is_due(&mut self, now: Duration) -> bool {
        let new = self.interval.take().map(|it| now.saturating_add(it));
        self.deadline = self.deadline.into_iter().chain(new).min();
        self.deadline.is_some_and(|deadline| deadline <= now)
    }

    pub(super) fn flushed(&mut self) {
        self.unflushed.clear();
        (self.interval, self.deadline) = (None, None);
    }
}
