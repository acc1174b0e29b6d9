//! One transactional ID, checked one partition at a time.
//!
//! The steps of different partitions interleave freely, so the states of a whole transaction grow exponentially with its
//! partitions. They interact only through the coordinator. Each partition therefore gets a [`Track`] of its own, with the
//! coordinator and the offsets partition, in which all other partitions only add themselves to the transaction. Every track
//! must accept the recording. [`Decisions`](crate::recording::decisions::Decisions) checks that their markers agree.
//!
//! Internal events fix the order of those steps, so a recording that has them needs only one track.

use std::collections::BTreeMap;

use fencepost_spec::system::System;

use super::compare::is_of_outage;
use super::history::{Entry, Explanation, History};
use super::projection::Projection;
use super::{Cause, Mismatch, OperationId, Track};
use crate::recording::event::{InternalEventKind, PartitionId};

/// With internal events, each failed request may double the states of a search that can no longer prove a violation.
const MAX_STATES_AFTER_OUTAGE: usize = 10_000;

#[derive(Debug)]
pub(crate) struct Projections {
    /// The projection on any partition that the ID has not used yet.
    base: Projection,
    partitions: BTreeMap<PartitionId, Projection>,
    /// Those for which `base` stands, so that an entry costs nothing for the partitions of earlier transactions.
    idle: BTreeMap<PartitionId, Projection>,
    history: History,
    /// Whether a request has found its coordinator or a log unavailable.
    has_outage: bool,
}

impl Projections {
    pub(crate) fn new(track: Track) -> Self {
        Self {
            history: History::new(track.clone()),
            base: Projection::new(track),
            partitions: BTreeMap::new(),
            idle: BTreeMap::new(),
            has_outage: false,
        }
    }

    /// Whether the ID has this producer ID.
    pub(crate) fn has(&self, producer_id: i64) -> bool {
        self.base.track.has(producer_id)
    }

    /// Passes an internal event to the only track of such a recording.
    pub(crate) fn internal(
        &mut self,
        apply: impl FnOnce(&mut Track) -> Result<(), Mismatch>,
    ) -> Result<(), Mismatch> {
        apply(&mut self.base.track).map_err(|it| self.without_replay(it))
    }

    /// Internal events leave one explanation, and so need no replay, only if they show everything. They never show an outage.
    fn without_replay(&self, mismatch: Mismatch) -> Mismatch {
        let kinds = [
            InternalEventKind::TransactionLog,
            InternalEventKind::Partitions,
        ];
        let is_complete =
            !self.has_outage && kinds.iter().all(|it| self.base.track.shown.contains(it));
        match mismatch {
            Mismatch::Refused(_) if !is_complete => Mismatch::Abandoned(Cause::IncompleteEvents),
            other => other,
        }
    }

    /// Passes an entry to every projection that is not idle.
    pub(crate) fn apply(&mut self, world: &System, entry: Entry) -> Result<(), Mismatch> {
        if !self.base.track.is_external() {
            if matches!(&entry, Entry::Response(_, it) if is_of_outage(it.error)) {
                let limit = &mut self.base.track.options.max_states;
                (self.has_outage, *limit) = (true, MAX_STATES_AFTER_OUTAGE.min(*limit));
            }
            return entry
                .apply(world, &mut self.base)
                .map_err(|it| self.without_replay(it));
        }
        match &entry {
            Entry::Request(_, operation) => {
                for place in operation.partitions() {
                    self.resume(place);
                    self.begin(place);
                }
            }
            Entry::Marker(place, _) => self.resume(place),
            _ => {}
        }
        self.history.entries.push(entry);
        // A partition's own track describes a mismatch best.
        for projection in self.partitions.values_mut() {
            self.history.apply_last(world, projection)?;
        }
        if self.history.apply_last(world, &mut self.base)? == Explanation::Revised {
            // The idle partitions hold what the discarded explanation wrote to them.
            for (place, idle) in std::mem::take(&mut self.idle) {
                let replayed = self.history.replay(world, &idle)?;
                self.partitions.insert(place, replayed);
            }
        }
        let is_idle = |_: &PartitionId, it: &mut Projection| it.is_idle_beside(&self.base);
        self.idle.extend(self.partitions.extract_if(.., is_idle));
        Ok(())
    }

    fn resume(&mut self, place: &PartitionId) {
        if let Some((place, idle)) = self.idle.remove_entry(place) {
            self.partitions.insert(place, idle.resumed(&self.base));
        }
    }

    /// Gives a partition its projection, unless it has one.
    fn begin(&mut self, place: &PartitionId) {
        if self.base.track.omits(place) && !self.partitions.contains_key(place) {
            let mut projection = self.base.clone();
            projection.track.places.push(place.clone());
            projection.first_entry = self.history.entries.len();
            self.partitions.insert(place.clone(), projection);
        }
    }

    /// Forgets what was written to a topic, since one with the same name starts empty.
    pub(crate) fn deleted(&mut self, topic: &str) {
        self.partitions.retain(|place, _| place.0 != topic);
        self.idle.retain(|place, _| place.0 != topic);
        self.base.track.deleted(topic);
    }

    /// Whether the ID's last transaction before the OffsetFetch submitted an offset for this partition.
    pub(crate) fn has_staged(&self, id: OperationId, place: &PartitionId) -> bool {
        let query = self.base.queries.get(&id);
        query.is_some_and(|it| self.base.track.has_staged(it, place))
    }
}
