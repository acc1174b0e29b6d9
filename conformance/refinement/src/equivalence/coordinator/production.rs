//! The production coordinator, with its inputs and effects translated as in lockstep.

use super::inputs::{BROKER, COORDINATOR_EPOCH, ID, Input, MarkerResult};
use super::records::{FRESH_ID, TOPICS};
use crate::equivalence::setting::Setting;
use fencepost::coordinator::{
    self as imp, AppendOutcome, AppendTicket, Config, Coordinator, Correlation, Effect, Effects,
    Leadership, LogRecord, MarkerOutcome, MarkerTicket, ProducerIdBlock, Request,
};
use fencepost::error_code::ErrorCode;
use fencepost::records::transaction_log::TransactionLogValue;
use fencepost::types::Timestamp;
use fencepost_lockstep::map::{self, Clock, CoordinatorToken, RecordForm, Unmapped};
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::message::{AppendTxnRecord, Message, WriteTxnMarkers};
use fencepost_spec::types::{Ghost, PartitionIndex};

const LOG_PARTITION: i32 = 0;
const CLOCK: Clock = Clock { back: false };

/// What a step sends, unless the model could not express it.
pub(super) type Sent = Result<Vec<Message>, Unmapped>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Production {
    coordinator: Coordinator,
    append: Option<AppendTicket>,
    markers: Option<MarkerTicket>,
}

impl Production {
    /// A coordinator that has just loaded this record, with the messages that the load sends.
    pub(super) fn load(setting: &Setting, record: Option<TransactionMetadata>) -> (Self, Sent) {
        let config = Config {
            transaction_log_partitions: 1,
            offsets_partitions: 1,
            two_phase_commit_enable: true,
            transactional_id_expiration_ms: Clock::ID_EXPIRATION_MS,
            // The model's expiry is the deletion.
            expired_id_bytes: 0,
            ..Config::default()
        };
        let mut coordinator = Coordinator::new(config, map::cluster_version(setting.level));
        let block = ProducerIdBlock {
            first: map::producer_id(FRESH_ID),
            len: 1000,
        };
        let mut effects = coordinator.step(
            imp::Input::ProducerIdBlockArrived(Some(block)),
            CLOCK.late(),
        );
        let partition = LOG_PARTITION;
        let coordinator_epoch = map::coordinator_epoch(COORDINATOR_EPOCH);
        let records = vec![encode(record.as_ref()).expect("a valid record has an encoding")];
        for change in [
            Leadership::Elected {
                partition,
                coordinator_epoch,
            },
            Leadership::Replayed {
                partition,
                coordinator_epoch,
                records,
            },
            Leadership::Loaded {
                partition,
                coordinator_epoch,
            },
        ] {
            effects.extend(coordinator.step(imp::Input::Leadership(change), CLOCK.late()));
        }
        let mut production = Self {
            coordinator,
            append: None,
            markers: None,
        };
        let sent = production.translate(effects);
        (production, sent)
    }

    /// Compares every field but the allocator of producer IDs, which only supplies fresh ones.
    pub(super) fn has_state_of(&self, other: &Self) -> bool {
        self.append == other.append
            && self.markers == other.markers
            && self.coordinator.partitions() == other.coordinator.partitions()
    }

    /// `current` is the model's record before the step, which determines the time.
    pub(super) fn step(&mut self, input: &Input, current: Option<&TransactionMetadata>) -> Sent {
        let effects = self.effects(input, current)?;
        self.translate(effects)
    }

    /// Takes a step without translating its effects.
    pub(super) fn effects(
        &mut self,
        input: &Input,
        current: Option<&TransactionMetadata>,
    ) -> Result<Effects, Unmapped> {
        let translated = self.input(input)?;
        Ok(self.apply(translated, time_of(input, current)))
    }

    /// Handles an AddPartitionsToTxn that no message of the model can express.
    pub(super) fn request(&mut self, to: Correlation, request: Request) -> Effects {
        self.apply(imp::Input::Request(to, request), CLOCK.early())
    }

    /// Handles these marker results as one response.
    pub(super) fn marker_results(&mut self, results: &[Input]) -> Sent {
        let response = self.marker_response(results)?;
        let effects = self.apply(response, CLOCK.late());
        self.translate(effects)
    }

    fn apply(&mut self, input: imp::Input, now: Timestamp) -> Effects {
        let is_request = matches!(input, imp::Input::Request(..));
        let mut effects = self.coordinator.step(input, now);
        // The model retries a marker or a completion without a timer.
        if !is_request {
            effects.extend(self.coordinator.step(imp::Input::RetryCompletions, now));
        }
        effects
    }

