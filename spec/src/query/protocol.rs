//! Conditions on the protocol model.

use super::condition::*;
use super::observable::Observable;
use super::term::{MetadataField, Term};
use crate::client::Outcome;
use crate::coverage::{Cell, CellRequest};
use crate::error_code::ErrorCode;
use crate::fault::Fault;
use crate::message::{Message, RequestKind};
use crate::partition::{ParkedRequest, Partition, Record, RecordKind, read_committed_view};
use crate::properties;
use crate::trace::{fault_verb, request_word};
use crate::types::*;
use crate::world::{Action, State, World};

/// The requests whose successful response may wait for the transaction log.
const DEFERRED: [RequestKind; 4] = [
    RequestKind::InitProducerId,
    RequestKind::AddPartitionsToTxn,
    RequestKind::AddOffsetsToTxn,
    RequestKind::EndTxn,
];

impl Observable for World {
    fn observes(&self, fact: Fact) -> bool {
        let scenario = &self.scenario;
        let all = scenario.partitions + u8::from(scenario.offsets);
        let partition = |p: PartitionIndex| p.0 < all;
        let producer = |p: ProducerIndex| usize::from(p.0) < scenario.workloads.len();
        let reader = |n: u8| usize::from(n) < scenario.readers.len();
        let id = |id: u8| usize::from(id) < scenario.ids;
        let txn = |txn: Txn| match txn {
            Txn::Of(who, n) => {
                producer(who) && n < scenario.workloads[usize::from(who.0)].transactions
            }
            Txn::It => true,
        };
        let number = |number: Number| match number {
            Number::Literal(_) => true,
            Number::LastStableOffset(p) | Number::HighWatermark(p) | Number::LogEnd(p) => {
                partition(p)
            }
            Number::IdEpoch(n) => id(n),
            Number::ProducerEpoch(p) => producer(p),
            Number::Position(n) => reader(n),
            Number::CommittedOffset | Number::Generation => scenario.offsets,
        };
        match fact {
            Fact::Compare(left, _, right) => number(left) && number(right),
            Fact::Id(n, _) => id(n),
            Fact::Believes(broker, n, _) => broker < scenario.brokers && id(n),
            Fact::Stands(who, _) | Fact::Answered(who, ..) => who.is_none_or(producer),
            Fact::Told(it, _) => txn(it),
            Fact::Holds(p, _, it) => p.is_none_or(partition) && it.is_none_or(txn),
            Fact::Open(p) => p.is_none_or(partition),
            Fact::PassedBy(who, it) | Fact::Returned(who, it) => who.is_none_or(reader) && txn(it),
            Fact::Happened(word) => !OTHER_FAULTS.contains(&word),
            Fact::Broken(_) => true,
        }
    }

    fn transactions(&self) -> Vec<Txn> {
        let workloads = (0..).map(ProducerIndex).zip(&self.scenario.workloads);
        let transactional = workloads.filter(|(_, w)| w.transactional_id.is_some());
        transactional
            .flat_map(|(who, w)| (0..w.transactions).map(move |n| Txn::Of(who, n)))
            .collect()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        is(fact, self, state)
    }

    fn observes_term(&self, term: Term) -> bool {
        let number = match term {
            Term::Number(number) => number,
            Term::ProducerId(producer) => Number::ProducerEpoch(producer),
            Term::Logged(id, _) => Number::IdEpoch(id),
        };
        self.observes(Fact::Compare(number, Order::Equal, number))
    }

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        match term {
            Term::Number(it) => number(it, state),
            Term::ProducerId(who) => Some(
                state.producers[usize::from(who.0)]
                    .identity?
                    .producer_id
                    .0
                    .into(),
            ),
            Term::Logged(id, field @ MetadataField::LastProducerEpoch) => {
                field.of(&state.leader()?.slots[usize::from(id)].metadata?)
            }
            Term::Logged(id, field) => field.of(&state.log.committed[usize::from(id)]?),
        }
    }

    fn happens_in(fact: Fact, from: &State, action: &Action, cell: Option<Cell>) -> bool {
        match fact {
            Fact::Happened(word) => action.verb().word == word || is_fault(action, word),
            Fact::Answered(who, request, error) => cell.is_some_and(|cell| {
                cell.answer == error
                    && who.is_none_or(|who| asker(from, action) == Some(who))
                    && request.is_none_or(|word| word == request_of(cell.request))
            }),
            _ => false,
        }
    }

    fn happens(&self, fact: Fact, from: &State, action: &Action, cell: Option<Cell>) -> bool {
        let Fact::Answered(who, request, ErrorCode::None) = fact else {
            return Self::happens_in(fact, from, action, cell);
        };
        // The coordinator accepts a request in one step, but reports success only once its record is replicated.
        let is_deferred = |cell: &Cell| {
            DEFERRED
                .iter()
                .any(|it| request_word(*it) == request_of(cell.request))
        };
        let reports_success = |message: &Message| {
            matches!(message, Message::CoordinatorAnswer(it) if it.error == ErrorCode::None
                && who.is_none_or(|who| who == it.correlation.producer)
                && request.is_none_or(|word| word == request_word(it.request)))
        };
        Self::happens_in(fact, from, action, cell.filter(|it| !is_deferred(it)))
            || self.sent(from, action).iter().any(reports_success)
    }

    fn step_into(
        &self,
        from: &State,
        action: &Action,
        to: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        self.take_into(from, action, to, |it| *cell = Some(it))
    }
}

