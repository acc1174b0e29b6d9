//! The result of a run.

use std::fmt;

use crate::fingerprint::Digest;
use crate::trace::Trace;
use crate::visited::KEPT_BITS;

/// The result of a run. `S` is the model's state type, `A` its action type.
#[derive(Clone, Debug)]
pub struct Outcome<S, A> {
    /// States visited.
    pub distinct: u64,
    /// States generated, initial ones and duplicates included, as TLC counts.
    pub generated: u64,
    /// Levels visited; the initial states are level 1, as TLC counts. 0 for a model without initial states.
    pub depth: u32,
    /// Visited states of each level, the initial states first.
    pub levels: Vec<u64>,
    /// The sum of the fingerprints of the visited states (of their canonical forms, with symmetry).
    pub digest: Digest,
    /// Visited states without a successor.
    pub terminal: u64,
    /// The number of terminal states that violate a property. These are deadlocks, if the terminal-state properties define the
    /// expected final states.
    pub deadlocks: u64,
    /// Successors outside the model's boundary: generated, but neither visited nor checked.
    pub outside_boundary: u64,
    /// Wall time.
    pub seconds: f64,
    /// The peak size of the frontier.
    pub peak_frontier: u64,
    /// Bytes that the visited set and the links hold in memory, for each visited state; the frontier's states are not in it.
    pub bytes_per_state: f64,
    /// The probability that a fingerprint collision hid a state.
    pub collision_probability: f64,
    /// Why the search was incomplete, if it was.
    pub incomplete: Option<Reason>,
    /// The first hit of each violated property, by bit: its shortest counterexample.
    pub violations: Vec<Hit<S, A>>,
    /// The first hit per property and kind of last action, if [`Checks::hits_by_action`](crate::Checks::ways) is set. Only the first 4,096
    /// violating terminal states are classified.
    pub ways: Vec<Hit<S, A>>,
    /// The first hit of each witness reached, by bit: its shortest witness.
    pub witnesses: Vec<Hit<S, A>>,
}

impl<S, A> Outcome<S, A> {
    /// Violated when any property is; else incomplete when the run did not see everything; else holds. Witnesses
    /// not reached do not count: see [`Outcome::witness`].
    pub fn verdict(&self) -> Verdict {
        match (self.violations.is_empty(), self.incomplete) {
            (false, _) => Verdict::Violated,
            (true, Some(reason)) => Verdict::Incomplete(reason),
            (true, None) => Verdict::Holds,
        }
    }

    /// The shortest counterexample of a property, if it is violated.
    pub fn violation(&self, name: &str) -> Option<&Hit<S, A>> {
        self.violations.iter().find(|hit| hit.name == name)
    }

    /// The shortest witness of this name, if it was reached.
    pub fn witness(&self, name: &str) -> Option<&Hit<S, A>> {
        self.witnesses.iter().find(|hit| hit.name == name)
    }

    /// The same outcome, with every trace converted.
    pub fn map_traces<T, B>(self, convert: impl Fn(Trace<S, A>) -> Trace<T, B>) -> Outcome<T, B> {
        let convert = |hits: Vec<Hit<S, A>>| {
            Vec::from_iter(hits.into_iter().map(|hit| Hit {
                bit: hit.bit,
                name: hit.name,
                place: hit.place,
                trace: convert(hit.trace),
            }))
        };
        Outcome {
            distinct: self.distinct,
            generated: self.generated,
            depth: self.depth,
            levels: self.levels,
            digest: self.digest,
            terminal: self.terminal,
            deadlocks: self.deadlocks,
            outside_boundary: self.outside_boundary,
            seconds: self.seconds,
            peak_frontier: self.peak_frontier,
            bytes_per_state: self.bytes_per_state,
            collision_probability: self.collision_probability,
            incomplete: self.incomplete,
            violations: convert(self.violations),
            ways: convert(self.ways),
            witnesses: convert(self.witnesses),
        }
    }

    /// Distinct states a second.
    pub fn per_second(&self) -> f64 {
        self.distinct as f64 / self.seconds.max(1e-9)
    }
}

/// The first hit of a property or a witness.
#[derive(Clone, Debug)]
pub struct Hit<S, A> {
    /// Its bit in `Checks`.
    pub bit: u32,
    /// Its name.
    pub name: String,
    /// Whether the hit depends on the state being terminal.
    pub place: HitPlace,
    /// A shortest path there.
    pub trace: Trace<S, A>,
}

/// Where a property was hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HitPlace {
    /// In the last state of the trace.
    State,
    /// In the last state of the trace, because it has no successor.
    Terminal,
}

/// The verdict of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every reachable state was visited and no property is violated.
    Holds,
    /// Some property is violated; the run may or may not have seen everything.
    Violated,
    /// No violation was found, but the search was incomplete.
    Incomplete(Reason),
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Holds => f.write_str("holds"),
            Verdict::Violated => f.write_str("violated"),
            Verdict::Incomplete(reason) => write!(f, "incomplete ({reason})"),
        }
    }
}

/// Why a run was incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// `Options::max_states` was reached.
    MaxStates,
    /// `Options::max_memory` was reached.
    MaxMemory,
    /// `Options::time_limit` was reached.
    TimeLimit,
    /// States at `Options::max_depth` were not expanded.
    MaxDepth,
    /// Some successors lie outside the model's boundary.
    Boundary,
    /// `Options::stop_when` or `Options::stop_at_first` was met.
    Stopped,
    /// A state has more than 65,536 actions; those beyond were not taken.
    TooManyActions,
    /// The state numbers ran out: 2^48 in a breadth-first search, 2^32 in a liveness check.
    TooManyStates,
    /// More than 64 fairness classes; nothing was searched.
    TooManyClasses,
    /// Only random walks were taken.
    Sampled,
    /// The model is nondeterministic: a replay gave other actions or successors, so the results are unreliable.
    NotReproducible,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Reason::MaxStates => "the limit of states was reached",
            Reason::MaxMemory => "the limit of memory was reached",
            Reason::TimeLimit => "the limit of time was reached",
            Reason::MaxDepth => "the limit of depth was reached",
            Reason::Boundary => "some states lie outside the boundary",
            Reason::Stopped => "stopped at a violation, as asked",
            Reason::TooManyActions => "a state has more than 65,536 actions",
            Reason::TooManyStates => "more states than can be numbered",
            Reason::TooManyClasses => "more than 64 fairness classes",
            Reason::Sampled => "only random walks were taken",
            Reason::NotReproducible => "the model is not deterministic",
        })
    }
}

/// The birthday bound: each of n(n-1)/2 pairs collides with probability 2^-104.
pub(crate) fn collision_probability(states: u64) -> f64 {
    let states = states as f64;
    states * (states - 1.0).max(0.0) / 2.0 / f64::from(KEPT_BITS).exp2()
}