    fn marker_response(&self, results: &[Input]) -> Result<imp::Input, Unmapped> {
        let missing = || Unmapped::new("marker results", results);
        let mut outcomes = Vec::new();
        for input in results {
            let Input::MarkerResult(partition, result) = *input else {
                return Err(missing());
            };
            let outcome = match result {
                MarkerResult::Response(error) => MarkerOutcome::Answered(error),
                MarkerResult::TopicDeleted => MarkerOutcome::NoSuchPartition,
                MarkerResult::Disconnected => MarkerOutcome::Disconnected,
                MarkerResult::NoLeader => MarkerOutcome::LeaderNotAvailable,
            };
            outcomes.push((TOPICS.partition(partition), outcome));
        }
        let ticket = self.markers.clone().ok_or_else(missing)?;
        Ok(imp::Input::MarkersAnswered(ticket, outcomes))
    }

    fn input(&mut self, input: &Input) -> Result<imp::Input, Unmapped> {
        let missing = || Unmapped::new("input", input);
        Ok(match *input {
            Input::Request(request) => {
                let (token, request) = map::coordinator_request(TOPICS, &request)?;
                imp::Input::Request(token.pack()?, request)
            }
            Input::AppendResult(ErrorCode::None) => {
                self.markers = None;
                let ticket = self.append.take().ok_or_else(missing)?;
                imp::Input::AppendFinished(ticket, AppendOutcome::Written)
            }
            Input::AppendResult(error) => {
                let ticket = self.append.take().ok_or_else(missing)?;
                imp::Input::AppendFinished(ticket, AppendOutcome::Failed(error))
            }
            Input::MarkerResult(..) => self.marker_response(&[*input])?,
            Input::Timeout => imp::Input::AbortTimedOutTransactions,
            Input::Expiry => imp::Input::RemoveExpiredTransactionalIds,
        })
    }

    pub(super) fn translate(&mut self, effects: Effects) -> Sent {
        let mut sent = Vec::new();
        for effect in effects {
            match effect {
                Effect::Reply(to, response) => {
                    let token = CoordinatorToken::unpack(to)?;
                    sent.push(map::coordinator_response(
                        TOPICS,
                        token,
                        &response,
                        COORDINATOR_EPOCH,
                    )?);
                }
                Effect::Append {
                    ticket, records, ..
                } => {
                    for record in &records {
                        sent.push(append(record)?);
                    }
                    self.append = Some(ticket);
                }
                Effect::SendMarkers { ticket, partitions } => {
                    for partition in TOPICS.spec_set(&partitions)?.iter() {
                        sent.push(marker(&ticket, partition)?);
                    }
                    self.markers = Some(ticket);
                }
                // These only inform the broker.
                Effect::Loaded { .. } | Effect::MarkerAbandoned { .. } => {}
                Effect::AllocateProducerIds | Effect::LoadFailed { .. } => {
                    return Err(Unmapped::new("effect", effect));
                }
            }
        }
        Ok(sent)
    }
}

/// Lockstep's times, which make a record's timestamps a function of its other fields.
fn time_of(input: &Input, current: Option<&TransactionMetadata>) -> Timestamp {
    match input {
        Input::Request(Message::InitProducerId(request)) => {
            CLOCK.init_producer_id(request.keep_prepared_txn, current)
        }
        Input::Request(Message::EndTxn(_)) => CLOCK.end_txn(current),
        Input::Request(_) => CLOCK.early(),
        Input::AppendResult(_) | Input::MarkerResult(..) | Input::Timeout => CLOCK.late(),
        Input::Expiry => CLOCK.much_later(),
    }
}

fn encode(record: Option<&TransactionMetadata>) -> Result<LogRecord, Unmapped> {
    map::log_record(TOPICS, RecordForm::at(CLOCK), ID, record)
}

/// The record must have the bytes that a start state loads, or it could hold something that the model's value omits.
fn append(record: &LogRecord) -> Result<Message, Unmapped> {
    let (transactional_id, value) = map::read_log_record(TOPICS, record)?;
    if encode(value.as_ref())? != *record {
        let fields = record
            .value
            .as_deref()
            .map(TransactionLogValue::decode_with_last_epoch);
        return Err(Unmapped::new("the appended record", fields));
    }
    Ok(Message::AppendTxnRecord(AppendTxnRecord {
        broker: BROKER,
        coordinator_epoch: COORDINATOR_EPOCH,
        transactional_id,
        value,
    }))
}

fn marker(ticket: &MarkerTicket, partition: PartitionIndex) -> Result<Message, Unmapped> {
    Ok(Message::WriteTxnMarkers(WriteTxnMarkers {
        broker: BROKER,
        coordinator_epoch: map::spec_coordinator_epoch(ticket.coordinator_epoch)?,
        transactional_id: map::spec_transactional_id(&ticket.transactional_id)?,
        round: 0,
        partition,
        identity: map::spec_identity(ticket.producer)?,
        result: map::spec_result(ticket.result),
        version: map::spec_version(ticket.transaction_version),
        ghost: Ghost::NONE,
    }))
}
