//! The coordinator loads each record that satisfies the invariant, and gets each input of the protocol's transaction version.

use crate::domain::{PRODUCER_IDS, coordinator_epochs, of_id, of_pair};
use crate::{equal, failure};
use fencepost::coordinator::*;
use fencepost::error_code::ErrorCode;
use fencepost::records::transaction_log::{
    TransactionLogKey, TransactionLogValue, TransactionLogValueVersion,
};
use fencepost::types::*;
use fencepost_proof::refinement::{Execution, Mismatch, Production, StepFailure};
use fencepost_proof::{Protocol, Value, Version};

/// Late enough for every timeout and expiry.
const NOW: Timestamp = Timestamp::from_millis(1 << 40);
/// The abstract sender of the request: instance Q, in its transaction Q#0. The log's transaction is P#0.
const SENDER: Value = 2;
const SENDERS_TXN: Value = 32;
const LOGGED_TXN: Value = 16;
const COORDINATOR_EPOCH: i32 = 3;

/// Symbols with their arguments and values.
type Facts = Vec<(&'static str, Vec<Value>, Value)>;

/// With its LastProducerEpoch.
type Record = (TransactionLogValue, Option<ProducerEpoch>);

pub(crate) fn check(protocol: &Protocol, result: &mut Production) -> Result<(), Box<StepFailure>> {
    let requests = requests(protocol.version);
    // A TV1 client also runs on a broker at `transaction.version` 2, which ends its transactions as TV2 does.
    let levels = match protocol.version {
        Version::Tv1 => &[TransactionVersion::V1, TransactionVersion::V2][..],
        Version::Tv2 => &[TransactionVersion::V2],
    };
    for record in records().into_iter().map(Some).chain([None]) {
        for &level in levels {
            let Some(mut start) = Run::new(protocol, record.clone(), level) else {
                continue;
            };
            result.states += 1;
            let loaded = start.load();
            loaded.map_err(|mismatch| failure(&record, &"load", mismatch))?;
            for input in requests.iter().chain(&start.marker_responses()) {
                result.steps += 1;
                let mut coordinator = start.coordinator.clone();
                let effects = coordinator.step(input.clone(), NOW);
                // Most requests are rejected, and need no abstract state.
                if effects.iter().all(is_rejection) && start.is_cached_by(&coordinator).is_ok() {
                    continue;
                }
                let mut run = Run {
                    coordinator,
                    ..start.clone()
                };
                run.follow(input, effects)
                    .map_err(|mismatch| failure(&record, input, mismatch))?;
                result.add(&run.execution);
            }
        }
    }
    Ok(())
}

fn id() -> TransactionalId {
    TransactionalId::new("t")
}

/// The producer ID and epoch of an epoch bump.
fn bump_of(input: &Input) -> Option<Claim> {
    let Input::Request(_, Request::InitProducerId(request)) = input else {
        return None;
    };
    request.expected_producer_id.is_some().then_some(Claim {
        producer_id: request.expected_producer_id,
        producer_epoch: request.expected_producer_epoch,
    })
}

fn partitions(count: i32) -> Vec<TopicPartition> {
    (0..count)
        .map(|index| TopicPartition::new("topic", index))
        .collect()
}

/// Every combination of fields. [`Run::new`] drops those that violate the invariant.
fn records() -> Vec<Record> {
    let [first, second, third, ..] = PRODUCER_IDS.map(Some);
    let epochs = || coordinator_epochs().map(Some);
    let mut nexts = vec![(None, None)];
    for next_id in [first, second] {
        nexts.extend(epochs().chain([None]).map(|epoch| (next_id, epoch)));
    }
    let mut records = Vec::new();
    for (transaction_status, count) in
        (0..6).flat_map(|status| (0..3).map(move |count| (status, count)))
    {
        for (producer_epoch, (next_producer_id, next_producer_epoch)) in
            epochs().flat_map(|epoch| nexts.iter().map(move |next| (epoch, *next)))
        {
            for previous_producer_id in [first, second, third] {
                records.extend([TransactionVersion::V0, TransactionVersion::V2].map(
                    |client_transaction_version| TransactionLogValue {
                        producer_id: PRODUCER_IDS[0],
                        previous_producer_id,
                        next_producer_id,
                        producer_epoch,
                        next_producer_epoch,
                        transaction_timeout_ms: 1,
                        transaction_status,
                        transaction_partitions: Some(partitions(count)),
                        last_update_timestamp: Timestamp::from_millis(0),
                        start_timestamp: None,
                        client_transaction_version,
                    },
                ));
            }
        }
    }
    // During a transaction the last epoch is only copied, so one value suffices.
    let with_last_epochs = |record: TransactionLogValue| {
        let is_idle = matches!(record.transaction_status, 0 | 4 | 5);
        let lasts = epochs()
            .chain([None])
            .take(if is_idle { usize::MAX } else { 1 });
        lasts.map(move |last| (record.clone(), last))
    };
    records.into_iter().flat_map(with_last_epochs).collect()
}

fn requests(version: Version) -> Vec<Input> {
    let authorization = Authorization::Allowed;
    let init = |expected_producer_id, expected_producer_epoch, keeps| {
        Request::InitProducerId(InitProducerId {
            version: 6,
            transactional_id: Some(id()),
            transaction_timeout_ms: 1,
            expected_producer_id,
            expected_producer_epoch,
            enable_2pc: keeps,
            keep_prepared_txn: keeps,
            authorization,
            two_phase_commit_authorization: authorization,
        })
    };
    let mut requests = vec![init(None, None, false)];
    let (end_txn_version, forms) = match version {
        Version::Tv1 => {
            let client = AddPartitionsToTxnForm::Client { version: 3 };
            (4, vec![client, AddPartitionsToTxnForm::VerifyOnly])
        }
        Version::Tv2 => {
            requests.push(init(None, None, true));
            (5, vec![AddPartitionsToTxnForm::Broker])
        }
    };
    for producer_id in PRODUCER_IDS[..4].iter().copied().map(Some).chain([None]) {
        for producer_epoch in coordinator_epochs().map(Some).chain([None]) {
            let claim = Claim {
                producer_id,
                producer_epoch,
            };
            if producer_id.is_some() {
                requests.push(init(producer_id, producer_epoch, false));
            }
            requests.extend(
                [TransactionResult::Commit, TransactionResult::Abort].map(|result| {
                    Request::EndTxn(EndTxn {
                        version: end_txn_version,
                        transactional_id: id(),
                        claim,
                        result,
                        authorization,
                    })
                }),
            );
            let additions = partitions(2)
                .into_iter()
                .flat_map(|it| forms.iter().map(move |form| (*form, it.clone())));
            requests.extend(additions.map(|(form, partition)| {
                Request::AddPartitionsToTxn(AddPartitionsToTxn {
                    form,
                    transactional_id: id(),
                    claim,
                    partitions: vec![(partition, PartitionAccess::Allowed)],
                    authorization,
                })
            }));
        }
    }
    let timers = [
        Input::AbortTimedOutTransactions,
        Input::RemoveExpiredTransactionalIds,
        Input::RetryCompletions,
    ];
    requests
        .into_iter()
        .map(|request| Input::Request(Correlation(0), request))
        .chain(timers)
        .collect()
}

fn is_rejection(effect: &Effect) -> bool {
    match effect {
        Effect::Reply(_, Response::AddPartitionsToTxn(Ok(outcomes))) => {
            outcomes.iter().all(|(_, error)| *error != ErrorCode::None)
        }
        Effect::Reply(_, response) => matches!(
            response,
            Response::InitProducerId(Err(_)) | Response::EndTxn(Err(_))
        ),
        _ => false,
    }
}

/// The abstract state of a record. One that this version does not write has none.
fn image(record: Option<&Record>, version: Version) -> Option<Facts> {
    let Some((record, last)) = record else {
        return Some(vec![("phase", vec![], 0)]);
    };
    let state = TransactionState::from_record(record.transaction_status)?;
    let (phase, commits) = match state {
        TransactionState::Empty => (1, false),
        TransactionState::Ongoing => (2, false),
        TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
            (3, state == TransactionState::PrepareCommit)
        }
        _ => (4, state == TransactionState::CompleteCommit),
    };
    let next = match (record.next_producer_id, record.next_producer_epoch) {
        (None, None) => 0,
        (Some(next), Some(epoch)) => of_pair(next, epoch),
        // A rotation logs no epoch.
        (Some(next), None) if phase == 3 => of_pair(next, ProducerEpoch::ZERO),
        _ => return None,
    };
    let stored = of_pair(record.producer_id, record.producer_epoch);
    let previous = of_id(Some(record.previous_producer_id?)).into();
    let mut facts = vec![
        ("phase", vec![], phase),
        ("commits", vec![], (phase == 3 && commits).into()),
        ("stored", vec![], stored),
        ("prev_pid", vec![], previous),
        ("has_next", vec![], (next != 0).into()),
        ("next", vec![], next),
        ("has_last", vec![], last.is_some().into()),
        ("last_epoch", vec![], last.map_or(0, |it| it.get().into())),
    ];
    facts.extend(
        (phase == 4).then(|| ("cached_complete", vec![stored, previous, commits.into()], 1)),
    );
    let members = record.transaction_partitions.as_deref().unwrap_or_default();
    facts.extend((0..2).map(|p| {
        (
            "member",
            vec![p],
            members.iter().any(|it| it.partition == p).into(),
        )
    }));
    let is_tv2 = record.client_transaction_version == TransactionVersion::V2;
    let is_tv1 = version == Version::Tv1 && next == 0;
    (phase == 1 || is_tv2 || is_tv1).then_some(facts)
}

