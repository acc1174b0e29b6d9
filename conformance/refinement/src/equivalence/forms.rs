//! What the moves of the partition and of the group coordinator share: markers and epochs, relative to a partition's state.

use super::producers::producer;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::message::WriteTxnMarkers;
use fencepost_spec::types::*;
use itertools::iproduct;

pub(super) const PARTITION: PartitionIndex = PartitionIndex(0);
pub(super) const RESULTS: [TransactionResult; 2] =
    [TransactionResult::Commit, TransactionResult::Abort];
pub(super) const VERSIONS: [TransactionVersion; 2] =
    [TransactionVersion::Tv1, TransactionVersion::Tv2];
pub(super) const RETAINED: [Retained; 2] = [Retained::WholeLog, Retained::Replicated];

/// The coordinator epoch of a producer's first marker.
const FIRST_COORDINATOR_EPOCH: CoordinatorEpoch = CoordinatorEpoch(100);

/// The part of the log that the next leader has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Retained {
    WholeLog,
    Replicated,
}

impl Retained {
    pub(super) fn text(self) -> &'static str {
        match self {
            Self::WholeLog => "the whole log",
            Self::Replicated => "the log below the high watermark",
        }
    }
}

/// Whether replication or verification is a part of the move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Timing {
    AtOnce,
    Later,
}

/// An epoch, relative to the one that the partition has for the producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Epoch {
    Older,
    Current,
    Newer,
}

impl Epoch {
    pub(super) const ALL: [Self; 3] = [Self::Current, Self::Newer, Self::Older];

    fn difference(self) -> i8 {
        match self {
            Self::Older => -1,
            Self::Current => 0,
            Self::Newer => 1,
        }
    }
}

/// A marker.
#[derive(Clone, Copy, Debug)]
pub(super) struct MarkerForm {
    pub version: TransactionVersion,
    pub epoch: Epoch,
    pub coordinator_epoch: Epoch,
    pub result: TransactionResult,
}

impl MarkerForm {
    /// The marker that ends the producer's transaction.
    pub(super) fn ending(id: ProducerId, result: TransactionResult) -> Self {
        let version = producer(id).protocol.version();
        let epoch = match version {
            TransactionVersion::Tv1 => Epoch::Current,
            TransactionVersion::Tv2 => Epoch::Newer,
        };
        Self {
            version,
            epoch,
            coordinator_epoch: Epoch::Current,
            result,
        }
    }
}

pub(super) fn every_marker() -> Vec<MarkerForm> {
    let form = |(version, epoch, coordinator_epoch, result)| MarkerForm {
        version,
        epoch,
        coordinator_epoch,
        result,
    };
    iproduct!(VERSIONS, Epoch::ALL, Epoch::ALL, RESULTS)
        .map(form)
        .collect()
}

/// `None` if the epoch would leave its range.
pub(super) fn epoch(
    partition: &Partition,
    id: ProducerId,
    relation: Epoch,
) -> Option<ProducerEpoch> {
    let current = partition
        .producer(id)
        .map_or(producer(id).first_epoch, |it| it.epoch);
    let epoch = current.0.checked_add(relation.difference().into())?;
    (epoch >= 0).then_some(ProducerEpoch(epoch))
}

/// `None` if one of its epochs would leave its range.
pub(super) fn marker(
    partition: &Partition,
    id: ProducerId,
    form: MarkerForm,
) -> Option<WriteTxnMarkers> {
    let known = partition.producer(id).and_then(|it| it.coordinator_epoch);
    let known = known.unwrap_or(FIRST_COORDINATOR_EPOCH).0;
    let coordinator_epoch = known.checked_add_signed(form.coordinator_epoch.difference())?;
    Some(WriteTxnMarkers {
        broker: BrokerId(0),
        coordinator_epoch: CoordinatorEpoch(coordinator_epoch),
        transactional_id: TransactionalId(id.0),
        // It only has to differ from that of every pending marker.
        round: partition.log_end.0,
        partition: PARTITION,
        identity: Identity::new(id, epoch(partition, id, form.epoch)?),
        result: form.result,
        version: form.version,
        ghost: Ghost::NONE,
    })
}

pub(super) fn marker_text(marker: &WriteTxnMarkers) -> String {
    format!(
        "{} marker {} ({}, coordinator epoch {})",
        marker.result, marker.identity, marker.version, marker.coordinator_epoch.0
    )
}
