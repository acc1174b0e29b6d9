//! A difference between the two sides, in the notation of counterexamples.

use super::inputs::{Input, MarkerResult};
use super::pair::Mismatch;
use super::setting::Setting;
use fencepost_lockstep::map::version_of;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{InitProducerId, Message};
use fencepost_spec::types::TransactionVersion;
use serde::Serialize;

/// The steps from a start state to the first one that fails the check.
#[derive(Clone, Debug, Serialize)]
pub struct Difference {
    /// The broker's `transaction.version`.
    pub transaction_version: u8,
    /// Always true: the broker has all protocol fixes. It remains a field of `--json`.
    pub protocol_fixes: bool,
    /// The load of a record, and the inputs after it.
    pub steps: Vec<String>,
    /// What is wrong after the last step.
    pub differences: Vec<String>,
}

impl Difference {
    pub(super) fn new(
        setting: &Setting,
        start: Option<TransactionMetadata>,
        path: &[Input],
        mismatch: Mismatch,
    ) -> Box<Self> {
        let loaded = start.map_or("an empty log".to_owned(), |it| record(&it));
        let mut steps = vec![format!("load {loaded}")];
        steps.extend(path.iter().map(input));
        Box::new(Self {
            transaction_version: match setting.level {
                TransactionVersion::Tv1 => 1,
                TransactionVersion::Tv2 => 2,
            },
            protocol_fixes: true,
            steps,
            differences: differences(mismatch),
        })
    }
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
        Mismatch::NoReturn => {
            vec![
                "the steps do not lead back to a state that loading a record would give".to_owned(),
            ]
        }
    }
}

fn input(input: &Input) -> String {
    match input {
        Input::Request(request) => message(request),
        Input::AppendResult(ErrorCode::None) => "the append succeeds".to_owned(),
        Input::AppendResult(error) => format!("the append fails with {error}"),
        Input::MarkerResult(partition, result) => {
            let result = match result {
                MarkerResult::Response(ErrorCode::None) => "is written".to_owned(),
                MarkerResult::Response(error) => format!("fails with {error}"),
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