/// Whether a step is the fault of this name.
fn is_fault(action: &Action, name: &str) -> bool {
    let fault = Fault::ALL.iter().find(|fault| fault.name() == name);
    fault.is_some_and(|fault| match fault_verb(*fault) {
        Some(verb) => action.verb_number() == verb,
        // The arbitrary-client fault has no single verb.
        None => matches!(action, Action::Stranger { .. }),
    })
}

/// The sender of the request that a step delivers, or resumes after verification.
fn asker(from: &State, action: &Action) -> Option<ProducerIndex> {
    let (Action::Deliver { message, .. } | Action::FailVerification(message)) = action else {
        return None;
    };
    match message {
        Message::InitProducerId(m) => Some(m.correlation.producer),
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => {
            Some(m.correlation.producer)
        }
        Message::EndTxn(m) => Some(m.correlation.producer),
        Message::Produce(m) => Some(m.correlation.producer),
        Message::TxnOffsetCommit(m) => Some(m.correlation.producer),
        Message::OffsetFetch(m) => Some(m.producer),
        Message::VerifyAnswer {
            partition,
            identity,
            sequence,
            ..
        } => {
            let parked = &from.partitions[usize::from(partition.0)].parked;
            let mut requests = parked.iter().map(|it| it.request);
            match requests.find(|it| (it.identity(), it.sequence()) == (*identity, *sequence))? {
                ParkedRequest::Produce(m) => Some(m.correlation.producer),
                ParkedRequest::TxnOffsetCommit(m) => Some(m.correlation.producer),
            }
        }
        Message::VerifyPartition(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorAnswer(_)
        | Message::ProduceAnswer { .. }
        | Message::TxnOffsetCommitAnswer { .. }
        | Message::OffsetFetchAnswer { .. }
        | Message::WriteTxnMarkersAnswer(_)
        | Message::AppendTxnRecordAnswer(_) => None,
    }
}

/// The request's keyword in a trace.
fn request_of(request: CellRequest) -> &'static str {
    match request {
        CellRequest::InitProducerId
        | CellRequest::InitProducerIdExpected
        | CellRequest::InitProducerIdKeepPrepared => "init_producer_id",
        CellRequest::AddPartitionsToTxn => "add_partitions_to_txn",
        CellRequest::AddOffsetsToTxn => "add_offsets_to_txn",
        CellRequest::VerifyPartition | CellRequest::AddPartitionByBroker => "verify_partition",
        CellRequest::EndTxnTv1Commit
        | CellRequest::EndTxnTv1Abort
        | CellRequest::EndTxnTv2Commit
        | CellRequest::EndTxnTv2Abort => "end_txn",
        CellRequest::Produce => "produce",
        CellRequest::WriteTxnMarkersTv1 | CellRequest::WriteTxnMarkersTv2 => "write_txn_markers",
        CellRequest::TxnOffsetCommit => "txn_offset_commit",
        CellRequest::OffsetFetch => "offset_fetch",
    }
}

