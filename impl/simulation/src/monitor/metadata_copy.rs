//! Other shards copy only what the controller has committed, and eventually all of it.

use std::collections::BTreeSet;

use fencepost_storage::{METADATA_TOPIC_ID, Metadata, PartitionId, Position};

use super::topics;
use super::view::{Recovery, Shard, Verdict, View, ensure};
use crate::reference::{Reference, SecurityChange, defaults_in};
use crate::topology::CONTROLLER;

const DIVERGED: &str = "metadata-diverged";

pub(super) fn changed(view: &View<'_>, change: &Metadata) -> Verdict {
    let controller = &view.shards[CONTROLLER].reference;
    let original = |id| controller.topics.iter().find(|it| it.id == id);
    let had_config = |id, config| {
        original(id).is_some_and(|it| it.configs.since(Position(0)).any(|it| it == config))
    };
    let has_partitions = |id, count| original(id).is_some_and(|it| it.logs.len() >= count as usize);
    let is_copy = match change {
        Metadata::TopicCreated {
            id: METADATA_TOPIC_ID,
            ..
        } => true,
        Metadata::TopicCreated {
            id,
            name,
            partitions,
            config,
        } => {
            let mut known = view.reference.topics.iter();
            known.all(|it| it.id != *id && (it.name != *name || it.deleted.is_some()))
                && original(*id).is_some_and(|it| it.name == *name)
                && has_partitions(*id, *partitions)
                && had_config(*id, config)
        }
        Metadata::PartitionsAdded { id, partitions } => has_partitions(*id, *partitions),
        Metadata::TopicDeleted { id } => original(*id).is_some_and(|it| it.deleted.is_some()),
        Metadata::TopicConfigured {
            id: METADATA_TOPIC_ID,
            config,
        } => controller
            .defaults
            .since(Position(0))
            .any(|it| *it == defaults_in(config)),
        Metadata::TopicConfigured { id, config } => had_config(*id, config),
        Metadata::NextProducerId(_)
        | Metadata::Truncated { .. }
        | Metadata::Cluster { .. }
        | Metadata::TransactionVersion(_)
        | Metadata::LogStart { .. } => return topics::changed(view, change),
    };
    ensure!(
        is_copy,
        DIVERGED,
        "{change:?} does not follow from the controller's committed journal"
    );
    Ok(())
}

pub(super) fn secured(view: &View<'_>, change: &SecurityChange) -> Verdict {
    let mut states = view.shards[CONTROLLER]
        .reference
        .security
        .since(Position(0));
    let is_copy = match change {
        SecurityChange::AclCreated(acl) => states.any(|it| it.acls.contains(acl)),
        SecurityChange::AclDeleted(acl) => states
            .skip_while(|it| !it.acls.contains(acl))
            .any(|it| !it.acls.contains(acl)),
        SecurityChange::Credential(key, value) => states
            .skip_while(|it| !it.credentials.contains_key(key))
            .any(|it| it.credentials.get(key) == value.as_ref()),
    };
    ensure!(
        is_copy,
        DIVERGED,
        "{change:?} does not follow from the controller's committed journal"
    );
    Ok(())
}

/// Only one shard appends to a partition, unless a recovery has moved it.
pub(super) fn check_owner(view: &View<'_>, at: PartitionId) -> Verdict {
    let Recovery::Ended(since) = view.conditions.recovery else {
        return Ok(());
    };
    for (number, shard) in view.shards.iter().enumerate() {
        let used = shard.reference.log(at).filter(|(_, log)| {
            log.batches
                .last()
                .is_some_and(|last| log.bounds.at(last.position).time > since)
        });
        ensure!(
            number == view.shard || used.is_none(),
            DIVERGED,
            "shard {number} has batches of {at:?} too"
        );
    }
    Ok(())
}

pub(super) fn check_converged(shards: &[Shard]) -> Verdict {
    let original = image(&shards[CONTROLLER].reference);
    for (number, shard) in shards.iter().enumerate() {
        let difference = &original ^ &image(&shard.reference);
        ensure!(
            difference.is_empty(),
            DIVERGED,
            "only one of shards 0 and {number} has {difference:?}"
        );
    }
    Ok(())
}

fn image(reference: &Reference) -> BTreeSet<String> {
    let topics = reference.live().filter(|it| it.id != METADATA_TOPIC_ID);
    let topics = topics.map(|it| {
        format!(
            "{} with the ID {}, {} partitions and {:?}",
            it.name,
            it.id,
            it.logs.len(),
            it.configs.latest()
        )
    });
    topics
        .chain([
            format!("the defaults {:?}", reference.defaults.latest()),
            format!("{:?}", reference.security.latest()),
        ])
        .collect()
}
