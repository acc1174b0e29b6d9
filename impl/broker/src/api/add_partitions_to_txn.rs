//! AddPartitionsToTxn, from clients (KIP-98) and from brokers (KIP-890).

use fencepost::connection_fence::RequestKind;
use fencepost::coordinator::{
    AddPartitionsToTxn, AddPartitionsToTxnForm as Form, PartitionAccess, Request,
};
use fencepost::types::TransactionalId;
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use kafka_protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use kafka_protocol::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::{TopicIndexes, claim, codes_by_topic, topic_partitions};
use super::verdicts::Verdicts;
use crate::protocol::rejection::RequestError;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;
use crate::state::replicas::Replicas;
use crate::state::topics::{TRANSACTIONS_TOPIC, is_internal};

/// The first version for brokers, which batches transactions.
const BATCHED_VERSION: i16 = 4;

pub(super) fn handle(mut cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let request: AddPartitionsToTxnRequest = cx.decode()?;
    let response = AddPartitionsToTxnResponse::default();
    if cx.version() < BATCHED_VERSION {
        let transaction = AddPartitionsToTxnTransaction::default()
            .with_transactional_id(request.v3_and_below_transactional_id)
            .with_producer_id(request.v3_and_below_producer_id)
            .with_producer_epoch(request.v3_and_below_producer_epoch)
            .with_topics(request.v3_and_below_topics);
        let topics = submit(&mut cx, replicas, transaction)?;
        return cx.respond_to_one(|outcome| {
            response.with_results_by_topic_v3_and_below(results(topics, &outcome))
        });
    }
    if let Err(error) = cx.access.require(Resource::Cluster) {
        return cx.respond(&response.with_error_code(error.code()));
    }
    limit_repeats(request.transactions.iter().map(|it| &it.transactional_id))?;
    let transactions = request
        .transactions
        .into_iter()
        .map(|it| Ok((it.transactional_id.clone(), submit(&mut cx, replicas, it)?)))
        .collect::<Result<Vec<_>, RequestError>>()?;
    cx.respond_to_all(|outcomes| {
        let transactions = transactions
            .into_iter()
            .zip(outcomes)
            .map(|((id, topics), outcome)| {
                AddPartitionsToTxnResult::default()
                    .with_transactional_id(id)
                    .with_topic_results(results(topics, &outcome))
            });
        response.with_results_by_transaction(transactions.collect())
    })
}

fn submit(
    cx: &mut RequestContext<'_>,
    replicas: &Replicas,
    transaction: AddPartitionsToTxnTransaction,
) -> Result<TopicIndexes, RequestError> {
    let version = cx.version();
    let is_client = version < BATCHED_VERSION;
    let topics: TopicIndexes = transaction
        .topics
        .into_iter()
        .map(|it| (it.name, it.partitions))
        .collect();
    let (mut verdict, mut denied) = (Ok(()), Vec::new());
    if is_client {
        verdict = cx
            .access
            .require(Resource::TransactionalId(&transaction.transactional_id));
        denied.extend(
            Verdicts::new(&cx.access, verdict, &topics)
                .iter()
                .map(|it| it.is_err()),
        );
    }
    let partitions = topic_partitions(&topics).enumerate().map(|(index, at)| {
        let access = match at.topic.as_str() {
            // A client adds `__consumer_offsets` only through AddOffsetsToTxn.
            name if is_client && (denied[index] || is_internal(name)) => PartitionAccess::Denied,
            name if name == TRANSACTIONS_TOPIC || replicas.get(&at).is_none() => {
                PartitionAccess::Unknown
            }
            _ => PartitionAccess::Allowed,
        };
        (at, access)
    });
    let transactional_id = TransactionalId::new(&transaction.transactional_id);
    let claim = claim(transaction.producer_id.0, transaction.producer_epoch);
    if is_client && verdict.is_ok() {
        let lowest = topics
            .iter()
            .map(|(name, indexes)| (name, indexes.iter().min()))
            .min();
        cx.admit_tv1(&transactional_id, claim, RequestKind::AddToTxn, lowest)?;
    }
    cx.submit_to_coordinator(Request::AddPartitionsToTxn(AddPartitionsToTxn {
        form: match (is_client, transaction.verify_only) {
            (true, _) => Form::Client { version },
            (false, true) => Form::VerifyOnly,
            (false, false) => Form::Broker,
        },
        transactional_id,
        claim,
        partitions: partitions.collect(),
        authorization: cx.authorization(verdict),
    }));
    Ok(topics)
}

fn results(topics: TopicIndexes, outcome: &Outcome) -> Vec<AddPartitionsToTxnTopicResult> {
    codes_by_topic(
        topics,
        outcome,
        |index, code| {
            AddPartitionsToTxnPartitionResult::default()
                .with_partition_index(index)
                .with_partition_error_code(code)
        },
        |name, partitions| {
            AddPartitionsToTxnTopicResult::default()
                .with_name(name)
                .with_results_by_partition(partitions)
        },
    )
}
