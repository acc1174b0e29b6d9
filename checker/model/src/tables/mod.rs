//! Generates decision tables by running the model's actors: each request, with each producer ID and epoch, is sent to
//! each prepared state of a transactional ID, producer or group, and the result is recorded.

mod coordinator;
mod group;
mod partition;
mod prepared;

use fencepost_spec::coverage::{Cell, CellRequest};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;
use itertools::{Itertools, iproduct};
use serde::Serialize;

/// A request with a decision table.
#[derive(Clone, Copy)]
pub struct Request {
    /// Kafka's name.
    pub name: &'static str,
    rows: fn(&ProtocolRules) -> Vec<Row>,
}

impl Request {
    /// Every request.
    pub const ALL: [Self; 8] = [
        Self::new("InitProducerId", coordinator::init_producer_id),
        Self::new("AddPartitionsToTxn", coordinator::add_partitions_to_txn),
        Self::new("AddOffsetsToTxn", coordinator::add_offsets_to_txn),
        Self::new("EndTxn", coordinator::end_txn),
        Self::new("Produce", partition::produce),
        Self::new("WriteTxnMarkers", partition::write_txn_markers),
        Self::new("TxnOffsetCommit", group::txn_offset_commit),
        Self::new("OffsetFetch", group::offset_fetch),
    ];

    const fn new(name: &'static str, rows: fn(&ProtocolRules) -> Vec<Row>) -> Self {
        Self { name, rows }
    }

    /// The request of this name, as Kafka writes it (`EndTxn`) or as a trace does (`end_txn`).
    pub fn find(name: &str) -> Option<Self> {
        let plain = |name: &str| name.replace(['_', '-'], "").to_ascii_lowercase();
        let wanted = plain(name);
        Self::ALL.into_iter().find(|it| plain(it.name) == wanted)
    }
}

/// A line of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Row {
    /// The form of the request, as coverage counts it.
    pub request: &'static str,
    /// The state in which the request is handled.
    pub state: String,
    /// The request's parameters.
    pub given: String,
    /// The partition's state for the producer, if that also affects the outcome.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub partition: &'static str,
    /// The decision: an error code, NONE for "accepted".
    pub answer: &'static str,
    /// The resulting write or request.
    pub effect: String,
    /// The cell.
    #[serde(skip)]
    pub cell: Cell,
}

/// The table of a request under these rules.
pub fn rows(request: Request, rules: &ProtocolRules) -> Vec<Row> {
    let mut rows = (request.rows)(rules);
    // A request that is rejected before the ID lookup yields the same row for several states.
    rows.dedup();
    rows
}

/// Every cell that a table prints, under either version, in order.
pub fn printed() -> Vec<Cell> {
    let versions = [TransactionVersion::Tv1, TransactionVersion::Tv2];
    let tables = iproduct!(versions.map(ProtocolRules::with_kip_939), Request::ALL);
    let all = tables.flat_map(|(rules, request)| rows(request, &rules));
    all.map(|row| row.cell).sorted().dedup().collect()
}

/// A row for a cell that was taken.
fn row(cell: Cell, given: String, effect: String) -> Row {
    Row {
        request: form(cell.request),
        state: cell.state.to_string(),
        given,
        partition: "",
        answer: cell.answer.name(),
        effect,
        cell,
    }
}

/// The form of a request, in words.
fn form(request: CellRequest) -> &'static str {
    match request {
        CellRequest::InitProducerId => "InitProducerId",
        CellRequest::InitProducerIdExpected => "InitProducerId with an expected identity",
        CellRequest::InitProducerIdKeepPrepared => {
            "InitProducerId that keeps a prepared transaction"
        }
        CellRequest::AddPartitionsToTxn => "AddPartitionsToTxn from a client",
        CellRequest::AddOffsetsToTxn => "AddOffsetsToTxn",
        CellRequest::VerifyPartition => "AddPartitionsToTxn from a broker, verify only",
        CellRequest::AddPartitionByBroker => "AddPartitionsToTxn from a broker, adding",
        CellRequest::EndTxnTv1Commit => "EndTxn v0 to v4, commit",
        CellRequest::EndTxnTv1Abort => "EndTxn v0 to v4, abort",
        CellRequest::EndTxnTv2Commit => "EndTxn v5, commit",
        CellRequest::EndTxnTv2Abort => "EndTxn v5, abort",
        CellRequest::Produce => "Produce",
        CellRequest::WriteTxnMarkersTv1 => "WriteTxnMarkers under TV1's epoch rule",
        CellRequest::WriteTxnMarkersTv2 => "WriteTxnMarkers under TV2's epoch rule",
        CellRequest::TxnOffsetCommit => "TxnOffsetCommit",
        CellRequest::OffsetFetch => "OffsetFetch with require-stable",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_request_and_state_has_exactly_one_row() {
        for version in [TransactionVersion::Tv1, TransactionVersion::Tv2] {
            for request in Request::ALL {
                let rows = rows(request, &ProtocolRules::with_kip_939(version));
                let mut met = BTreeSet::new();
                for row in &rows {
                    let key = (&row.request, &row.state, &row.given, row.partition);
                    assert!(met.insert(key), "{key:?} twice under {version}");
                }
            }
        }
    }
}
