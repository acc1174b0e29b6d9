//! Cells of the decision tables, as reports name them.

use fencepost_spec::coverage::Cell;
use itertools::Itertools;
use serde::Serialize;
use std::fmt;

/// A human-readable description of a cell.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Named {
    request: String,
    state: String,
    answer: &'static str,
}

impl Named {
    /// The cells in lines, one for each request, as in `EndTxn: in Empty INVALID_TXN_STATE; ...`.
    pub(crate) fn by_request(cells: &[Self]) -> Vec<String> {
        let in_state = |cells: &[Self]| {
            let responses = cells.iter().map(|cell| cell.answer).join(", ");
            format!("in {} {responses}", cells[0].state)
        };
        let line = |cells: &[Self]| {
            let states = cells.chunk_by(|left, right| left.state == right.state);
            format!("{}: {}", cells[0].request, states.map(in_state).join("; "))
        };
        let requests = cells.chunk_by(|left, right| left.request == right.request);
        requests.map(line).collect()
    }
}

impl From<&Cell> for Named {
    fn from(cell: &Cell) -> Self {
        Self {
            request: format!("{:?}", cell.request),
            state: cell.state.to_string(),
            answer: cell.answer.name(),
        }
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}: {}", self.request, self.state, self.answer)
    }
}
