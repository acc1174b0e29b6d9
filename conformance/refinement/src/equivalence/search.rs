//! Drives an actor with a log through every sequence of moves up to a depth, or through random sequences.
//!
//! A *move* is relative to the state, such as "producer 2 sends its next batch", and stands for any number of inputs. Every sequence of
//! moves is therefore valid, also after some have been deleted from it.

use super::mismatch::Mismatch;
use super::setting::Setting;
use super::summary::{Actor, Difference, Summary};
use proptest::strategy::{BoxedStrategy, Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::collections::HashSet;
use std::fmt::{Debug, Display};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// The model's actor and production's, after the same inputs.
pub(super) trait Sides: Clone + Debug + Hash {
    const ACTOR: Actor;
    type Move: Clone + Debug;
    type Input: Display;

    /// Both sides with an empty log.
    fn start(setting: &Setting) -> Result<Self, Mismatch>;

    /// Gives both sides the inputs of this move, and compares their outputs and states after each.
    fn apply(&mut self, trace: &mut Trace<'_, Self>, step: &Self::Move) -> Result<(), Mismatch>;

    /// Compares every read, and what a restart would recover. Returns the number of reads.
    fn inspect(&self, setting: &Setting) -> Result<u64, Mismatch>;
}

/// The setting of a run, and the inputs that it has had.
pub(super) struct Trace<'a, S: Sides> {
    pub setting: &'a Setting,
    pub inputs: Vec<S::Input>,
}

/// One search.
#[derive(Debug)]
pub(super) struct Plan<S: Sides> {
    pub search: Search<S>,
    /// The moves that are tried on copies of each inspected state, given the move that led to it. The search does not follow them.
    pub probes: fn(&S, &S::Move) -> Vec<S::Move>,
}

#[derive(Debug)]
pub(super) enum Search<S: Sides> {
    /// Every sequence of up to `depth` moves. Each new state is inspected.
    Exhaustive {
        depth: usize,
        moves: fn(&S) -> Vec<S::Move>,
    },
    Random {
        sample: Sample,
        moves: fn() -> BoxedStrategy<S::Move>,
    },
}

/// How many random sequences are tried.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub sequences: usize,
    /// The moves in each.
    pub length: usize,
    /// The moves between two inspections. The last state is always inspected.
    pub interval: usize,
}

// Deriving these would require `S: Copy`.
impl<S: Sides> Copy for Plan<S> {}
impl<S: Sides> Copy for Search<S> {}

impl<S: Sides> Clone for Plan<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S: Sides> Clone for Search<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S: Sides> Plan<S> {
    /// How many random sequences of this length it tries.
    pub(super) fn sequences_of(&self, length: usize) -> usize {
        match self.search {
            Search::Random { sample, .. } if sample.length == length => sample.sequences,
            Search::Random { .. } | Search::Exhaustive { .. } => 0,
        }
    }

    pub(super) fn reduce(&mut self) {
        match &mut self.search {
            Search::Exhaustive { depth, .. } => *depth = (*depth / 2).max(1),
            Search::Random { sample, .. } => sample.sequences = sample.sequences.div_ceil(25),
        }
    }

    pub(super) fn check(&self, setting: &Setting) -> Summary {
        let mut run = Run {
            trace: Trace {
                setting,
                inputs: Vec::new(),
            },
            probes: self.probes,
            counts: Summary::default(),
        };
        let result = match self.search {
            Search::Exhaustive { depth, moves } => run.exhaust(depth, moves),
            Search::Random { sample, moves } => run.sample(sample, &moves()),
        };
        let counts = run.counts.clone();
        Summary {
            difference: result.err().map(|moves| run.shrink(moves)),
            ..counts
        }
    }
}

/// The moves that lead to a mismatch, in their last step or in the inspection after it.
type Failure<S> = Vec<<S as Sides>::Move>;

struct Run<'a, S: Sides> {
    trace: Trace<'a, S>,
    probes: fn(&S, &S::Move) -> Vec<S::Move>,
    counts: Summary,
}

