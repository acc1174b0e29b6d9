//! Applies an input to the model's coordinator, and writes its output as the driver writes Kafka's.

use fencepost_spec::actors::coordinator::{
    Coordinator, Role, Stage, TransactionLog, TransactionState,
};
use fencepost_spec::actors::{Context, Out};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::scenario::{Entry, RuleSet, Scenario};
use fencepost_spec::system;
use fencepost_spec::system::{
    Action, AppendError, LoadError, MarkerError, Pause, System, Variation,
};
use fencepost_spec::types::*;
use itertools::Itertools;

use crate::input::{CORRUPT, Input, MAX_TIMEOUT_MS, UNREPLICATED, names};
use crate::scope::Focus;
use crate::state::{Append, State};

/// It supplies the budgets of the faults that only [`System`] has.
pub(crate) const SCENARIO: &str =
    "P: id 0, send p0;faults: unexpected-error 1, late-callback 1, election 1";
/// `transactional.id.expiration.ms`, as in the driver.
const EXPIRATION_MS: u64 = 604_800_000;
const ID: TransactionalId = TransactionalId(0);
const BROKER: BrokerId = BrokerId(0);
const CORRELATION: Correlation = Correlation {
    producer: ProducerIndex(3),
    number: 0,
    attempt: 0,
};

/// A kind of step that the model leaves out.
pub(crate) type Unmodelled = &'static str;

#[derive(PartialEq)]
pub(crate) struct Step {
    /// The time, the next producer ID and the input.
    pub line: String,
    pub output: String,
    pub next: State,
}

pub(crate) struct Model(System);

impl Model {
    pub(crate) fn new(entry: &Entry) -> Self {
        let mut model = System::of(entry, RuleSet::Tv2);
        model.scenario = Scenario {
            ids: 1,
            budgets: model.scenario.budgets,
            ..Scenario::plain(Vec::new(), 3).sending_retriable_errors()
        };
        Self(model)
    }

    pub(crate) fn step(&self, state: &State, input: Input<'_>) -> Result<Step, Unmodelled> {
        let times = state.times;
        let now = match input {
            Input::TimeoutScan { is_due } => times.started + times.timeout + u64::from(is_due),
            Input::ExpirationScan { is_due } => times.updated + EXPIRATION_MS - u64::from(!is_due),
            // Kafka dates a completion before it writes the markers, so no time passes meanwhile.
            Input::AppendResult(..) | Input::MarkerResult(..) | Input::Upgrade => state.now,
            // That is more than a transaction's timeout, which may have moved the clock forward.
            _ if state.focus == Focus::EarlierClock => state.now - 2 * MAX_TIMEOUT_MS,
            _ => state.now + 10,
        };
        let producer_id = state.unused_producer_id();
        let mut next = State {
            now,
            ..state.clone()
        };
        next.coordinator.next_producer_id = producer_id;
        let mut out = Out::default();
        self.apply(&mut next, input, &mut out)?;
        let (responses, others): (Vec<_>, Vec<_>) = out
            .messages
            .iter()
            .map(|message| send(&mut next, message))
            .partition(|text| text.starts_with("response "));
        let mut output = [others, send_markers(&mut next)].concat();
        // Only a verification has a result for each partition.
        if !responses.is_empty() {
            output.push(responses.join(",").replace(",response ", ","));
        }
        output.push(format!("state {}", next.describe()));
        output.sort_unstable();
        let mut output = output.join(";");
        // The model has one code for all the append errors that Kafka passes on to the client.
        if let Input::AppendResult(_, error) = input
            && !matches!(error, "MESSAGE_TOO_LARGE" | "RECORD_LIST_TOO_LARGE")
        {
            output = output.replace("UNKNOWN_SERVER_ERROR", error);
        }
        if next.slot() == state.slot() {
            next.now = state.now;
        }
        let line = format!("{now} {} {}", producer_id.0, input.text(state));
        Ok(Step { line, output, next })
    }

