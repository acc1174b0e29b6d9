//! The reference model: the state that the committed journal entries define. It forgets nothing and shares no logic with the
//! broker, so it can tell what a response may contain.

mod batch;
mod log;
mod offsets;
mod security;
mod timeline;

use std::collections::BTreeMap;

use fencepost::records::transaction_log::{AdditionKey, TransactionLogKey, TransactionLogValue};
use fencepost_cluster::Loss;
use fencepost_storage::{
    Config, DYNAMIC_DEFAULT_PREFIX, Entry, METADATA_TOPIC_ID, Metadata, PartitionId, Position,
};
use uuid::Uuid;

pub(crate) use batch::{Batch, Producer, Record};
pub(crate) use log::{Appended, Bounds, Log, ProducerState};
pub(crate) use offsets::{Committed, OffsetKey, Offsets, decode_offset};
pub(crate) use security::{Acl, Credential, CredentialKey, Security, SecurityChange};
use timeline::Timeline;

pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(crate) const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// A topic as a request identifies it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TopicRef {
    Name(String),
    Id(Uuid),
}

impl TopicRef {
    pub(crate) fn new(name: &str, id: Uuid) -> Self {
        if id.is_nil() {
            Self::Name(name.to_owned())
        } else {
            Self::Id(id)
        }
    }

    pub(crate) fn named(name: &str) -> Self {
        Self::Name(name.to_owned())
    }
}

#[derive(Debug)]
pub(crate) struct Topic {
    pub id: Uuid,
    pub name: String,
    pub created: Position,
    pub deleted: Option<Position>,
    pub configs: Timeline<Config>,
    pub logs: Vec<Log>,
}

impl Topic {
    pub(crate) fn is_internal(&self) -> bool {
        self.name.starts_with("__")
    }

    /// The leader epoch of its partitions in an epoch of their shard.
    pub(crate) fn leader_epoch(&self, shard: usize, shard_epoch: i32) -> i32 {
        let (first, created_in) = recreation(self.configs.latest());
        let elections = shard_epoch - created_in.get(shard).unwrap_or(&0);
        shard_epoch.max(first + elections)
    }

    /// Its lowest leader epoch, which is 0 unless it has had a predecessor.
    pub(crate) fn first_epoch(&self) -> i32 {
        recreation(self.configs.latest()).0
    }

    pub(crate) fn matches(&self, topic: &TopicRef) -> bool {
        match topic {
            TopicRef::Name(name) => *name == self.name,
            TopicRef::Id(id) => *id == self.id,
        }
    }

    /// Each value that a config has had while the topic was compacted.
    pub(crate) fn while_compacted(&self, name: &str, default: i64) -> impl Iterator<Item = i64> {
        let configs = self.configs.since(Position(0));
        let compacted = configs.filter(|it| {
            it.get("cleanup.policy")
                .is_some_and(|it| it.contains("compact"))
        });
        compacted.map(move |it| number(it, name).unwrap_or(default))
    }

    pub(crate) fn was_compacted(&self) -> bool {
        self.while_compacted("", 0).next().is_some()
    }
}

pub(crate) fn number(config: &Config, name: &str) -> Option<i64> {
    config.get(name)?.parse().ok()
}

/// The config in which the broker notes that a topic has had predecessors.
const RECREATED: &str = "fencepost.recreated";

/// A topic's lowest leader epoch, and the epoch of each shard at its creation.
pub(crate) fn recreation(config: &Config) -> (i32, Vec<i32>) {
    let numbers = config
        .get(RECREATED)
        .into_iter()
        .flat_map(|it| it.split([':', ',']));
    let mut epochs = numbers.map(|it| it.parse().expect("an epoch is a number"));
    (epochs.next().unwrap_or(0), epochs.collect())
}

/// The configs that clients have set.
pub(crate) fn public(config: &Config) -> Config {
    let mut public = config.clone();
    public.retain(|name, _| !name.starts_with("fencepost."));
    public
}

