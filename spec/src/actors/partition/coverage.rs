//! The row and column of the coverage table for a request to a partition leader. No decision reads them.

use super::{ParkedRequest, Partition};
use crate::actors::arrival::Arrival;
use crate::protocol::coverage::{CellRequest, CellState};
use crate::protocol::message::Message;
use crate::protocol::types::TransactionVersion::{Tv1, Tv2};

impl Partition {
    /// The request that a message is or continues, and the state of its producer.
    pub(in crate::actors) fn arrival(&self, message: &Message) -> Option<Arrival> {
        let (request, identity) = match (message, self.continued_by(message)) {
            (Message::Produce(batch), _) | (_, Some(ParkedRequest::Produce(batch))) => {
                (CellRequest::Produce, batch.identity)
            }
            (Message::WriteTxnMarkers(marker), _) => match marker.version {
                Tv1 => (CellRequest::WriteTxnMarkersTv1, marker.identity),
                Tv2 => (CellRequest::WriteTxnMarkersTv2, marker.identity),
            },
            (_, _) => return None,
        };
        let state = match self.producer(identity.producer_id) {
            None => CellState::NoProducerState,
            Some(entry) if entry.open.is_some() => CellState::Open,
            Some(_) => CellState::Closed,
        };
        Some(Arrival { request, state })
    }
}
