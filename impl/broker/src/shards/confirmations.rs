//! What waits on the controller until every shard has committed a change, reachable or not.
//!
//! A shard that cannot reach the controller keeps serving from its copy of the metadata. It acknowledges an update only after
//! committing it, so no restart or election of that shard takes the change back.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::{CONTROLLER, ShardId};
use uuid::Uuid;

use crate::metadata_log::Note;
use crate::state::State;
use crate::state::pending::{Origin, RevocationResponse};
use crate::state::topology::LeaderId;

/// A revocation waits for this many shard timeouts: longer than an election, and shorter than a client waits.
const MAX_TIMEOUTS: u32 = 4;

#[derive(Debug)]
struct HeldRevocation {
    version: u64,
    deadline: Duration,
    origin: Origin,
    response: RevocationResponse,
}

/// Versions are those of this term's publisher. Version 0 has all changes of the earlier terms.
#[derive(Debug, Default)]
pub(super) struct Confirmations {
    /// The last version that each shard has acknowledged. A recovery may lose it, and starts another lineage.
    versions: BTreeMap<(ShardId, Uuid), u64>,
    revocations: VecDeque<HeldRevocation>,
    /// The current version at the last poll. An acknowledgement clears it.
    polled: Option<u64>,
}

impl Confirmations {
    pub(super) fn acknowledged(&mut self, by: LeaderId, version: u64) {
        let known = self.versions.entry((by.shard, by.lineage)).or_default();
        *known = version.max(*known);
        self.polled = None;
    }

    pub(super) fn hold(
        &mut self,
        state: &State,
        version: u64,
        origin: Origin,
        response: RevocationResponse,
    ) {
        let timeout = state.config.topology.shard_timeout * MAX_TIMEOUTS;
        self.revocations.push_back(HeldRevocation {
            version,
            deadline: state.timers.clock().elapsed + timeout,
            origin,
            response,
        });
    }

    /// Frees the names of the topics whose deletion every shard has. Returns the responses that are due.
    pub(super) fn poll(&mut self, state: &mut State, current: u64) -> Vec<(Origin, Bytes)> {
        // It runs before every request, and an outage can leave many names reserved.
        if self.polled.replace(current) != Some(current) {
            let confirmed = self.confirmed(state, current);
            let names = &mut state.replicas.topics.reserved_names;
            if names.release(current, confirmed) {
                let note = names.to_note();
                state.note(Note::ReservedNames, note);
            }
        }
        let mut responses = Vec::new();
        while let Some(held) = self.revocations.front() {
            let body = if Some(held.version) <= self.confirmed(state, current) {
                &held.response.confirmed
            } else if held.deadline <= state.timers.clock().elapsed {
                &held.response.timed_out
            } else {
                break;
            };
            let body = body.clone();
            responses.extend(self.revocations.pop_front().map(|held| (held.origin, body)));
        }
        responses
    }

    /// The last version that every shard has, or `None` if one has not responded in this term.
    fn confirmed(&self, state: &State, current: u64) -> Option<u64> {
        let shards = state.metadata.registry().shards().iter();
        let others = shards.filter(|(shard, _)| **shard != CONTROLLER);
        // A founding shard that has never started has no lineage, and no copy that could be outdated.
        let started = others.filter_map(|(shard, it)| Some((*shard, *it.lineages.last()?)));
        let versions = started.map(|shard| self.versions.get(&shard).copied());
        versions.min().unwrap_or(Some(current))
    }
}
