//! The controller admits shards to the cluster, and records their members, so that shards find each other after a restart.

use fencepost_cluster::{CONTROLLER, MAX_SHARDS, ShardId, differ_by_recovery};
use uuid::Uuid;

use crate::metadata_log::record::Record;
use crate::metadata_log::registry::Registry;
use crate::metadata_log::shard_record::{Registration, ShardMember, ShardRecord};
use crate::state::State;
use crate::state::topology::members;

/// A shard, as its leader describes it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate<'a> {
    pub(crate) shard: ShardId,
    pub(crate) lineage: Uuid,
    /// [`Registry::origin`] in its copy of the metadata.
    pub(crate) origin: Option<Uuid>,
    /// It has no metadata, but an operator has accepted that with `cluster recover`.
    pub(crate) replaces_lost_shard: bool,
    pub(crate) members: &'a [ShardMember],
}

/// Registers a shard, or updates its registration. The error is the reason for rejecting it. The caller fences a replaced lineage.
pub(crate) fn register(state: &mut State, candidate: Candidate<'_>) -> Result<(), String> {
    let Some(mut own) = own_registration(state) else {
        return Ok(());
    };
    match (candidate.origin, own.lineages.as_slice()) {
        (None, _) => {}
        (origin, _) if origin == state.metadata.registry().origin() => {}
        // The controller was recovered from a backup that is older than its first shard.
        (Some(origin), &[current])
            if !state.is_sharded() && differ_by_recovery(origin, current) =>
        {
            own.lineages.insert(0, origin);
        }
        (Some(_), _) => {
            return Err(
                "it has the metadata of another shard 0 with the same cluster ID".to_owned(),
            );
        }
    }
    check(state, &candidate)?;
    let new = registration(
        state.metadata.registry(),
        candidate.shard,
        candidate.lineage,
        candidate.members.to_vec(),
    );
    record(state, [(CONTROLLER, own), (candidate.shard, new)]);
    Ok(())
}

/// Updates the controller's own registration.
pub(crate) fn register_controller(state: &mut State) {
    if state.is_sharded()
        && let Some(own) = own_registration(state)
    {
        record(state, [(CONTROLLER, own)]);
    }
}

/// `None` unless this node leads the controller and knows its members.
fn own_registration(state: &State) -> Option<Registration> {
    let topology = &state.config.topology;
    let status = &topology.cluster.as_ref()?.status;
    let leads = topology.is_in_controller()
        && state.replicas.topics.is_leader
        && !status.replicas.is_empty();
    let lineage = status.lineage.filter(|_| leads)?;
    Some(registration(
        state.metadata.registry(),
        CONTROLLER,
        lineage,
        members(status),
    ))
}

fn check(state: &State, candidate: &Candidate<'_>) -> Result<(), String> {
    let (registry, topology, shard) = (
        state.metadata.registry(),
        &state.config.topology,
        candidate.shard,
    );
    match registry.lineages(shard) {
        [.., current] if *current == candidate.lineage => return Ok(()),
        // An empty shard would acknowledge markers for records that it has lost, and issue its producer IDs again.
        [_, ..] if candidate.origin.is_none() && !candidate.replaces_lost_shard => {
            return Err("the cluster already has this shard, with other data. If all that data is lost, stop the new members and run \
                        `fencepost cluster recover` on one of them".to_owned());
        }
        _ => {}
    }
    let next = registry.shards().len().max(1);
    if usize::from(shard) > next || shard >= MAX_SHARDS {
        return Err(format!(
            "shards are numbered consecutively, and the next one is {next}"
        ));
    }
    for ShardMember { node, .. } in candidate.members {
        if let Some(other) = topology.shard_of_node(*node).filter(|it| *it != shard) {
            return Err(format!("node ID {node} is in use in shard {other}"));
        }
    }
    // A member of an earlier release stops at a record that it does not know.
    let mut own = topology.cluster.iter().flat_map(|it| &it.status.replicas);
    match own.find(|it| !it.supports_shards) {
        Some(old) if !registry.is_sharded() => Err(format!(
            "node {} of shard 0 is down, or runs a release without shards",
            old.id.node
        )),
        Some(_) | None => Ok(()),
    }
}

fn registration(
    registry: &Registry,
    shard: ShardId,
    lineage: Uuid,
    members: Vec<ShardMember>,
) -> Registration {
    let mut lineages = registry.lineages(shard).to_vec();
    if lineages.last() != Some(&lineage) {
        lineages.push(lineage);
    }
    Registration { lineages, members }
}

/// Appends the registrations that have changed.
fn record(state: &mut State, shards: impl IntoIterator<Item = (ShardId, Registration)>) {
    let known = state.metadata.registry().shards();
    let changed = shards
        .into_iter()
        .filter(|(shard, it)| known.get(shard) != Some(it));
    let records: Vec<_> = changed
        .map(|(shard, it)| Record::Shard(ShardRecord::Registration(shard, it)))
        .collect();
    state.append_metadata(records);
}
