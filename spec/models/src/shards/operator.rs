//! The state of an operator's procedures: the restart of a shard, backups, and `fencepost cluster recover`.

use super::action::Event;
use super::backup::OnlineBackup;
use super::consumer::{Consumer, Truncation};
use super::placement::{COORDINATOR, Position};
use super::shard::Committed;
use fencepost_spec::types::ProducerId;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// How often each procedure may still occur, on either shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Procedures {
    /// Whether `fencepost backup` and `fencepost restore` run.
    pub restores: bool,
    pub restarts: u8,
    pub backups: u8,
    pub recoveries: u8,
    /// Whether a group consumes partition 0.
    pub has_consumer: bool,
    /// Whether its offset survives a recovery of the coordinator's shard, as it would on a third shard.
    pub keeps_offset: bool,
    /// Whether backups begin only once partition 0 has a record, which keeps three of them within reach.
    pub awaits_record: bool,
}

impl Procedures {
    pub(super) const NONE: Self = Self {
        restores: false,
        restarts: 0,
        backups: 0,
        recoveries: 0,
        has_consumer: false,
        keeps_offset: false,
        awaits_record: false,
    };
}

/// Every transaction in the cluster ends after the recovery of any shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Fencing {
    /// No shard has been recovered.
    #[default]
    Unneeded,
    /// The coordinator ends its transactions, and removes their IDs.
    InProgress,
    /// The producer IDs below this one have no coordinator.
    Below(ProducerId),
}

#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Backup {
    pub journal: Committed,
    /// `None` on a shard that has neither the log nor the offset.
    pub truncations: Option<Vec<Truncation>>,
    /// The group's committed offset, on its coordinator's shard.
    pub offset: Option<u8>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Operator {
    pub left: Procedures,
    /// By shard, the controller's position at its last start.
    pub started_at: [Position; 2],
    /// By shard, oldest first.
    pub backups: [Vec<Arc<Backup>>; 2],
    pub fencing: Fencing,
    pub consumer: Consumer,
    pub online: OnlineBackup,
}

/// A part that a scenario does not use hashes as nothing, so that the fingerprints in its checkpoints remain valid.
impl Hash for Operator {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Self {
            left,
            started_at,
            backups,
            fencing,
            consumer,
            online,
        } = self;
        let Procedures {
            restores,
            restarts,
            backups: copies,
            recoveries,
            has_consumer,
            keeps_offset,
            awaits_record,
        } = left;
        if *self != Self::default() {
            (
                restarts,
                copies,
                recoveries,
                has_consumer,
                keeps_offset,
                awaits_record,
            )
                .hash(hasher);
            (started_at, backups, fencing, consumer).hash(hasher);
        }
        if *restores {
            online.hash(hasher);
        }
    }
}

impl Operator {
    pub(super) fn new(left: Procedures) -> Self {
        Self {
            online: match left.restores {
                true => OnlineBackup::requested(),
                false => OnlineBackup::default(),
            },
            left,
            ..Self::default()
        }
    }

    /// Whether `fencepost cluster status` would report no recovery in progress.
    pub(super) fn is_settled(&self) -> bool {
        self.fencing != Fencing::InProgress && !self.consumer.awaits_report
    }

    /// The events that may be enabled on a shard.
    pub(super) fn events(&self, shard: usize) -> impl Iterator<Item = Event> {
        let is_coordinator = shard == COORDINATOR;
        let consumes = self.left.has_consumer && self.is_settled();
        let events = [
            (Event::Restart, self.left.restarts > 0),
            (
                Event::BackUp,
                self.left.backups > 0 && self.left.recoveries > 0 && self.is_settled(),
            ),
            (
                Event::FenceProducers,
                is_coordinator && self.fencing == Fencing::InProgress,
            ),
            (
                Event::AbortOrphan,
                matches!(self.fencing, Fencing::Below(_)),
            ),
            (
                Event::LowerOffset,
                is_coordinator && self.consumer.awaits_report,
            ),
            (Event::Consume, !is_coordinator && consumes),
            (
                Event::CommitPosition,
                is_coordinator && self.left.has_consumer,
            ),
        ];
        let recoveries = (0..self.backups[shard].len() as u8).map(Event::Recover);
        events
            .into_iter()
            .filter_map(|(event, is_offered)| is_offered.then_some(event))
            .chain(recoveries)
    }
}
