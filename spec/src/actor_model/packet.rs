//! The message and timer types of the actors. Their `Debug` output is what stateright's Explorer shows.

use crate::actors::Input;
use crate::protocol::fetch::{ConsumerStep, FetchStage};
use crate::system::Action;
use crate::trace::Line;
use itertools::Itertools;
use std::fmt;

/// A message between two actors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Packet(pub(super) Input);

/// A step that an actor takes on its own initiative, or a fault that happens to it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timer(pub(super) Action);

impl Packet {
    /// Whether it is a signal, which completes its sender's step, and so is delivered before any other step.
    pub(super) fn is_synchronous(&self) -> bool {
        !matches!(self.0, Input::Action(_))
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
            Input::Action(action) | Input::ArbitraryRequest(action) => {
                f.write_str(&Line::from(action).label())
            }
            Input::Fetch { fetch, step, .. } => match step {
                ConsumerStep::ReadBound => {
                    write!(f, "fetch {:?} offset={}", fetch.isolation, fetch.offset.0)
                }
                _ => f.write_str("fetch_continues"),
            },
            Input::FetchProgress(fetch) => match fetch.stage {
                FetchStage::Unbounded => f.write_str("fetch_delayed"),
                FetchStage::Bounded(bound) => write!(f, "fetch_bounded below={}", bound.upper.0),
                FetchStage::HasData(end) => write!(f, "fetch_read below={}", end.0),
            },
            Input::FetchResponse(response) => {
                let offsets = response.records.iter().map(|it| it.offset.0).format(",");
                let aborted = response.aborted.iter().map(|it| it.first.0).format(",");
                write!(f, "fetch_response {{{offsets}}} aborted_from={{{aborted}}}")
            }
            Input::Assigned(offset) => write!(f, "assigned offset={}", offset.0),
            Input::Polled(offset) => write!(f, "polled offset={}", offset.0),
            Input::Elect(broker) => write!(f, "new_leader broker={}", broker.0),
            Input::ElectWithTail(broker, records) => {
                write!(f, "new_leader broker={} keeps={records}", broker.0)
            }
            Input::LoadFailed(error, None) => write!(f, "load_failed error={error:?}"),
            Input::LoadFailed(error, Some(last)) => {
                write!(f, "load_failed error={error:?} after={last}")
            }
            Input::AppendFailed(_, error) => write!(f, "append_failed error={error:?}"),
            Input::MarkerFailed(marker) => {
                write!(f, "marker_failed partition=p{}", marker.partition.0)
            }
            Input::CacheLost(epoch) => write!(f, "cache_lost epoch={}", epoch.0),
            Input::Elected(epoch) => write!(f, "elected epoch={}", epoch.0),
            Input::Deposed(leader, epoch) => {
                write!(f, "deposed leader={} epoch={}", leader.0, epoch.0)
            }
            Input::LogRecords(log) | Input::SlowLogRecords(log) => {
                write!(f, "log_records epoch={}", log.epoch.0)
            }
            Input::Disconnected(marker) => {
                write!(f, "disconnected partition=p{}", marker.partition.0)
            }
            Input::Prepared(_, identity) => write!(f, "prepared identity={identity}"),
            Input::Decisions(manager) => {
                let decisions = manager.prepared().filter_map(|(_, it)| it.decision);
                write!(f, "decisions {{{}}}", decisions.format(","))
            }
            Input::FinalizedVersion(version) => write!(f, "finalized_version version={version}"),
        }
    }
}
