//! Drives a coordinator with the inputs of one execution, and collects its outputs.

use fencepost::coordinator::{
    AppendOutcome, AppendTicket, Config, Coordinator, Correlation, Effect, Input, Leadership,
    MarkerOutcome, MarkerTicket, ProducerIdBlock,
};
use fencepost::error_code::ErrorCode;
use fencepost::protocol_fixes::ProtocolFixes;
use fencepost::types::{CoordinatorEpoch, ProducerId, Timestamp, TransactionVersion};
use serde_json::Value;

use super::example::{list, number, text};
use super::{messages, records};

/// A coordinator, its clock, and the tickets of the append and the markers in flight.
pub(super) struct Harness {
    coordinator: Coordinator,
    coordinator_epoch: CoordinatorEpoch,
    now: Timestamp,
    append: Option<AppendTicket>,
    markers: Option<MarkerTicket>,
}

/// The outputs of one step, in the lists of its `expect`.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Outputs {
    pub(super) responses: Vec<Value>,
    pub(super) appends: Vec<records::Decoded>,
    pub(super) requests: Vec<Value>,
}

impl Harness {
    /// Starts a coordinator that leads at epoch 0, and has loaded the execution's initial log.
    pub(super) fn start(execution: &Value, fixes: ProtocolFixes) -> Self {
        let config = Config {
            transaction_log_partitions: 1,
            offsets_partitions: 1,
            two_phase_commit_enable: true,
            // The vectors follow Kafka, which retains no expired IDs.
            expired_id_bytes: 0,
            ..Config::default()
        };
        let version = TransactionVersion::from_level(number(&execution["transaction_version"]));
        let mut harness = Self {
            coordinator: Coordinator::new(config, version.expect("1 or 2")),
            coordinator_epoch: CoordinatorEpoch::new(0),
            now: Timestamp::from_millis(0),
            append: None,
            markers: None,
        };
        harness.coordinator.select_protocol_fixes(fixes);
        let first = ProducerId::new(number(&execution["config"]["next_producer_id"]));
        let block = ProducerIdBlock { first, len: 1000 };
        harness.apply(Input::ProducerIdBlockArrived(Some(block)));
        harness.elect(CoordinatorEpoch::new(0));
        harness.load(&execution["config"]["log"]);
        harness
    }

    /// Applies the `input` of one step.
    pub(super) fn step(&mut self, input: &Value) -> Outputs {
        // Timers fire only as inputs, so each step can be later than any timeout.
        let expiration_ms = Config::default().transactional_id_expiration_ms;
        self.now = self.now.plus_millis(2 * expiration_ms);
        let mut effects = match text(&input["type"]) {
            "Elect" => self.elect(coordinator_epoch(input)),
            "Resign" => self.resign(coordinator_epoch(input)),
            "Load" => self.load(&input["log"]),
            "Timeout" => self.apply(Input::AbortTimedOutTransactions),
            "ExpireTransactionalIds" => self.apply(Input::RemoveExpiredTransactionalIds),
            "AppendResult" => self.append_result(input),
            "WriteTxnMarkersResponse" => self.marker_response(input),
            _ => self.apply(Input::Request(Correlation(0), messages::request(input))),
        };
        // The vectors expect a failed marker or completion record to be retried at once.
        effects.extend(self.apply(Input::RetryCompletions));
        self.outputs(effects)
    }

    fn elect(&mut self, coordinator_epoch: CoordinatorEpoch) -> Vec<Effect> {
        self.coordinator_epoch = coordinator_epoch;
        self.apply(Input::Leadership(Leadership::Elected {
            partition: 0,
            coordinator_epoch,
        }))
    }

    fn resign(&mut self, coordinator_epoch: CoordinatorEpoch) -> Vec<Effect> {
        self.apply(Input::Leadership(Leadership::Resigned {
            partition: 0,
            coordinator_epoch,
        }))
    }

    fn load(&mut self, log: &Value) -> Vec<Effect> {
        let mut effects = self.apply(Input::Leadership(Leadership::Replayed {
            partition: 0,
            coordinator_epoch: self.coordinator_epoch,
            records: list(log).iter().map(records::encode).collect(),
        }));
        effects.extend(self.apply(Input::Leadership(Leadership::Loaded {
            partition: 0,
            coordinator_epoch: self.coordinator_epoch,
        })));
        effects
    }

    fn append_result(&mut self, input: &Value) -> Vec<Effect> {
        let ticket = self.append.take().expect("an append in flight");
        let outcome = match error_code(input) {
            ErrorCode::None => AppendOutcome::Written,
            error => AppendOutcome::Failed(error),
        };
        self.apply(Input::AppendFinished(ticket, outcome))
    }

    fn marker_response(&mut self, input: &Value) -> Vec<Effect> {
        let ticket = self.markers.clone().expect("a marker in flight");
        let outcome = MarkerOutcome::Answered(error_code(input));
        let outcomes = messages::partitions(&input["Topics"], "Name", "PartitionIndexes")
            .into_iter()
            .map(|partition| (partition, outcome))
            .collect();
        self.apply(Input::MarkersAnswered(ticket, outcomes))
    }

    fn apply(&mut self, input: Input) -> Vec<Effect> {
        self.coordinator.step(input, self.now)
    }

    /// Translates the effects, and retains their tickets for the results in later steps.
    fn outputs(&mut self, effects: Vec<Effect>) -> Outputs {
        let mut outputs = Outputs::default();
        for effect in effects {
            match effect {
                Effect::Reply(_, response) => outputs.responses.push(messages::response(&response)),
                Effect::Append {
                    ticket, records, ..
                } => {
                    outputs
                        .appends
                        .extend(records.into_iter().map(records::decode));
                    self.append = Some(ticket);
                }
                Effect::SendMarkers { ticket, partitions } => {
                    for partition in &partitions {
                        outputs.requests.push(messages::marker(&ticket, partition));
                    }
                    self.markers = Some(ticket);
                }
                // The vectors have no outputs for these.
                Effect::AllocateProducerIds
                | Effect::Loaded { .. }
                | Effect::MarkerAbandoned { .. } => {}
                Effect::LoadFailed { error, .. } => panic!("the log failed to load: {error}"),
            }
        }
        outputs
    }
}

fn coordinator_epoch(input: &Value) -> CoordinatorEpoch {
    CoordinatorEpoch::new(number(&input["CoordinatorEpoch"]))
}

fn error_code(input: &Value) -> ErrorCode {
    ErrorCode::from_code(number(&input["ErrorCode"])).expect("a known error code")
}
