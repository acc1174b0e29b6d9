//! The message and timer types of the actors. Their `Debug` output is what stateright's Explorer shows.

use crate::actors::coordinator::TransactionLog;
use crate::actors::partition::Record;
use crate::extended::{self, AppendError, LoadError, Variation};
use crate::protocol::message::{AppendTxnRecord, WriteTxnMarkers};
use crate::protocol::types::*;
use crate::system::{Action, Manager};
use crate::trace::Line;
use itertools::Itertools;
use std::fmt;
use std::hash::{Hash, Hasher};

/// A message between two actors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Packet(pub(super) Content);

/// A step that an actor takes on its own initiative, or a fault that happens to it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timer(pub(super) extended::Action);

/// stateright orders an actor's timers by their hashes, and Explorer URLs depend on that order.
impl Hash for Timer {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        match &self.0 {
            extended::Action::Step(base) => base.hash(hasher),
            other => other.hash(hasher),
        }
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Content {
    /// One of the alternative deliveries of a protocol message.
    Delivery(Action),
    /// Consumer to partition leader.
    Fetch {
        consumer: u8,
        offset: Offset,
        isolation: IsolationLevel,
    },

    // These are synchronous.
    /// Partition leader to consumer: the records in `from..to` that its isolation level lets it deliver.
    FetchResponse {
        from: Offset,
        to: Offset,
        records: Vec<Record>,
    },
    /// To the transaction log: this broker leads it at the next epoch.
    Elect(BrokerId),
    /// Transaction log to the coordinator that leads it at this epoch.
    Elected(CoordinatorEpoch),
    /// Transaction log to a coordinator that still serves an older epoch: the current leader and epoch.
    Deposed(BrokerId, CoordinatorEpoch),
    /// Transaction log to its leader's coordinator.
    LogRecords(Box<TransactionLog>),
    /// Partition leader to coordinator: the connection closed before the response to this marker.
    Disconnected(WriteTxnMarkers),
    /// Producer to external manager (KIP-939).
    Prepared(Option<Identity>),
    /// External manager to every producer (KIP-939).
    Decision(Manager),
    /// Controller to every producer, coordinator and partition leader.
    FinalizedVersion(TransactionVersion),
    /// An [`Action::Stranger`], from the arbitrary client.
    ArbitraryRequest(Action),
    /// As `Elect`, and the broker has this many unreplicated records.
    ElectWithTail(BrokerId, u8),
    /// As `LogRecords`, for a load that pauses.
    SlowLogRecords(Box<TransactionLog>),
    /// Transaction log to its leader's coordinator.
    LoadFailed(LoadError, Option<Identity>),
    /// Transaction log to its leader's coordinator.
    AppendFailed(AppendTxnRecord, AppendError),
    /// Partition leader to coordinator: an error that the coordinator does not list.
    MarkerFailed(WriteTxnMarkers),

    /// As `Delivery`, changed by a fault.
    VariedDelivery(Action, Variation),
}

impl Packet {
    /// Whether it completes its sender's step, and so is delivered before any other step.
    pub(super) fn is_synchronous(&self) -> bool {
        !matches!(
            self.0,
            Content::Delivery(_) | Content::VariedDelivery(..) | Content::Fetch { .. }
        )
    }
}

/// Its trace line without the actor, which the diagram shows.
impl fmt::Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = self.0.line();
        f.write_str(&line.verb)?;
        line.fields
            .iter()
            .try_for_each(|(key, value)| write!(f, " {key}={value}"))
    }
}

impl fmt::Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Content::Delivery(action) | Content::ArbitraryRequest(action) => {
                f.write_str(&Line::from(action).label())
            }
            Content::Fetch {
                offset, isolation, ..
            } => write!(f, "Fetch {isolation:?} from {}", offset.0),
            Content::FetchResponse { to, records, .. } => {
                let offsets = records.iter().map(|it| it.offset.0).format(",");
                write!(f, "Fetch response {{{offsets}}}, next {}", to.0)
            }
            Content::Elect(broker) => write!(f, "new_leader broker={}", broker.0),
            Content::VariedDelivery(base, variation) => {
                f.write_str(&extended::Action::Varied(*base, *variation).line().label())
            }
            Content::ElectWithTail(broker, records) => {
                write!(f, "new_leader broker={} keeps={records}", broker.0)
            }
            Content::LoadFailed(error, None) => write!(f, "load_failed error={error:?}"),
            Content::LoadFailed(error, Some(last)) => {
                write!(f, "load_failed error={error:?} after={last}")
            }
            Content::AppendFailed(_, error) => write!(f, "append_failed error={error:?}"),
            Content::MarkerFailed(marker) => {
                write!(f, "marker_failed partition=p{}", marker.partition.0)
            }
            Content::Elected(epoch) => write!(f, "elected epoch={}", epoch.0),
            Content::Deposed(leader, epoch) => {
                write!(f, "deposed leader={} epoch={}", leader.0, epoch.0)
            }
            Content::LogRecords(log) | Content::SlowLogRecords(log) => {
                write!(f, "log_records epoch={}", log.epoch.0)
            }
            Content::Disconnected(marker) => {
                write!(f, "disconnected partition=p{}", marker.partition.0)
            }
            Content::Prepared(identity) => {
                write!(f, "prepared identity={}", identity.iter().format(""))
            }
            Content::Decision(manager) => {
                write!(f, "decision result={}", manager.decision.iter().format(""))
            }
            Content::FinalizedVersion(version) => write!(f, "finalized_version version={version}"),
        }
    }
}
