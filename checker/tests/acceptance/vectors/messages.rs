//! Translates requests, responses and markers, by adding what the example leaves out.

use fencepost::coordinator::{
    AddOffsetsToTxn, Authorization, MarkerTicket, PartitionAccess, Request, Response,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{TopicPartition, TransactionResult};
use serde_json::{Value, json};

use super::example::{self, claim, list, number, text};

/// Adds AddOffsetsToTxn, authorization, and requests with several partitions.
pub(super) fn request(input: &Value) -> Request {
    if input["type"] == "AddOffsetsToTxnRequest" {
        return Request::AddOffsetsToTxn(AddOffsetsToTxn {
            version: number(&input["version"]),
            transactional_id: text(&input["TransactionalId"]).into(),
            claim: claim(input),
            group_id: text(&input["GroupId"]).into(),
            authorization: Authorization::Allowed,
            group_authorization: Authorization::Allowed,
        });
    }
    let mut request = example::request(input);
    match &mut request {
        Request::InitProducerId(init) if input["authorized"] == false => {
            init.authorization = Authorization::Denied;
        }
        Request::AddPartitionsToTxn(add) => {
            add.partitions = partitions(&input["Topics"], "Name", "Partitions")
                .into_iter()
                .map(|partition| (partition, PartitionAccess::Allowed))
                .collect();
        }
        _ => {}
    }
    request
}

/// Adds AddOffsetsToTxn, and the prepared transaction that InitProducerId keeps (KIP-939).
pub(super) fn response(response: &Response) -> Value {
    if let Response::AddOffsetsToTxn(result) = response {
        return json!({"ErrorCode": result.err().map_or(0, ErrorCode::code)});
    }
    let mut fields = example::response_fields(response);
    if let Response::InitProducerId(Ok(initialized)) = response
        && let Some(ongoing) = initialized.ongoing
    {
        fields["OngoingTxnProducerId"] = ongoing.producer_id.get().into();
        fields["OngoingTxnProducerEpoch"] = ongoing.producer_epoch.get().into();
    }
    fields
}

/// Returns the fields of the WriteTxnMarkers request for one partition.
pub(super) fn marker(ticket: &MarkerTicket, partition: &TopicPartition) -> Value {
    json!({
        "ProducerId": ticket.producer.producer_id.get(),
        "ProducerEpoch": ticket.producer.producer_epoch.get(),
        "TransactionResult": ticket.result == TransactionResult::Commit,
        "CoordinatorEpoch": ticket.coordinator_epoch.get(),
        "TransactionVersion": ticket.transaction_version.level(),
        "Topics": [{"Name": partition.topic.as_str(), "PartitionIndexes": [partition.partition]}],
    })
}

/// Flattens a list of topics. Each of Kafka's schemas has its own names for the two fields.
pub(super) fn partitions(topics: &Value, name: &str, indexes: &str) -> Vec<TopicPartition> {
    let mut partitions = Vec::new();
    for topic in list(topics) {
        for index in list(&topic[indexes]) {
            partitions.push(TopicPartition::new(text(&topic[name]), number(index)));
        }
    }
    partitions
}
