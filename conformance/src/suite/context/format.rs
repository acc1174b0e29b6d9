//! Formats requests and responses for reports.

use fencepost_client::Producer;
use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_spec::types::{Identity, ProducerId};

use super::transcript::Exchange;
use crate::oracle::{Allowed, ModelResponse, Oracle};

/// A pair on the wire: (P,1), or the number where no letter stands for it yet.
pub(crate) fn producer_text(oracle: &Oracle, producer: Producer) -> String {
    match oracle.named(producer.id) {
        Some(id) => format!("({},{})", letter(id), producer.epoch),
        None => format!("({},{})", producer.id, producer.epoch),
    }
}

/// An exchange for the report.
pub(super) fn exchange(
    request: &str,
    response: String,
    allowed: &[Allowed],
    seen: &impl Fn(ModelError) -> ModelError,
) -> Exchange {
    let mut responses: Vec<String> = allowed
        .iter()
        .map(|it| response_text(&it.answer, seen))
        .collect();
    responses.sort();
    responses.dedup();
    let mut cells: Vec<String> = allowed
        .iter()
        .filter_map(|it| it.cell.map(|cell| cell.to_string()))
        .collect();
    cells.sort();
    cells.dedup();
    Exchange {
        request: request.to_owned(),
        answer: response,
        allowed: responses,
        rule: cells.join("; "),
    }
}

/// P, Q, R for producer IDs in the order in which they are given.
pub(crate) fn letter(id: ProducerId) -> String {
    const LETTERS: [&str; 6] = ["P", "Q", "R", "S", "T", "U"];
    match LETTERS.get(usize::from(id.0).wrapping_sub(1)) {
        Some(letter) => (*letter).to_owned(),
        None => "X".to_owned(),
    }
}

/// A producer ID and epoch: (P,1).
pub(crate) fn pair(identity: Identity) -> String {
    format!(
        "({},{})",
        letter(identity.producer_id),
        identity.producer_epoch.0
    )
}

fn response_text(response: &ModelResponse, seen: &impl Fn(ModelError) -> ModelError) -> String {
    let mut text = seen(response.error).name().to_owned();
    if let Some(identity) = response.identity {
        text.push(' ');
        text.push_str(&pair(identity));
    }
    if let Some(offset) = response.offset {
        text.push_str(&format!(" at {offset}"));
    }
    text
}
