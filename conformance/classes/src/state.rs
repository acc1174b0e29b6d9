//! The model's coordinator, with its log, its outstanding callbacks and a clock.

use std::hash::Hash;

use fencepost_spec::actors::coordinator::{
    Coordinator, Role, Slot, TransactionMetadata, TransactionState,
};
use fencepost_spec::message::{AppendTxnRecord, WriteTxnMarkers};
use fencepost_spec::types::*;

use crate::scope::{Focus, Scope};

pub(crate) const FIRST_ID: ProducerId = ProducerId(42);
/// The transaction timeout in the initial record. InitProducerId requests another.
const INITIAL_TIMEOUT_MS: u64 = 30_000;
/// It leaves room for a clock that runs backwards.
const START_MS: u64 = 1_000_000_000_000;

/// The times of a record, in milliseconds. The model itself has no clock.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Times {
    pub started: u64,
    pub updated: u64,
    pub timeout: u64,
}

#[derive(Clone, PartialEq)]
pub(crate) struct Append {
    pub record: AppendTxnRecord,
    pub times: Times,
    /// The coordinator when it began the append.
    pub sender: Coordinator,
    /// An election has removed the record, so it cannot succeed.
    pub is_truncated: bool,
}

#[derive(Clone, PartialEq)]
pub(crate) struct State {
    pub coordinator: Coordinator,
    pub version: TransactionVersion,
    pub logged: (Option<TransactionMetadata>, Times),
    pub appends: Vec<Append>,
    /// The markers of each outstanding request.
    pub markers: Vec<Vec<WriteTxnMarkers>>,
    pub times: Times,
    pub now: u64,
    pub focus: Focus,
}

impl State {
    pub(crate) fn new(version: TransactionVersion, scope: &Scope) -> Self {
        let metadata = scope.start.map(|epoch| TransactionMetadata {
            producer_epoch: ProducerEpoch(epoch),
            ..TransactionMetadata::created(FIRST_ID, false)
        });
        let mut coordinator = Coordinator::new(BrokerId(0), 1, true);
        coordinator.slots[0].metadata = metadata;
        let times = Times {
            started: 0,
            updated: 0,
            timeout: INITIAL_TIMEOUT_MS,
        };
        Self {
            coordinator,
            version,
            logged: (metadata, times),
            appends: Vec::new(),
            markers: Vec::new(),
            times,
            now: START_MS,
            focus: scope.focus,
        }
    }

    /// The input that brings the driver into this initial state.
    pub(crate) fn start_line(&self) -> String {
        let producer = self.logged.0.map(|record| record.identity().to_string());
        let producer = producer.as_deref().unwrap_or("new-id");
        let version = match self.focus {
            Focus::VersionZero => "tv0".to_owned(),
            _ => self.version.to_string(),
        };
        let leaders = match self.focus {
            Focus::OneLeader => " one-leader",
            _ => "",
        };
        format!("0 0 start {producer} {version} timeout={INITIAL_TIMEOUT_MS}{leaders}")
    }

    pub(crate) fn slot(&self) -> Slot {
        Slot {
            round: 0,
            ..self.coordinator.slots[0]
        }
    }

    pub(crate) fn is_stale(&self, epoch: CoordinatorEpoch) -> bool {
        epoch != self.coordinator.epoch
    }

    /// The lowest producer ID above those in use. An allocator that never reuses one would make the search infinite.
    pub(crate) fn unused_producer_id(&self) -> ProducerId {
        let records = self.slot().metadata.into_iter().chain(self.logged.0);
        let used = records.map(|record| record.next.unwrap_or(record.identity()).producer_id);
        let highest = used.chain(self.slot().created).max();
        highest.map_or(FIRST_ID, |id| ProducerId(id.0 + 1))
    }

    /// Equal for states that differ only in their times and coordinator epochs.
    pub(crate) fn key(&self) -> impl Hash + Eq + use<> {
        let appends = Vec::from_iter(self.appends.iter().map(|append| {
            let is_stale = self.is_stale(append.sender.epoch);
            (
                append.sender.slots[0].pending,
                is_stale,
                append.is_truncated,
            )
        }));
        let mut markers = Vec::from_iter(self.markers.iter().flatten().map(|marker| {
            let is_stale = self.is_stale(marker.coordinator_epoch);
            (marker.partition, marker.identity, marker.result, is_stale)
        }));
        markers.sort_unstable();
        let coordinator = (self.coordinator.role, self.slot(), self.version);
        (coordinator, self.logged.0, appends, markers)
    }

    /// What DescribeTransactions returns.
    pub(crate) fn describe(&self) -> String {
        let slot = self.slot();
        let metadata = match (self.coordinator.role, slot.metadata, slot.created) {
            (Role::Follower, ..) => return "NOT_COORDINATOR".to_owned(),
            (Role::Loading, ..) => return "COORDINATOR_LOAD_IN_PROGRESS".to_owned(),
            (Role::Leader, None, None) => return "TRANSACTIONAL_ID_NOT_FOUND".to_owned(),
            (Role::Leader, None, Some(id)) => {
                return format!("Empty producer={}/-1 partitions={{}}", id.0);
            }
            (Role::Leader, Some(metadata), _) => metadata,
        };
        let mut text = format!("{:?} producer={}", metadata.state, metadata.identity());
        if metadata.state.prepared().is_none() {
            text += &format!(" partitions={}", metadata.partitions);
        }
        if metadata.state == TransactionState::Ongoing {
            text += &format!(" deadline={}", self.times.started + self.times.timeout);
        }
        text
    }
}