/// The key of a record of the transaction log.
pub(crate) fn transactional_id(record: &Record) -> String {
    let key = record.key.as_deref().unwrap_or_default();
    let id = match AdditionKey::decode(key) {
        Ok(addition) => Ok(addition.transactional_id),
        Err(_) => TransactionLogKey::decode(key).map(|key| key.transactional_id),
    };
    id.expect("a key can be decoded").as_str().to_owned()
}

/// Whether a record of the transaction log lists only the partitions that join a transaction.
fn is_addition(record: &Record) -> bool {
    AdditionKey::decode(record.key.as_deref().unwrap_or_default()).is_ok()
}

/// The records that change a transactional ID's state. The tombstone of an addition does not.
pub(crate) fn transaction_records(batch: &Batch) -> impl Iterator<Item = &Record> {
    let records = batch.records().iter();
    records.filter(|record| record.value.is_some() || !is_addition(record))
}

/// The state of a transactional ID after one of those records. `None` if it is removed.
pub(crate) fn transaction_after(
    before: Option<&TransactionLogValue>,
    record: &Record,
) -> Option<TransactionLogValue> {
    let value = TransactionLogValue::decode(record.value.as_deref()?);
    let mut value = value.expect("a value can be decoded");
    if is_addition(record) {
        let earlier = before.and_then(|before| before.transaction_partitions.clone());
        let partitions = value.transaction_partitions.get_or_insert_default();
        partitions.extend(earlier.expect("an addition follows an open transaction's record"));
        partitions.sort();
        partitions.dedup();
    }
    Some(value)
}

/// What a partition has been since some journal position.
#[derive(Clone, Copy)]
pub(crate) enum Partition<'a> {
    Present(&'a Topic, &'a Log),
    Absent,
    /// It was created or deleted meanwhile.
    Changed,
}

#[derive(Debug)]
pub(crate) struct Reference {
    /// Including the deleted ones.
    pub topics: Vec<Topic>,
    /// The broker's dynamic defaults of topic configs.
    pub defaults: Timeline<Config>,
    pub offsets: Offsets,
    pub security: Timeline<Security>,
    /// The last record of each transactional ID.
    pub transaction_log: BTreeMap<String, Timeline<Option<TransactionLogValue>>>,
    pub next_producer_id: i64,
}

/// The defaults among the configs of the metadata topic.
pub(crate) fn defaults_in(config: &Config) -> Config {
    let strip = |(name, value): (&String, &String)| {
        Some((
            name.strip_prefix(DYNAMIC_DEFAULT_PREFIX)?.to_owned(),
            value.clone(),
        ))
    };
    config.iter().filter_map(strip).collect()
}

impl Reference {
    pub(crate) fn new() -> Self {
        Self {
            topics: Vec::new(),
            defaults: Timeline::new(Config::new()),
            offsets: Offsets::default(),
            security: Timeline::new(Security::default()),
            transaction_log: BTreeMap::new(),
            next_producer_id: 0,
        }
    }

    pub(crate) fn replay(entries: &[(Position, Entry, i64)]) -> Self {
        let mut reference = Self::new();
        for (position, entry, time) in entries.iter().cloned() {
            match entry {
                Entry::Batch { at, batch } => {
                    reference.append(at, Batch::new(batch), None, position, time, time)
                }
                Entry::Metadata(change) if reference.is_about_loss(&change) => {}
                Entry::Metadata(change) => reference.change(change, position, time),
            }
        }
        reference
    }

    /// Whether an entry begins or ends a [`Loss`], which is no topic for clients.
    pub(crate) fn is_about_loss(&self, change: &Metadata) -> bool {
        matches!(change, Metadata::TopicCreated { name, .. } if Loss::is_stored_as(name))
            || matches!(change, Metadata::TopicDeleted { id } if self.topics.iter().all(|it| it.id != *id))
    }

    pub(crate) fn live(&self) -> impl Iterator<Item = &Topic> {
        self.topics.iter().filter(|it| it.deleted.is_none())
    }

