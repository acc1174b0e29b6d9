//! The searches of the group coordinator, and their bounds.

use super::input::{Election, GROUPS, Target, UNKNOWN};
use super::moves::{CommitForm, Committer, Move, PreviousOwner};
use super::pair::Pair;
use crate::equivalence::errors::VERIFICATION_ERRORS;
use crate::equivalence::forms::Timing::{AtOnce, Later};
use crate::equivalence::forms::{
    Epoch, MarkerForm, RESULTS, RETAINED, Timing, VERSIONS, every_marker,
};
use crate::equivalence::search::{Plan, Sample, Search};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::types::{ProducerId, ProducerIndex};
use itertools::{Itertools, iproduct};
use proptest::collection::vec;
use proptest::prelude::{BoxedStrategy, Just, Strategy, prop_oneof};
use proptest::sample::select;

const PRODUCERS: u8 = 4;

/// Commits of every subset of the partitions in every order, each followed by both markers.
const REQUESTS_DEPTH: usize = 2;
/// Commits and markers of all producers, and plain commits.
const INTERLEAVING_DEPTH: usize = 4;
/// Any inputs of one producer.
const INPUTS_DEPTH: usize = 3;

const SAMPLE: Sample = Sample {
    sequences: 200,
    length: 40,
    interval: 1,
};

/// The group and partitions of each producer in the interleavings. Three share a key, and the fourth has that partition in the other group.
const INTERLEAVED: [(usize, &[usize]); PRODUCERS as usize] =
    [(0, &[0, 1]), (0, &[2, 1]), (1, &[1, 0]), (0, &[1])];

pub(in crate::equivalence) const PLANS: [Plan<Pair>; 4] = [
    Plan {
        search: Search::Exhaustive {
            depth: REQUESTS_DEPTH,
            moves: every_request,
        },
        probes: endings,
    },
    Plan {
        search: Search::Exhaustive {
            depth: INTERLEAVING_DEPTH,
            moves: interleaving,
        },
        probes: endings,
    },
    Plan {
        search: Search::Random {
            sample: SAMPLE,
            moves: any_move,
        },
        probes: endings,
    },
    Plan {
        search: Search::Exhaustive {
            depth: INPUTS_DEPTH,
            moves: every_input,
        },
        probes: |_, _| Vec::new(),
    },
];

pub(in crate::equivalence) fn bounds() -> String {
    format!(
        "With {} groups and {UNKNOWN} partitions, every sequence of {REQUESTS_DEPTH} commits of any partitions in any order, of \
         {INPUTS_DEPTH} inputs from one producer, and of {INTERLEAVING_DEPTH} steps of {PRODUCERS} producers. Beyond that, {} random \
         sequences of {} steps. Every OffsetFetch and a reload of the log are compared after each step.",
        GROUPS.len(),
        SAMPLE.sequences,
        SAMPLE.length
    )
}

/// Each open transaction commits or aborts.
fn endings(pair: &Pair, _: &Move) -> Vec<Move> {
    markers(pair).collect()
}

fn markers(pair: &Pair) -> impl Iterator<Item = Move> {
    let open = pair
        .model
        .log
        .producers
        .iter()
        .filter(|it| it.open.is_some());
    open.flat_map(|entry| RESULTS.map(|result| Move::end(entry.producer_id, result)))
}

/// A transactional or a plain commit, for either group.
fn every_request(_: &Pair) -> Vec<Move> {
    let lists = (1..=UNKNOWN).flat_map(|size| (0..UNKNOWN).permutations(size));
    let requests = iproduct!(lists, [Some(ProducerId(0)), None], 0..GROUPS.len());
    let commit =
        |(list, id, group): (Vec<_>, _, _)| Move::Commit(CommitForm::correct(id, group, &list));
    requests.map(commit).collect()
}

fn interleaving(pair: &Pair) -> Vec<Move> {
    let transactional = (0..).map(ProducerId).zip(INTERLEAVED);
    let transactional =
        transactional.map(|(id, (group, list))| CommitForm::correct(Some(id), group, list));
    let commits = transactional.chain([CommitForm::correct(None, 0, &[1, 2])]);
    commits.map(Move::Commit).chain(markers(pair)).collect()
}

