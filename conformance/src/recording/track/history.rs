//! What a transactional ID has done, so that a refused event can be retried with every explanation of the earlier ones.
//!
//! A track keeps only the simplest explanation of each event, which is fast and nearly always right. But a commit and a timeout
//! bump the epoch alike, and only a much later event may tell them apart.

use std::collections::HashMap;

use fencepost_spec::system::System;

use super::projection::Projection;
use super::{Cause, Mismatch, ObservedResponse, Operation, OperationId, Track};
use crate::recording::event::{Pair, PartitionId, Stored};

/// The limit on replayed entries for one ID.
const MAX_REPLAYED: usize = 2_000_000;

/// What an event means for one ID.
#[derive(Debug)]
pub(crate) enum Entry {
    Request(OperationId, Operation),
    Response(OperationId, ObservedResponse),
    /// No response will arrive. The operation may take effect at any time, or never.
    Lost(OperationId),
    /// A Fetch has shown a deciding marker.
    Marker(PartitionId, Stored),
    /// A stable OffsetFetch of a group.
    OffsetsRequest(OperationId, String),
    /// The arguments of [`Track::on_offsets_response`].
    OffsetsResponse {
        id: OperationId,
        group: String,
        offsets: Vec<(PartitionId, i64, i16)>,
        alone: Option<Vec<Option<i64>>>,
    },
    OffsetsLost(OperationId),
}

impl Entry {
    pub(super) fn apply(
        &self,
        world: &System,
        projection: &mut Projection,
    ) -> Result<(), Mismatch> {
        let Projection { track, queries, .. } = projection;
        match self {
            Self::Request(id, operation) => projection.submit(*id, operation),
            Self::Response(id, observed) => projection.on_response(world, *id, *observed)?,
            Self::Lost(id) => projection.lost(world, *id)?,
            Self::Marker(place, marker) => track.marker(world, place, marker)?,
            Self::OffsetsRequest(id, group) => {
                queries.extend(track.on_offsets_request(group).map(|query| (*id, query)))
            }
            Self::OffsetsResponse {
                id,
                group,
                offsets,
                alone,
            } => {
                if let Some(query) = queries.remove(id) {
                    track.on_offsets_response(world, &query, group, offsets, alone.as_deref())?;
                }
            }
            Self::OffsetsLost(id) => {
                if let Some(query) = queries.remove(id) {
                    track.on_offsets_no_response(&query);
                }
            }
        }
        Ok(())
    }
}

/// What an entry has done to a projection's explanation of the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Explanation {
    Kept,
    Revised,
}

#[derive(Debug)]
pub(super) struct History {
    start: Track,
    pub entries: Vec<Entry>,
    replayed: usize,
}

impl History {
    pub(super) fn new(start: Track) -> Self {
        Self {
            start,
            entries: Vec::new(),
            replayed: 0,
        }
    }

    /// Passes the last entry to a projection. A refusal is final only once a replay confirms it.
    pub(super) fn apply_last(
        &mut self,
        world: &System,
        projection: &mut Projection,
    ) -> Result<Explanation, Mismatch> {
        let entry = self.entries.last().expect("an entry was added");
        match entry.apply(world, projection) {
            Err(refusal @ Mismatch::Refused(_)) => match self.replay(world, projection) {
                Err(Mismatch::Refused(_)) => Err(refusal),
                replayed => {
                    *projection = replayed?;
                    Ok(Explanation::Revised)
                }
            },
            result => result.map(|()| Explanation::Kept),
        }
    }

    /// Builds a projection again. It fails only if no combination of unobserved faults explains the entries.
    pub(super) fn replay(
        &mut self,
        world: &System,
        refused: &Projection,
    ) -> Result<Projection, Mismatch> {
        self.replayed += self.entries.len();
        if self.replayed > MAX_REPLAYED {
            return Err(Mismatch::Abandoned(Cause::Replays));
        }
        let mut projection = Projection::new(self.start.clone());
        projection.track.is_exhaustive = true;
        let (shared, own) = self.entries.split_at(refused.first_entry);
        let mut producers = self.later_producers();
        for entry in shared {
            projection.track.foreseen_producer = producers.next().flatten();
            entry.apply(world, &mut projection)?;
        }
        projection.first_entry = refused.first_entry;
        projection.track.places.clone_from(&refused.track.places);
        for entry in own {
            if let Entry::Marker(place, marker) = entry
                && refused.track.places.contains(place)
                && !refused.track.is_earlier(marker)
            {
                projection.track.foreseen.push_back(marker.clone());
            }
        }
        for entry in own {
            projection.track.foreseen_producer = producers.next().flatten();
            entry.apply(world, &mut projection)?;
        }
        projection.track.is_exhaustive = false;
        Ok(projection)
    }

    /// For each entry, the producer ID and epoch that the first later request received. The last entry has none.
    fn later_producers(&self) -> impl Iterator<Item = Option<Pair>> + use<> {
        let (mut received, mut next) = (HashMap::new(), None);
        let backwards = self.entries.iter().rev().map(|entry| {
            let later = next;
            match entry {
                Entry::Response(id, response) if response.error == 0 => {
                    received.extend(response.identity.filter(|it| it.0 >= 0).map(|it| (*id, it)));
                }
                Entry::Request(id, _) => next = received.remove(id).or(next),
                _ => {}
            }
            later
        });
        Vec::from_iter(backwards).into_iter().rev()
    }
}