/// The production coordinator, the last record that it has replicated, and the abstract protocol that follows them.
#[derive(Clone)]
struct Run<'a> {
    version: Version,
    coordinator: Coordinator,
    record: Option<Record>,
    execution: Execution<'a>,
    markers: Option<(MarkerTicket, Vec<TopicPartition>)>,
}

impl<'a> Run<'a> {
    fn new(
        protocol: &'a Protocol,
        record: Option<Record>,
        level: TransactionVersion,
    ) -> Option<Self> {
        let mut execution = Execution::new(protocol);
        for (symbol, arguments, value) in image(record.as_ref(), protocol.version)? {
            execution.set(symbol, &arguments, value);
        }
        if !execution.satisfies_lemmas() {
            return None;
        }
        execution.set("txn", &[], LOGGED_TXN);
        for id in &PRODUCER_IDS[..4] {
            execution.set("taken", &[of_id(Some(*id)).into()], 1);
        }
        let [phase, stored, commits] =
            ["phase", "stored", "commits"].map(|it| execution.get(it, &[]));
        for p in 0..2 {
            let is_member = execution.get("member", &[p]);
            if phase == 3 {
                execution.set("marker", &[p, stored, LOGGED_TXN, commits], is_member);
            } else {
                execution.set("verified", &[p, stored], is_member);
            }
        }
        let config = Config {
            transaction_log_partitions: 1,
            two_phase_commit_enable: true,
            // The abstract protocol's expiry is the deletion.
            expired_id_bytes: 0,
            ..Config::default()
        };
        let coordinator = Coordinator::new(config, level);
        Some(Self {
            version: protocol.version,
            coordinator,
            record,
            execution,
            markers: None,
        })
    }

