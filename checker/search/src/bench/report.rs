//! Searches of one model, compared.

use std::fmt::Debug;

use super::{BenchRow, Effort, bench_bfs, bench_spawn_bfs};
use crate::checks::Checks;
use crate::model::SearchModel;

/// The benchmark results.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BenchReport {
    /// Every measured search; of repeated ones, the fastest.
    pub rows: Vec<BenchRow>,
    /// Named ratios of speeds. A ratio is left out when the counts differ.
    pub ratios: Vec<(String, f64)>,
}

impl BenchReport {
    /// Measures a model on one and on two threads, and with stateright's `spawn_bfs` on one.
    ///
    /// Ratios: `NAME_vs_spawn_bfs`, both on one thread; `threads_2_NAME`, two threads over one; and `two_at_once_NAME`, the
    /// throughput of two independent searches over one, which is the machine's limit for scaling.
    pub fn compare<M>(&mut self, name: &str, model: &M, checks: &Checks<M>, effort: Effort)
    where
        M: SearchModel + Clone + Send + 'static,
        M::State: Debug + 'static,
        M::Action: Debug + PartialEq + Sync,
    {
        let [one, two, spawn, pair] = effort.fastest([
            &|| bench_bfs(name, model, checks, 1),
            &|| bench_bfs(name, model, checks, 2),
            &|| bench_spawn_bfs(name, model.clone(), 1),
            &|| at_once(name, model, checks),
        ]);
        self.add_ratio(format!("{name}_vs_spawn_bfs"), &one, &spawn);
        self.add_ratio(format!("threads_2_{name}"), &two, &one);
        let of_two = 2.0 * one.seconds / pair.seconds.max(1e-9);
        self.ratios.push((format!("two_at_once_{name}"), of_two));
        self.rows.extend([one, two, spawn]);
    }

    /// Records one row's speedup over another, if their state counts agree.
    pub fn add_ratio(&mut self, name: String, row: &BenchRow, other: &BenchRow) {
        self.ratios
            .extend(row.times_as_fast_as(other).map(|ratio| (name, ratio)));
    }
}

/// Runs two single-threaded searches concurrently, and returns the slower one.
fn at_once<M: SearchModel>(name: &str, model: &M, checks: &Checks<M>) -> BenchRow {
    let search = || bench_bfs(name, model, checks, 1);
    let (own, other) = std::thread::scope(|scope| {
        let other = scope.spawn(search);
        let own = search();
        // Propagates the other thread's panic.
        (
            own,
            other
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        )
    });
    if own.seconds < other.seconds {
        other
    } else {
        own
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::models::TwoPhase;
    use std::time::Duration;

    #[test]
    fn a_comparison_reports_a_row_per_search_and_named_ratios() {
        let model = TwoPhase::new(4);
        let checks = Checks::of_model(&model).unwrap();
        let mut report = BenchReport::default();
        let effort = Effort {
            repeats: 2,
            turn: Duration::ZERO,
        };
        report.compare("four", &model, &checks, effort);
        let rows: Vec<_> = report
            .rows
            .iter()
            .map(|row| (row.tool, row.threads))
            .collect();
        assert_eq!(
            rows,
            [("fencepost", 1), ("fencepost", 2), ("stateright", 1)]
        );
        let names: Vec<_> = report.ratios.iter().map(|(name, _)| &name[..]).collect();
        assert_eq!(
            names,
            ["four_vs_spawn_bfs", "threads_2_four", "two_at_once_four"]
        );
        assert!(report.ratios.iter().all(|(_, ratio)| *ratio > 0.0));
        let counts = |row: &BenchRow| (row.distinct, row.generated, row.depth);
        assert!(
            report
                .rows
                .iter()
                .all(|row| counts(row) == counts(&report.rows[0]))
        );
    }
}
