//! Tests of the coordinator through its one entry point.
//!
//! They cover what the model leaves out: times, sizes, old request versions, invalid requests and several transactional IDs.
//! `conformance/refinement` compares every other input with the model, in every state.

mod add_partitions_to_txn;
mod additions;
mod describe;
mod durability;
mod end_txn_tv1;
mod end_txn_tv2;
mod expired_ids;
mod fencing;
mod init_producer_id;
mod kept_transaction;
mod load;
mod markers;
mod random;
mod state_transitions;
mod sweeps;
mod tables;
mod txn_log;

use super::{
    AddOffsetsToTxn, AddPartitionsToTxn, AddPartitionsToTxnForm, AppendOutcome, AppendTicket,
    Authorization, Claim, Config, Coordinator, Correlation, Effect, Effects, EndTxn,
    InitProducerId, InitializedProducer, Input, Leadership, LogRecord, MarkerOutcome, MarkerTicket,
    PartitionAccess, PartitionSet, ProducerIdBlock, Request, Response, Slot, TransactionMetadata,
    TransactionState,
};
use crate::error_code::ErrorCode;
use crate::types::{
    CoordinatorEpoch, ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TopicPartition,
    TransactionResult, TransactionVersion, TransactionalId,
};

const TV1: TransactionVersion = TransactionVersion::V1;
const TV2: TransactionVersion = TransactionVersion::V2;
const COMMIT: TransactionResult = TransactionResult::Commit;
const ABORT: TransactionResult = TransactionResult::Abort;
/// The last epoch that a client may hold.
const EXH: i16 = 32766;
/// The epoch of a fence or a marker beyond it.
const MAX: i16 = 32767;
/// The first producer id of the block that every test coordinator has.
const P: i64 = 1000;

fn id() -> TransactionalId {
    TransactionalId::new("txn")
}

fn epoch(raw: i32) -> CoordinatorEpoch {
    CoordinatorEpoch::new(raw)
}

fn claim(producer_id: i64, producer_epoch: i16) -> Claim {
    Claim {
        producer_id: ProducerId::from_wire(producer_id),
        producer_epoch: ProducerEpoch::from_wire(producer_epoch),
    }
}

fn producer(producer_id: i64, producer_epoch: i16) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch {
        producer_id: ProducerId::new(producer_id),
        producer_epoch: ProducerEpoch::new(producer_epoch),
    }
}

fn p0() -> TopicPartition {
    TopicPartition::new("t", 0)
}

fn p1() -> TopicPartition {
    TopicPartition::new("t", 1)
}

fn init(expected: Option<(i64, i16)>) -> InitProducerId {
    InitProducerId {
        version: 5,
        transactional_id: Some(id()),
        transaction_timeout_ms: 60_000,
        expected_producer_id: expected.and_then(|(id, _)| ProducerId::from_wire(id)),
        expected_producer_epoch: expected.and_then(|(_, epoch)| ProducerEpoch::from_wire(epoch)),
        enable_2pc: false,
        keep_prepared_txn: false,
        authorization: Authorization::Allowed,
        two_phase_commit_authorization: Authorization::Allowed,
    }
}

fn init_kept() -> InitProducerId {
    InitProducerId {
        version: 6,
        keep_prepared_txn: true,
        ..init(None)
    }
}

fn add(
    form: AddPartitionsToTxnForm,
    claim: Claim,
    partitions: &[TopicPartition],
) -> AddPartitionsToTxn {
    AddPartitionsToTxn {
        form,
        transactional_id: id(),
        claim,
        partitions: partitions
            .iter()
            .map(|partition| (partition.clone(), PartitionAccess::Allowed))
            .collect(),
        authorization: Authorization::Allowed,
    }
}

fn add_offsets(claim: Claim) -> AddOffsetsToTxn {
    AddOffsetsToTxn {
        version: 4,
        transactional_id: id(),
        claim,
        group_id: "my-transactional-id".into(),
        authorization: Authorization::Allowed,
        group_authorization: Authorization::Allowed,
    }
}

fn end(version: i16, claim: Claim, result: TransactionResult) -> EndTxn {
    EndTxn {
        version,
        transactional_id: id(),
        claim,
        result,
        authorization: Authorization::Allowed,
    }
}