    pub(crate) fn log(&self, at: PartitionId) -> Option<(&Topic, &Log)> {
        let topic = self.live().find(|it| it.id == at.topic)?;
        Some((topic, topic.logs.get(at.partition as usize)?))
    }

    /// Whether a transactional ID has this producer ID and epoch.
    pub(crate) fn is_current(&self, (id, epoch): Producer) -> bool {
        let mut values = self.transaction_log.values().flat_map(Timeline::latest);
        values.any(|it| {
            it.producer_id.get() == id && it.producer_epoch.is_some_and(|it| it.get() == epoch)
        })
    }

    /// The matching topics that have existed at or after `since`.
    pub(crate) fn incarnations(
        &self,
        topic: &TopicRef,
        since: Position,
    ) -> impl Iterator<Item = &Topic> {
        self.topics
            .iter()
            .filter(move |it| it.matches(topic) && it.deleted.is_none_or(|at| at > since))
    }

    pub(crate) fn partition(&self, topic: &TopicRef, index: i32, since: Position) -> Partition<'_> {
        let mut logs = self
            .incarnations(topic, since)
            .filter_map(|it| Some((it, it.logs.get(index as usize)?)));
        match logs.next() {
            Some((topic, log)) if topic.deleted.is_none() && log.created <= since => {
                Partition::Present(topic, log)
            }
            Some(_) => Partition::Changed,
            None => Partition::Absent,
        }
    }

    fn topic_mut(&mut self, id: Uuid) -> &mut Topic {
        let topic = self.topics.iter_mut().rfind(|it| it.id == id);
        topic.unwrap_or_else(|| panic!("the journal refers to the unknown topic {id}"))
    }

    pub(crate) fn append(
        &mut self,
        at: PartitionId,
        batch: Batch,
        transaction: Option<usize>,
        position: Position,
        proposed_at: i64,
        time: i64,
    ) {
        match self.topic_mut(at.topic).name.as_str() {
            OFFSETS_TOPIC => self.offsets.apply(at.partition, &batch, position),
            TRANSACTIONS_TOPIC => self.log_transactions(&batch, position),
            _ if at.topic == METADATA_TOPIC_ID => {
                let next = self.security.latest().after(batch.records());
                self.security.push(position, next);
            }
            _ => {}
        }
        self.topic_mut(at.topic).logs[at.partition as usize].append(
            batch,
            transaction,
            position,
            proposed_at,
            time,
        );
    }

    fn log_transactions(&mut self, batch: &Batch, position: Position) {
        for record in transaction_records(batch) {
            let timeline = self.transaction_log.entry(transactional_id(record));
            let timeline = timeline.or_insert_with(|| Timeline::new(None));
            let value = transaction_after(timeline.latest().as_ref(), record);
            timeline.push(position, value);
        }
    }

    pub(crate) fn change(&mut self, change: Metadata, position: Position, time: i64) {
        match change {
            Metadata::TopicCreated {
                id,
                name,
                partitions,
                config,
            } => self.topics.push(Topic {
                id,
                name,
                created: position,
                deleted: None,
                configs: Timeline::new(config),
                logs: (0..partitions).map(|_| Log::new(position)).collect(),
            }),
            Metadata::PartitionsAdded { id, partitions } => {
                self.topic_mut(id)
                    .logs
                    .resize_with(partitions as usize, || Log::new(position));
            }
            Metadata::TopicDeleted { id } => self.topic_mut(id).deleted = Some(position),
            Metadata::TopicConfigured {
                id: METADATA_TOPIC_ID,
                config,
            } => self.defaults.push(position, defaults_in(&config)),
            Metadata::TopicConfigured { id, config } => {
                self.topic_mut(id).configs.push(position, config)
            }
            Metadata::LogStart { at, offset } => {
                self.topic_mut(at.topic).logs[at.partition as usize].delete_below(
                    offset.get(),
                    position,
                    time,
                );
            }
            Metadata::NextProducerId(next) => self.next_producer_id = next,
            Metadata::Cluster { .. }
            | Metadata::TransactionVersion(_)
            | Metadata::Truncated { .. } => {}
        }
    }
}
