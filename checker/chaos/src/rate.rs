//! How often a failure recurs, and how many runs a replay therefore needs.

use serde::Serialize;

/// The accepted chance that a replay passes on unchanged code. It is below the promised 1 in 20, because load changes races.
const MISS: f64 = 0.01;

/// The reruns of a failure. The run that found it is not among them, because it was selected for failing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Rate {
    /// The number of reruns.
    pub reruns: u32,
    /// The number of those that failed too.
    pub failures: u32,
}

impl Rate {
    /// A failure that does not always recur gets more reruns.
    pub(crate) fn is_measured(self) -> bool {
        self.reruns >= if self.failures == self.reruns { 3 } else { 10 }
    }

    /// The number of runs that repeats the failure at least 19 times in 20. `None` if no rerun has failed.
    #[must_use]
    pub fn repeats(self) -> Option<u32> {
        let mut miss = 1.0;
        (1..).take_while(|_| self.failures > 0).find(|run| {
            // Laplace's rule of succession, given that the replay's earlier runs have passed.
            miss *= 1.0 - f64::from(self.failures + 1) / f64::from(self.reruns + run + 1);
            miss <= MISS
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_any_true_rate_a_promised_replay_passes_at_most_once_in_20() {
        let mut rng = fastrand::Rng::with_seed(1);
        for percent in [5, 10, 20, 30, 50, 70, 90] {
            let mut fails = || rng.u8(..100) < percent;
            let misses = (0..2000).filter(|_| {
                let mut rate = Rate::default();
                while !rate.is_measured() {
                    rate.reruns += 1;
                    rate.failures += u32::from(fails());
                }
                rate.repeats().is_some_and(|it| !(0..it).any(|_| fails()))
            });
            assert!(misses.count() <= 100, "{percent}%");
        }
    }
}
