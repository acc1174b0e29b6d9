//! `fencepost export --format vectors | cargo run -p fencepost --example replay_vectors` replays the test vectors on the
//! transaction coordinator. With `-- --plant-bug`, a fenced producer can abort its successor's transaction, and the replay fails.

use fencepost::coordinator::{AddPartitionsToTxnForm::*, Authorization::*, Leadership::*, *};
use fencepost::{error_code::ErrorCode, records::transaction_log::*, types::*};
use serde_json::{Value, json};

fn main() {
    let vectors = std::io::read_to_string(std::io::stdin()).expect("text on stdin");
    let plant_bug = std::env::args().any(|word| word == "--plant-bug");
    println!("{} executions passed", replay(&vectors, plant_bug));
}

/// Returns the number of executions that hold for Fencepost's coordinator. Panics at the first difference.
pub(crate) fn replay(vectors: &str, plant_bug: bool) -> usize {
    let parse = |line| serde_json::from_str(line).expect("JSON");
    let mut executions: Vec<Value> = vectors.lines().map(parse).collect();
    executions.retain(|execution| list(&execution["brokers"]).contains(&json!("fencepost")));
    executions.iter().for_each(|it| run(it, plant_bug));
    executions.len()
}

fn run(execution: &Value, plant_bug: bool) {
    let (log, mut config) = (&execution["config"]["log"], Config::default());
    (config.transaction_log_partitions, config.offsets_partitions) = (1, 1);
    (config.two_phase_commit_enable, config.expired_id_bytes) = (true, 0);
    let version = TransactionVersion::from_level(number(&execution["transaction_version"]));
    let mut coordinator = Coordinator::new(config, version.expect("1 or 2"));
    let mut fixes = coordinator.protocol_fixes();
    fixes.ongoing_compares_epoch = !plant_bug;
    coordinator.select_protocol_fixes(fixes);
    let first = ProducerId::new(number(&execution["config"]["next_producer_id"]));
    let block = Input::ProducerIdBlockArrived(Some(ProducerIdBlock { first, len: 99 }));
    coordinator.step(block, Timestamp::from_millis(0));
    let mut peers = Peers::default();
    peers.step(&mut coordinator, &json!({"type": "Elect"}));
    peers.step(&mut coordinator, &json!({"type": "Load", "log": log}));
    for (index, step) in (1..).zip(list(&execution["steps"])) {
        let actual = peers.step(&mut coordinator, &step["input"]);
        let (id, cell, expect) = (&execution["id"], &step["cell"], &step["expect"]);
        assert_eq!(actual, expected(expect), "{id}, step {index}, cell {cell}");
    }
}

/// The coordinator's clock, its log and its partitions.
#[derive(Default)]
struct Peers {
    now: i64,
    epoch: i32,
    append: Option<AppendTicket>,
    markers: Option<MarkerTicket>,
}

impl Peers {
    #[rustfmt::skip]
    fn inputs(&mut self, input: &Value) -> Vec<Input> {
        // Timers fire only as inputs, so each step can be later than any timeout.
        self.now += 2 * Config::default().transactional_id_expiration_ms;
        self.epoch = self.epoch.max(number(&input["CoordinatorEpoch"]));
        let (partition, coordinator_epoch) = (0, CoordinatorEpoch::new(self.epoch));
        let records = list(&input["log"]).iter().map(record).collect();
        let error = ErrorCode::from_code(number(&input["ErrorCode"])).expect("an error code");
        let written = if error == ErrorCode::None { AppendOutcome::Written } else { AppendOutcome::Failed(error) };
        let marked = partitions(&input["Topics"], ["Name", "PartitionIndexes"]).map(|it| (it, MarkerOutcome::Answered(error)));
        match text(&input["type"]) {
            "Elect" => vec![Input::Leadership(Elected { partition, coordinator_epoch })],
            "Resign" => vec![Input::Leadership(Resigned { partition, coordinator_epoch })],
            "Load" => [Replayed { partition, coordinator_epoch, records }, Loaded { partition, coordinator_epoch }].map(Input::Leadership).into(),
            "Timeout" => vec![Input::AbortTimedOutTransactions],
            "ExpireTransactionalIds" => vec![Input::RemoveExpiredTransactionalIds],
            "AppendResult" => vec![Input::AppendFinished(self.append.take().expect("an append"), written)],
            "WriteTxnMarkersResponse" => vec![Input::MarkersAnswered(self.markers.clone().expect("a marker"), marked.collect())],
            _ => vec![Input::Request(Correlation(0), request(input))],
        }
    }