    fn load(&mut self) -> Result<(), Mismatch> {
        let (partition, coordinator_epoch) = (0, CoordinatorEpoch::new(COORDINATOR_EPOCH));
        let key = TransactionLogKey {
            transactional_id: id(),
        }
        .encode()
        .expect("the ID is short");
        let value = self.record.as_ref().map(|(it, last)| {
            it.encode_with_last_epoch(TransactionLogValueVersion::V1, *last)
                .expect("the topic is short")
        });
        let records = vec![LogRecord { key, value }];
        let block = ProducerIdBlock {
            first: PRODUCER_IDS[4],
            len: 1000,
        };
        for input in [
            Input::ProducerIdBlockArrived(Some(block)),
            Input::Leadership(Leadership::Elected {
                partition,
                coordinator_epoch,
            }),
            Input::Leadership(Leadership::Replayed {
                partition,
                coordinator_epoch,
                records,
            }),
        ] {
            self.coordinator.step(input, NOW);
        }
        let input = Input::Leadership(Leadership::Loaded {
            partition,
            coordinator_epoch,
        });
        let effects = self.coordinator.step(input.clone(), NOW);
        self.follow(&input, effects)
    }

    /// Each outcome for the first partition, with each for the last.
    fn marker_responses(&self) -> Vec<Input> {
        let Some((ticket, partitions)) = &self.markers else {
            return Vec::new();
        };
        let errors = [
            ErrorCode::None,
            ErrorCode::NotLeaderOrFollower,
            ErrorCode::InvalidProducerEpoch,
            ErrorCode::TransactionCoordinatorFenced,
        ];
        let unsent = [
            MarkerOutcome::Disconnected,
            MarkerOutcome::LeaderNotAvailable,
            MarkerOutcome::NoSuchPartition,
        ];
        let outcomes = errors
            .map(MarkerOutcome::Answered)
            .into_iter()
            .chain(unsent);
        let pairs = outcomes
            .clone()
            .flat_map(|first| outcomes.clone().map(move |last| [first, last]));
        pairs
            .map(|pair| {
                Input::MarkersAnswered(
                    ticket.clone(),
                    partitions.iter().cloned().zip(pair).collect(),
                )
            })
            .collect()
    }

