//! The messages of the protocol model as rows.

use super::names::{Actor, Names};
use super::row::{Meaning, Response, Row};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Correlation, InitProducerId, Message, RequestKind};
use fencepost_spec::system::System;

/// The headline of a message's arrival.
pub(crate) fn delivery(world: &System, message: Message) -> Row {
    row(world, message, Actor::Coordinator(None))
}

/// `coordinator` sends or receives the message, unless the message names its broker.
pub(super) fn row(world: &System, message: Message, coordinator: Actor) -> Row {
    let client = |correlation: Correlation| Actor::Producer(correlation.producer);
    let request = |from, to, text: String| Row::message(from, to, text, Meaning::Request(message));
    let response = |from, to, request, error, details: &str| {
        let meaning = Meaning::Response(Response {
            message,
            request,
            error,
            is_awaited: true,
        });
        Row::message(from, client(to), result(error, details), meaning)
    };
    match message {
        Message::InitProducerId(init) => {
            let text = init_producer_id(&init);
            request(client(init.correlation), coordinator, text)
        }
        Message::AddPartitionsToTxn(add) => {
            let partition = world.partition(add.partition);
            let text = format!("AddPartitionsToTxn {} [{partition}]", add.identity);
            request(client(add.correlation), coordinator, text)
        }
        Message::AddOffsetsToTxn(add) => {
            let text = format!("AddOffsetsToTxn {}", add.identity);
            request(client(add.correlation), coordinator, text)
        }
        Message::EndTxn(end) => {
            let text = format!("EndTxn {} {}", end.result, end.identity);
            request(client(end.correlation), coordinator, text)
        }
        Message::Produce(batch) => {
            let mut text = format!("Produce {}", batch.identity);
            if batch.sequence.0 != 0 {
                text += &format!(", sequence {}", batch.sequence.0);
            }
            if batch.transactional_id.is_some() && !batch.transactional {
                text += ", without the transactional flag";
            }
            let leader = world.partition(batch.partition);
            request(client(batch.correlation), leader, text)
        }
        Message::TxnOffsetCommit(commit) => {
            let text = format!("TxnOffsetCommit {}", commit.identity);
            request(client(commit.correlation), Actor::Group, text)
        }
        Message::OffsetFetch(correlation) => {
            request(client(correlation), Actor::Group, "OffsetFetch".to_owned())
        }
        Message::VerifyPartition(verify) => {
            let mut text = format!("AddPartitionsToTxn {}", verify.identity);
            if verify.verify_only {
                text += ", verify only";
            }
            request(world.partition(verify.partition), coordinator, text)
        }
        Message::WriteTxnMarkers(marker) => {
            let text = format!("WriteTxnMarkers {} {}", marker.result, marker.identity);
            let leader = world.partition(marker.partition);
            request(world.coordinator(marker.broker), leader, text)
        }
        Message::AppendTxnRecord(append) => {
            let text = format!("starts to log {}", world.entry(append.value.as_ref()));
            let meaning = append.value.map_or(Meaning::Internal, Meaning::Proposed);
            Row::at(world.coordinator(append.broker), text, meaning)
        }
        Message::CoordinatorResponse(sent) => {
            let mut details = String::from_iter(sent.identity.map(|next| format!(", use {next}")));
            if let Some(kept) = sent.ongoing {
                details += &format!(", ongoing transaction {kept}");
            }
            let kind = Some(sent.request);
            response(coordinator, sent.correlation, kind, sent.error, &details)
        }
        Message::ProduceResponse {
            correlation,
            partition,
            error,
            ..
        } => response(world.partition(partition), correlation, None, error, ""),
        Message::TxnOffsetCommitResponse { correlation, error } => {
            let kind = Some(RequestKind::TxnOffsetCommit);
            response(Actor::Group, correlation, kind, error, "")
        }
        Message::OffsetFetchResponse {
            correlation,
            error,
            offset,
            ..
        } => {
            let kind = Some(RequestKind::OffsetFetch);
            let details = format!(", committed offset {}", offset.0);
            response(Actor::Group, correlation, kind, error, &details)
        }
        Message::VerifyResponse {
            partition, error, ..
        } => {
            let leader = world.partition(partition);
            between_brokers(coordinator, leader, error, ", append the batch")
        }
        Message::WriteTxnMarkersResponse(sent) => between_brokers(
            world.partition(sent.partition),
            world.coordinator(sent.broker),
            sent.error,
            ", marker written",
        ),
        Message::AppendTxnRecordResponse(append) => {
            let actor = world.coordinator(append.broker);
            let entry = world.entry(append.value.as_ref());
            match append.error {
                ErrorCode::None => actor.internal(format!("learns that it has logged {entry}")),
                error => actor.landmark(format!("gets {error} for its attempt to log {entry}")),
            }
        }
    }
}

/// Brokers' responses to each other matter only if they report an error.
fn between_brokers(from: Actor, to: Actor, error: ErrorCode, details: &str) -> Row {
    let meaning = match error {
        ErrorCode::None => Meaning::Internal,
        _ => Meaning::OtherResponse { is_error: true },
    };
    Row::message(from, to, result(error, details), meaning)
}

fn result(error: ErrorCode, details: &str) -> String {
    match error {
        ErrorCode::None => format!("OK{details}"),
        error => error.to_string(),
    }
}

fn init_producer_id(request: &InitProducerId) -> String {
    let mut text = "InitProducerId".to_owned();
    if let Some(current) = request.expected {
        text += &format!(" {current}, to bump its epoch");
    }
    if request.keep_prepared_txn {
        text += " keepPreparedTxn";
    } else if request.enable_2pc {
        text += " enable2Pc";
    }
    text
}
