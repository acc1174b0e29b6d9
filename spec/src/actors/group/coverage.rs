//! The row and column of the coverage table for a request to the group coordinator. No decision reads them.

use super::{Group, GroupState};
use crate::actors::arrival::Arrival;
use crate::actors::partition::{ParkedRequest, Partition};
use crate::protocol::coverage::{CellRequest, CellState};
use crate::protocol::message::Message;

impl Group {
    /// The request that a message is or continues, and the state that decides it.
    pub(super) fn arrival(&self, partition: &Partition, message: &Message) -> Option<Arrival> {
        let request = match (message, partition.continued_by(message)) {
            (Message::TxnOffsetCommit(_), _) | (_, Some(ParkedRequest::TxnOffsetCommit(_))) => {
                CellRequest::TxnOffsetCommit
            }
            (Message::OffsetFetch(_), _) => CellRequest::OffsetFetch,
            (_, _) => return partition.arrival(message),
        };
        let state = match self.state {
            GroupState::Stable => CellState::GroupStable,
            GroupState::PreparingRebalance => CellState::GroupRebalancing,
        };
        Some(Arrival { request, state })
    }
}
