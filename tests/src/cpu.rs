//! Shares the cores between tests that start JVMs, browsers, load generators or long searches, so that clients meet their deadlines.
//!
//! Such a test reserves its cores once, before it starts any process. Tests that mostly wait reserve nothing.

use std::sync::{Condvar, LazyLock, Mutex, MutexGuard, PoisonError};
use std::thread::available_parallelism;

/// One more than the machine has, because these tests also wait for part of their time.
static CORES: LazyLock<Pool> =
    LazyLock::new(|| Pool::new(available_parallelism().map_or(1, usize::from) + 1));

/// Waits until this many cores are unreserved, or the whole pool if it is smaller.
pub fn reserve(cores: usize) -> Reservation<'static> {
    CORES.reserve(cores)
}

/// Reserved cores, which are released on drop.
#[must_use]
pub struct Reservation<'a> {
    pool: &'a Pool,
    cores: usize,
}

struct Pool {
    size: usize,
    free: Mutex<usize>,
    released: Condvar,
}

impl Pool {
    fn new(size: usize) -> Self {
        Self {
            size,
            free: Mutex::new(size),
            released: Condvar::new(),
        }
    }

    fn reserve(&self, cores: usize) -> Reservation<'_> {
        let cores = cores.min(self.size);
        let free = self.released.wait_while(self.free(), |free| *free < cores);
        *free.unwrap_or_else(PoisonError::into_inner) -= cores;
        Reservation { pool: self, cores }
    }

    fn free(&self) -> MutexGuard<'_, usize> {
        self.free.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        *self.pool.free() += self.cores;
        self.pool.released.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
    use std::thread;

    use super::Pool;

    #[test]
    fn reservations_never_exceed_the_pool_and_all_are_granted() {
        let (pool, used) = (&Pool::new(2), &AtomicUsize::new(0));
        thread::scope(|scope| {
            for cores in [1, 1, 1, 2, 2, 5] {
                scope.spawn(move || {
                    for _ in 0..20 {
                        let granted = pool.reserve(cores);
                        assert_eq!(granted.cores, cores.min(2));
                        assert!(used.fetch_add(granted.cores, SeqCst) + granted.cores <= 2);
                        thread::yield_now();
                        used.fetch_sub(granted.cores, SeqCst);
                    }
                });
            }
        });
        assert_eq!(*pool.free(), 2);
    }
}
