//! DescribeTransactions (KIP-664).

use fencepost::coordinator::{DescribeTransactions, Request, Response, TransactionDescription};
use fencepost::types::{ProducerEpoch, TransactionalId};
use kafka_protocol::messages::describe_transactions_response::{TopicData, TransactionState};
use kafka_protocol::messages::{DescribeTransactionsRequest, DescribeTransactionsResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::text;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let request: DescribeTransactionsRequest = cx.decode()?;
    limit_repeats(&request.transactional_ids)?;
    for id in &request.transactional_ids {
        cx.submit_to_coordinator(Request::DescribeTransactions(DescribeTransactions {
            transactional_id: TransactionalId::new(id),
            authorization: cx.authorization(cx.access.require(Resource::TransactionalId(id))),
        }));
    }
    let access = cx.access.clone();
    cx.respond_to_all(move |outcomes| {
        let states = request
            .transactional_ids
            .into_iter()
            .zip(outcomes)
            .map(|(id, outcome)| {
                let state = match outcome {
                    Outcome::Coordinator(Response::DescribeTransactions(Ok(found))) => {
                        describe(&access, &found)
                    }
                    rejected => TransactionState::default().with_error_code(rejected.code()),
                };
                state.with_transactional_id(id)
            });
        DescribeTransactionsResponse::default().with_transaction_states(states.collect())
    })
}

fn describe(access: &Access, found: &TransactionDescription) -> TransactionState {
    // The partitions are sorted.
    let topics = found
        .partitions
        .as_slice()
        .chunk_by(|a, b| a.topic == b.topic)
        .filter(|all| access.allows(Resource::Topic(all[0].topic.as_str())))
        .map(|all| {
            TopicData::default()
                .with_topic(text(all[0].topic.as_str()).into())
                .with_partitions(all.iter().map(|it| it.partition).collect())
        });
    TransactionState::default()
        .with_transaction_state(text(found.state.name()))
        .with_transaction_timeout_ms(found.timeout.to_record())
        .with_transaction_start_time_ms(found.start_timestamp.map_or(-1, |it| it.as_millis()))
        .with_producer_id(found.producer_id.get().into())
        .with_producer_epoch(ProducerEpoch::to_wire(found.producer_epoch))
        .with_topics(topics.collect())
}
