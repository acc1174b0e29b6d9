//! Applies an input to the model's coordinator, and writes its output as the driver writes Kafka's.

use fencepost_spec::coordinator::{Coordinator, Role, Stage, TransactionLog, TransactionState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::extended::{
    self, Action, AppendError, ExtendedWorld, LoadError, MarkerError, Pause, Variation,
};
use fencepost_spec::message::*;
use fencepost_spec::scenario::{Entry, RuleSet, Scenario};
use fencepost_spec::step::{Context, Out};
use fencepost_spec::types::*;
use fencepost_spec::world;

use crate::input::{Input, MAX_TIMEOUT_MS};
use crate::state::{Append, State};

/// It supplies the budgets of the faults that only [`ExtendedWorld`] has.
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

pub(crate) struct Model(ExtendedWorld);

impl Model {
    pub(crate) fn new(entry: &Entry) -> Self {
        let mut model = ExtendedWorld::new(entry, RuleSet::Tv2);
        model.world.scenario = Scenario {
            ids: 1,
            budgets: model.world.scenario.budgets,
            ..Scenario::plain(Vec::new(), 2).answering()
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
        for partition in [0, 1].map(PartitionIndex) {
            next.coordinator.send_marker(ID, partition, &mut out);
        }
        let mut output =
            Vec::from_iter(out.messages.iter().map(|message| send(&mut next, message)));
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
        Context {
            rules: &self.0.world.rules,
            version: state.version,
            blocking: false,
        }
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
                coordinator.handle(ctx, &Message::InitProducerId(request), out);
            }
            Input::AddPartition(identity, partition, Some(TransactionVersion::Tv1)) => {
                let request = AddPartitionsToTxn {
                    correlation: CORRELATION,
                    transactional_id: ID,
                    identity,
                    partition,
                    ghost: Ghost::NONE,
                };
                coordinator.handle(ctx, &Message::AddPartitionsToTxn(request), out);
            }
            Input::AddPartition(identity, partition, version) => {
                let request = VerifyPartition {
                    partition,
                    transactional_id: ID,
                    identity,
                    sequence: Sequence::FIRST,
                    verify_only: version.is_none(),
                    ghost: Ghost::NONE,
                };
                coordinator.handle(ctx, &Message::VerifyPartition(request), out);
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
                coordinator.handle(ctx, &Message::EndTxn(request), out);
            }
            Input::AppendResult(index, result) => self.append_result(state, index, result, out)?,
            Input::MarkerResult(index, result) => self.marker_result(state, index, result, out)?,
            Input::ExpirationScan { .. } if coordinator.slots[0].created.is_some() => {
                return Err("expiration of an ID whose first record is not in the log");
            }
            Input::ExpirationScan { .. } if coordinator.role == Role::Loading => {
                return Err(
                    "expiration during a load, when Kafka scans the previous epoch's cache",
                );
            }
            Input::TimeoutScan { is_due: true } => _ = coordinator.timeout(ctx, ID, out),
            Input::ExpirationScan { is_due: true } => _ = coordinator.expire(ctx, ID, out),
            Input::TimeoutScan { is_due: false } | Input::ExpirationScan { is_due: false } => {}
            Input::Election { wins, keeps_append } => {
                for append in &mut state.appends {
                    if keeps_append {
                        state.logged = (append.record.value, append.times);
                    }
                    append.is_truncated |= !keeps_append && coordinator.role == Role::Leader;
                }
                // Kafka fails a waiting request only in the callback of its append.
                coordinator.resign(ctx, &mut Out::default());
                coordinator.epoch.0 += 1;
                if wins {
                    coordinator.elected(ctx, coordinator.epoch);
                }
            }
            Input::Load { fails: true } if state.logged.0.is_some() => {
                let fault = Variation::LoadFails(LoadError::CorruptMessage);
                self.vary(coordinator, world::Action::Load(BROKER), fault, out)?;
            }
            Input::Load { .. } => {
                let mut log = TransactionLog::new(1);
                log.epoch = coordinator.epoch;
                (log.committed[0], state.times) = state.logged;
                coordinator.load(ctx, &log, out);
            }
            Input::Upgrade => state.version = TransactionVersion::Tv2,
        }
        Ok(())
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
            Message::AppendTxnRecordAnswer(AppendTxnRecordAnswer {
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
            let delivery = deliver(Message::AppendTxnRecord(record));
            match outcome {
                Ok(error) => _ = coordinator.handle(ctx, &response(error), out),
                Err(error) => {
                    _ = self.vary(coordinator, delivery, Variation::AppendFails(error), out)?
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
            let delivery = deliver(response(ErrorCode::None));
            let pause = Variation::Pauses(Pause::BeforeRemoval);
            let paused = self.vary(&mut append.sender, delivery, pause, out)?;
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
            "NONE" => append.sender.resign(ctx, out),
            _ => finish(&mut append.sender, result, out)?,
        }
        out.messages.retain(|message| match message {
            Message::CoordinatorAnswer(CoordinatorAnswer { error, .. })
            | Message::VerifyAnswer { error, .. } => {
                if result == "NONE" && state.coordinator.role == Role::Loading {
                    *error = ErrorCode::CoordinatorLoadInProgress;
                }
                true
            }
            _ => false,
        });
        Ok(())
    }

    fn marker_result(
        &self,
        state: &mut State,
        index: usize,
        result: &str,
        out: &mut Out,
    ) -> Result<(), Unmodelled> {
        let ctx = &self.context(state);
        let marker = state.markers.remove(index);
        let stage = state.slot().pending.map(|pending| pending.stage);
        if stage == Some(Stage::Abandoned)
            && result != "NONE"
            && !state.is_stale(marker.coordinator_epoch)
        {
            return Err(
                "a marker's failure after another marker was fenced, which Kafka still retries",
            );
        }
        let coordinator = &mut state.coordinator;
        let response = |error| {
            Message::WriteTxnMarkersAnswer(MarkerAnswer {
                broker: BROKER,
                coordinator_epoch: marker.coordinator_epoch,
                transactional_id: ID,
                round: marker.round,
                partition: marker.partition,
                error,
            })
        };
        match result {
            "disconnect" | "leader-offline" => coordinator.marker_lost(ctx, &marker),
            "no-leader" => _ = coordinator.no_leader(ctx, &marker, out),
            // In the model, this code means that the metadata lacks the topic.
            "topic-deleted" => {
                _ = coordinator.handle(ctx, &response(ErrorCode::UnknownTopicOrPartition), out)
            }
            // A partition that cannot hold a marker has no transactional records either.
            "NONE" | "UNSUPPORTED_FOR_MESSAGE_FORMAT" | "UNSUPPORTED_VERSION" => {
                _ = coordinator.handle(ctx, &response(ErrorCode::None), out)
            }
            _ => {
                let fault = Variation::MarkerFails(match result {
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
                });
                let delivery = deliver(Message::WriteTxnMarkers(marker));
                self.vary(coordinator, delivery, fault, out)?;
                if let Some(rejection) = out.messages.pop() {
                    coordinator.handle(ctx, &rejection, out);
                }
            }
        }
        Ok(())
    }

    /// Takes a step with an extended fault, in a world that holds only this coordinator and the step's message.
    fn vary(
        &self,
        coordinator: &mut Coordinator,
        step: world::Action,
        fault: Variation,
        out: &mut Out,
    ) -> Result<extended::State, Unmodelled> {
        let mut state = self.0.initial();
        if let world::Action::Deliver { message, .. } = step {
            state.world.network.push(message);
        }
        self.take(state, coordinator, Action::Varied(step, fault), out)
    }

    fn take(
        &self,
        mut state: extended::State,
        coordinator: &mut Coordinator,
        action: Action,
        out: &mut Out,
    ) -> Result<extended::State, Unmodelled> {
        *state.world.coordinators[0] = coordinator.clone();
        state.world.log.epoch = coordinator.epoch;
        *out = self.0.output(&state, &action);
        let next = self.0.take(&state, &action);
        let next = next.ok_or("an error for an append that no transition awaits")?;
        coordinator.clone_from(&next.world.coordinators[0]);
        Ok(next)
    }
}

fn deliver(message: Message) -> world::Action {
    world::Action::Deliver {
        message,
        broker: None,
    }
}

/// Notes a message that awaits a result, and returns its text.
fn send(state: &mut State, message: &Message) -> String {
    match *message {
        Message::CoordinatorAnswer(response) => match response.identity {
            Some(producer) => format!("response {} producer={producer}", response.error),
            None => format!("response {}", response.error),
        },
        Message::VerifyAnswer { error, .. } => format!("response {error}"),
        Message::WriteTxnMarkers(marker) => {
            state.markers.push(marker);
            format!(
                "marker {} partitions={{p{}}} producer={} coordinator_epoch={} version={}",
                marker.result,
                marker.partition.0,
                marker.identity,
                marker.coordinator_epoch.0,
                marker.version
            )
        }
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
            format!(
                "record {:?} producer={} previous_id={} next_id={} partitions={} version={} acks=-1",
                value.state,
                value.identity(),
                value.prev_producer_id.0,
                value.next.map_or(-1, |next| i16::from(next.producer_id.0)),
                value.partitions,
                value.client_version
            )
        }
        _ => unreachable!("a coordinator does not send {message:?}"),
    }
}
