//! Runs independent jobs on several threads, and reports their results in order. rayon would give the results only at the end.

use crate::progress;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;

/// The number of threads that this machine runs at once.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Runs `count` jobs, at most `at_once` (at least one) at a time, and returns their results in order. `tell` is called with each
/// result as soon as all earlier ones are available.
///
/// # Errors
/// The first error, in order, from a job or from `tell`. Running jobs finish, but no new ones start.
pub fn in_order<T: Send, E: Send>(
    at_once: usize,
    count: usize,
    work: impl Fn(usize) -> Result<T, E> + Sync,
    report: impl Fn(&T) -> Result<(), E>,
) -> Result<Vec<T>, E> {
    progress::begin(count);
    let next = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        let (sender, results) = mpsc::channel();
        for _ in 0..at_once.clamp(1, count.max(1)) {
            let (sender, next, work) = (sender.clone(), &next, &work);
            scope.spawn(move || {
                loop {
                    let at = next.fetch_add(1, Ordering::Relaxed);
                    // The receiver is dropped after a failure.
                    if at >= count || sender.send((at, work(at))).is_err() {
                        return;
                    }
                    progress::done();
                }
            });
        }
        drop(sender);
        let mut early = BTreeMap::new();
        let mut rendered = Vec::with_capacity(count);
        for (at, result) in results {
            early.insert(at, result);
            while let Some(result) = early.remove(&rendered.len()) {
                let result = result?;
                report(&result)?;
                rendered.push(result);
            }
        }
        Ok(rendered)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;
    use std::convert::Infallible;
    use std::sync::Barrier;
    use std::sync::atomic::AtomicBool;

    #[test]
    fn results_are_reported_in_job_order() {
        let both = Barrier::new(2);
        let last_is_done = AtomicBool::new(false);
        let work = |at| {
            if at < 2 {
                both.wait();
            }
            // The first job finishes last.
            while at == 0 && !last_is_done.load(Ordering::Acquire) {
                std::thread::yield_now();
            }
            if at == 9 {
                last_is_done.store(true, Ordering::Release);
            }
            Ok(at)
        };
        let rendered = RefCell::new(Vec::new());
        let Ok::<_, Infallible>(given) = in_order(2, 10, work, |at| {
            rendered.borrow_mut().push(*at);
            Ok(())
        });
        assert_eq!(given, (0..10).collect::<Vec<_>>());
        assert_eq!(rendered.into_inner(), given);
    }

    #[test]
    fn the_first_error_in_job_order_stops_further_jobs() {
        let begun = AtomicUsize::new(0);
        let work = |at| {
            begun.fetch_add(1, Ordering::Relaxed);
            match at {
                3 | 5 => Err(at),
                _ => Ok(at),
            }
        };
        for at_once in [1, 4] {
            let rendered = RefCell::new(Vec::new());
            let ended = in_order(at_once, 1_000_000, work, |at| {
                rendered.borrow_mut().push(*at);
                Ok(())
            });
            assert_eq!(ended, Err(3));
            assert_eq!(rendered.into_inner(), [0, 1, 2]);
        }
        assert!(begun.load(Ordering::Relaxed) < 2_000_000);
        assert_eq!(in_order(1, 2, Ok, |_| Err("refused")), Err("refused"));
        assert_eq!(in_order(4, 0, Ok::<_, ()>, |_| Ok(())), Ok(vec![]));
    }
}