    fn context(&self, state: &State) -> Context<'_> {
        Context::new(&self.0.rules, state.version, false)
    }

    fn apply(&self, state: &mut State, input: Input<'_>, out: &mut Out) -> Result<(), Unmodelled> {
        let ctx = &self.context(state);
        let coordinator = &mut state.coordinator;
        match input {
            Input::InitProducerId(expected, timeout) => {
                let request = InitProducerId {
                    correlation: CORRELATION,
                    transactional_id: Some(ID),
                    expected,
                    enable_2pc: false,
                    keep_prepared_txn: false,
                    timeout_in_range: (1..=MAX_TIMEOUT_MS).contains(&timeout),
                    authorized: true,
                };
                coordinator.receive(ctx, &Message::InitProducerId(request), out);
            }
            Input::AddPartitions(identity, partitions, Some(version)) => {
                self.add_partitions(state, identity, partitions, version, out);
            }
            Input::AddPartitions(identity, partitions, None) => {
                for partition in partitions.iter() {
                    coordinator.receive(ctx, &from_leader(identity, partition, true), out);
                }
            }
            Input::EndTxn(identity, result, version) => {
                let request = EndTxn {
                    correlation: CORRELATION,
                    transactional_id: ID,
                    identity,
                    result,
                    version,
                    ghost: Ghost::NONE,
                };
                coordinator.receive(ctx, &Message::EndTxn(request), out);
            }
            Input::AppendResult(index, result) => self.append_result(state, index, result, out)?,
            Input::MarkerResult(index, results) => {
                self.marker_results(state, index, results, out)?
            }
            Input::ExpirationScan { .. } if coordinator.slots[0].created.is_some() => {
                return Err("expiration of an ID whose first record is not in the log");
            }
            Input::ExpirationScan { .. } if coordinator.role == Role::Loading => {
                return Err(
                    "expiration during a load, when Kafka scans the previous epoch's cache",
                );
            }
            Input::TimeoutScan { is_due: true } => _ = coordinator.time_out(ctx, ID, out),
            Input::ExpirationScan { is_due: true } => _ = coordinator.expire_id(ctx, ID, out),
            Input::TimeoutScan { is_due: false } | Input::ExpirationScan { is_due: false } => {}
            Input::Deletion => {
                let resignation = Input::Election {
                    wins: false,
                    keeps_append: false,
                };
                self.apply(state, resignation, out)?;
            }
            Input::Election { wins, keeps_append } => {
                for append in &mut state.appends {
                    if keeps_append {
                        state.logged = (append.record.value, append.times);
                    }
                    append.is_truncated |= !keeps_append && coordinator.role == Role::Leader;
                }
                // Kafka fails a waiting request only in the callback of its append.
                coordinator.on_resignation(ctx, &mut Out::default());
                coordinator.epoch.0 += 1;
                if wins {
                    coordinator.on_election(ctx, coordinator.epoch);
                }
            }
            Input::Load(UNREPLICATED) if self.0.rules.later.load_waits_for_high_watermark => {}
            Input::Load(CORRUPT) => {
                let fault = Variation::LoadFails(BROKER, LoadError::CorruptMessage);
                self.vary(coordinator, fault, out)?;
            }
            Input::Load(_) => {
                let mut log = TransactionLog::new(1);
                log.epoch = coordinator.epoch;
                (log.committed[0], state.times) = state.logged;
                coordinator.load_log(ctx, &log, out);
            }
            Input::Upgrade => state.version = TransactionVersion::Tv2,
        }
        Ok(())
    }

    /// The model adds one partition at a time. Its step for one that is missing stands for them all.
    fn add_partitions(
        &self,
        state: &mut State,
        identity: Identity,
        partitions: PartitionSet,
        version: TransactionVersion,
        out: &mut Out,
    ) {
        let ctx = &self.context(state);
        let present = state.slot().metadata.map(|metadata| metadata.partitions);
        let is_present = |partition| present.is_some_and(|present| present.contains(partition));
        let partition = partitions.iter().min_by_key(|index| is_present(*index));
        let partition = partition.expect("a request has a partition");
        let request = match version {
            TransactionVersion::Tv1 => Message::AddPartitionsToTxn(AddPartitionsToTxn {
                correlation: CORRELATION,
                transactional_id: ID,
                identity,
                partition,
                ghost: Ghost::NONE,
            }),
            TransactionVersion::Tv2 => from_leader(identity, partition, false),
        };
        state.coordinator.receive(ctx, &request, out);
        for message in &mut out.messages {
            if let Message::AppendTxnRecord(record) = message
                && let Some(pending) = &mut state.coordinator.slots[0].pending
            {
                for value in [&mut record.value, &mut pending.to].into_iter().flatten() {
                    value.partitions = partitions.iter().fold(value.partitions, PartitionSet::with);
                }
            }
        }
    }

    fn append_result(
        &self,
        state: &mut State,
        index: usize,
        result: &str,
        out: &mut Out,
    ) -> Result<(), Unmodelled> {
        let ctx = &self.context(state);
        let mut append = state.appends.remove(index);
        let record = append.record;
        let response = |error| {
            Message::AppendTxnRecordResponse(AppendTxnRecordResponse {
                broker: BROKER,
                coordinator_epoch: record.coordinator_epoch,
                transactional_id: ID,
                value: record.value,
                error,
            })
        };
        let finish = |coordinator: &mut Coordinator, result, out: &mut Out| {
            let outcome = match result {
                "NONE" => Ok(ErrorCode::None),
                "NOT_LEADER_OR_FOLLOWER" => Ok(ErrorCode::NotLeaderOrFollower),
                "NOT_ENOUGH_REPLICAS" | "UNKNOWN_TOPIC_OR_PARTITION" => {
                    Ok(ErrorCode::NotEnoughReplicas)
                }
                "REQUEST_TIMED_OUT" | "NOT_ENOUGH_REPLICAS_AFTER_APPEND" => {
                    Err(AppendError::RequestTimedOut)
                }
                "KAFKA_STORAGE_ERROR" => Err(AppendError::KafkaStorageError),
                _ => Err(AppendError::MessageTooLarge),
            };
            match outcome {
                Ok(error) => _ = coordinator.receive(ctx, &response(error), out),
                Err(error) => {
                    _ = self.vary(coordinator, Variation::AppendFails(record, error), out)?
                }
            }
            Ok(())
        };
        if !state.is_stale(record.coordinator_epoch) {
            if result == "NONE" {
                state.logged = (record.value, append.times);
                state.times = append.times;
            }
            return finish(&mut state.coordinator, result, out);
        }
        if record.value.is_none() {
            let before = state.slot();
            let pause = Variation::PauseHandler {
                message: response(ErrorCode::None),
                broker: None,
                point: Pause::BeforeRemoval,
            };
            let paused = self.vary(&mut append.sender, pause, out)?;
            self.take(
                paused,
                &mut state.coordinator,
                Action::Resume(BROKER, 0),
                out,
            )?;
            let defect =
                "a stale tombstone's callback that clears a pending transition, a known defect";
            return (state.slot() == before).then_some(()).ok_or(defect);
        }
        // Any other stale callback only fails its request.
        match result {
            "NONE" => append.sender.on_resignation(ctx, out),
            _ => finish(&mut append.sender, result, out)?,
        }
        out.messages.retain_mut(|message| match message {
            Message::CoordinatorResponse(CoordinatorResponse { error, .. })
            | Message::VerifyResponse { error, .. } => {
                if result == "NONE" && state.coordinator.role == Role::Loading {
                    *error = ErrorCode::CoordinatorLoadInProgress;
                }
                true
            }
            _ => false,
        });
        Ok(())
    }

    fn marker_results(
        &self,
        state: &mut State,
        index: usize,
        [first, others]: [&str; 2],
        out: &mut Out,
    ) -> Result<(), Unmodelled> {
        let markers = state.markers.remove(index);
        let stage = state.slot().pending.map(|pending| pending.stage);
        if stage == Some(Stage::Abandoned)
            && first != "NONE"
            && !state.is_stale(markers[0].coordinator_epoch)
        {
            return Err(
                "a marker's failure after another marker was fenced, which Kafka still retries",
            );
        }
        for (position, marker) in markers.into_iter().enumerate() {
            let result = if position == 0 { first } else { others };
            self.marker_result(state, marker, result, out)?;
        }
        Ok(())
    }

    fn marker_result(
        &self,
        state: &mut State,
        marker: WriteTxnMarkers,
        result: &str,
        out: &mut Out,
    ) -> Result<(), Unmodelled> {
        let ctx = &self.context(state);
        let coordinator = &mut state.coordinator;
        let response = |error| {
            Message::WriteTxnMarkersResponse(MarkerResponse {
                broker: BROKER,
                coordinator_epoch: marker.coordinator_epoch,
                transactional_id: ID,
                round: marker.round,
                partition: marker.partition,
                error,
            })
        };
        match result {
            "disconnect" | "leader-offline" => coordinator.on_marker_lost(ctx, &marker),
            "no-leader" => _ = coordinator.on_no_leader(ctx, &marker, out),
            // In the model, this code means that the metadata lacks the topic.
            "topic-deleted" => {
                _ = coordinator.receive(ctx, &response(ErrorCode::UnknownTopicOrPartition), out)
            }
            // A partition that cannot hold a marker has no transactional records either.
            "NONE" | "UNSUPPORTED_FOR_MESSAGE_FORMAT" | "UNSUPPORTED_VERSION" => {
                _ = coordinator.receive(ctx, &response(ErrorCode::None), out)
            }
            _ => {
                let fault = Variation::MarkerFails(
                    marker,
                    match result {
                        "UNKNOWN_TOPIC_OR_PARTITION"
                        | "NOT_LEADER_OR_FOLLOWER"
                        | "NOT_ENOUGH_REPLICAS"
                        | "NOT_ENOUGH_REPLICAS_AFTER_APPEND"
                        | "REQUEST_TIMED_OUT"
                        | "KAFKA_STORAGE_ERROR" => MarkerError::KafkaStorageError,
                        "INVALID_PRODUCER_EPOCH" | "TRANSACTION_COORDINATOR_FENCED" => {
                            MarkerError::InvalidProducerEpoch
                        }
                        _ => MarkerError::UnknownTopicId,
                    },
                );
                self.vary(coordinator, fault, out)?;
                if let Some(rejection) = out.messages.pop() {
                    coordinator.receive(ctx, &rejection, out);
                }
            }
        }
        Ok(())
    }

    /// Takes a step with a fault inside the broker, in a world that holds only this coordinator and the step's message.
    fn vary(
        &self,
        coordinator: &mut Coordinator,
        fault: Variation,
        out: &mut Out,
    ) -> Result<system::State, Unmodelled> {
        let mut state = self.0.initial();
        let action = Action::Varied(fault);
        state.network.extend(action.carried());
        self.take(state, coordinator, action, out)
    }

    fn take(
        &self,
        mut state: system::State,
        coordinator: &mut Coordinator,
        action: Action,
        out: &mut Out,
    ) -> Result<system::State, Unmodelled> {
        // A paused thread stays with `state`, so that it can resume on a later coordinator.
        let paused = std::mem::take(&mut state.world.coordinators[0].paused);
        *state.world.coordinators[0] = Coordinator {
            paused,
            ..coordinator.clone()
        };
        state.world.log.epoch = coordinator.epoch;
        *out = self.0.output(&state, &action);
        let next = self.0.take(&state, &action);
        let next = next.ok_or("an error for an append that no transition awaits")?;
        coordinator.clone_from(&next.world.coordinators[0]);
        coordinator.paused.clear();
        Ok(next)
    }
}