    /// Follows the effects of `input`. An append is replicated only after the effects beside it, which cannot rely on it.
    fn follow(&mut self, input: &Input, mut effects: Effects) -> Result<(), Mismatch> {
        let argument = self.assume(input);
        while !effects.is_empty() {
            let mut append = None;
            for effect in std::mem::take(&mut effects)
                .into_iter()
                .filter(|it| !is_rejection(it))
            {
                match effect {
                    Effect::Append {
                        ticket, records, ..
                    } => {
                        let earlier = append.replace((ticket, records));
                        equal("a second append", earlier, None)?;
                    }
                    Effect::Reply(_, response) => self.response(input, &response, argument)?,
                    Effect::SendMarkers { ticket, partitions } => {
                        self.send_markers(ticket, partitions)?
                    }
                    _ => {}
                }
            }
            if let Some((ticket, records)) = append {
                equal("the number of appended records", records.len(), 1)?;
                self.record = records[0].value.as_ref().map(|it| {
                    TransactionLogValue::decode_with_last_epoch(it).expect("a valid record")
                });
                self.appended(&ticket, argument)?;
                effects = self
                    .coordinator
                    .step(Input::AppendFinished(ticket, AppendOutcome::Written), NOW);
            }
        }
        self.is_cached_by(&self.coordinator)
    }