    /// Returns the outputs as sorted text. The vectors expect a failed marker or completion to be retried at once.
    #[rustfmt::skip]
    fn step(&mut self, coordinator: &mut Coordinator, input: &Value) -> Vec<String> {
        let (inputs, now, mut outputs) = (self.inputs(input), Timestamp::from_millis(self.now), Vec::new());
        for effect in inputs.into_iter().chain([Input::RetryCompletions]).flat_map(|input| coordinator.step(input, now)) {
            if let Effect::Reply(_, reply) = effect {
                outputs.push(response(reply).to_string());
            } else if let Effect::Append { ticket, records, .. } = effect {
                outputs.extend(records.into_iter().map(without_times));
                self.append = Some(ticket);
            } else if let Effect::SendMarkers { ticket, partitions } = effect {
                outputs.extend(partitions.iter().map(|to| json!({
                    "ProducerId": ticket.producer.producer_id.get(), "ProducerEpoch": ticket.producer.producer_epoch.get(),
                    "TransactionResult": ticket.result == TransactionResult::Commit, "CoordinatorEpoch": ticket.coordinator_epoch.get(),
                    "TransactionVersion": ticket.transaction_version.level(),
                    "Topics": [{"Name": to.topic.as_str(), "PartitionIndexes": [to.partition]}],
                }).to_string()));
                self.markers = Some(ticket);
            }
        }
        outputs.sort();
        outputs
    }
}

#[rustfmt::skip]
fn request(input: &Value) -> Request {
    let (version, transactional_id) = (number(&input["version"]), text(&input["TransactionalId"]).into());
    let (producer_id, producer_epoch) = (ProducerId::from_wire(number(&input["ProducerId"])), ProducerEpoch::from_wire(number(&input["ProducerEpoch"])));
    let claim = Claim { producer_id, producer_epoch };
    let authorization = if input["authorized"] == false { Denied } else { Allowed };
    match text(&input["type"]) {
        "InitProducerIdRequest" => Request::InitProducerId(InitProducerId {
            version, authorization, transactional_id: input["TransactionalId"].as_str().map(Into::into),
            expected_producer_id: producer_id, expected_producer_epoch: producer_epoch,
            transaction_timeout_ms: number(&input["TransactionTimeoutMs"]), two_phase_commit_authorization: Allowed,
            enable_2pc: input["Enable2Pc"] == true, keep_prepared_txn: input["KeepPreparedTxn"] == true,
        }),
        "AddPartitionsToTxnRequest" => Request::AddPartitionsToTxn(AddPartitionsToTxn {
            transactional_id, claim, authorization,
            form: if version < 4 { Client { version } } else if input["VerifyOnly"] == true { VerifyOnly } else { Broker },
            partitions: partitions(&input["Topics"], ["Name", "Partitions"]).map(|it| (it, PartitionAccess::Allowed)).collect(),
        }),
        "AddOffsetsToTxnRequest" => Request::AddOffsetsToTxn(AddOffsetsToTxn {
            version, transactional_id, claim, authorization, group_id: text(&input["GroupId"]).into(), group_authorization: Allowed,
        }),
        "EndTxnRequest" => Request::EndTxn(EndTxn {
            version, transactional_id, claim, authorization, result: if input["Committed"] == true { TransactionResult::Commit } else { TransactionResult::Abort },
        }),
        other => panic!("unknown input {other}"),
    }
}

