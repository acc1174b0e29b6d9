//! How much of the actors' logs is durable, and which other copies exist. Each model with the protocol's actors stores that differently.

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::Record;
use fencepost_spec::properties::Place;
use fencepost_spec::system::Actors;
use fencepost_spec::types::{Offset, PartitionIndex, TransactionalId};
use fencepost_spec_models::{cluster, journal, replicas, shards};

pub(super) struct Storage<'a> {
    pub actors: &'a Actors,
    /// What is said of a write that is not durable.
    pub volatility: &'static str,
    /// For each partition, the end of what its leader takes for durable.
    pub high_watermarks: Vec<Offset>,
    /// The records below those offsets that are not durable all the same.
    pub volatile: Vec<Place>,
    /// The durable entries of the transaction log. Most models retain only the last one of each transactional ID.
    pub durable_entries: Vec<Entry>,
    pub volatile_entries: Vec<Entry>,
    pub followers: Vec<Follower>,
}

/// A key of the transaction log with its value, which a tombstone lacks.
pub(super) type Entry = (TransactionalId, Option<TransactionMetadata>);

pub(super) struct Follower {
    pub name: String,
    /// `None` in a model without an ISR.
    pub in_isr: Option<bool>,
    pub copy: Replica,
}

pub(super) enum Replica {
    Partition(PartitionIndex, Vec<Record>),
    TransactionLog(Vec<Entry>),
}

impl<'a> Storage<'a> {
    /// In the protocol model, the actors themselves know what is replicated.
    pub(super) fn of(actors: &'a Actors) -> Self {
        let appended = actors.log.appended.iter();
        let followers = actors.partitions.iter().filter_map(|partition| {
            let copy = Replica::Partition(partition.index, partition.follower.as_ref()?.to_vec());
            Some(Follower {
                name: "follower".to_owned(),
                in_isr: None,
                copy,
            })
        });
        Self {
            actors,
            volatility: "not replicated",
            high_watermarks: Vec::from_iter(actors.partitions.iter().map(|it| it.high_watermark)),
            volatile: Vec::new(),
            durable_entries: last_entries(&actors.log.committed),
            volatile_entries: appended.map(|it| (it.transactional_id, it.value)).collect(),
            followers: followers.collect(),
        }
    }

    pub(super) fn of_node(state: &'a journal::State) -> Self {
        Self {
            volatility: "not fsynced",
            ..Self::of_journal(state, 0)
        }
    }

    pub(super) fn of_cluster(state: &'a cluster::State) -> Self {
        let mut storage = Self::of_journal(&state.leader, state.leader.journal.trusted.into());
        storage.volatile.extend(&state.holes);
        storage
    }

    /// The first `durable` of the journal's `unflushed` records are durable.
    fn of_journal(state: &'a journal::State, durable: usize) -> Self {
        let (journal, mut storage) = (&state.journal, Self::of(&state.world));
        storage.durable_entries = last_entries(&journal.transactions);
        let mut ends = Vec::from_iter(state.world.partitions.iter().map(|it| it.log_end));
        for (at, record) in journal.unflushed.iter().enumerate().skip(durable).rev() {
            match *record {
                journal::Record::Partition(index) => {
                    let number = usize::from(index.0);
                    ends[number].0 -= 1;
                    storage.volatile.push((index, ends[number]));
                    if at >= journal.trusted.into() {
                        storage.high_watermarks[number] =
                            storage.high_watermarks[number].min(ends[number]);
                    }
                }
                journal::Record::Transaction(id, value) => {
                    storage.volatile_entries.insert(0, (id, value))
                }
                journal::Record::Membership(_) | journal::Record::ProducerIds => {}
            }
        }
        for record in &journal.unflushed[..durable] {
            if let journal::Record::Transaction(id, value) = *record {
                storage.durable_entries.push((id, value));
            }
        }
        storage
    }

    pub(super) fn of_replicas(state: &'a replicas::State) -> Self {
        let mut storage = Self::of(&state.world);
        let follower = |number: u8, in_isr, copy| Follower {
            name: format!("replica {number}"),
            in_isr: Some(in_isr),
            copy,
        };
        for it in state.data_followers() {
            let copy = Replica::Partition(it.log.index, it.log.log.to_vec());
            storage.followers.push(follower(it.number, it.in_isr, copy));
        }
        let (leader, followers) = state.txn_logs();
        let entry = |(_, id, value)| (id, value);
        for it in followers {
            let copy = Replica::TransactionLog(it.log.records().map(entry).collect());
            storage.followers.push(follower(it.number, it.in_isr, copy));
        }
        // The model has the leader's whole log only while there are followers.
        if !followers.is_empty() {
            storage.durable_entries = leader.records().map(entry).collect();
        }
        storage
    }

    pub(super) fn of_shards(model: &shards::Shards, state: &'a shards::State) -> Self {
        let mut storage = Self::of(&state.world);
        for (index, end) in (0..).map(PartitionIndex).zip(&mut storage.high_watermarks) {
            if let Some(committed) = model.committed_partition(state, index) {
                *end = committed.log_end.min(*end);
            }
        }
        let committed = &state.committed_transactions().committed;
        storage.durable_entries = last_entries(committed);
        let versions = committed.iter().zip(&state.world.log.committed);
        for (id, (old, new)) in (0..).map(TransactionalId).zip(versions) {
            if old != new {
                storage.volatile_entries.insert(0, (id, *new));
            }
        }
        storage
    }
}

/// A model that stores no value for an ID does not say whether a tombstone was written.
fn last_entries(values: &[Option<TransactionMetadata>]) -> Vec<Entry> {
    let entries = (0..).map(TransactionalId).zip(values.iter().copied());
    entries.filter(|(_, value)| value.is_some()).collect()
}
