//! How often a search is measured.

use std::time::{Duration, Instant};

use super::BenchRow;

/// How often to repeat a search. On a shared machine, the fastest of many samples varies least.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effort {
    /// The number of rounds, at least one. Each round measures every search.
    pub repeats: usize,
    /// A shorter search is repeated for this long.
    pub turn: Duration,
}

impl Effort {
    /// Interleaves these searches, keeping the fastest sample of each.
    pub fn fastest<const N: usize>(self, searches: [&dyn Fn() -> BenchRow; N]) -> [BenchRow; N] {
        let first = searches.map(|search| self.turn(search));
        (1..self.repeats).fold(first, |mut best, _| {
            for (best, search) in best.iter_mut().zip(searches) {
                best.replace_by_faster(self.turn(search));
            }
            best
        })
    }

    fn turn(self, search: &dyn Fn() -> BenchRow) -> BenchRow {
        let started = Instant::now();
        let mut best = search();
        while started.elapsed() < self.turn {
            best.replace_by_faster(search());
        }
        best
    }
}

impl BenchRow {
    fn replace_by_faster(&mut self, other: Self) {
        if other.seconds < self.seconds {
            *self = other;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::bench_bfs;
    use crate::checks::Checks;
    use crate::models::TwoPhase;
    use std::cell::RefCell;

    #[test]
    fn searches_are_interleaved_and_the_fastest_sample_is_kept() {
        let row = bench_bfs("three", &TwoPhase::new(3), &Checks::none(), 1);
        let took = RefCell::new([3.0, 5.0, 2.0, 4.0, 7.0, 6.0].into_iter());
        let search = || BenchRow {
            seconds: took.borrow_mut().next().expect("six searches"),
            ..row.clone()
        };
        let effort = Effort {
            repeats: 3,
            turn: Duration::ZERO,
        };
        let fastest = effort.fastest([&search, &search]);
        assert_eq!(fastest.map(|row| row.seconds), [2.0, 4.0]);
    }

    #[test]
    fn a_short_search_is_repeated_for_the_minimum_duration() {
        let row = bench_bfs("three", &TwoPhase::new(3), &Checks::none(), 1);
        let made = RefCell::new(0);
        let search = || {
            *made.borrow_mut() += 1;
            row.clone()
        };
        let turn = Duration::from_millis(20);
        let started = Instant::now();
        Effort { repeats: 1, turn }.fastest([&search]);
        assert!(started.elapsed() >= turn && *made.borrow() > 1);
    }
}
