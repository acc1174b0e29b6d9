//! Runs cases concurrently. Unique resource names isolate them.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc;

use kafka_protocol::messages::ApiKey;

use super::case::{Case, Need};
use super::result::{CaseResult, Verdict};
use super::walk::{self, Walks};

/// Whether the case must run alone: it pauses or kills the broker, unloads the only broker's coordinator in place of a second
/// broker, or acts as a client without TRANSACTION_ABORTABLE, which affects Kafka's responses to other clients
/// (docs/results/kafka-violations.md).
fn is_alone(case: &Case) -> bool {
    case.needs.iter().any(|need| match need {
        Need::Judge(_) | Need::Restart | Need::SecondBroker => true,
        Need::Api { key, version, .. } => matches!(
            (ApiKey::try_from(*key), version),
            (Ok(ApiKey::Produce), ..=10) | (Ok(ApiKey::TxnOffsetCommit), ..=3)
        ),
        Need::TransactionVersion(_) => false,
    })
}

/// The concurrency, and whether to stop at the first failure.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    pub(super) at_once: usize,
    pub(super) to_the_first: bool,
}

impl Schedule {
    fn ends_with(self, result: &CaseResult) -> bool {
        self.to_the_first && result.verdict.is_bad()
    }
}

/// Runs the cases, and returns their results in case order.
pub(super) fn cases(
    cases: Vec<Case>,
    pace: Schedule,
    run_case: impl Fn(Case) -> CaseResult + Sync,
    mut progress: impl FnMut(&CaseResult),
) -> Vec<CaseResult> {
    let is_parallel = |(_, case): &(usize, Case)| pace.at_once > 1 && !is_alone(case);
    let (beside, alone): (Vec<_>, Vec<_>) = cases.into_iter().enumerate().partition(is_parallel);
    let mut results = Vec::new();
    for (cases, at_once) in [(beside, pace.at_once), (alone, 1)] {
        let is_over = AtomicBool::new(results.iter().any(|(_, it)| pace.ends_with(it)));
        let next = AtomicUsize::new(0);
        let run_next = || {
            let (at, case) = *cases.get(next.fetch_add(1, Ordering::Relaxed))?;
            if is_over.load(Ordering::Relaxed) {
                return None;
            }
            let result = run_case(case);
            is_over.fetch_or(pace.ends_with(&result), Ordering::Relaxed);
            Some((at, result))
        };
        results.extend(in_parallel(at_once, run_next, |(_, it)| progress(it)));
    }
    results.sort_by_key(|(at, _)| *at);
    results.into_iter().map(|(_, result)| result).collect()
}

/// Runs walks until the step count or the time limit is reached.
pub(super) fn walks(
    walks: &Walks,
    to_the_first: bool,
    run_case: impl Fn(Case) -> CaseResult + Sync,
    progress: impl FnMut(&CaseResult),
) -> Vec<CaseResult> {
    let next = AtomicU64::new(walks.seed);
    let steps = AtomicUsize::new(0);
    let is_over = AtomicBool::new(false);
    let run_next = || {
        if is_over.load(Ordering::Relaxed) || steps.load(Ordering::Relaxed) >= walks.steps {
            return None;
        }
        let result = run_case(walk::case(next.fetch_add(1, Ordering::Relaxed)));
        steps.fetch_add(result.steps, Ordering::Relaxed);
        let ends = result.verdict == Verdict::Skip || to_the_first && result.verdict.is_bad();
        is_over.fetch_or(ends, Ordering::Relaxed);
        Some(result)
    };
    in_parallel(walks.parallel, run_next, progress)
}

/// Collects results from worker threads, in completion order.
fn in_parallel<T: Send>(
    threads: usize,
    find: impl Fn() -> Option<T> + Sync,
    mut progress: impl FnMut(&T),
) -> Vec<T> {
    let (sender, receiver) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..threads.max(1) {
            let (sender, find) = (sender.clone(), &find);
            scope.spawn(move || {
                while let Some(found) = find() {
                    if sender.send(found).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        receiver.into_iter().inspect(|it| progress(it)).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_in_order_and_disruptive_cases_run_alone() {
        let all = super::super::all();
        let pace = Schedule {
            at_once: 4,
            to_the_first: false,
        };
        let running = AtomicUsize::new(0);
        let run_case = |case: Case| {
            let beside = running.fetch_add(1, Ordering::SeqCst);
            std::thread::yield_now();
            let is_right = !is_alone(&case) || beside == 0;
            running.fetch_sub(1, Ordering::SeqCst);
            let verdict = [Verdict::Fail, Verdict::Pass][usize::from(is_right)];
            CaseResult::new(&case, verdict)
        };
        let mut reported = 0;
        let results = cases(all.clone(), pace, run_case, |_| reported += 1);
        let ids = results.iter().map(|it| it.id.as_str());
        assert!(ids.eq(all.iter().map(|case| case.id)));
        assert_eq!(reported, all.len());
        assert!(results.iter().all(|it| it.verdict == Verdict::Pass));
        assert!(all.iter().any(is_alone));
    }

    #[test]
    fn a_fail_fast_run_stops_at_the_first_failure() {
        let all = super::super::all();
        let pace = Schedule {
            at_once: 1,
            to_the_first: true,
        };
        let bad = all[3].id;
        let verdict = |case: &Case| [Verdict::Pass, Verdict::Fail][usize::from(case.id == bad)];
        let results = cases(
            all,
            pace,
            |case| CaseResult::new(&case, verdict(&case)),
            |_| {},
        );
        assert_eq!(results.last().map(|it| it.id.as_str()), Some(bad));
        assert_eq!(results.len(), 4);
    }
}
