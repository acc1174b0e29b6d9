//! Estimates the size of a state space before a search.
//!
//! A sample of each level is expanded in two halves. The overlap of their successors gives a capture-recapture estimate of the
//! next level.

use crate::fingerprint::Fingerprint;
use crate::model::SearchModel;
use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

/// The depth limit, because a cyclic model may have no last level.
const DEEPEST: usize = 1_000;

/// An estimated state count.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The number.
    pub distinct: f64,
    /// Whether every state was seen, so that it is exact.
    pub exact: bool,
}

/// Estimates how many states a model has by expanding at most `kept` states of each level.
pub fn estimate<M: SearchModel>(model: &M, kept: usize) -> Estimate {
    estimate_within(model, kept, Duration::MAX).0
}

/// [`estimate`] with a time limit, checked between levels. The flag is false if deeper levels were left uncounted.
pub fn estimate_within<M: SearchModel>(
    model: &M,
    kept: usize,
    limit: Duration,
) -> (Estimate, bool) {
    let started = Instant::now();
    let mut level: Vec<M::State> = model.init_states();
    let mut seen: HashSet<u128> = level
        .iter()
        .map(|state| Fingerprint::of(state).bits())
        .collect();
    let (mut distinct, mut exact) = (level.len() as f64, true);
    for _ in 0..DEEPEST {
        if started.elapsed() >= limit {
            return (
                Estimate {
                    distinct,
                    exact: false,
                },
                false,
            );
        }
        let mut next: HashMap<u128, (M::State, u8)> = HashMap::new();
        let mut actions = Vec::new();
        for (i, state) in level.iter().enumerate() {
            actions.clear();
            model.actions(state, &mut actions);
            let successors = actions
                .drain(..)
                .filter_map(|action| model.next_state(state, action));
            for successor in successors {
                let fingerprint = Fingerprint::of(&successor).bits();
                if !seen.contains(&fingerprint) {
                    next.entry(fingerprint).or_insert((successor, 0)).1 |= 1 << (i % 2);
                }
            }
        }
        if next.is_empty() {
            break;
        }
        distinct += match exact {
            true => next.len() as f64,
            false => caught(next.values().map(|(_, halves)| *halves)),
        };
        seen.extend(next.keys());
        exact &= next.len() <= kept;
        let marks = lowest(next.keys().copied().collect(), kept);
        let sample = marks.iter().filter_map(|mark| next.remove(mark));
        level = sample.map(|(state, _)| state).collect();
    }
    (Estimate { distinct, exact }, true)
}

/// The lowest fingerprints are a reproducible random sample.
fn lowest(mut fingerprints: Vec<u128>, count: usize) -> Vec<u128> {
    fingerprints.sort_unstable();
    fingerprints.truncate(count);
    fingerprints
}

/// The capture-recapture estimate, from the halves in which each state appeared.
fn caught(halves: impl Iterator<Item = u8>) -> f64 {
    let (mut one, mut other, mut both) = (0.0, 0.0, 0.0);
    for half in halves {
        one += f64::from(half & 1);
        other += f64::from(half >> 1);
        both += f64::from(u8::from(half == 3));
    }
    (one + 1.0) * (other + 1.0) / (both + 1.0) - 1.0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::models::TwoPhase;
    use crate::{Checks, Options, run_bfs};

    #[test]
    fn estimates_are_exact_for_small_models_and_approximate_for_large_ones() {
        let model = TwoPhase::new(6);
        let states = run_bfs(&model, &Checks::none(), &Options::default()).distinct as f64;
        let all = estimate(&model, usize::MAX);
        assert_eq!((all.distinct, all.exact), (states, true));
        let (root, finished) = estimate_within(&model, 500, Duration::ZERO);
        assert_eq!((root.distinct, root.exact, finished), (1.0, false, false));
        let some = estimate(&model, 500);
        assert!(!some.exact);
        let factor = some.distinct / states;
        assert!(
            (0.2..5.0).contains(&factor),
            "{} of {states}",
            some.distinct
        );
    }
}
