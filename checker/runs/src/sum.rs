//! Aggregates several simulations into one result.

use fencepost_search::{Options, Outcome, Progress, Reason};
use std::time::{Duration, Instant};

/// The interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

/// The combined result of simulations that share one set of limits. A state counts once per simulation that visits it.
pub(crate) struct Sum<'a, S, A> {
    options: &'a Options,
    started: Instant,
    last_report: Instant,
    found: Outcome<S, A>,
}

impl<'a, S: Clone, A: Clone> Sum<'a, S, A> {
    /// Starts from `nothing`, the result of a simulation with no walks.
    pub(crate) fn new(options: &'a Options, nothing: Outcome<S, A>) -> Self {
        let now = Instant::now();
        Self {
            options,
            started: now,
            last_report: now,
            found: nothing,
        }
    }

    /// The limits that remain for the next simulation.
    pub(crate) fn left(&self) -> Options {
        let (states, time) = (self.options.max_states, self.options.time_limit);
        Options {
            max_states: states.map(|most| most.saturating_sub(self.found.distinct)),
            time_limit: time.map(|limit| limit.saturating_sub(self.started.elapsed())),
            progress: None,
            ..self.options.clone()
        }
    }

    /// Adds a simulation. Returns false if a limit was reached, in which case no more may follow.
    pub(crate) fn add(&mut self, more: Outcome<S, A>) -> bool {
        let goes_on = more.incomplete == Some(Reason::Sampled);
        join(&mut self.found, more);
        self.report_progress();
        goes_on
    }

    fn report_progress(&mut self) {
        let Some(report_progress) = &self.options.progress else {
            return;
        };
        if self.last_report.elapsed() < PROGRESS_INTERVAL {
            return;
        }
        let found = &self.found;
        self.last_report = Instant::now();
        report_progress(&Progress {
            depth: found.depth,
            distinct: found.distinct,
            generated: found.generated,
            frontier: 0,
            elapsed: self.started.elapsed(),
            memory: 0,
        });
    }

    /// The combined result.
    pub(crate) fn found(self) -> Outcome<S, A> {
        let seconds = self.started.elapsed().as_secs_f64();
        Outcome {
            seconds,
            ..self.found
        }
    }
}

/// Keeps each property's shorter counterexample, along with its simulation's violations by kind of last action.
fn join<S: Clone, A: Clone>(all: &mut Outcome<S, A>, more: Outcome<S, A>) {
    all.distinct += more.distinct;
    all.generated += more.generated;
    all.depth = all.depth.max(more.depth);
    all.digest.merge(more.digest);
    all.terminal += more.terminal;
    all.deadlocks += more.deadlocks;
    all.outside_boundary += more.outside_boundary;
    all.collision_probability += more.collision_probability;
    all.incomplete = more.incomplete;
    for hit in more.violations {
        let bit = hit.bit;
        let known = all.violations.iter().find(|it| it.bit == bit);
        if known.is_none_or(|it| hit.trace.len() < it.trace.len()) {
            all.violations.retain(|it| it.bit != bit);
            let at = all.violations.partition_point(|it| it.bit < bit);
            all.violations.insert(at, hit);
            all.ways.retain(|it| it.bit != bit);
            let by_action = more.ways.iter().filter(|it| it.bit == bit);
            all.ways.extend(by_action.cloned());
        }
    }
    let news = more.witnesses.into_iter();
    let known: Vec<_> = all.witnesses.iter().map(|hit| hit.bit).collect();
    all.witnesses
        .extend(news.filter(|hit| !known.contains(&hit.bit)));
}
