//! Records the controller's metadata in this shard's journal, from which its followers and its storage learn it.
//!
//! An election can keep any prefix of these entries. The next leader then gets a complete update, and records the rest.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use fencepost::coordinator::Input;
use fencepost::partition::Event;
use fencepost::types::{TopicPartition, TransactionVersion};
use fencepost_cluster::{CONTROLLER, ShardId};
use fencepost_storage::{Config, Metadata};
use itertools::Itertools;
use tracing::{info, warn};
use uuid::Uuid;

use super::offset_limits;
use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::ShardRecord;
use crate::state::State;
use crate::state::leadership::{lead_all, reset_coordinator};
use crate::state::queue::Work;
use crate::state::router::Router;
use crate::state::shard_message::{MetadataUpdate, ShardMessage, TopicImage};
use crate::state::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::state::topology::LeaderId;

/// Returns the response, or `None`, with nothing changed, if a part of the update is unknown to this release.
pub(super) fn apply(
    router: &mut Router<'_>,
    from: LeaderId,
    update: MetadataUpdate,
) -> Option<ShardMessage> {
    let state = &mut *router.state;
    let version = TransactionVersion::from_level(update.transaction_version)?;
    let records = changed_records(state, update.records, update.is_complete)?;
    let mut topics: BTreeMap<_, _> = update.topics.into_iter().collect();
    if update.is_complete {
        for (_, topic) in state.replicas.topics.iter() {
            topics.entry(topic.id).or_default();
        }
    }
    let registered = state.metadata.registry().lineages(CONTROLLER).last();
    if registered.is_some_and(|lineage| *lineage != from.lineage) {
        mark_returned_topics(state, &topics, from.term);
    }
    // Deletions come first, because another topic may have taken the name.
    for (id, _) in topics.iter().filter(|(_, image)| image.is_none()) {
        if let Some(name) = state.replicas.topics.name(*id).map(str::to_owned) {
            // It fails only for the stand-ins of the internal topics on a new shard, which are replaced below.
            let _ = state.topic_admin().remove(&name);
        }
    }
    let larger = larger_topics(state, &topics);
    let records = copied_records(records, &larger);
    let (registrations, records): (Vec<_>, Vec<_>) = records.into_iter().partition(is_registration);
    let moved = moved_partitions(state, &records);
    // The offsets precede the placement in the journal, so an election cannot keep it and lose them.
    offset_limits::rewind(router, &moved);
    let state = &mut *router.state;
    append_records(state, records);
    for at in moved {
        warn!(partition = %at, "a recovered controller has added this partition again on another shard, without its earlier records");
        let leader_epoch = state.replicas.topics.epoch_of(&at);
        // The former owner needs no new role, because every request is first checked against the placement.
        if state.replicas.topics.other_shard(&at).is_none() {
            let role = Event::BecomeLeader { leader_epoch };
            state.queue.push(Work::Partition(at, role));
        }
    }
    for (id, image) in topics {
        image.into_iter().for_each(|it| put_topic(state, id, it));
    }
    // A leader that finds a recovery registered reports its truncations and ends the loss, so it must find the topics too.
    state.append_metadata(registrations);
    state.controller.copied_features_epoch = Some(update.features_epoch);
    if state.awaits_metadata() || version != state.config.transaction_version {
        state.controller.finalize(version, &mut state.store);
        state.config.set_transaction_version(version);
        state.queue.push(Input::TransactionVersionChanged(version));
    }
    if state.awaits_metadata() {
        join(router, update.cluster);
    }
    router.run();
    Some(ShardMessage::UpdateMetadataResponse(
        update.version,
        larger.into_iter().collect(),
    ))
}

/// A recovered controller brings back the topics that were deleted after its backup, with their committed offsets but without
/// this shard's records.
fn mark_returned_topics(
    state: &mut State,
    images: &BTreeMap<Uuid, Option<TopicImage>>,
    controller_term: u64,
) {
    let topics = &mut state.replicas.topics;
    let existing = images.iter().filter(|(_, image)| image.is_some());
    let returned = existing
        .map(|(id, _)| *id)
        .filter(|id| topics.name(*id).is_none());
    let returned = BTreeSet::from_iter(returned);
    // A running consumer looks for a truncation only when the leader epoch rises (KIP-320). It may have read a topic of that name on
    // any shard, even if this one has missed the deletion, and a recovery's term exceeds all that preceded it.
    let min_term = controller_term.max(topics.term() + u64::from(!returned.is_empty()));
    if min_term > topics.term() {
        let marker = topics.losses.insert(state.ids.uuid(), returned, min_term);
        state.store.record(marker);
    }
}

