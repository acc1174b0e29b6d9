//! Rebuilds a node's state from its data directory.

use std::io;

use fencepost::partition::{Checkpoint, Partition, Recovery, RecoveryError};
use fencepost::types::{LeaderEpoch, TopicPartition, TransactionVersion};
use fencepost_storage::{Metadata, MetadataImage, PartitionId, Recovered, RecoveredPartition};
use itertools::Itertools;
use thiserror::Error;

use super::State;
use super::config::NodeConfig;
use super::recreation::DeletedTopics;
use super::replicas::Groups;
use super::reserved_names::ReservedNames;
use super::topic_admin::ALTERED;
use super::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use super::txn_log::TxnLog;
use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::{Registration, ShardRecord};
use crate::metadata_log::{METADATA_PARTITION, Note};

/// Why a node cannot start from its data directory.
#[derive(Debug, Error)]
pub enum StartError {
    /// A read failed.
    #[error("reading the data directory: {0}")]
    Io(#[from] io::Error),
    /// A log cannot be replayed.
    #[error("{topic}-{partition}: {why}")]
    Log {
        /// The topic.
        topic: String,
        /// The partition.
        partition: i32,
        /// The cause.
        why: RecoveryError,
    },
    /// The `transaction.version` level is from a later release.
    #[error("the data directory is at transaction.version {0}, which this release does not know")]
    TransactionVersion(i16),
}

/// Overrides the settings that a data directory fixes. The partition counts determine which partition holds an ID.
pub(crate) fn adopt_settings(
    config: &mut NodeConfig,
    image: &MetadataImage,
) -> Result<(), StartError> {
    if let Some(level) = image.transaction_version {
        config.transaction_version =
            TransactionVersion::from_level(level).ok_or(StartError::TransactionVersion(level))?;
    }
    for topic in image.topics.values() {
        match topic.name.as_str() {
            TRANSACTIONS_TOPIC => config.coordinator.transaction_log_partitions = topic.partitions,
            OFFSETS_TOPIC => config.coordinator.offsets_partitions = topic.partitions,
            _ => {}
        }
    }
    Ok(())
}

/// Storage and Raft count terms from 1, Kafka counts epochs from 0.
pub(crate) fn epoch_of_term(term: i32) -> LeaderEpoch {
    LeaderEpoch::new(term - 1)
}

/// Loads all topics into a new `state`, or founds a cluster if the directory is empty.
pub(crate) fn recover(state: &mut State, mut recovered: Recovered) -> Result<(), StartError> {
    let epoch = epoch_of_term(recovered.leader_epoch.get()).get();
    state.replicas.topics.leader_epoch = LeaderEpoch::new(epoch);
    // A new directory keeps these empty partitions.
    let empty = state.replicas.txn_log.partitions().to_vec();
    state.replicas.txn_log = TxnLog::new(empty, epoch);
    state
        .controller
        .recover(&recovered.metadata, state.config.topology.shard());
    let reserved = state.controller.notes.get(&Note::ReservedNames);
    state.replicas.topics.reserved_names = ReservedNames::from_note(reserved);
    state.replicas.topics.deleted_topics =
        DeletedTopics::parse(state.controller.notes.get(&Note::DeletedTopics));
    // The metadata log stays out of the topic catalogue.
    let metadata_topic = recovered.metadata.topics.remove(&METADATA_PARTITION.topic);
    state.metadata.has_topic = metadata_topic.is_some();
    if let Some((log, reader)) = recovered
        .partitions
        .get(&METADATA_PARTITION)
        .zip(state.store.reader())
    {
        state.metadata.load(
            reader,
            log.log_start_offset..log.log_end_offset,
            state.config.bounds.load_bytes,
        )?;
    }
    state.adopt_placements();
    for (id, topic) in &recovered.metadata.topics {
        let partitions = (0..topic.partitions).map(|partition| {
            let id = PartitionId {
                topic: *id,
                partition,
            };
            match recovered.partitions.remove(&id) {
                Some(stored) => recover_partition(state, &topic.name, id, stored),
                None => Ok(Partition::new(state.config.partition)),
            }
        });
        let partitions = partitions.collect::<Result<Vec<_>, _>>()?;
        let replicas = &mut state.replicas;
        replicas
            .topics
            .insert(*id, &topic.name, topic.config.clone());
        match topic.name.as_str() {
            TRANSACTIONS_TOPIC => replicas.txn_log = TxnLog::new(partitions, epoch),
            OFFSETS_TOPIC => replicas.groups = Groups::new(&state.config, partitions),
            name => replicas.topics.add_partitions(name, partitions),
        }
        for (partition, reader) in (0..topic.partitions).cartesian_product(state.store.reader()) {
            let epochs = reader.leader_epochs(PartitionId {
                topic: *id,
                partition,
            });
            if !epochs.is_empty() {
                let at = TopicPartition::new(&topic.name, partition);
                replicas.topics.set_earlier_epochs(&at, epochs);
            }
        }
    }
    // The other shards copy all this from the controller.
    if state.config.topology.is_in_controller() {
        if recovered.metadata.cluster.is_none() {
            found_cluster(state, &recovered.metadata);
        }
        size_internal_segments(state);
    }
    Ok(())
}

/// Large active segments slow down loading the internal topics. Earlier releases stored no `segment.bytes` for them, or Kafka's default.
fn size_internal_segments(state: &mut State) {
    const KEY: &str = "segment.bytes";
    const KAFKA_DEFAULT: &str = "104857600";
    let mut admin = state.topic_admin();
    let config = admin.config;
    for (name, initial) in [
        (OFFSETS_TOPIC, &config.offsets_topic),
        (TRANSACTIONS_TOPIC, &config.transactions_topic),
    ] {
        if let Some((topic, bytes)) = admin.topics.topic(name).zip(initial.get(KEY))
            && !topic.config.contains_key(ALTERED)
            && topic
                .config
                .get(KEY)
                .is_none_or(|it| it != bytes && it == KAFKA_DEFAULT)
        {
            let mut stored = topic.config.clone();
            stored.insert(KEY.to_owned(), bytes.clone());
            admin.configure(name, stored);
        }
    }
}

fn recover_partition(
    state: &State,
    topic: &str,
    id: PartitionId,
    stored: RecoveredPartition,
) -> Result<Partition, StartError> {
    let checkpoint = Checkpoint {
        log_start_offset: stored.log_start_offset,
        log_end_offset: stored.log_end_offset,
        high_watermark: stored.high_watermark,
        snapshot: Some(stored.snapshot),
        aborted: stored.aborted,
    };
    let mut recovery = Recovery::begin(state.config.partition, checkpoint);
    for batches in state
        .store
        .scan(id, recovery.replay_from(), stored.log_end_offset)
    {
        recovery.replay(batches?).map_err(|why| StartError::Log {
            topic: topic.to_owned(),
            partition: id.partition,
            why,
        })?;
    }
    let mut partition = recovery.finish();
    if let Some(reader) = state.store.reader() {
        partition.restore_append_times(reader.append_times(id), state.timers.now());
    }
    Ok(partition)
}

/// Appends the first entries of a new data directory.
fn found_cluster(state: &mut State, recorded: &MetadataImage) {
    let (config, shards) = (&state.config, state.config.topology.sharding.shards);
    let mut entries = vec![
        Metadata::Cluster {
            id: state.controller.cluster(),
        },
        Metadata::TransactionVersion(config.transaction_version.level()),
    ];
    let mut records: Vec<_> = (0..shards)
        .map(|it| ShardRecord::Registration(it, Registration::default()))
        .collect();
    for (name, partitions) in [
        (OFFSETS_TOPIC, config.coordinator.offsets_partitions),
        (
            TRANSACTIONS_TOPIC,
            config.coordinator.transaction_log_partitions,
        ),
    ] {
        let topic = state
            .replicas
            .topics
            .topic(name)
            .expect("internal topics always exist");
        if recorded.topics.contains_key(&topic.id) {
            continue;
        }
        let placement = (0..shards).cycle().take(partitions as usize).collect();
        records.push(ShardRecord::Placement(topic.id, Some(placement)));
        entries.push(Metadata::TopicCreated {
            id: topic.id,
            name: name.to_owned(),
            partitions,
            config: topic.config.clone(),
        });
    }
    if shards > 1 {
        state.append_metadata(records.into_iter().map(Record::Shard));
    }
    // These may span several frames or Raft entries. Without the cluster ID, the next start or leader adds the rest.
    entries.rotate_left(1);
    entries.into_iter().for_each(|it| state.store.record(it));
}
