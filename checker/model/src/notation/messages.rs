//! The messages of the protocol model as rows.

use super::names::{Actor, Names};
use super::row::{Meaning, Response, Row};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Correlation, InitProducerId, Message, RequestKind};
use fencepost_spec::system::System;

/// `coordinator` sends or receives the message, unless the message names its broker.
pub(super) fn row(world: &System, message: Message, coordinator: Actor) -> Row {
    let request = |from: Correlation, to, text: String| {
        Row::message(
            Actor::Producer(from.producer),
            to,
            text,
            Meaning::Request(message),
        )
    };
    let response = |from, to: Correlation, request, error, details: String| {
        let response = Response {
            message,
            request,
            error,
            is_awaited: true,
        };
        Row::message(
            from,
            Actor::Producer(to.producer),
            result(error, &details),
            Meaning::Response(response),
        )
    };
    match message {
        Message::InitProducerId(init) => {
            request(init.correlation, coordinator, init_producer_id(&init))
        }
        Message::AddPartitionsToTxn(add) => {
            let text = format!(
                "AddPartitionsToTxn {} [{}]",
                add.identity,
                world.partition(add.partition)
            );
            request(add.correlation, coordinator, text)
        }
        Message::AddOffsetsToTxn(add) => request(
            add.correlation,
            coordinator,
            format!("AddOffsetsToTxn {}", add.identity),
        ),
        Message::EndTxn(end) => request(
            end.correlation,
            coordinator,
            format!("EndTxn {} {}", end.result, end.identity),
        ),
        Message::Produce(batch) => {
            let mut text = format!("Produce {}", batch.identity);
            if batch.sequence.0 != 0 {
                text += &format!(", sequence {}", batch.sequence.0);
            }
            if batch.transactional_id.is_some() && !batch.transactional {
                text += ", without the transactional flag";
            }
            request(batch.correlation, world.partition(batch.partition), text)
        }
        Message::TxnOffsetCommit(commit) => request(
            commit.correlation,
            Actor::Group,
            format!("TxnOffsetCommit {}", commit.identity),
        ),
        Message::OffsetFetch(correlation) => {
            request(correlation, Actor::Group, "OffsetFetch".to_owned())
        }
        Message::VerifyPartition(verify) => {
            let mode = if verify.verify_only {
                ", verify only"
            } else {
                ""
            };
            let text = format!("AddPartitionsToTxn {}{mode}", verify.identity);
            Row::message(
                world.partition(verify.partition),
                coordinator,
                text,
                Meaning::Request(message),
            )
        }
        Message::WriteTxnMarkers(marker) => {
            let text = format!("WriteTxnMarkers {} {}", marker.result, marker.identity);
            Row::message(
                world.coordinator(marker.broker),
                world.partition(marker.partition),
                text,
                Meaning::Request(message),
            )
        }
        Message::AppendTxnRecord(append) => {
            let text = format!("starts to log {}", world.entry(append.value.as_ref()));
            Row::at(
                world.coordinator(append.broker),
                text,
                append.value.map_or(Meaning::Internal, Meaning::Proposed),
            )
        }
        Message::CoordinatorResponse(sent) => {
            let mut details = String::new();
            details.extend(sent.identity.map(|next| format!(", use {next}")));
            details.extend(
                sent.ongoing
                    .map(|kept| format!(", ongoing transaction {kept}")),
            );
            response(
                coordinator,
                sent.correlation,
                Some(sent.request),
                sent.error,
                details,
            )
        }
        Message::ProduceResponse {
            correlation,
            partition,
            error,
            ..
        } => response(
            world.partition(partition),
            correlation,
            None,
            error,
            String::new(),
        ),
        Message::TxnOffsetCommitResponse { correlation, error } => response(
            Actor::Group,
            correlation,
            Some(RequestKind::TxnOffsetCommit),
            error,
            String::new(),
        ),
        Message::OffsetFetchResponse {
            correlation,
            error,
            offset,
            ..
        } => {
            let details = format!(", committed offset {}", offset.0);
            response(
                Actor::Group,
                correlation,
                Some(RequestKind::OffsetFetch),
                error,
                details,
            )
        }
        Message::VerifyResponse {
            partition, error, ..
        } => between_brokers(
            coordinator,
            world.partition(partition),
            error,
            ", append the batch",
        ),
        Message::WriteTxnMarkersResponse(sent) => between_brokers(
            world.partition(sent.partition),
            world.coordinator(sent.broker),
            sent.error,
            ", marker written",
        ),
        Message::AppendTxnRecordResponse(append) => {
            let (actor, entry) = (
                world.coordinator(append.broker),
                world.entry(append.value.as_ref()),
            );
            match append.error {
                ErrorCode::None => Row::at(
                    actor,
                    format!("learns that it has logged {entry}"),
                    Meaning::Internal,
                ),
                error => Row::at(
                    actor,
                    format!("gets {error} for its attempt to log {entry}"),
                    Meaning::Landmark,
                ),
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