fn from_leader(identity: Identity, partition: PartitionIndex, verify_only: bool) -> Message {
    Message::VerifyPartition(VerifyPartition {
        partition,
        transactional_id: ID,
        identity,
        sequence: Sequence::FIRST,
        verify_only,
        ghost: Ghost::NONE,
    })
}

/// Sends the queued markers, in one request for each leader, and returns their text.
fn send_markers(state: &mut State) -> Vec<String> {
    let mut out = Out::default();
    for partition in [0, 1, 2].map(PartitionIndex) {
        state.coordinator.send_marker(ID, partition, &mut out);
    }
    let markers = out.messages.iter().filter_map(|message| match message {
        Message::WriteTxnMarkers(marker) => Some(*marker),
        _ => None,
    });
    let per_request = if state.focus == Focus::OneLeader {
        3
    } else {
        1
    };
    let mut output = Vec::new();
    for request in markers.collect_vec().chunks(per_request) {
        state.markers.push(request.to_vec());
        output.push(format!(
            "marker {} partitions={{{}}} producer={} coordinator_epoch={} version={}",
            request[0].result,
            names(request.iter().map(|marker| marker.partition)),
            request[0].identity,
            request[0].coordinator_epoch.0,
            request[0].version
        ));
    }
    output
}

/// Notes a message that awaits a result, and returns its text.
fn send(state: &mut State, message: &Message) -> String {
    match *message {
        Message::CoordinatorResponse(response) => match response.identity {
            Some(producer) => format!("response {} producer={producer}", response.error),
            None => format!("response {}", response.error),
        },
        Message::VerifyResponse { error, .. } => format!("response {error}"),
        Message::AppendTxnRecord(record) => {
            let mut times = state.times;
            times.updated = state.now;
            match [state.slot().metadata, record.value].map(|value| Some(value?.state)) {
                [_, Some(TransactionState::Empty)] => times.timeout = MAX_TIMEOUT_MS,
                [Some(TransactionState::Ongoing), _] => {}
                [_, _] => times.started = state.now,
            }
            state.appends.push(Append {
                record,
                times,
                sender: state.coordinator.clone(),
                is_truncated: false,
            });
            let Some(value) = record.value else {
                return "record tombstone acks=-1".to_owned();
            };
            let (format, previous_id) = match state.focus {
                Focus::VersionZero => (0, -1),
                _ => (1, i16::from(value.prev_producer_id.0)),
            };
            format!(
                "record {:?} producer={} previous_id={previous_id} next_id={} partitions={} version={} format={format} acks=-1",
                value.state,
                value.identity(),
                value.next.map_or(-1, |next| i16::from(next.producer_id.0)),
                value.partitions,
                value.client_version
            )
        }
        _ => unreachable!("a coordinator does not send {message:?}"),
    }
}
