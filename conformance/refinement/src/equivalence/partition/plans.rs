//! The searches of the partition, and their bounds.

use super::input::Recovery;
use super::moves::{BatchForm, Move, Position, Records};
use super::pair::Pair;
use crate::equivalence::errors::VERIFICATION_ERRORS;
use crate::equivalence::forms::Timing::{AtOnce, Later};
use crate::equivalence::forms::{Epoch, MarkerForm, RESULTS, RETAINED, Timing, every_marker};
use crate::equivalence::producers::{PRODUCERS, Protocol};
use crate::equivalence::search::{Plan, Sample, Search};
use fencepost::partition::WINDOW;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::types::ProducerId;
use fencepost_spec::types::TransactionResult::Abort;
use itertools::iproduct;
use proptest::prelude::{BoxedStrategy, Just, Strategy, prop_oneof};
use proptest::sample::select;

/// Any inputs of one producer.
const INPUTS_DEPTH: usize = 3;
/// The batches and markers of one producer: four transactions in every order of outcomes, or fewer and longer ones.
const HISTORY_DEPTH: usize = 8;
/// The batches and markers of one producer, some of whose transactions have no batch here.
const EMPTY_TRANSACTIONS_DEPTH: usize = 6;
/// The batches and markers of [`INTERLEAVED`] producers.
const INTERLEAVING_DEPTH: usize = 5;
const INTERLEAVED: u8 = 4;

/// Sequences in which every state is inspected.
const SHORT: Sample = Sample {
    sequences: 150,
    length: 20,
    interval: 1,
};

/// An inspection takes time cubic in the length of the log, so these have few.
const LONG: Sample = Sample {
    sequences: 150,
    length: 60,
    interval: 20,
};

/// The sequence numbers of the cached batches and of the one before them, the next one, and a gap.
const DISTANCES: std::ops::RangeInclusive<i32> = -(WINDOW as i32) - 1..=1;
const RECOVERIES: [Recovery; 3] = [
    Recovery::Truncation,
    Recovery::InMemory,
    Recovery::FromSegments,
];

pub(in crate::equivalence) const PLANS: [Plan<Pair>; 10] = [
    exhaustive(HISTORY_DEPTH, history::<0>, retries),
    exhaustive(HISTORY_DEPTH, history::<1>, retries),
    exhaustive(HISTORY_DEPTH, history::<4>, retries),
    exhaustive(EMPTY_TRANSACTIONS_DEPTH, with_empty_transactions, retries),
    random(SHORT, any_move::<2>),
    random(SHORT, any_move::<{ PRODUCERS.len() as u8 }>),
    random(LONG, any_move::<3>),
    random(LONG, any_move::<{ PRODUCERS.len() as u8 }>),
    exhaustive(INTERLEAVING_DEPTH, interleaving, |_, _| Vec::new()),
    exhaustive(INPUTS_DEPTH, every_input, |_, _| Vec::new()),
];

pub(in crate::equivalence) fn bounds() -> String {
    format!(
        "Every sequence of {INPUTS_DEPTH} inputs from one producer, of {HISTORY_DEPTH} of its batches and markers, and of \
         {INTERLEAVING_DEPTH} steps of {INTERLEAVED} producers. Beyond that, up to {} producers take {} random sequences of {} steps \
         and {} of {} steps. Every fetch range and a snapshot's round trip are compared after each step, or in the longer sequences \
         after every {}.",
        PRODUCERS.len(),
        sequences(SHORT),
        SHORT.length,
        sequences(LONG),
        LONG.length,
        LONG.interval
    )
}

fn sequences(sample: Sample) -> usize {
    PLANS.iter().map(|it| it.sequences_of(sample.length)).sum()
}

const fn exhaustive(
    depth: usize,
    moves: fn(&Pair) -> Vec<Move>,
    probes: fn(&Pair, &Move) -> Vec<Move>,
) -> Plan<Pair> {
    let search = Search::Exhaustive { depth, moves };
    Plan { search, probes }
}

const fn random(sample: Sample, moves: fn() -> BoxedStrategy<Move>) -> Plan<Pair> {
    Plan {
        search: Search::Random { sample, moves },
        probes: retries,
    }
}

/// The producer writes a batch, or its open transaction ends.
fn history<const ID: u8>(pair: &Pair) -> Vec<Move> {
    progress(pair, ProducerId(ID))
}

/// Under TV1, a marker without an open transaction leaves the cached batches.
fn with_empty_transactions(_: &Pair) -> Vec<Move> {
    let id = ProducerId(2);
    let markers = RESULTS.map(|result| Move::End(id, result, AtOnce));
    [Move::Write(id, 1, AtOnce)]
        .into_iter()
        .chain(markers)
        .collect()
}

fn interleaving(pair: &Pair) -> Vec<Move> {
    let producers = (0..INTERLEAVED).map(ProducerId);
    producers.flat_map(|id| progress(pair, id)).collect()
}

