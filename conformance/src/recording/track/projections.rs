//! One transactional ID, checked one partition at a time.
//!
//! The steps of different partitions interleave freely, so the states of a whole transaction grow exponentially with its
//! partitions. They interact only through the coordinator. Each partition therefore gets a [`Track`] of its own, with the
//! coordinator and the offsets partition, in which all other partitions only add themselves to the transaction. Every track
//! must accept the recording. [`Decisions`](crate::recording::decisions::Decisions) checks that their markers agree.
//!
//! Internal events fix the order of those steps, so a recording that has them needs only one track.

use std::collections::BTreeMap;
use std::iter;

use fencepost_spec::world::World;

use super::projection::Projection;
use super::{Mismatch, ObservedResponse, Operation, Track};
use crate::recording::event::{PartitionId, Stored};

/// Identifies an operation: the exchange, and the index within its request.
pub(crate) type OperationId = (u64, usize);

#[derive(Debug)]
pub(crate) struct Projections {
    /// The projection on any partition that the ID has not used yet.
    base: Projection,
    partitions: BTreeMap<PartitionId, Projection>,
}

impl Projections {
    pub(crate) fn new(track: Track) -> Self {
        Self {
            base: Projection::new(track),
            partitions: BTreeMap::new(),
        }
    }

    /// Whether the ID has this producer ID.
    pub(crate) fn has(&self, producer_id: i64) -> bool {
        self.base.track.has(producer_id)
    }

    /// The only track of a recording with internal events.
    pub(crate) fn internal(&mut self) -> &mut Track {
        &mut self.base.track
    }

    fn all(&mut self) -> impl Iterator<Item = &mut Projection> {
        // A partition's own track describes a mismatch best.
        self.partitions
            .values_mut()
            .chain(iter::once(&mut self.base))
    }

    pub(crate) fn submit(&mut self, id: OperationId, operation: Operation<'_>) {
        for place in operation.partitions() {
            if self.base.track.omits(place) && !self.partitions.contains_key(place) {
                let mut projection = self.base.clone();
                projection.track.places.push(place.clone());
                self.partitions.insert(place.clone(), projection);
            }
        }
        self.all().for_each(|it| it.submit(id, operation));
    }

    pub(crate) fn on_response(
        &mut self,
        world: &World,
        id: OperationId,
        observed: ObservedResponse,
    ) -> Result<(), Mismatch> {
        self.all()
            .try_for_each(|it| it.on_response(world, id, observed))
    }

    /// No response will arrive. The operation may take effect at any time, or never.
    pub(crate) fn lost(&mut self, world: &World, id: OperationId) -> Result<(), Mismatch> {
        self.all().try_for_each(|it| it.lost(world, id))
    }

    /// Checks a fetched marker against the coordinator's decision.
    pub(crate) fn marker(
        &mut self,
        world: &World,
        place: &PartitionId,
        marker: &Stored,
    ) -> Result<(), Mismatch> {
        let projection = self.partitions.get_mut(place).unwrap_or(&mut self.base);
        projection.track.marker(world, place, marker)
    }

    /// A topic that is created again under this name is another one.
    pub(crate) fn deleted(&mut self, topic: &str) {
        self.partitions.retain(|place, _| place.0 != topic);
        self.base.track.deleted(topic);
    }

    /// Starts a stable OffsetFetch. Returns whether the ID's state determines its response.
    pub(crate) fn on_offsets_request(&mut self, id: OperationId, group: &str) -> bool {
        for it in self.all() {
            it.queries
                .extend(it.track.on_offsets_request(group).map(|query| (id, query)));
        }
        self.base.queries.contains_key(&id)
    }

    /// Whether the ID's last transaction before the OffsetFetch submitted an offset for this partition.
    pub(crate) fn has_staged(&self, id: OperationId, place: &PartitionId) -> bool {
        let query = self.base.queries.get(&id);
        query.is_some_and(|it| self.base.track.has_staged(it, place))
    }

    /// See [`Track::on_offsets_response`].
    pub(crate) fn on_offsets_response(
        &mut self,
        world: &World,
        id: OperationId,
        group: &str,
        responses: &[(PartitionId, i64, i16)],
        alone: Option<&[Option<i64>]>,
    ) -> Result<(), Mismatch> {
        self.all().try_for_each(|it| match it.queries.remove(&id) {
            Some(query) => it
                .track
                .on_offsets_response(world, &query, group, responses, alone),
            None => Ok(()),
        })
    }

    pub(crate) fn on_offsets_no_response(&mut self, id: OperationId) {
        for it in self.all() {
            if let Some(query) = it.queries.remove(&id) {
                it.track.on_offsets_no_response(&query);
            }
        }
    }
}