    /// Sets what the input shows about its sender. Returns the outcome of an EndTxn, the partition to add, or whether an
    /// InitProducerId is an epoch bump.
    fn assume(&mut self, input: &Input) -> Value {
        let execution = &mut self.execution;
        let (claim, argument) = match input {
            Input::Request(_, Request::EndTxn(it)) => {
                execution.set("ending", &[SENDERS_TXN], 1);
                (it.claim, (it.result == TransactionResult::Commit).into())
            }
            Input::Request(_, Request::AddPartitionsToTxn(it)) => {
                (it.claim, it.partitions[0].0.partition)
            }
            Input::Request(_, Request::InitProducerId(it)) => {
                execution.set("keeps", &[SENDER], it.keep_prepared_txn.into());
                let Some(claim) = bump_of(input) else {
                    return 0;
                };
                (claim, 1)
            }
            Input::MarkersAnswered(_, outcomes) => {
                for (p, outcome) in outcomes {
                    execution.set(
                        "acked",
                        &[p.partition],
                        (*outcome == MarkerOutcome::Answered(ErrorCode::None)).into(),
                    );
                    execution.set(
                        "deleted",
                        &[p.partition],
                        (*outcome == MarkerOutcome::NoSuchPartition).into(),
                    );
                }
                return 0;
            }
            _ => return 0,
        };
        let held = of_pair(claim.producer_id, claim.producer_epoch);
        execution.set("begun", &[SENDERS_TXN], 1);
        execution.set("held", &[SENDERS_TXN], held);
        execution.set("current", &[SENDERS_TXN], 1);
        execution.set("commit_requested", &[held], argument);
        execution.set("txn_commit_requested", &[SENDERS_TXN], argument);
        argument
    }

    fn appended(&mut self, ticket: &AppendTicket, argument: Value) -> Result<(), Mismatch> {
        let facts = image(self.record.as_ref(), self.version).unwrap_or_default();
        let value = |name| {
            facts
                .iter()
                .find(|(symbol, ..)| *symbol == name)
                .map_or(0, |fact| fact.2)
        };
        let (stored, next) = (value("stored"), value("next"));
        let AppendTicket::Transition { then, .. } = ticket else {
            return self.take("expire", &[]);
        };
        let after = if next == 0 { stored } else { next };
        let end = match self.version {
            Version::Tv1 => vec![SENDERS_TXN, argument],
            Version::Tv2 => vec![SENDERS_TXN, stored, next, argument],
        };
        match then {
            Then::AnswerInitProducerId(..) if argument == 1 => {
                if stored == self.execution.get("stored", &[]) {
                    return self.take("retry_bump", &[SENDERS_TXN, value("prev_pid"), 1]);
                }
                self.take("bump_epoch", &[SENDERS_TXN, stored])
            }
            Then::AnswerInitProducerId(..) => match self.execution.get("phase", &[]) {
                0 => self.take("init_new", &[SENDER, stored]),
                2 => self.take("init_keep", &[SENDER, next]),
                _ => self.take("init_bump", &[SENDER, stored]),
            },
            Then::AnswerFencedInitProducerId(..) => self.take("fence", &[stored, after]),
            Then::AnswerAddPartitionsToTxn(..) | Then::AnswerAddOffsetsToTxn(..) => {
                self.take("add_partition", &[argument, SENDERS_TXN])
            }
            Then::AnswerEndTxn(..) => self.take("end_txn", &end),
            Then::AbortTimedOut => self.take("time_out", &[stored, after]),
            Then::Complete => self.take("complete", &[]),
        }
    }

    /// Takes an action, which must lead to the last replicated record.
    fn take(&mut self, action: &'static str, arguments: &[Value]) -> Result<(), Mismatch> {
        self.execution.step(action, arguments)?;
        if matches!(self.record, Some((_, None))) {
            self.execution.step("lose_has_last", &[])?;
        }
        let Some(facts) = image(self.record.as_ref(), self.version) else {
            return equal("a record without an image", &self.record, &None);
        };
        facts.iter().try_for_each(|(symbol, arguments, value)| {
            self.execution.expect(symbol, arguments, *value)
        })
    }

