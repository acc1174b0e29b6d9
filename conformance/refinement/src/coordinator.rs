//! The coordinator loads each record that satisfies the invariant, and gets each input of transaction version 2.

use crate::domain::{PRODUCER_IDS, coordinator_epochs, of_id, of_pair};
use crate::{equal, failure};
use fencepost::coordinator::*;
use fencepost::error_code::ErrorCode;
use fencepost::records::transaction_log::{
    TransactionLogKey, TransactionLogValue, TransactionLogValueVersion,
};
use fencepost::types::*;
use fencepost_proof::refinement::{Execution, Mismatch, Production, StepFailure};
use fencepost_proof::{Protocol, Value};

/// Late enough for every timeout and expiry.
const NOW: Timestamp = Timestamp::from_millis(1 << 40);
/// The abstract sender of the request: instance Q, in its transaction Q#0. The log's transaction is P#0.
const SENDER: Value = 2;
const SENDERS_TXN: Value = 32;
const LOGGED_TXN: Value = 16;

type Record = TransactionLogValue;

pub(crate) fn check(protocol: &Protocol, result: &mut Production) -> Result<(), Box<StepFailure>> {
    let requests = requests();
    for record in records().into_iter().map(Some).chain([None]) {
        for has_fixes in [false, true] {
            let Some(mut start) = Run::new(protocol, record.clone(), has_fixes) else {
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
                    |client_transaction_version| Record {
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
    records
}

fn requests() -> Vec<Input> {
    let authorization = Authorization::Allowed;
    let mut requests = Vec::from([false, true].map(|keeps| {
        Request::InitProducerId(InitProducerId {
            version: 6,
            transactional_id: Some(id()),
            transaction_timeout_ms: 1,
            expected_producer_id: None,
            expected_producer_epoch: None,
            enable_2pc: keeps,
            keep_prepared_txn: keeps,
            authorization,
            two_phase_commit_authorization: authorization,
        })
    }));
    for producer_id in PRODUCER_IDS[..4].iter().copied().map(Some).chain([None]) {
        for producer_epoch in coordinator_epochs().map(Some).chain([None]) {
            let claim = Claim {
                producer_id,
                producer_epoch,
            };
            requests.extend(
                [TransactionResult::Commit, TransactionResult::Abort].map(|result| {
                    Request::EndTxn(EndTxn {
                        version: 5,
                        transactional_id: id(),
                        claim,
                        result,
                        authorization,
                    })
                }),
            );
            requests.extend(partitions(2).into_iter().map(|partition| {
                Request::AddPartitionsToTxn(AddPartitionsToTxn {
                    form: AddPartitionsToTxnForm::Broker,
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

/// The abstract state of a record, as symbols with their arguments and values. A record that transaction version 2 does not
/// write has none.
fn image(record: Option<&Record>) -> Option<Vec<(&'static str, Vec<Value>, Value)>> {
    let Some(record) = record else {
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
    (phase == 1 || record.client_transaction_version == TransactionVersion::V2).then_some(facts)
}

/// The production coordinator, the last record that it has replicated, and the abstract protocol that follows them.
#[derive(Clone)]
struct Run<'a> {
    coordinator: Coordinator,
    record: Option<Record>,
    execution: Execution<'a>,
    markers: Option<(MarkerTicket, Vec<TopicPartition>)>,
}

impl<'a> Run<'a> {
    fn new(protocol: &'a Protocol, record: Option<Record>, has_fixes: bool) -> Option<Self> {
        let mut execution = Execution::new(protocol);
        for (symbol, arguments, value) in image(record.as_ref())? {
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
        for p in (0..2).filter(|_| phase == 3) {
            execution.set(
                "marker",
                &[p, stored, LOGGED_TXN, commits],
                execution.get("member", &[p]),
            );
        }
        let config = Config {
            transaction_log_partitions: 1,
            two_phase_commit_enable: true,
            ..Config::default()
        };
        let mut coordinator = Coordinator::new(config, TransactionVersion::V2);
        coordinator.set_protocol_fixes(has_fixes);
        Some(Self {
            coordinator,
            record,
            execution,
            markers: None,
        })
    }

    fn load(&mut self) -> Result<(), Mismatch> {
        let (partition, coordinator_epoch) = (0, CoordinatorEpoch::new(0));
        let key = TransactionLogKey {
            transactional_id: id(),
        }
        .encode()
        .expect("the ID is short");
        let value = self.record.as_ref().map(|it| {
            it.encode(TransactionLogValueVersion::V1)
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
                    Effect::Reply(_, response) => self.response(&response, argument)?,
                    Effect::SendMarkers { ticket, partitions } => {
                        self.send_markers(ticket, partitions)?
                    }
                    _ => {}
                }
            }
            if let Some((ticket, records)) = append {
                equal("the number of appended records", records.len(), 1)?;
                self.record = records[0]
                    .value
                    .as_ref()
                    .map(|it| Record::decode(it).expect("a valid record"));
                self.appended(&ticket, argument)?;
                effects = self
                    .coordinator
                    .step(Input::AppendFinished(ticket, AppendOutcome::Written), NOW);
            }
        }
        self.is_cached_by(&self.coordinator)
    }

    /// Sets what the input shows about its sender. Returns the outcome of an EndTxn, or the partition to add.
    fn assume(&mut self, input: &Input) -> Value {
        let execution = &mut self.execution;
        let (claim, argument) = match input {
            Input::Request(_, Request::EndTxn(it)) => {
                (it.claim, (it.result == TransactionResult::Commit).into())
            }
            Input::Request(_, Request::AddPartitionsToTxn(it)) => {
                (it.claim, it.partitions[0].0.partition)
            }
            Input::Request(_, Request::InitProducerId(it)) => {
                execution.set("keeps", &[SENDER], it.keep_prepared_txn.into());
                return 0;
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
        execution.set("commit_requested", &[held], argument);
        argument
    }

    fn appended(&mut self, ticket: &AppendTicket, argument: Value) -> Result<(), Mismatch> {
        let facts = image(self.record.as_ref()).unwrap_or_default();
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
        match then {
            Then::AnswerInitProducerId(..) => match self.execution.get("phase", &[]) {
                0 => self.take("init_new", &[SENDER, stored]),
                2 => self.take("init_keep", &[SENDER, next]),
                _ => self.take("init_bump", &[SENDER, stored]),
            },
            Then::AnswerFencedInitProducerId(..) => self.take("fence", &[stored, next]),
            Then::AnswerAddPartitionsToTxn(..) | Then::AnswerAddOffsetsToTxn(..) => {
                self.take("add_partition", &[argument, SENDERS_TXN])
            }
            Then::AnswerEndTxn(..) => self.take("end_txn", &[SENDERS_TXN, stored, next, argument]),
            Then::AbortTimedOut => self.take("time_out", &[stored, next]),
            Then::Complete => self.take("complete", &[]),
        }
    }

    /// Takes an action, which must lead to the last replicated record.
    fn take(&mut self, action: &'static str, arguments: &[Value]) -> Result<(), Mismatch> {
        self.execution.step(action, arguments)?;
        let Some(facts) = image(self.record.as_ref()) else {
            return equal("a record without an image", &self.record, &None);
        };
        facts.iter().try_for_each(|(symbol, arguments, value)| {
            self.execution.expect(symbol, arguments, *value)
        })
    }

    /// A success without an append must be an action that leaves the record as it is.
    fn response(&mut self, response: &Response, argument: Value) -> Result<(), Mismatch> {
        let of = |it: ProducerIdAndEpoch| of_pair(it.producer_id, it.producer_epoch);
        match response {
            Response::InitProducerId(Ok(it)) => {
                let stored = self.execution.get("stored", &[]);
                let kept = (self.execution.get("has_next", &[]) != 0).then_some(stored);
                equal("the ongoing transaction", it.ongoing.map(of), kept)?;
                self.execution
                    .expect("init_response", &[SENDER, of(it.producer)], 1)
            }
            Response::EndTxn(Ok(producer)) => {
                let (x, previous) = (producer.map_or(0, of), self.execution.get("prev_pid", &[]));
                if self
                    .execution
                    .get("end_response", &[SENDERS_TXN, x, argument])
                    != 0
                {
                    return Ok(());
                }
                self.take("retry_end_txn", &[SENDERS_TXN, x, previous, argument])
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
        equal(
            "the marker's version",
            ticket.transaction_version,
            TransactionVersion::V2,
        )?;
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
                it.producer_epoch,
                it.next_producer_epoch,
                it.client_transaction_version,
                partitions,
            )
        });
        let logged = self.record.as_ref().map(|it| {
            let ids = (it.producer_id, it.previous_producer_id, it.next_producer_id);
            let partitions =
                is_settled.then(|| it.transaction_partitions.as_deref().unwrap_or_default());
            (
                it.transaction_status,
                ids,
                it.producer_epoch,
                it.next_producer_epoch,
                it.client_transaction_version,
                partitions,
            )
        });
        equal("the cached record", cached, logged)
    }
}
