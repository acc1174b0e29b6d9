//! Replays the test vectors of the common requests on the coordinator, and checks its responses.
//!
//! Run `fencepost export --format vectors | cargo run -p fencepost --example replay_vectors`.
//! With `-- --plant-bug`, the coordinator accepts any transaction timeout, and the replay fails.

use std::collections::VecDeque;

use fencepost::coordinator::{
    AddPartitionsToTxn, AddPartitionsToTxnForm, AppendOutcome, Authorization, Claim, Config,
    Coordinator, Correlation, Effect, EndTxn, InitProducerId, Input, Leadership, MarkerOutcome,
    PartitionAccess, ProducerIdBlock, Request, Response,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{
    CoordinatorEpoch, ProducerEpoch, ProducerId, Timestamp, TopicPartition, TransactionResult,
    TransactionVersion,
};
use serde_json::{Value, json};

const INPUTS: &[&str] = &[
    "InitProducerIdRequest",
    "AddPartitionsToTxnRequest",
    "EndTxnRequest",
    "AppendResult",
    "WriteTxnMarkersResponse",
    "Timeout",
];
const FEATURES: &[&str] = &["concurrency", "tv1_client", "verify_only"];

fn main() {
    let vectors = std::io::read_to_string(std::io::stdin()).expect("text on stdin");
    let plant_bug = std::env::args().any(|argument| argument == "--plant-bug");
    println!("{} executions passed", replay(&vectors, plant_bug));
}

/// Returns the number of executions that passed. Panics at the first difference.
pub(crate) fn replay(vectors: &str, plant_bug: bool) -> usize {
    let parse = |line| serde_json::from_str(line).expect("a line of JSON");
    let executions: Vec<Value> = vectors.lines().map(parse).filter(is_supported).collect();
    for execution in &executions {
        run(execution, start(execution, plant_bug));
    }
    executions.len()
}

fn is_supported(execution: &Value) -> bool {
    let names = |field| list(&execution[field]).iter().map(text);
    names("brokers").any(|broker| broker == "fencepost")
        && names("inputs").all(|input| INPUTS.contains(&input))
        && names("features").all(|feature| FEATURES.contains(&feature))
}

/// Returns a coordinator that has producer IDs to allocate, and leads an empty transaction log.
fn start(execution: &Value, plant_bug: bool) -> Coordinator {
    let mut config = Config {
        transaction_log_partitions: 1,
        ..Config::default()
    };
    if plant_bug {
        config.transaction_max_timeout_ms = i32::MAX;
    }
    let version = TransactionVersion::from_level(number(&execution["transaction_version"]));
    let mut coordinator = Coordinator::new(config, version.expect("1 or 2"));
    let first = ProducerId::new(number(&execution["config"]["next_producer_id"]));
    let elected = Leadership::Elected {
        partition: 0,
        coordinator_epoch: CoordinatorEpoch::new(0),
    };
    let loaded = Leadership::Loaded {
        partition: 0,
        coordinator_epoch: CoordinatorEpoch::new(0),
    };
    let block = Input::ProducerIdBlockArrived(Some(ProducerIdBlock { first, len: 1000 }));
    for input in [block, Input::Leadership(elected), Input::Leadership(loaded)] {
        coordinator.step(input, Timestamp::from_millis(0));
    }
    coordinator
}

fn run(execution: &Value, mut coordinator: Coordinator) {
    // The results of the appends and markers in flight, which wait for their steps.
    let mut results = VecDeque::new();
    for (hour, step) in (1..).zip(list(&execution["steps"])) {
        let input = match text(&step["input"]["type"]) {
            "AppendResult" | "WriteTxnMarkersResponse" => results.pop_front().expect("a result"),
            "Timeout" => Input::AbortTimedOutTransactions,
            _ => Input::Request(Correlation(0), request(&step["input"])),
        };
        let mut actual = Vec::new();
        // Steps are an hour apart, so a Timeout finds every open transaction timed out.
        for effect in coordinator.step(input, Timestamp::from_millis(hour * 3_600_000)) {
            if let Effect::Reply(_, response) = effect {
                actual.push(response_fields(&response));
            } else if let Effect::Append { ticket, .. } = effect {
                results.push_back(Input::AppendFinished(ticket, AppendOutcome::Written));
            } else if let Effect::SendMarkers { ticket, partitions } = effect {
                for partition in partitions {
                    let written = (partition, MarkerOutcome::Answered(ErrorCode::None));
                    results.push_back(Input::MarkersAnswered(ticket.clone(), vec![written]));
                }
            }
        }
        let expected = kafka_fields(&step["expect"]["responses"]);
        assert_eq!(actual, expected, "{}, {}", execution["id"], step["cell"]);
    }
}

pub(crate) fn request(input: &Value) -> Request {
    let version = number(&input["version"]);
    let claim = claim(input);
    match text(&input["type"]) {
        "InitProducerIdRequest" => Request::InitProducerId(InitProducerId {
            version,
            transactional_id: input["TransactionalId"].as_str().map(Into::into),
            transaction_timeout_ms: number(&input["TransactionTimeoutMs"]),
            expected_producer_id: claim.producer_id,
            expected_producer_epoch: claim.producer_epoch,
            enable_2pc: input["Enable2Pc"] == true,
            keep_prepared_txn: input["KeepPreparedTxn"] == true,
            authorization: Authorization::Allowed,
            two_phase_commit_authorization: Authorization::Allowed,
        }),
        "AddPartitionsToTxnRequest" => Request::AddPartitionsToTxn(AddPartitionsToTxn {
            form: match version {
                0..=3 => AddPartitionsToTxnForm::Client { version },
                _ if input["VerifyOnly"] == true => AddPartitionsToTxnForm::VerifyOnly,
                _ => AddPartitionsToTxnForm::Broker,
            },
            transactional_id: text(&input["TransactionalId"]).into(),
            claim,
            partitions: vec![(only_partition(input), PartitionAccess::Allowed)],
            authorization: Authorization::Allowed,
        }),
        "EndTxnRequest" => Request::EndTxn(EndTxn {
            version,
            transactional_id: text(&input["TransactionalId"]).into(),
            claim,
            result: if input["Committed"] == true {
                TransactionResult::Commit
            } else {
                TransactionResult::Abort
            },
            authorization: Authorization::Allowed,
        }),
        other => panic!("unsupported input {other}"),
    }
}

pub(crate) fn claim(input: &Value) -> Claim {
    Claim {
        producer_id: ProducerId::from_wire(number(&input["ProducerId"])),
        producer_epoch: ProducerEpoch::from_wire(number(&input["ProducerEpoch"])),
    }
}

/// In the default set of vectors, each request has one partition.
fn only_partition(input: &Value) -> TopicPartition {
    let topic = &input["Topics"][0];
    TopicPartition::new(text(&topic["Name"]), number(&topic["Partitions"][0]))
}

pub(crate) fn response_fields(response: &Response) -> Value {
    let (error, producer) = match *response {
        Response::InitProducerId(Ok(initialized)) => (ErrorCode::None, Some(initialized.producer)),
        Response::EndTxn(Ok(producer)) => (ErrorCode::None, producer),
        Response::InitProducerId(Err(error)) | Response::EndTxn(Err(error)) => (error, None),
        Response::AddPartitionsToTxn(Ok(ref each)) => return json!({"ErrorCode": each[0].1.code()}),
        Response::AddPartitionsToTxn(Err(error)) => return json!({"ErrorCode": error.code()}),
        _ => panic!("unsupported response {response:?}"),
    };
    json!({
        "ErrorCode": error.code(),
        "ProducerId": producer.map_or(-1, |producer| producer.producer_id.get()),
        "ProducerEpoch": producer.map_or(-1, |producer| producer.producer_epoch.get()),
    })
}

/// Keeps the fields to compare in each output: Kafka's, which start with a capital.
pub(crate) fn kafka_fields(outputs: &Value) -> Vec<Value> {
    let mut outputs = list(outputs).to_vec();
    for fields in outputs.iter_mut().filter_map(Value::as_object_mut) {
        fields.retain(|name, _| name.starts_with(char::is_uppercase));
    }
    outputs
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

pub(crate) fn number<T: TryFrom<i64, Error: std::fmt::Debug>>(value: &Value) -> T {
    T::try_from(value.as_i64().expect("a number")).expect("a number in range")
}