fn progress(pair: &Pair, id: ProducerId) -> Vec<Move> {
    let mut moves = vec![Move::Write(id, 1, AtOnce)];
    let entry = pair.model.partition.producer(id);
    if entry.is_some_and(|it| it.open.is_some()) {
        moves.extend(RESULTS.map(|result| Move::End(id, result, AtOnce)));
    }
    moves
}

/// The last move's producer sends each sequence number with the same and with other records, and each epoch. It also gets each marker.
fn retries(_: &Pair, last: &Move) -> Vec<Move> {
    let id = last.producer().unwrap_or(ProducerId(0));
    let next = BatchForm::next(id);
    let at_distance = |(distance, records)| BatchForm {
        position: Position::FromNext(distance),
        records,
        ..next
    };
    let at_epoch = |(epoch, position)| BatchForm {
        epoch,
        position,
        ..next
    };
    let sequences = iproduct!(DISTANCES, [Records::Same, Records::Other]).map(at_distance);
    let epochs = iproduct!(Epoch::ALL, [Position::Zero, Position::FromNext(-1)]).map(at_epoch);
    let batches = sequences
        .chain(epochs)
        .map(|form| Move::Produce(id, form, AtOnce));
    let markers = Epoch::ALL.map(|epoch| MarkerForm {
        epoch,
        ..MarkerForm::ending(id, Abort)
    });
    batches
        .chain(markers.map(|form| Move::Marker(id, form)))
        .collect()
}

/// Every kind of input for one producer, which may change its protocol at any time.
fn every_input(pair: &Pair) -> Vec<Move> {
    let id = ProducerId(0);
    let partition = &pair.model.partition;
    let mut moves = vec![Move::Replicate(1), Move::Evict(id), Move::Snapshot];
    moves.extend(RETAINED.map(|it| Move::NewLeader(it, Recovery::FromSegments)));
    let cached = partition
        .producer(id)
        .map_or(0, |it| it.batches.len() as i32);
    for (protocol, epoch, distance) in iproduct!(Protocol::ALL, Epoch::ALL, -cached..=1) {
        let form = BatchForm {
            protocol,
            epoch,
            position: Position::FromNext(distance),
            records: Records::Same,
        };
        moves.push(Move::Produce(id, form, Later));
    }
    moves.extend(every_marker().into_iter().map(|it| Move::Marker(id, it)));
    let errors = VERIFICATION_ERRORS.into_iter().chain([ErrorCode::None]);
    let responses = iproduct!(0..partition.parked.len(), errors);
    moves.extend(responses.map(|(index, error)| Move::Verify(index, error)));
    moves
}

/// Any move of the first `COUNT` producers. Most are those of correct clients, so that the log grows and transactions overlap.
fn any_move<const COUNT: u8>() -> BoxedStrategy<Move> {
    let id = || (0..COUNT).prop_map(ProducerId);
    let timing = || select(&[AtOnce, Later] as &[Timing]);
    let batches = prop_oneof![8 => Just(1), 1 => 2..=WINDOW as u8 + 2];
    let error = prop_oneof![3 => Just(ErrorCode::None), 1 => select(&VERIFICATION_ERRORS)];
    let storage = prop_oneof![
        2 => id().prop_map(Move::Evict),
        1 => Just(Move::EvictAll),
        3 => Just(Move::Snapshot),
        2 => (0..4_u8).prop_map(Move::Offload),
        4 => (select(&RETAINED), select(&RECOVERIES)).prop_map(|(log, how)| Move::NewLeader(log, how)),
    ];
    prop_oneof![
        12 => (id(), batches, timing()).prop_map(|(id, count, when)| Move::Write(id, count, when)),
        9 => (id(), select(&RESULTS), timing()).prop_map(|(id, result, when)| Move::End(id, result, when)),
        5 => (id().prop_flat_map(any_batch), timing()).prop_map(|((id, form), when)| Move::Produce(id, form, when)),
        2 => (id(), select(every_marker())).prop_map(|(id, form)| Move::Marker(id, form)),
        3 => (0..6_usize, error).prop_map(|(index, error)| Move::Verify(index, error)),
        2 => (1..4_u8).prop_map(Move::Replicate),
        5 => storage,
    ]
    .boxed()
}

fn any_batch(id: ProducerId) -> impl Strategy<Value = (ProducerId, BatchForm)> {
    let next = BatchForm::next(id);
    let protocol = prop_oneof![3 => Just(next.protocol), 1 => select(&Protocol::ALL)];
    let epoch = prop_oneof![1 => Just(Epoch::Current), 1 => select(&Epoch::ALL)];
    let position = prop_oneof![
        3 => Just(next.position),
        2 => Just(Position::Zero),
        2 => DISTANCES.prop_map(Position::FromNext),
        2 => Just(Position::NearWrap),
    ];
    let records = select(&[Records::Same, Records::Other]);
    (protocol, epoch, position, records).prop_map(move |(protocol, epoch, position, records)| {
        let form = BatchForm {
            protocol,
            epoch,
            position,
            records,
        };
        (id, form)
    })
}
