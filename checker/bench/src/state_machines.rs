//! `fencepost bench core`: the throughput of the coordinator state machine with 100,000 transactional IDs, and the memory per
//! idle ID.

use super::rows::{Row, print};
use crate::args::Bench;
use fencepost::coordinator::{
    AddPartitionsToTxn, AddPartitionsToTxnForm, AppendOutcome, Authorization, Claim, Config,
    Coordinator, Correlation, Effect, Effects, EndTxn, InitProducerId, Input, Leadership,
    MarkerOutcome, PartitionAccess, ProducerIdBlock, Request, Response,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::*;
use fencepost_model::exit::{Exit, Failure};
use fencepost_search::resident_bytes;
use std::time::{Duration, Instant};

const IDS: usize = 100_000;
/// Coprime to the number of IDs, so that consecutive requests use distant IDs.
const STRIDE: usize = 61_803;
/// The number of requests handled before their appends complete, as in a group commit.
const GROUP: usize = 1_000;
/// The partitions of a large transaction, and the number of additions that each row measures.
const PARTITIONS: usize = 1_000;
const ADDITIONS: usize = 100;
const NOW: Timestamp = Timestamp::from_millis(1_700_000_000_000);

/// Runs the benchmark on one CPU core, and reports the fastest repetition.
pub(crate) fn run(args: &Bench, json: bool) -> Result<Exit, Failure> {
    let (mut fixture, bytes) = Fixture::open()?;
    let mut rows: Vec<Row> = Vec::new();
    for _ in 0..args.repeats() {
        let round = fixture.round()?;
        if rows.is_empty() {
            rows = round;
            continue;
        }
        for (best, row) in rows.iter_mut().zip(round) {
            if row.seconds < best.seconds {
                *best = row;
            }
        }
    }
    let mut idle = Row::of("idle_transactional_id", 1, IDS as u64, 0, 0.0);
    idle.bytes_per_state = bytes.map(|bytes| bytes as f64 / IDS as f64);
    rows.push(idle);
    print(&rows, json)?;
    Ok(Exit::AsExpected)
}

/// A coordinator that leads every transaction log partition, with its transactional IDs and their producers' state.
struct Fixture {
    coordinator: Coordinator,
    names: Vec<String>,
    claims: Vec<Claim>,
    next_producer_id: i64,
}

impl Fixture {
    /// Initialises every transactional ID, and returns the resulting memory growth in bytes.
    fn open() -> Result<(Self, Option<u64>), Failure> {
        let config = Config::default();
        let mut coordinator = Coordinator::new(config, TransactionVersion::V2);
        for partition in 0..config.transaction_log_partitions {
            let coordinator_epoch = CoordinatorEpoch::new(1);
            for rendered in [
                Leadership::Elected {
                    partition,
                    coordinator_epoch,
                },
                Leadership::Loaded {
                    partition,
                    coordinator_epoch,
                },
            ] {
                coordinator.step(Input::Leadership(rendered), NOW);
            }
        }
        let nobody = Claim {
            producer_id: None,
            producer_epoch: None,
        };
        let mut fixture = Self {
            coordinator,
            names: (0..IDS)
                .map(|id| format!("payments-service-{id}"))
                .collect(),
            claims: vec![nobody; IDS],
            next_producer_id: 0,
        };
        let before = resident_bytes();
        for id in 0..IDS {
            fixture.initialise(id)?;
        }
        let after = resident_bytes();
        Ok((
            fixture,
            after
                .zip(before)
                .map(|(now, then)| now.saturating_sub(then)),
        ))
    }

    fn initialise(&mut self, id: usize) -> Result<(), Failure> {
        let request = |name: &str| {
            Request::InitProducerId(InitProducerId {
                version: 5,
                transactional_id: Some(TransactionalId::new(name)),
                transaction_timeout_ms: 60_000,
                expected_producer_id: None,
                expected_producer_epoch: None,
                enable_2pc: false,
                keep_prepared_txn: false,
                authorization: Authorization::Allowed,
                two_phase_commit_authorization: Authorization::Denied,
            })
        };
        // When the producer ID block is exhausted, the first attempt only requests the next block.
        for _ in 0..2 {
            let input = Input::Request(Correlation(id as u64), request(&self.names[id]));
            let effects = self.coordinator.step(input, NOW);
            self.finish(effects)?;
            if self.claims[id].producer_id.is_some() {
                return Ok(());
            }
        }
        Err(unexpected("InitProducerId returned no producer ID"))
    }

    /// Runs one transaction per ID, and measures both the decision time and the total time.
    fn round(&mut self) -> Result<Vec<Row>, Failure> {
        let began = Instant::now();
        let (mut adding, mut ending) = (Duration::ZERO, Duration::ZERO);
        let order: Vec<usize> = (0..IDS).map(|at| at * STRIDE % IDS).collect();
        for group in order.chunks(GROUP) {
            adding += self.decide(group, |fixture, id| fixture.add_partitions(id))?;
            ending += self.decide(group, |fixture, id| fixture.end(id))?;
        }
        let whole = began.elapsed();
        let ids = IDS as u64;
        let row = |name, took: Duration| Row::of(name, 1, ids, ids, took.as_secs_f64());
        let mut rows = vec![
            row("add_partitions_to_txn", adding),
            row("end_txn", ending),
            row("whole_transaction", whole),
        ];
        rows.extend(self.large_transaction()?);
        Ok(rows)
    }

    /// Adds 1,000 partitions to one transaction, one at a time, and times the first and last additions. Each log record lists all
    /// partitions, so the last additions cost more.
    fn large_transaction(&mut self) -> Result<[Row; 2], Failure> {
        let id = 0;
        let (mut first, mut last) = (Duration::ZERO, Duration::ZERO);
        for at in 0..PARTITIONS {
            let took = self.decide(&[id], |fixture, id| fixture.add_partition(id, at))?;
            if at < ADDITIONS {
                first += took;
            } else if at + ADDITIONS >= PARTITIONS {
                last += took;
            }
        }
        self.decide(&[id], |fixture, id| fixture.end(id))?;
        let of = ADDITIONS as u64;
        let row = |name, took: Duration| Row::of(name, 1, of, of, took.as_secs_f64());
        Ok([
            row("add_first_100_of_1000_partitions", first),
            row("add_last_100_of_1000_partitions", last),
        ])
    }

    /// Processes a group of requests, then completes the operations that they started. Only the decisions are timed.
    fn decide(
        &mut self,
        group: &[usize],
        request: impl Fn(&Self, usize) -> Request,
    ) -> Result<Duration, Failure> {
        let inputs = group.iter().map(|id| {
            let request = request(self, *id);
            Input::Request(Correlation(*id as u64), request)
        });
        let inputs: Vec<Input> = inputs.collect();
        let mut decided = Vec::with_capacity(GROUP);
        let began = Instant::now();
        for input in inputs {
            decided.push(self.coordinator.step(input, NOW));
        }
        let took = began.elapsed();
        for effects in decided {
            if !matches!(effects.as_slice(), [Effect::Append { .. }]) {
                return Err(unexpected("the coordinator rejected a request"));
            }
            self.finish(effects)?;
        }
        Ok(took)
    }

    fn add_partitions(&self, id: usize) -> Request {
        self.add_partition(id, id % 32)
    }

    fn add_partition(&self, id: usize, partition: usize) -> Request {
        let partition = TopicPartition::new("payments", partition as i32);
        Request::AddPartitionsToTxn(AddPartitionsToTxn {
            form: AddPartitionsToTxnForm::Broker,
            transactional_id: TransactionalId::new(&self.names[id]),
            claim: self.claims[id],
            partitions: vec![(partition, PartitionAccess::Allowed)],
            authorization: Authorization::Allowed,
        })
    }

    fn end(&self, id: usize) -> Request {
        Request::EndTxn(EndTxn {
            version: 5,
            transactional_id: TransactionalId::new(&self.names[id]),
            claim: self.claims[id],
            result: TransactionResult::Commit,
            authorization: Authorization::Allowed,
        })
    }

    /// Acts as the I/O layer: completes appends and marker writes until no effect is left.
    fn finish(&mut self, effects: Effects) -> Result<(), Failure> {
        let mut left = effects;
        while let Some(effect) = left.pop() {
            let input = match effect {
                Effect::Append { ticket, .. } => {
                    Input::AppendFinished(ticket, AppendOutcome::Written)
                }
                Effect::SendMarkers { ticket, partitions } => {
                    let written = MarkerOutcome::Answered(ErrorCode::None);
                    let outcomes = partitions.into_iter().map(|it| (it, written)).collect();
                    Input::MarkersAnswered(ticket, outcomes)
                }
                Effect::Reply(to, response) => {
                    self.on_response(to.0 as usize, &response)?;
                    continue;
                }
                Effect::AllocateProducerIds => {
                    let block = ProducerIdBlock {
                        first: ProducerId::new(self.next_producer_id),
                        len: 1_000,
                    };
                    self.next_producer_id += 1_000;
                    Input::ProducerIdBlockArrived(Some(block))
                }
                Effect::Loaded { .. }
                | Effect::LoadFailed { .. }
                | Effect::MarkerAbandoned { .. } => {
                    return Err(unexpected("unexpected log load or abandoned marker"));
                }
            };
            left.extend(self.coordinator.step(input, NOW));
        }
        Ok(())
    }

    /// Records the producer ID and epoch from a response.
    fn on_response(&mut self, id: usize, response: &Response) -> Result<(), Failure> {
        let producer = match response {
            Response::InitProducerId(Ok(initialised)) => initialised.producer,
            Response::EndTxn(Ok(Some(producer))) => *producer,
            Response::AddPartitionsToTxn(Ok(_))
            | Response::InitProducerId(Err(ErrorCode::CoordinatorLoadInProgress)) => return Ok(()),
            Response::InitProducerId(Err(_))
            | Response::EndTxn(_)
            | Response::AddPartitionsToTxn(Err(_))
            | Response::AddOffsetsToTxn(_)
            | Response::DescribeTransactions(_)
            | Response::ListTransactions(_) => {
                return Err(unexpected("the coordinator rejected a request"));
            }
        };
        self.claims[id] = Claim {
            producer_id: Some(producer.producer_id),
            producer_epoch: Some(producer.producer_epoch),
        };
        Ok(())
    }
}

fn unexpected(what: &str) -> Failure {
    Failure::Internal(format!("the benchmark failed: {what}"))
}