#[rustfmt::skip]
fn response(response: Response) -> Value {
    let (error, producer, ongoing) = match response {
        Response::InitProducerId(result) => (result.err(), Some(result.ok().map(|it| it.producer)), result.ok().and_then(|it| it.ongoing)),
        Response::EndTxn(result) => (result.err(), Some(result.ok().flatten()), None),
        Response::AddPartitionsToTxn(result) => (Some(result.map_or_else(|error| error, |each| each[0].1)), None, None),
        Response::AddOffsetsToTxn(result) => (result.err(), None, None),
        other => panic!("unexpected {other:?}"),
    };
    let mut fields = json!({"ErrorCode": error.map_or(0, ErrorCode::code)});
    for (prefix, pair) in [producer.map(|it| ("", it)), ongoing.map(|it| ("OngoingTxn", Some(it)))].into_iter().flatten() {
        fields[format!("{prefix}ProducerId")] = ProducerId::to_wire(pair.map(|it| it.producer_id)).into();
        fields[format!("{prefix}ProducerEpoch")] = ProducerEpoch::to_wire(pair.map(|it| it.producer_epoch)).into();
    }
    fields
}

/// The expected outputs as sorted text. Only fields that start with a capital are Kafka's.
fn expected(expect: &Value) -> Vec<String> {
    let appends = list(&expect["appends"]).iter().map(record);
    let mut outputs = Vec::from_iter(appends.map(without_times));
    for message in [list(&expect["responses"]), list(&expect["requests"])].concat() {
        let mut fields = message.as_object().expect("an object").clone();
        fields.retain(|name, _| name.starts_with(char::is_uppercase));
        outputs.push(json!(fields).to_string());
    }
    outputs.sort();
    outputs
}

#[rustfmt::skip]
fn record(json: &Value) -> LogRecord {
    let (id, epoch) = (|name| ProducerId::from_wire(number(&json[name])), |name| ProducerEpoch::from_wire(number(&json[name])));
    let value = id("ProducerId").map(|producer_id| TransactionLogValue {
        producer_id, previous_producer_id: id("PreviousProducerId"), next_producer_id: id("NextProducerId"),
        producer_epoch: epoch("ProducerEpoch"), next_producer_epoch: epoch("NextProducerEpoch"),
        transaction_timeout_ms: number(&json["TransactionTimeoutMs"]), transaction_status: number(&json["TransactionStatus"]),
        transaction_partitions: Some(Vec::from_iter(partitions(&json["TransactionPartitions"], ["Topic", "PartitionIds"]))),
        last_update_timestamp: Timestamp::from_millis(0), start_timestamp: Some(Timestamp::from_millis(0)),
        client_transaction_version: TransactionVersion::from_level(number(&json["ClientTransactionVersion"])).expect("0 or 2"),
    });
    let key = TransactionLogKey { transactional_id: text(&json["TransactionalId"]).into() }.encode().expect("a key");
    LogRecord { key, value: value.map(|it| it.encode(TransactionLogValueVersion::V1).expect("a value")) }
}

fn without_times(record: LogRecord) -> String {
    let mut value = record.value.as_deref().map(TransactionLogValue::decode);
    if let Some(Ok(value)) = &mut value {
        (value.last_update_timestamp, value.start_timestamp) = (Timestamp::from_millis(0), None);
        value.transaction_partitions.get_or_insert_default();
    }
    format!("{:?} {value:?}", record.key)
}

#[rustfmt::skip]
fn partitions(topics: &Value, [name, indexes]: [&str; 2]) -> impl Iterator<Item = TopicPartition> {
    list(topics).iter().flat_map(move |topic| list(&topic[indexes]).iter().map(move |it| TopicPartition::new(text(&topic[name]), number(it))))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn number<T: TryFrom<i64, Error: std::fmt::Debug>>(value: &Value) -> T {
    T::try_from(value.as_i64().unwrap_or(-1)).expect("a number in range")
}
