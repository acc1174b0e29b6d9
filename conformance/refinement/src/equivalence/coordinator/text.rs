//! A difference between the two sides, in the notation of counterexamples.

use super::inputs::{Input, MarkerResult};
use super::pair::Mismatch;
use crate::equivalence::errors::name;
use crate::equivalence::setting::Setting;
use crate::equivalence::summary::{Actor, Difference};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_lockstep::map::version_of;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{InitProducerId, Message};

/// The steps from the start state of `start` to the first one that fails the check.
pub(super) fn of_path(
    setting: &Setting,
    start: Option<TransactionMetadata>,
    path: &[Input],
    mismatch: Mismatch,
) -> Box<Difference> {
    difference(setting, start, path.iter().map(input).collect(), mismatch)
}

/// Puts the load of `start` before these steps, and the mismatch after them.
pub(super) fn difference(
    setting: &Setting,
    start: Option<TransactionMetadata>,
    mut steps: Vec<String>,
    mismatch: Mismatch,
) -> Box<Difference> {
    let loaded = start.map_or("an empty log".to_owned(), |it| record(&it));
    steps.insert(0, format!("load {loaded}"));
    Box::new(setting.difference(Actor::Coordinator, steps, differences(mismatch)))
}

/// A request or response that has these elements.
pub(super) fn one_message(elements: &[Input]) -> String {
    let elements = Vec::from_iter(elements.iter().map(input));
    format!("in one message: {}", elements.join("; "))
}

fn differences(mismatch: Mismatch) -> Vec<String> {
    match mismatch {
        Mismatch::Messages { model, production } => {
            let production =
                production.map_or_else(|error| format!("fails: {error}"), |it| sent(&it));
            vec![
                format!("the model {}", sent(&model)),
                format!("the implementation {production}"),
            ]
        }
        Mismatch::HiddenChange => {
            vec!["the implementation changes its state, and the model does not".to_owned()]
        }
        Mismatch::InvalidRecord(it) => vec![format!(
            "both sides append {}, which violates the invariant of records",
            record(&it)
        )],
        Mismatch::AppendError(code) => vec![
            format!(
                "the model acts as after NOT_ENOUGH_REPLICAS, and a waiting request gets {}",
                name(code)
            ),
            "the implementation responds otherwise, or reaches another state".to_owned(),
        ],
        Mismatch::PartitionError { position, error } => vec![format!(
            "if partition {} of the request fails with {}, the implementation does not fail only the others with OPERATION_NOT_ATTEMPTED",
            position + 1,
            name(error)
        )],
        Mismatch::NoReturn => {
            vec![
                "the steps do not lead back to a state that loading a record would give".to_owned(),
            ]
        }
    }
}

pub(super) fn input(input: &Input) -> String {
    match input {
        Input::Request(request) => message(request),
        Input::AppendResult(ImplError::None) => "the append succeeds".to_owned(),
        Input::AppendResult(error) => format!("the append fails with {}", name(*error)),
        Input::MarkerResult(partition, result) => {
            let result = match result {
                MarkerResult::Response(ImplError::None) => "is written".to_owned(),
                MarkerResult::Response(error) => format!("fails with {}", name(*error)),
                MarkerResult::TopicDeleted => "finds its topic deleted".to_owned(),
                MarkerResult::Disconnected => "is lost in a disconnect".to_owned(),
                MarkerResult::NoLeader => "finds no leader".to_owned(),
            };
            format!("the marker for p{} {result}", partition.0)
        }
        Input::Timeout => "the transaction timeout passes".to_owned(),
        Input::Expiry => "the transactional ID's expiration time passes".to_owned(),
    }
}

fn sent(messages: &[Message]) -> String {
    if messages.is_empty() {
        return "sends nothing".to_owned();
    }
    Vec::from_iter(messages.iter().map(message)).join("; ")
}

fn message(message: &Message) -> String {
    match message {
        Message::InitProducerId(it) => init_producer_id(it),
        Message::AddPartitionsToTxn(it) => {
            format!("AddPartitionsToTxn {} [p{}]", it.identity, it.partition.0)
        }
        Message::AddOffsetsToTxn(it) => format!("AddOffsetsToTxn {}", it.identity),
        Message::VerifyPartition(it) => {
            let mode = if it.verify_only { ", verify only" } else { "" };
            let (producer, partition) = (it.identity, it.partition.0);
            format!("AddPartitionsToTxn {producer} from the leader of p{partition}{mode}")
        }
        Message::EndTxn(it) => {
            format!(
                "EndTxn v{} {} {}",
                version_of(it.version),
                it.result,
                it.identity
            )
        }
        Message::CoordinatorResponse(it) => {
            let mut text = response(it.error);
            text.extend(it.identity.map(|next| format!(", use {next}")));
            text.extend(
                it.ongoing
                    .map(|kept| format!(", ongoing transaction {kept}")),
            );
            text
        }
        Message::VerifyResponse { error, .. } => response(*error),
        Message::AppendTxnRecord(it) => {
            let value = it.value.map_or("a tombstone".to_owned(), |it| record(&it));
            format!("appends {value}")
        }
        Message::WriteTxnMarkers(it) => format!(
            "sends p{} the {} marker {} ({}, coordinator epoch {})",
            it.partition.0, it.result, it.identity, it.version, it.coordinator_epoch.0
        ),
        Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. }
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecordResponse(_) => format!("sends {message:?}"),
    }
}

fn response(error: ErrorCode) -> String {
    if error == ErrorCode::None {
        return "responds OK".to_owned();
    }
    format!("responds {error}")
}

fn init_producer_id(request: &InitProducerId) -> String {
    let mut text = "InitProducerId".to_owned();
    text.extend(request.expected.map(|expected| format!(" {expected}")));
    let flags = [
        (request.enable_2pc, ", enable2Pc"),
        (request.keep_prepared_txn, ", keepPreparedTxn"),
        (
            request.transactional_id.is_none(),
            ", without a transactional ID",
        ),
        (!request.timeout_in_range, ", with an invalid timeout"),
        (!request.authorized, ", not authorized"),
    ];
    text.extend(
        flags
            .iter()
            .filter(|(is_set, _)| *is_set)
            .map(|(_, flag)| *flag),
    );
    text
}

/// Every field, since any one may be the difference.
fn record(record: &TransactionMetadata) -> String {
    let partitions = Vec::from_iter(record.partitions.iter().map(|it| format!("p{}", it.0)));
    let mut text = format!(
        "{:?} {} [{}], {}, PrevProducerId {}",
        record.state,
        record.identity(),
        partitions.join(", "),
        record.client_version,
        record.prev_producer_id.0
    );
    text.extend(record.next.map(|next| format!(", NextProducerId {next}")));
    text.extend(
        record
            .last_producer_epoch
            .map(|last| format!(", LastProducerEpoch {}", last.0)),
    );
    text.extend(record.two_phase.then_some(", two-phase"));
    text
}