fn is(fact: Fact, world: &World, state: &State) -> bool {
    let of = |txn: Txn, record: &Record| match (
        txn,
        record.ghost.ghost_reveal(world.scenario.ghost_key),
    ) {
        (Txn::Of(producer, number), Some(own)) => own == (producer, number),
        (Txn::Of(..), None) | (Txn::It, _) => false,
    };
    let data = || {
        state
            .partitions
            .iter()
            .take(usize::from(world.scenario.partitions))
    };
    let at = |wanted: Option<PartitionIndex>| {
        let all = state.partitions.iter();
        all.filter(move |p| wanted.is_none_or(|wanted| p.index == wanted))
    };
    match fact {
        Fact::Compare(left, order, right) => match (number(left, state), number(right, state)) {
            (Some(left), Some(right)) => order.holds(left, right),
            // A comparison with an undefined value is false.
            (_, _) => false,
        },
        Fact::Id(id, wanted) => {
            let logged = state.log.committed.get(usize::from(id)).copied().flatten();
            logged.is_some_and(|m| m.state == wanted)
        }
        Fact::Believes(broker, id, wanted) => {
            let slots = state
                .coordinators
                .get(usize::from(broker))
                .map(|c| &c.slots);
            let slot = slots.and_then(|slots| slots.get(usize::from(id)));
            slot.and_then(|slot| slot.metadata)
                .is_some_and(|m| m.state == wanted)
        }
        Fact::Stands(who, stage) => state
            .producers
            .iter()
            .any(|p| who.is_none_or(|who| p.index == who) && Stage::of(p.phase) == stage),
        Fact::Told(Txn::Of(who, txn), wanted) => {
            let producer = state.producers.get(usize::from(who.0));
            producer.is_some_and(|p| fate(p.outcome[usize::from(txn)]) == Some(wanted))
        }
        Fact::Holds(p, kind, txn) => at(p).any(|p| {
            p.log.iter().any(|record| {
                let kinds = match kind {
                    Kind::Data => record.kind == RecordKind::Data,
                    Kind::CommitMarker => {
                        record.kind == RecordKind::Marker(TransactionResult::Commit)
                    }
                    Kind::AbortMarker => {
                        record.kind == RecordKind::Marker(TransactionResult::Abort)
                    }
                };
                kinds && txn.is_none_or(|txn| of(txn, record))
            })
        }),
        Fact::Open(p) => at(p).any(|p| p.producers.iter().any(|e| e.open.is_some())),
        Fact::PassedBy(None, txn) => {
            data().any(|p| read(p, stable(p), |r| of(txn, r)) == Read::PassedBy)
        }
        Fact::Returned(None, txn) => {
            data().any(|p| read(p, stable(p), |r| of(txn, r)) == Read::Returned)
        }
        Fact::PassedBy(Some(n), txn) => at_reader(state, n, |p, position| {
            read(p, position, |r| of(txn, r)) == Read::PassedBy
        }),
        Fact::Returned(Some(n), txn) => at_reader(state, n, |p, position| {
            read(p, position, |r| of(txn, r)) == Read::Returned
        }),
        Fact::Broken(id) => {
            let ends = || world.enabled(state).is_empty();
            let broken = properties::violated(world, state) & id.bit() != 0;
            broken || (properties::violated_terminally(world, state) & id.bit() != 0 && ends())
        }
        // `it` has already been substituted, and facts about steps are tracked by watches.
        Fact::Told(Txn::It, _) | Fact::Answered(..) | Fact::Happened(_) => false,
    }
}

/// How a read_committed consumer handled a transaction's records.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Read {
    Nothing,
    Returned,
    PassedBy,
}

/// The furthest offset that a consumer can reach.
fn stable(partition: &Partition) -> Offset {
    match partition.recovering {
        true => Offset(0),
        false => partition.last_stable_offset().min(partition.high_watermark),
    }
}

fn read(partition: &Partition, below: Offset, of: impl Fn(&Record) -> bool) -> Read {
    let passed = || partition.log.iter().filter(|r| r.offset < below);
    let returned = read_committed_view(passed(), &partition.aborted);
    let mut own = passed()
        .filter(|r| r.kind == RecordKind::Data && of(r))
        .peekable();
    if own.peek().is_none() {
        return Read::Nothing;
    }
    match own.all(|r| returned.iter().any(|it| it.offset == r.offset)) {
        true => Read::Returned,
        false => Read::PassedBy,
    }
}

fn at_reader(state: &State, n: u8, judge: impl Fn(&Partition, Offset) -> bool) -> bool {
    let reader = state.readers.get(usize::from(n));
    reader.is_some_and(|r| judge(&state.partitions[usize::from(r.partition.0)], r.position))
}

fn fate(outcome: Outcome) -> Option<Fate> {
    match outcome {
        Outcome::Open => None,
        Outcome::CommitAsked => Some(Fate::CommitAsked),
        Outcome::AbortAsked => Some(Fate::AbortAsked),
        Outcome::CommitTold => Some(Fate::Committed),
        Outcome::AbortTold => Some(Fate::Aborted),
        Outcome::ErrorTold => Some(Fate::Refused),
        Outcome::Unknown => Some(Fate::Unknown),
    }
}

fn number(number: Number, state: &State) -> Option<i32> {
    let partition = |p: PartitionIndex| state.partitions.get(usize::from(p.0));
    let offset = |offset: Offset| i32::from(offset.0);
    match number {
        Number::Literal(n) => Some(n),
        Number::LastStableOffset(p) => {
            let served = partition(p).filter(|p| !p.recovering);
            served.map(|p| offset(p.last_stable_offset()))
        }
        Number::HighWatermark(p) => partition(p).map(|p| offset(p.high_watermark)),
        Number::LogEnd(p) => partition(p).map(|p| offset(p.log_end)),
        Number::IdEpoch(id) => {
            let logged = state.log.committed.get(usize::from(id)).copied().flatten();
            logged.map(|m| i32::from(m.producer_epoch.0))
        }
        Number::ProducerEpoch(who) => {
            let identity = state
                .producers
                .get(usize::from(who.0))
                .and_then(|p| p.identity);
            identity.map(|it| i32::from(it.producer_epoch.0))
        }
        Number::Position(n) => state
            .readers
            .get(usize::from(n))
            .map(|r| offset(r.position)),
        Number::CommittedOffset => state.group.as_ref().map(|g| i32::from(g.committed.0)),
        Number::Generation => state.group.as_ref().map(|g| i32::from(g.generation.0)),
    }
}
