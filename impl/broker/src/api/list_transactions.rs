//! ListTransactions (KIP-664, KIP-994, KIP-1152).

use fencepost::coordinator::{ListTransactions, Request, Response, TransactionState as State};
use fencepost::types::ProducerId;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::list_transactions_response::TransactionState;
use kafka_protocol::messages::{ListTransactionsRequest, ListTransactionsResponse};
use kafka_protocol::protocol::StrBytes;

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::pattern::error::PatternError;
use crate::pattern::matcher::{Budget, Pattern};
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;

const STATES: [State; 8] = [
    State::Empty,
    State::Ongoing,
    State::PrepareCommit,
    State::PrepareAbort,
    State::CompleteCommit,
    State::CompleteAbort,
    State::Dead,
    State::PrepareEpochFence,
];

pub(super) fn handle(mut cx: RequestContext<'_>, is_handing_over: bool) -> Handled {
    let request: ListTransactionsRequest = cx.decode()?;
    let (states, ids) = (&request.state_filters, &request.producer_id_filters);
    let parse = |name: &StrBytes| {
        STATES
            .into_iter()
            .find(|state| state.name() == name.as_str())
    };
    let unknown = states
        .iter()
        .filter(|name| parse(name).is_none())
        .cloned()
        .collect();
    let list = ListTransactions {
        states: (!states.is_empty()).then(|| states.iter().filter_map(parse).unique().collect()),
        producer_ids: (!ids.is_empty()).then(|| {
            ids.iter()
                .filter_map(|id| ProducerId::from_wire(id.0))
                .collect()
        }),
        longer_than_ms: (request.duration_filter >= 0).then_some(request.duration_filter),
    };
    match is_handing_over {
        true => cx.reject(ResponseError::CoordinatorLoadInProgress),
        false => cx.submit_to_coordinator(Request::ListTransactions(list)),
    }
    let pattern = request.transactional_id_pattern.clone().unwrap_or_default();
    let access = cx.access.clone();
    cx.respond_to_one(move |outcome| {
        let response = ListTransactionsResponse::default()
            .with_error_code(outcome.code())
            .with_unknown_state_filters(unknown);
        let Outcome::Coordinator(Response::ListTransactions(Ok(listed))) = outcome else {
            return response;
        };
        let visible = listed
            .iter()
            .filter(|it| access.allows(Resource::TransactionalId(it.transactional_id.as_str())));
        let states = visible.map(|it| {
            TransactionState::default()
                .with_transactional_id(text(it.transactional_id.as_str()).into())
                .with_producer_id(it.producer_id.get().into())
                .with_transaction_state(text(it.state.name()))
        });
        match matching(&pattern, states) {
            Ok(states) => response.with_transaction_states(states),
            Err(_) => ListTransactionsResponse::default()
                .with_error_code(ResponseError::InvalidRegularExpression.code()),
        }
    })
}

/// The transactions whose whole ID matches. An empty pattern matches all.
fn matching(
    pattern: &str,
    all: impl Iterator<Item = TransactionState>,
) -> Result<Vec<TransactionState>, PatternError> {
    if pattern.is_empty() {
        return Ok(all.collect());
    }
    let (mut pattern, mut budget) = (Pattern::new(pattern)?, Budget::default());
    let mut matches = Vec::new();
    for state in all {
        if pattern.matches(state.transactional_id.as_str(), &mut budget)? {
            matches.push(state);
        }
    }
    Ok(matches)
}
