//! A tour case's ID, derived from its cell so that it is stable.

use fencepost_spec::coverage::{Cell, CellState};

/// `tour/end_txn_tv2_commit/pending_ongoing/concurrent_transactions`.
pub(super) fn cell_id(cell: &Cell) -> String {
    let state = match cell.state {
        CellState::Settled(state) => snake(&format!("{state:?}")),
        CellState::Pending(state) => format!("pending_{}", snake(&format!("{state:?}"))),
        CellState::NotLeading
        | CellState::NoMapping
        | CellState::Loading
        | CellState::NoProducerState
        | CellState::Open
        | CellState::Closed
        | CellState::GroupStable
        | CellState::GroupRebalancing => snake(&format!("{:?}", cell.state)),
    };
    let request = snake(&format!("{:?}", cell.request));
    let response = cell.answer.name().to_ascii_lowercase();
    format!("tour/{request}/{state}/{response}")
}

fn snake(camel: &str) -> String {
    let mut name = String::with_capacity(camel.len() + 8);
    for (index, letter) in camel.chars().enumerate() {
        if letter.is_ascii_uppercase() && index > 0 {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::actors::coordinator::TransactionState;
    use fencepost_spec::coverage::CellRequest;
    use fencepost_spec::error_code::ErrorCode;

    #[test]
    fn a_cell_id_has_the_request_state_and_error_code() {
        let cell = Cell {
            request: CellRequest::EndTxnTv2Commit,
            state: CellState::Pending(TransactionState::Ongoing),
            answer: ErrorCode::ConcurrentTransactions,
        };
        let id = "tour/end_txn_tv2_commit/pending_ongoing/concurrent_transactions";
        assert_eq!(cell_id(&cell), id);
    }
}
