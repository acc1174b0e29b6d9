//! DescribeTransactions and ListTransactions report what the transaction log has, also after a coordinator has loaded it.

use fencepost::records::transaction_log::TransactionLogValue;
use fencepost::types::ProducerEpoch;
use itertools::Itertools;
use kafka_protocol::ResponseError::TransactionalIdNotFound;
use kafka_protocol::messages::describe_transactions_response::TransactionState;
use kafka_protocol::messages::*;

use super::request::Request;
use super::view::{Verdict, View, WRONG_RESPONSE, ensure, same_parts};

/// By their numbers in the log.
const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

pub(super) fn state_name(value: &TransactionLogValue) -> &'static str {
    STATES[value.transaction_status as usize]
}

fn start_time(value: &TransactionLogValue) -> i64 {
    value.start_timestamp.map_or(-1, |it| it.as_millis())
}

/// The values that an ID has had during a request. `None` stands for an unknown or expired ID.
fn values<'a>(
    view: &View<'a>,
    request: &Request,
    id: &str,
) -> Vec<Option<&'a TransactionLogValue>> {
    let timeline = view.reference.transaction_log.get(id);
    let mut values = timeline.map_or(vec![None], |it| {
        it.since(request.since).map(Option::as_ref).collect()
    });
    if values.iter().flatten().any(|it| may_be_hidden(view, it)) {
        values.push(None);
    }
    values
}

/// An expired ID that the broker retains has no tombstone.
fn may_be_hidden(view: &View<'_>, value: &TransactionLogValue) -> bool {
    let expiry = view.conditions.expiry;
    let idle = view.now - value.last_update_timestamp.as_millis();
    expiry.retains_ids
        && ["Empty", "CompleteCommit", "CompleteAbort"].contains(&state_name(value))
        && (idle >= expiry.transactional_id_ms || view.conditions.has_clock_stepped)
}

fn is_description(value: &TransactionLogValue, state: &TransactionState) -> bool {
    let logged = value.transaction_partitions.iter().flatten();
    let logged = logged.map(|it| (it.topic.as_str(), it.partition)).sorted();
    let described = state.topics.iter().flat_map(|topic| {
        let name = topic.topic.as_str();
        topic.partitions.iter().map(move |it| (name, *it))
    });
    state.error_code == 0
        && state.transaction_state.as_str() == state_name(value)
        && state.producer_id.0 == value.producer_id.get()
        && state.producer_epoch == ProducerEpoch::to_wire(value.producer_epoch)
        && state.transaction_timeout_ms == value.transaction_timeout_ms
        && state.transaction_start_time_ms == start_time(value)
        // A partition leaves the description when its marker is written.
        && (state_name(value).starts_with("Prepare") || logged.eq(described.sorted()))
}

pub(super) fn described(
    view: &View<'_>,
    request: &Request,
    describe: &DescribeTransactionsRequest,
    response: &DescribeTransactionsResponse,
) -> Verdict {
    let states = &response.transaction_states;
    same_parts(
        describe.transactional_ids.iter(),
        states.iter().map(|it| &it.transactional_id),
    )?;
    let not_found = TransactionalIdNotFound.code();
    for state in states
        .iter()
        .filter(|it| [0, not_found].contains(&it.error_code))
    {
        let values = values(view, request, &state.transactional_id);
        let is_right = |value: &Option<&TransactionLogValue>| {
            value.map_or(state.error_code == not_found, |it| {
                is_description(it, state)
            })
        };
        ensure!(
            values.iter().any(is_right),
            WRONG_RESPONSE,
            "{values:?} is described as {state:?}"
        );
    }
    Ok(())
}

/// Whether the filters select an ID at this time. The simulated clients' patterns are a prefix and `.*`.
fn selects(
    list: &ListTransactionsRequest,
    id: &str,
    value: &TransactionLogValue,
    now: i64,
) -> bool {
    let (states, producers) = (&list.state_filters, &list.producer_id_filters);
    let pattern = list.transactional_id_pattern.as_deref().unwrap_or_default();
    (states.is_empty() || states.iter().any(|it| it.as_str() == state_name(value)))
        && (producers.is_empty() || producers.iter().any(|it| it.0 == value.producer_id.get()))
        && (list.duration_filter < 0 || now - start_time(value) > list.duration_filter)
        && id.starts_with(pattern.trim_end_matches(".*"))
}

pub(super) fn listed(
    view: &View<'_>,
    request: &Request,
    list: &ListTransactionsRequest,
    response: &ListTransactionsResponse,
) -> Verdict {
    let filters = list.state_filters.iter();
    same_parts(
        filters.filter(|it| !STATES.contains(&it.as_str())),
        response.unknown_state_filters.iter(),
    )?;
    let listed = &response.transaction_states;
    // A follower coordinates no ID.
    let is_follower = view.conditions.is_cluster && listed.is_empty();
    let is_time_unknown = view.conditions.has_clock_stepped && list.duration_filter >= 0;
    if response.error_code != 0 || is_follower || is_time_unknown {
        return Ok(());
    }
    let logged = view.reference.transaction_log.keys().map(String::as_str);
    for id in logged.chain(listed.iter().map(|it| it.transactional_id.as_str())) {
        let entries = listed
            .iter()
            .filter(|it| it.transactional_id.as_str() == id);
        let entries =
            Vec::from_iter(entries.map(|it| (it.producer_id.0, it.transaction_state.as_str())));
        let values = values(view, request, id);
        let mut moments = itertools::iproduct!(&values, [request.arrived, view.now]);
        let is_right = moments.any(|(value, now)| {
            let selected = value.filter(|it| selects(list, id, it, now));
            entries
                == selected
                    .map(|it| (it.producer_id.get(), state_name(it)))
                    .as_slice()
        });
        ensure!(
            is_right,
            WRONG_RESPONSE,
            "{list:?} returns {entries:?} for {id}, which has {values:?}"
        );
    }
    Ok(())
}
