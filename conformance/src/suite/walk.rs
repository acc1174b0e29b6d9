//! Seeded random request sequences, checked against the model. They use epochs near the stored one, and often race with the
//! broker's internal steps.

use fencepost_spec::types::*;
use fencepost_storage::Random;

use super::case::{Body, Case, Level, Need, Requirement};
use super::context::{Outcome, SendMode, TestContext};
use super::steps::{broker, compare, coordinator, setup};
use super::tour::drive;
use super::tour::{Command, Target};

/// Requests of a walk, reads not counted: as many as the model's small offsets hold.
const LENGTH: usize = 60;
/// Requests between full state comparisons.
const LOOK_EVERY: usize = 12;

/// Requests between two restarts, on average, of a broker that restarts at once.
const RESTART_EVERY: u64 = 12;

/// The options of random walks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Walks {
    /// Exchanges with the broker, at least; 0 for no walk.
    pub steps: usize,
    /// The first walk's seed; the next ones follow it.
    pub seed: u64,
    /// Walks at the same time.
    pub parallel: usize,
}

impl Default for Walks {
    fn default() -> Self {
        Self {
            steps: 0,
            seed: 1,
            parallel: 2,
        }
    }
}

const NEEDS: &[Need] = &[
    Need::Api {
        key: 0,
        name: "Produce",
        version: 11,
    },
    Need::Api {
        key: 22,
        name: "InitProducerId",
        version: 4,
    },
    Need::Api {
        key: 24,
        name: "AddPartitionsToTxn",
        version: 4,
    },
    Need::Api {
        key: 25,
        name: "AddOffsetsToTxn",
        version: 3,
    },
    Need::Api {
        key: 26,
        name: "EndTxn",
        version: 4,
    },
    Need::Api {
        key: 28,
        name: "TxnOffsetCommit",
        version: 4,
    },
];

/// The walk of a seed.
pub(super) fn case(seed: u64) -> Case {
    Case {
        // Leaks one short string per walk.
        id: Box::leak(format!("walk/{seed}").into_boxed_str()),
        name: "random-walk",
        requirement: Requirement::Should,
        level: Level::Full,
        needs: NEEDS,
        source: "the model",
        title: "Every response to a random request sequence is one that the model allows.",
        body: Body::Seeded(play, seed),
    }
}

/// The walk that an ID names.
pub(super) fn named(id: &str) -> Option<Case> {
    let seed = id.strip_prefix("walk/")?.parse().ok()?;
    Some(case(seed))
}

/// Walks.
fn play(s: &mut TestContext, seed: u64) -> Outcome {
    let mut random = Random::new(seed);
    choose_versions(s, seed);
    coordinator::init(s)?;
    let produces = match s.features.is_tv2() && random.below(4) > 0 {
        true => TransactionVersion::Tv2,
        false => TransactionVersion::Tv1,
    };
    let restarts = broker::restarts_at_once(s);
    for step in 1..=LENGTH {
        if random.below(12) == 0 {
            s.producers.switch();
        }
        if restarts && random.below(RESTART_EVERY) == 0 {
            match random.below(3) {
                0 => broker::restart(s, false)?,
                1 => broker::restart(s, true)?,
                _ => broker::fail_over(s)?,
            }
        }
        if random.below(3) > 0 {
            setup::settle_if_busy(s)?;
        }
        let command = choose(s, produces, &mut random);
        s.set_mode(SendMode::Once);
        drive(s, command)?;
        s.set_mode(SendMode::Retrying);
        if step % LOOK_EVERY == 0 {
            // A comparison takes several requests, so the state must not change between them.
            setup::settle_if_busy(s)?;
            compare::transaction(s)?;
            compare::log(s)?;
        }
    }
    setup::settle_if_busy(s)?;
    compare::all(s)
}

/// Every other walk sends older versions of Produce, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn. They have their own random
/// stream, so that a seed sends the same requests whichever versions a broker has.
fn choose_versions(s: &mut TestContext, seed: u64) {
    let mut random = Random::new(!seed);
    if seed.is_multiple_of(2) {
        for (key, version) in [(0, 11), (24, 3), (25, 3), (26, 4)] {
            s.features.prefer_alike(key, version, |alike| {
                alike.start() + random.below(alike.len() as u64) as i16
            });
        }
    }
}

/// A client sends one version of Produce; the model keeps separate verification state per version, and Kafka does not
/// (docs/results/kafka-violations.md).
fn choose(s: &TestContext, produces: TransactionVersion, random: &mut Random) -> Command {
    use TransactionVersion::{Tv1, Tv2};
    let who = identity(s, random);
    let at = Target {
        who,
        partition: random.below(2) as u8,
    };
    let tv2 = s.features.accepts_tv2();
    let version = if tv2 && random.below(2) == 0 {
        Tv2
    } else {
        Tv1
    };
    let result = match random.below(2) {
        0 => TransactionResult::Commit,
        _ => TransactionResult::Abort,
    };
    match random.below(100) {
        0..6 => Command::Init(None),
        6..10 => Command::Init(Some(who)),
        10..24 => Command::Add(at),
        24..28 => Command::AddOffsets(who),
        28..34 => Command::Verify(at),
        34..40 if tv2 => Command::AddByBroker(at),
        34..60 => Command::End(version, result, who),
        60..90 => Command::Produce(produces, at, sequence(s, at, random)),
        90..92 if produces == Tv1 => {
            // A plain batch of a later epoch would fence its own coordinator's markers permanently.
            let who = s.stored();
            let at = Target { who, ..at };
            Command::ProducePlain(at, sequence(s, at, random))
        }
        90..97 => Command::Stage(produces, who, None),
        _ => Command::FetchOffset,
    }
}

/// Usually the stored producer ID and epoch, otherwise a neighbouring epoch or an unassigned ID.
fn identity(s: &TestContext, random: &mut Random) -> Identity {
    let me = s.stored();
    let at = |by| {
        let epoch = me.producer_epoch.0.saturating_add(by).max(0);
        Identity::new(me.producer_id, ProducerEpoch(epoch))
    };
    match random.below(20) {
        0..14 => me,
        14 | 15 => s.me(),
        16 => at(-1),
        17 | 18 => at(1),
        _ => s.unassigned(),
    }
}

/// The next sequence most of the time, else a copy, a gap or the first one.
fn sequence(s: &TestContext, at: Target, random: &mut Random) -> i32 {
    let next = s
        .oracle
        .any_state()
        .and_then(|state| state.partitions[usize::from(at.partition)].producer(at.who.producer_id))
        .filter(|entry| entry.epoch == at.who.producer_epoch)
        .and_then(|entry| entry.batches.last())
        .map_or(0, |batch| batch.sequence.0 + 1);
    match random.below(10) {
        0..7 => next,
        7 => (next - 1).max(0),
        8 => next + 3,
        _ => 0,
    }
}
