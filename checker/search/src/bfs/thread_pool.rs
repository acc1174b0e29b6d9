//! The thread pool that runs each phase's jobs.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rayon_core::ThreadPoolBuilder;

/// How long a waiting thread spins. An idle virtual CPU can be slow to wake, which made two sleeping threads slower than one.
const AWAKE: Duration = Duration::from_millis(10);
/// Spin iterations between yields: a few microseconds.
const SPINS: usize = 256;

/// The calling thread and others.
pub(super) struct ThreadPool {
    /// None when the calling thread is alone.
    others: Option<rayon_core::ThreadPool>,
    /// The phase counter, on which waiting threads spin.
    begun: Arc<AtomicU64>,
}

impl ThreadPool {
    /// A pool of `threads` threads, including the caller. If spawning fails, the caller works alone, with the same results.
    pub(super) fn of(threads: usize) -> Self {
        let others = threads.saturating_sub(1);
        let pool = || ThreadPoolBuilder::new().num_threads(others).build().ok();
        Self {
            others: if others == 0 { None } else { pool() },
            begun: Arc::default(),
        }
    }

    /// Runs the jobs on up to one thread per worker; the caller has the first worker. Results are in job order, and panics
    /// propagate.
    pub(super) fn run<W: Send, T: Send, F: FnOnce(&mut W) -> T + Send>(
        &self,
        workers: &mut [W],
        jobs: Vec<F>,
    ) -> Vec<T> {
        let count = jobs.len();
        let (mut pending, mut results) = (Vec::new(), Vec::new());
        for job in jobs {
            pending.push(Mutex::new(Some(job)));
            results.push(Mutex::new(None));
        }
        let workers = Vec::from_iter(workers.iter_mut().map(Mutex::new));
        self.run_numbered(workers.len(), count, &|thread, number| {
            let job = lock(&pending[number]).take().expect("a job runs once");
            let result = job(&mut lock(&workers[thread]));
            *lock(&results[number]) = Some(result);
        });
        results.iter().filter_map(|it| lock(it).take()).collect()
    }

    /// Calls `job` with the number of a thread and that of each job. It is not generic, so every model shares its code.
    fn run_numbered(&self, threads: usize, jobs: usize, job: &(dyn Fn(usize, usize) + Sync)) {
        let helpers = threads.min(jobs).saturating_sub(1);
        let Some(others) = self.others.as_ref().filter(|_| helpers > 0) else {
            (0..jobs).for_each(|number| job(0, number));
            return;
        };
        let at_work = AtomicUsize::new(1 + helpers);
        let queues = Queues::of(jobs, 1 + helpers);
        let work = |thread| {
            while let Some(number) = queues.next(thread) {
                job(thread, number);
            }
            at_work.fetch_sub(1, Ordering::Relaxed);
            stay_awake_until(|| at_work.load(Ordering::Relaxed) == 0);
        };
        others.in_place_scope(|scope| {
            for thread in 1..=helpers {
                let work = &work;
                scope.spawn(move |_| work(thread));
            }
            self.begun.fetch_add(1, Ordering::Relaxed);
            work(0);
        });
        let begun = self.begun.clone();
        let last = begun.load(Ordering::Relaxed);
        others.spawn_broadcast(move |_| {
            stay_awake_until(|| begun.load(Ordering::Relaxed) != last);
        });
    }
}

impl Drop for ThreadPool {
    /// There is no next phase to wait for.
    fn drop(&mut self) {
        self.begun.fetch_add(1, Ordering::Relaxed);
    }
}

/// Spins for at most [`AWAKE`], yielding to other threads.
fn stay_awake_until(over: impl Fn() -> bool) {
    let until = Instant::now() + AWAKE;
    while Instant::now() < until {
        for _ in 0..SPINS {
            if over() {
                return;
            }
            std::hint::spin_loop();
        }
        std::thread::yield_now();
    }
}

/// A work-stealing queue of job numbers per thread. Each gets the same contiguous jobs in every phase, for cache locality.
struct Queues(Mutex<Vec<VecDeque<usize>>>);

impl Queues {
    fn of(jobs: usize, threads: usize) -> Self {
        let mut queues: Vec<_> = (0..threads).map(|_| VecDeque::new()).collect();
        for job in 0..jobs {
            queues[job * threads / jobs].push_back(job);
        }
        Self(Mutex::new(queues))
    }

    /// The next job for a thread: the first of its own, or else the last of the longest queue.
    fn next(&self, thread: usize) -> Option<usize> {
        let mut queues = lock(&self.0);
        queues[thread].pop_front().or_else(|| {
            let longest = queues.iter_mut().max_by_key(|queue| queue.len())?;
            longest.pop_back()
        })
    }
}

/// A job's panic ends the search anyway, so a poisoned lock needs no handling of its own.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_keep_the_order_of_the_jobs() {
        for threads in [1, 2, 3] {
            let pool = ThreadPool::of(threads);
            for jobs in [0, 1, 2, 7] {
                let results = pool.run(
                    &mut vec![(); threads],
                    (0..jobs).map(|job| move |_: &mut ()| job * 10).collect(),
                );
                assert_eq!(results, (0..jobs).map(|job| job * 10).collect::<Vec<_>>());
            }
        }
    }

    #[test]
    #[should_panic(expected = "a job fails")]
    fn a_panic_reaches_the_caller() {
        let job = |number| move |_: &mut ()| assert_eq!(number, 0, "a job fails");
        ThreadPool::of(2).run(&mut [(), ()], vec![job(0), job(1)]);
    }
}