impl<S: Sides> Run<'_, S> {
    /// Searches breadth first, and follows each state once.
    fn exhaust(&mut self, depth: usize, moves: fn(&S) -> Vec<S::Move>) -> Result<(), Failure<S>> {
        let start = S::start(self.trace.setting).map_err(|_| Vec::new())?;
        let mut seen = HashSet::from([fingerprint(&start)]);
        let mut frontier = vec![(Vec::new(), start)];
        for level in 1..=depth {
            for (path, before) in std::mem::take(&mut frontier) {
                for step in moves(&before) {
                    let mut sides = before.clone();
                    let path = [path.as_slice(), &[step]].concat();
                    self.advance(&mut sides, &path)?;
                    if !seen.insert(fingerprint(&sides)) {
                        continue;
                    }
                    self.inspect(&sides, &path)?;
                    if level < depth {
                        frontier.push((path, sides));
                    }
                }
            }
        }
        Ok(())
    }

    fn sample(&mut self, sample: Sample, moves: &BoxedStrategy<S::Move>) -> Result<(), Failure<S>> {
        let rng = TestRng::deterministic_rng(RngAlgorithm::XorShift);
        let mut runner = TestRunner::new_with_rng(Config::default(), rng);
        let sequences = proptest::collection::vec(moves, sample.length);
        let start = S::start(self.trace.setting).map_err(|_| Vec::new())?;
        for _ in 0..sample.sequences {
            let tree = sequences.new_tree(&mut runner);
            let sequence = tree.expect("no strategy rejects a value").current();
            self.counts.sequences += 1;
            let mut sides = start.clone();
            for length in 1..=sample.length {
                self.advance(&mut sides, &sequence[..length])?;
                if length % sample.interval == 0 || length == sample.length {
                    self.inspect(&sides, &sequence[..length])?;
                }
            }
        }
        Ok(())
    }

    /// Applies the last move of `path`.
    fn advance(&mut self, sides: &mut S, path: &[S::Move]) -> Result<(), Failure<S>> {
        let result = self.apply(sides, &path[path.len() - 1]);
        result.map_err(|_| path.to_vec())
    }

    fn apply(&mut self, sides: &mut S, step: &S::Move) -> Result<(), Mismatch> {
        self.trace.inputs.clear();
        sides.apply(&mut self.trace, step)?;
        self.counts.steps += self.trace.inputs.len() as u64;
        Ok(())
    }

    fn inspect(&mut self, sides: &S, path: &[S::Move]) -> Result<(), Failure<S>> {
        self.counts.states += 1;
        let fetches = sides.inspect(self.trace.setting);
        self.counts.fetches += fetches.map_err(|_| path.to_vec())?;
        for probe in (self.probes)(sides, &path[path.len() - 1]) {
            if self.apply(&mut sides.clone(), &probe).is_err() {
                return Err([path, &[probe]].concat());
            }
        }
        Ok(())
    }

    /// Deletes moves until none can be deleted without losing the mismatch, and describes the rest.
    fn shrink(&mut self, mut moves: Failure<S>) -> Difference {
        loop {
            let length = moves.len();
            for at in (0..length).rev() {
                let shorter = [&moves[..at], &moves[at + 1..]].concat();
                if self.replay(&shorter).is_err() {
                    moves = shorter;
                }
            }
            if moves.len() == length {
                break;
            }
        }
        let mismatch = self
            .replay(&moves)
            .expect_err("both sides are deterministic");
        let steps = self.trace.inputs.iter().map(ToString::to_string);
        self.trace
            .setting
            .difference(S::ACTOR, steps.collect(), mismatch.into_lines())
    }

    /// Leaves all inputs in the trace.
    fn replay(&mut self, moves: &[S::Move]) -> Result<u64, Mismatch> {
        self.trace.inputs.clear();
        let mut sides = S::start(self.trace.setting)?;
        for step in moves {
            sides.apply(&mut self.trace, step)?;
        }
        sides.inspect(self.trace.setting)
    }
}

fn fingerprint(sides: &impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(sides)
}