/// A complete update has no tombstones, because compaction removes them, so it is compared with the whole image.
fn changed_records(
    state: &State,
    records: Vec<(Bytes, Option<Bytes>)>,
    is_complete: bool,
) -> Option<Vec<Record>> {
    let mut own: BTreeMap<_, _> = match is_complete {
        true => state
            .metadata
            .records()
            .iter()
            .map(Record::encode)
            .collect(),
        false => BTreeMap::new(),
    };
    let changed = records
        .iter()
        .filter(|(key, value)| own.remove(key).as_ref() != Some(value));
    let mut changed: Vec<_> = changed
        .map(|(key, value)| Record::decode(key, value.as_deref()))
        .collect::<Option<_>>()?;
    changed.extend(own.keys().filter_map(|key| Record::decode(key, None)));
    Some(changed)
}

/// The placement of each topic that has more partitions here than on the controller, which must have been recovered.
fn larger_topics(
    state: &State,
    images: &BTreeMap<Uuid, Option<TopicImage>>,
) -> BTreeMap<Uuid, Vec<ShardId>> {
    let topics = &state.replicas.topics;
    let larger = images.iter().filter_map(|(id, image)| {
        let own = topics.topic(topics.name(*id)?)?;
        (own.partition_count() > image.as_ref()?.partitions).then(|| (*id, topics.shards_of(own)))
    });
    larger.collect()
}

fn copied_records(mut records: Vec<Record>, larger: &BTreeMap<Uuid, Vec<ShardId>>) -> Vec<Record> {
    records.retain(|record| match record {
        Record::Shard(record) if record.is_local() => false,
        Record::Shard(ShardRecord::Placement(topic, _)) => !larger.contains_key(topic),
        _ => true,
    });
    records
}

fn is_registration(record: &Record) -> bool {
    matches!(record, Record::Shard(ShardRecord::Registration(..)))
}

/// The partitions that a recovered controller had lost, and has placed elsewhere before this shard could report them.
fn moved_partitions(state: &State, records: &[Record]) -> BTreeSet<TopicPartition> {
    let topics = &state.replicas.topics;
    let mut moved = BTreeSet::new();
    for record in records {
        if let Record::Shard(ShardRecord::Placement(id, Some(shards))) = record
            && let Some(name) = topics.name(*id)
            && let Some(topic) = topics.user_topic(name)
        {
            let pairs = topics.shards_of(topic).into_iter().zip(shards);
            let changed = pairs.positions(|(known, placed)| known != *placed);
            moved.extend(changed.map(|index| TopicPartition::new(name, index as i32)));
        }
    }
    moved
}

fn append_records(state: &mut State, records: Vec<Record>) {
    let scopes = records.iter().filter_map(|record| match record {
        Record::Configs { scope, .. } => Some(scope.clone()),
        _ => None,
    });
    let scopes = scopes.collect_vec();
    state.append_metadata(records);
    scopes.iter().for_each(|it| state.config_admin().apply(it));
}

fn put_topic(state: &mut State, id: Uuid, image: TopicImage) {
    let (name, partitions, config) = (
        image.name,
        image.partitions,
        Config::from_iter(image.config),
    );
    let topics = &mut state.replicas.topics;
    let Some(own) = topics.topic(&name).filter(|it| it.id == id) else {
        topics.insert(id, &name, config.clone());
        state
            .replicas
            .create_partitions(&state.config, &name, partitions);
        return state.store.record(Metadata::TopicCreated {
            id,
            name,
            partitions,
            config,
        });
    };
    let (added, is_reconfigured) = (partitions - own.partition_count(), own.config != config);
    if added > 0 {
        state
            .store
            .record(Metadata::PartitionsAdded { id, partitions });
        topics.add_empty_partitions(&name, added);
    }
    if is_reconfigured {
        state.topic_admin().configure(&name, config);
    }
}

/// Completes a new shard's first copy, and starts its coordinators. Their logs are empty, because it has served no request.
fn join(router: &mut Router<'_>, cluster: Uuid) {
    let state = &mut *router.state;
    state.store.record(Metadata::Cluster { id: cluster });
    state.controller.found(cluster);
    let [offsets, transactions] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].map(|name| {
        let count = state
            .replicas
            .topics
            .topic(name)
            .map_or(1, |it| it.partition_count());
        state.replicas.create_partitions(&state.config, name, count);
        count
    });
    state.config.coordinator.offsets_partitions = offsets;
    state.config.coordinator.transaction_log_partitions = transactions;
    state.config_admin().activate();
    info!(
        shard = state.config.topology.shard(),
        "this shard has joined the cluster"
    );
    reset_coordinator(router);
    lead_all(router);
}
