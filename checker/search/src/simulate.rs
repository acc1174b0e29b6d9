//! Random walks, determined by a seed.

use crate::checks::Checks;
use crate::limits::Limits;
use crate::model::SearchModel;
use crate::options::{Options, Progress};
use crate::outcome::{Outcome, Reason, collision_probability};
use crate::path_hits::{Path, PathHits};
use crate::random::Random;
use crate::schedule::{Coverage, Schedule};
use crate::visited::Visited;

/// The options of a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Simulation {
    /// Two simulations with one seed take the same walks.
    pub seed: u64,
    /// How many walks.
    pub walks: u64,
    /// Steps of a walk, at most; it ends earlier in a state without a successor.
    pub steps: u32,
}

/// Walks at random from random initial states, on one thread, and checks every state on the way.
///
/// The verdict is never "holds": a simulation that finds nothing is [`Reason::Sampled`]. Of `options`, the bounds of states,
/// memory and time and the two stops apply. `distinct` counts the states seen, `generated` those walked to, `depth` the longest
/// walk, `terminal` the walks that ended without a successor. Of several counterexamples of one property the shortest is kept; see
/// also [`minimise`](crate::minimise).
pub fn run_simulation<M: SearchModel>(
    model: &M,
    checks: &Checks<M>,
    options: &Options,
    simulation: Simulation,
) -> Outcome<M::State, M::Action> {
    let mut walker = Walker {
        model,
        checks,
        hits: PathHits::none(checks),
        visited: Visited::new(),
        distinct: 0,
        generated: 0,
        terminal: 0,
        deadlocks: 0,
        outside_boundary: 0,
        longest: 0,
        coverage: Coverage::default(),
    };
    let mut limits = Limits::start(options);
    let mut incomplete = Reason::Sampled;
    for walk in 0..simulation.walks {
        let random = Random::new(simulation.seed, walk);
        walker.walk(random, simulation.steps);
        if options.stops_at(walker.hits.violated()) {
            incomplete = Reason::Stopped;
            break;
        }
        if let Some(reason) = limits.check(&walker.progress(&limits), false) {
            incomplete = reason;
            break;
        }
    }
    walker.finish(&limits, incomplete)
}

struct Walker<'a, M: SearchModel> {
    model: &'a M,
    checks: &'a Checks<M>,
    hits: PathHits,
    visited: Visited,
    distinct: u64,
    generated: u64,
    terminal: u64,
    deadlocks: u64,
    outside_boundary: u64,
    longest: usize,
    coverage: Coverage,
}

impl<M: SearchModel> Walker<'_, M> {
    fn walk(&mut self, mut random: Random, steps: u32) {
        let mut initial = self.model.init_states();
        let Some(position) = random.below(initial.len()) else {
            return;
        };
        let mut state = initial.swap_remove(position);
        let mut path = Path {
            initial: position,
            actions: Vec::new(),
        };
        self.generated += 1;
        if !self.model.within_boundary(&state) {
            self.outside_boundary += 1;
            return;
        }
        self.arrive((None, &state), &path);
        let mut before = None;
        let pacing = self.checks.pacing.as_ref();
        let prefix = self.coverage.rare_path(position, &mut random);
        let mut schedule = Schedule::new(pacing, random, self.longest, prefix);
        for _ in 0..steps {
            let Some((position, action, next)) = schedule.next_step(self.model, &state) else {
                self.terminal += 1;
                let ends = (before.as_ref(), &state);
                let is_deadlock = self
                    .hits
                    .check_terminal(self.model, self.checks, ends, &path);
                self.deadlocks += u64::from(is_deadlock);
                break;
            };
            self.generated += 1;
            if !self.model.within_boundary(&next) {
                self.outside_boundary += 1;
                break;
            }
            path.actions.push(position);
            if let Some(pacing) = pacing {
                self.coverage
                    .note(((pacing.action)(&action), (pacing.budgets)(&next)), &path);
            }
            let last = std::mem::replace(&mut state, next);
            self.arrive((Some(&last), &state), &path);
            before = Some(last);
        }
        self.longest = self.longest.max(path.actions.len() + 1);
    }

    /// Checks the last state of `path`, with the one before it.
    fn arrive(&mut self, ends: (Option<&M::State>, &M::State), path: &Path) {
        let fingerprint = self.checks.fingerprint(self.model, ends.1);
        self.distinct += u64::from(self.visited.insert(fingerprint));
        self.hits.check_state(self.model, self.checks, ends, path);
    }

    fn progress(&self, limits: &Limits<'_>) -> Progress {
        Progress {
            depth: self.longest as u32,
            distinct: self.distinct,
            generated: self.generated,
            frontier: 0,
            elapsed: limits.elapsed(),
            memory: self.visited.bytes() as u64,
        }
    }

    fn finish(self, limits: &Limits<'_>, incomplete: Reason) -> Outcome<M::State, M::Action> {
        let seconds = limits.elapsed().as_secs_f64();
        let replayed = self.hits.replay(self.model, self.checks);
        let unsure = replayed.is_none().then_some(Reason::NotReproducible);
        let found = replayed.unwrap_or_default();
        Outcome {
            distinct: self.distinct,
            generated: self.generated,
            depth: self.longest as u32,
            levels: Vec::new(),
            digest: self.visited.digest(),
            terminal: self.terminal,
            deadlocks: self.deadlocks,
            outside_boundary: self.outside_boundary,
            seconds,
            peak_frontier: 0,
            bytes_per_state: self.visited.bytes() as f64 / self.distinct.max(1) as f64,
            collision_probability: collision_probability(self.distinct),
            incomplete: Some(unsure.unwrap_or(incomplete)),
            violations: found.violations,
            ways: found.by_action,
            witnesses: found.witnesses,
        }
    }
}
