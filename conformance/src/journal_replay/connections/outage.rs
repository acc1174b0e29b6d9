//! The real causes of the model's fault `rejected-request`: conditions under which a leader returns a retriable error before the
//! fence sees the request.

use fencepost_cluster::Event;
use fencepost_spec_models::connections::{Api, Node, Request, State};
use kafka_protocol::ResponseError;

use crate::journal_replay::shard::Shard;

#[derive(Clone, Copy, Debug)]
pub(super) enum Outage {
    FullDisk,
    /// The followers' disks are full.
    FullQuorum,
    /// The transaction coordinator has resigned. It loads its log again when it returns.
    NoCoordinator,
    /// The leader has lost contact with its quorum, but its term continues.
    NoQuorum,
}

impl Outage {
    /// Those that reject this request at this leader.
    pub(super) fn rejecting(state: &State, node: Node, request: Request) -> Vec<Self> {
        let mut outages = match request.api {
            Api::Produce => vec![Self::FullDisk, Self::FullQuorum],
            Api::TxnOffsetCommit => return vec![Self::NoQuorum],
            Api::InitProducerId
            | Api::AddPartitionsToTxn
            | Api::AddOffsetsToTxn
            | Api::EndTxn(_) => {
                vec![Self::NoCoordinator]
            }
        };
        // A leader without a quorum forgets the batches that it has noted, as at an election. The model's fault does not.
        if !state.has_noted_batches(node) {
            outages.push(Self::NoQuorum);
        }
        outages
    }

    pub(super) fn error(self, api: Api) -> ResponseError {
        match self {
            Self::FullDisk | Self::FullQuorum => ResponseError::KafkaStorageError,
            Self::NoCoordinator | Self::NoQuorum => redirect(api),
        }
    }

    pub(super) fn begin(self, shard: &mut Shard) -> Result<(), String> {
        let (mut status, clock) = (shard.status(), shard.clock);
        match self {
            Self::FullDisk => shard.leader().low_on_space(true),
            Self::FullQuorum => status.spare_bytes = Some(0),
            Self::NoCoordinator => drop(shard.leader().coordinate(false, clock)),
            Self::NoQuorum => status.leader = None,
        }
        shard.notify(Event::Status(status))
    }

    pub(super) fn end(self, shard: &mut Shard) -> Result<(), String> {
        let clock = shard.clock;
        match self {
            Self::FullDisk => shard.leader().low_on_space(false),
            Self::NoCoordinator => drop(shard.leader().coordinate(true, clock)),
            Self::FullQuorum | Self::NoQuorum => {}
        }
        shard.report_status()?;
        shard.stop_holding()
    }
}

/// The error of a node that does not lead.
pub(super) fn redirect(api: Api) -> ResponseError {
    if api == Api::Produce {
        return ResponseError::NotLeaderOrFollower;
    }
    ResponseError::NotCoordinator
}