    /// A success without an append must be an action that leaves the record as it is.
    fn response(
        &mut self,
        input: &Input,
        reply: &Response,
        argument: Value,
    ) -> Result<(), Mismatch> {
        let of = |it: ProducerIdAndEpoch| of_pair(it.producer_id, it.producer_epoch);
        let held = self.execution.get("held", &[SENDERS_TXN]);
        let previous = self.execution.get("prev_pid", &[]);
        let only_verifies = matches!(input, Input::Request(_, Request::AddPartitionsToTxn(it)) if it.form == AddPartitionsToTxnForm::VerifyOnly);
        match reply {
            Response::InitProducerId(Ok(it)) if bump_of(input).is_some() => {
                let fact = [SENDERS_TXN, of(it.producer), 0];
                if self.execution.get("end_response", &fact) == 0 {
                    self.take("retry_bump", &[SENDERS_TXN, previous, 0])?;
                }
                self.execution.expect("end_response", &fact, 1)
            }
            Response::InitProducerId(Ok(it)) => {
                let stored = self.execution.get("stored", &[]);
                let kept = (self.execution.get("has_next", &[]) != 0).then_some(stored);
                equal("the ongoing transaction", it.ongoing.map(of), kept)?;
                self.execution
                    .expect("init_response", &[SENDER, of(it.producer)], 1)
            }
            Response::EndTxn(Ok(producer)) => {
                let x = producer.map_or(held, of);
                if self
                    .execution
                    .get("end_response", &[SENDERS_TXN, x, argument])
                    != 0
                {
                    return Ok(());
                }
                self.take("retry_end_txn", &[SENDERS_TXN, x, previous, argument])
            }
            Response::AddPartitionsToTxn(Ok(_)) if only_verifies => {
                self.execution.expect("verified", &[argument, held], 1)
            }
            Response::AddPartitionsToTxn(Ok(_)) => {
                self.take("add_partition", &[argument, SENDERS_TXN])
            }
            _ => Ok(()),
        }
    }

    fn send_markers(
        &mut self,
        ticket: MarkerTicket,
        partitions: Vec<TopicPartition>,
    ) -> Result<(), Mismatch> {
        let (level, epoch) = (ticket.transaction_version, ticket.coordinator_epoch.get());
        match self.version {
            Version::Tv1 => equal("the marker's coordinator epoch", epoch, COORDINATOR_EPOCH)?,
            Version::Tv2 => equal("the marker's version", level, TransactionVersion::V2)?,
        }
        let m = of_pair(ticket.producer.producer_id, ticket.producer.producer_epoch);
        let (txn, commits) = (
            self.execution.get("txn", &[]),
            ticket.result == TransactionResult::Commit,
        );
        for p in &partitions {
            self.execution
                .expect("marker", &[p.partition, m, txn, commits.into()], 1)?;
        }
        self.markers = Some((ticket, partitions));
        Ok(())
    }

    /// The next step must start from what a load of the record would give, or single steps would not add up to an execution.
    fn is_cached_by(&self, coordinator: &Coordinator) -> Result<(), Mismatch> {
        let mut led = coordinator.partitions().values().filter_map(|it| match it {
            Ownership::Led(led) => led.transactions().values().next(),
            Ownership::Loading(_) => None,
        });
        let slot = led.next();
        // In Prepare the cache drops the partitions that have their marker.
        let is_settled = slot.is_some_and(|it| it.pending().is_none());
        let cached = slot.map(Slot::current).map(|it| {
            let ids = (it.producer_id, it.previous_producer_id, it.next_producer_id);
            let partitions = is_settled.then(|| it.partitions.as_slice());
            (
                it.state.status(),
                ids,
                (it.producer_epoch, it.last_producer_epoch),
                it.next_producer_epoch,
                it.client_transaction_version,
                partitions,
            )
        });
        let logged = self.record.as_ref().map(|(it, last)| {
            let ids = (it.producer_id, it.previous_producer_id, it.next_producer_id);
            let partitions =
                is_settled.then(|| it.transaction_partitions.as_deref().unwrap_or_default());
            (
                it.transaction_status,
                ids,
                (it.producer_epoch, *last),
                it.next_producer_epoch,
                it.client_transaction_version,
                partitions,
            )
        });
        equal("the cached record", cached, logged)
    }
}