/// A coordinator with a clock, whose effects are completed on demand.
#[derive(Clone)]
struct Fixture {
    coordinator: Coordinator,
    now: Timestamp,
    /// Appends not finished yet.
    appends: Vec<AppendTicket>,
    /// Markers in flight.
    markers: Vec<(MarkerTicket, TopicPartition)>,
    /// Every record that was written.
    log: Vec<LogRecord>,
    unwritten: Vec<Vec<LogRecord>>,
    /// Responses in the order of arrival.
    responses: Vec<Response>,
    /// Everything else.
    others: Vec<Effect>,
}

impl Fixture {
    /// A coordinator with a block of producer ids from [`P`] that leads nothing, and deletes an ID as soon as it expires.
    fn idle(level: TransactionVersion) -> Self {
        let config = Config {
            transaction_log_partitions: 1,
            two_phase_commit_enable: true,
            expired_id_bytes: 0,
            ..Config::default()
        };
        let mut fixture = Self {
            coordinator: Coordinator::new(config, level),
            now: Timestamp::from_millis(1_000_000),
            appends: Vec::new(),
            markers: Vec::new(),
            log: Vec::new(),
            unwritten: Vec::new(),
            responses: Vec::new(),
            others: Vec::new(),
        };
        fixture.step(Input::ProducerIdBlockArrived(Some(ProducerIdBlock {
            first: ProducerId::new(P),
            len: 1000,
        })));
        fixture
    }

    /// The same, leading partition 0 at epoch 3.
    fn new(level: TransactionVersion) -> Self {
        let mut fixture = Self::idle(level);
        fixture.load(3, &[]);
        fixture.others.clear();
        fixture
    }

    fn load(&mut self, coordinator_epoch: i32, records: &[LogRecord]) {
        let (partition, coordinator_epoch) = (0, epoch(coordinator_epoch));
        self.step(Input::Leadership(Leadership::Elected {
            partition,
            coordinator_epoch,
        }));
        let records = records.to_vec();
        self.step(Input::Leadership(Leadership::Replayed {
            partition,
            coordinator_epoch,
            records,
        }));
        self.step(Input::Leadership(Leadership::Loaded {
            partition,
            coordinator_epoch,
        }));
    }

    /// A coordinator that has loaded this metadata from its log.
    fn given(level: TransactionVersion, metadata: &TransactionMetadata) -> Self {
        let mut fixture = Self::idle(level);
        let record = super::txn_log::record(&id(), metadata, level);
        fixture.load(3, &[record]);
        fixture.others.clear();
        fixture
    }

    fn step(&mut self, input: Input) {
        let effects = self.coordinator.step(input, self.now);
        self.file(effects);
    }

    fn file(&mut self, effects: Effects) {
        for effect in effects {
            match effect {
                Effect::Append {
                    ticket, records, ..
                } => {
                    self.appends.push(ticket);
                    self.unwritten.push(records);
                }
                Effect::SendMarkers { ticket, partitions } => {
                    self.markers.extend(
                        partitions
                            .into_iter()
                            .map(|partition| (ticket.clone(), partition)),
                    );
                }
                Effect::Reply(_, response) => self.responses.push(response),
                Effect::AllocateProducerIds
                | Effect::Loaded { .. }
                | Effect::LoadFailed { .. }
                | Effect::MarkerAbandoned { .. } => self.others.push(effect),
            }
        }
    }

    fn submit(&mut self, request: Request) {
        self.step(Input::Request(Correlation(7), request));
    }

    /// Completes the oldest append.
    fn append(&mut self, outcome: AppendOutcome) {
        let (ticket, records) = (self.appends.remove(0), self.unwritten.remove(0));
        if outcome == AppendOutcome::Written {
            self.log.extend(records);
        }
        self.step(Input::AppendFinished(ticket, outcome));
    }

    /// Completes the oldest marker.
    fn marker(&mut self, outcome: MarkerOutcome) {
        let (ticket, partition) = self.markers.remove(0);
        self.step(Input::MarkersAnswered(ticket, vec![(partition, outcome)]));
    }