/// Every kind of input for one producer and one group.
fn every_input(pair: &Pair) -> Vec<Move> {
    let id = ProducerId(0);
    let delayed = CommitForm {
        verification: Later,
        replication: Later,
        ..CommitForm::correct(Some(id), 0, &[1, 0])
    };
    let mut moves = vec![
        Move::Replicate(1),
        Move::PrepareRebalance(0),
        Move::Rebalance(0, ProducerIndex(1), PreviousOwner::Stays),
        Move::Rebalance(0, ProducerIndex(1), PreviousOwner::Leaves),
    ];
    moves.extend(RETAINED.map(|retained| Move::NewLeader(retained, Election::Running)));
    for (epoch, version) in iproduct!(Epoch::ALL, VERSIONS) {
        let producer = Some((id, epoch, version));
        moves.push(Move::Commit(CommitForm {
            producer,
            ..delayed.clone()
        }));
    }
    for (committer, producer) in iproduct!(Committer::ALL, [delayed.producer, None]) {
        moves.push(Move::Commit(CommitForm {
            committer,
            producer,
            ..delayed.clone()
        }));
    }
    // The partition's comparison varies the coordinator epoch, which the same code checks.
    let markers = every_marker()
        .into_iter()
        .filter(|it| it.coordinator_epoch == Epoch::Current);
    moves.extend(markers.map(|form| Move::Marker(id, form, Later)));
    let errors = VERIFICATION_ERRORS.into_iter().chain([ErrorCode::None]);
    let responses = iproduct!(0..pair.model.unverified.len(), errors);
    moves.extend(responses.map(|(index, error)| Move::Verify(index, error)));
    moves
}

/// Most moves are those of correct clients, so that transactions overlap.
fn any_move() -> BoxedStrategy<Move> {
    let group = || 0..GROUPS.len();
    let error = prop_oneof![3 => Just(ErrorCode::None), 1 => select(&VERIFICATION_ERRORS)];
    let previous = select(&[PreviousOwner::Stays, PreviousOwner::Leaves]);
    let election = select(&[Election::Running, Election::Restarted]);
    let ending = |(id, result, timing)| Move::Marker(id, MarkerForm::ending(id, result), timing);
    prop_oneof![
        16 => any_commit().prop_map(Move::Commit),
        8 => (any_producer(), select(&RESULTS), any_timing()).prop_map(ending),
        2 => (any_producer(), select(every_marker())).prop_map(|(id, form)| Move::Marker(id, form, Later)),
        3 => (0..6_usize, error).prop_map(|(index, error)| Move::Verify(index, error)),
        2 => (1..4_usize).prop_map(Move::Replicate),
        1 => group().prop_map(Move::PrepareRebalance),
        2 => (group(), 0..3_u8, previous).prop_map(|(group, owner, it)| Move::Rebalance(group, ProducerIndex(owner), it)),
        2 => (select(&RETAINED), election).prop_map(|(log, how)| Move::NewLeader(log, how)),
    ]
    .boxed()
}

fn any_producer() -> impl Strategy<Value = ProducerId> {
    (0..PRODUCERS).prop_map(ProducerId)
}

fn any_timing() -> impl Strategy<Value = Timing> {
    select(&[AtOnce, Later])
}

fn any_commit() -> impl Strategy<Value = CommitForm> {
    let id = proptest::option::weighted(0.75, any_producer());
    let change = proptest::option::weighted(0.2, (select(&Epoch::ALL), select(&VERSIONS)));
    let committer = prop_oneof![3 => Just(Committer::Owner(0)), 1 => select(&Committer::ALL)];
    let verification = prop_oneof![3 => Just(AtOnce), 1 => Just(Later)];
    let fields = (
        id,
        change,
        0..GROUPS.len(),
        committer,
        any_targets(),
        verification,
        any_timing(),
    );
    fields.prop_map(
        |(id, change, group, committer, targets, verification, replication)| {
            let correct = CommitForm::correct(id, group, &[]).producer;
            let changed = id
                .zip(change)
                .map(|(id, (epoch, version))| (id, epoch, version));
            CommitForm {
                group,
                producer: changed.or(correct),
                committer,
                targets,
                verification,
                replication,
            }
        },
    )
}

/// Partitions may repeat, and invalid elements may be at any position.
fn any_targets() -> impl Strategy<Value = Vec<Target>> {
    let valid = || (0..UNKNOWN).prop_map(Target::Partition);
    let invalid = select(&[Target::Partition(UNKNOWN), Target::LargeMetadata]);
    let others = vec(prop_oneof![4 => valid(), 1 => invalid], 0..=UNKNOWN);
    let with_valid = |(mut targets, target): (Vec<Target>, Target)| {
        targets.push(target);
        targets
    };
    (others, valid()).prop_map(with_valid).prop_shuffle()
}