    /// Lets every append and every marker succeed until none is pending.
    fn settle(&mut self) {
        while !self.appends.is_empty() || !self.markers.is_empty() {
            if self.appends.is_empty() {
                self.marker(MarkerOutcome::Answered(ErrorCode::None));
            } else {
                self.append(AppendOutcome::Written);
            }
        }
    }

    /// Sends a request, and lets appends succeed until it has a response. Markers stay in flight.
    fn call(&mut self, request: Request) -> Response {
        self.responses.clear();
        self.submit(request);
        while self.responses.is_empty() {
            self.append(AppendOutcome::Written);
        }
        self.responses.remove(0)
    }

    fn init(&mut self, request: InitProducerId) -> Result<ProducerIdAndEpoch, ErrorCode> {
        self.init_kept(request).map(|response| {
            assert_eq!(response.ongoing, None);
            response.producer
        })
    }

    fn init_kept(&mut self, request: InitProducerId) -> Result<InitializedProducer, ErrorCode> {
        match self.call(Request::InitProducerId(request)) {
            Response::InitProducerId(response) => response,
            other => panic!("{other:?}"),
        }
    }

    /// The results of the requested partitions, which must all be equal.
    fn add(&mut self, request: AddPartitionsToTxn) -> ErrorCode {
        match self.call(Request::AddPartitionsToTxn(request)) {
            Response::AddPartitionsToTxn(Ok(outcomes)) => {
                let first = outcomes[0].1;
                assert!(
                    outcomes.iter().all(|(_, outcome)| *outcome == first),
                    "{outcomes:?}"
                );
                first
            }
            other => panic!("{other:?}"),
        }
    }

    fn add_offsets(&mut self, request: AddOffsetsToTxn) -> Result<(), ErrorCode> {
        match self.call(Request::AddOffsetsToTxn(request)) {
            Response::AddOffsetsToTxn(response) => response,
            other => panic!("{other:?}"),
        }
    }

    fn end(&mut self, request: EndTxn) -> Result<Option<ProducerIdAndEpoch>, ErrorCode> {
        match self.call(Request::EndTxn(request)) {
            Response::EndTxn(response) => response,
            other => panic!("{other:?}"),
        }
    }

    fn slot(&self) -> &Slot {
        self.coordinator
            .owner(&id())
            .expect("led")
            .get(&id())
            .expect("known")
    }

    fn now_holds(&self) -> &TransactionMetadata {
        self.slot().current()
    }

    /// The current state, producer ID and epoch.
    fn brief(&self) -> (TransactionState, i64, i16) {
        let metadata = self.now_holds();
        (
            metadata.state,
            metadata.producer_id.get(),
            ProducerEpoch::to_wire(metadata.producer_epoch),
        )
    }

    /// A transaction of `p0` opened by producer [`P`] at epoch 0.
    fn ongoing(level: TransactionVersion) -> Self {
        let mut fixture = Self::new(level);
        assert_eq!(fixture.init(init(None)), Ok(producer(P, 0)));
        assert_eq!(
            fixture.add(add(AddPartitionsToTxnForm::Broker, claim(P, 0), &[p0()])),
            ErrorCode::None
        );
        fixture
    }
}

/// Logged metadata with this state, producer ID and epoch. Ongoing and prepared transactions contain `p0`.
fn stored(state: TransactionState, producer_id: i64, producer_epoch: i16) -> TransactionMetadata {
    let open = match state {
        TransactionState::Ongoing
        | TransactionState::PrepareCommit
        | TransactionState::PrepareAbort => true,
        TransactionState::Empty
        | TransactionState::CompleteCommit
        | TransactionState::CompleteAbort
        | TransactionState::Dead
        | TransactionState::PrepareEpochFence => false,
    };
    TransactionMetadata {
        producer_epoch: ProducerEpoch::from_wire(producer_epoch),
        state,
        partitions: if open {
            PartitionSet::default().with(&[p0()])
        } else {
            PartitionSet::default()
        },
        start_timestamp: (state != TransactionState::Empty)
            .then(|| Timestamp::from_millis(999_000)),
        client_transaction_version: TV2,
        ..TransactionMetadata::new(
            ProducerId::new(producer_id),
            super::TransactionTimeout::Millis(60_000),
            Timestamp::from_millis(999_500),
        )
    }
}
