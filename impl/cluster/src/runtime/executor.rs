//! Runs tasks in the order in which they were woken, on the caller's thread.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use fencepost_storage::Random;
use futures_util::StreamExt;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;

/// Timers this close fire at once. openraft sleeps for a microsecond between I/O completions.
const RESOLUTION: Duration = Duration::from_micros(2);

thread_local! {
    /// openraft's runtime interface has no `self`, so it finds the running executor here.
    static CURRENT: RefCell<Option<Rc<Shared>>> = const { RefCell::new(None) };
}

/// The executor state that is visible to tasks.
pub(super) struct Shared {
    pub(super) now: Cell<Duration>,
    /// By deadline, and a random number that separates equal deadlines.
    pub(super) timers: RefCell<BTreeMap<(Duration, u64), Waker>>,
    random: RefCell<Random>,
    spawned: RefCell<Vec<LocalBoxFuture<'static, ()>>>,
}

impl Shared {
    pub(super) fn random(&self) -> u64 {
        self.random.borrow_mut().number()
    }
}

pub(super) fn current() -> Rc<Shared> {
    CURRENT
        .with_borrow(Clone::clone)
        .expect("Raft runs only inside its executor")
}

pub(crate) fn spawn(task: impl Future<Output = ()> + 'static) {
    current().spawned.borrow_mut().push(Box::pin(task));
}

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Release);
    }
}

pub(crate) struct Executor {
    shared: Rc<Shared>,
    tasks: FuturesUnordered<LocalBoxFuture<'static, ()>>,
    woken: Arc<Woken>,
}

/// Keeps an executor current until it is dropped.
pub(crate) struct Entered(Option<Rc<Shared>>);

impl Drop for Entered {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

impl Executor {
    pub(crate) fn new(seed: u64, now: Duration) -> Self {
        Self {
            shared: Rc::new(Shared {
                now: Cell::new(now),
                timers: RefCell::default(),
                random: RefCell::new(Random::new(seed)),
                spawned: RefCell::default(),
            }),
            tasks: FuturesUnordered::new(),
            woken: Arc::default(),
        }
    }

    /// Makes this executor current and advances its clock.
    pub(crate) fn enter(&self, now: Duration) -> Entered {
        self.advance(now);
        Entered(CURRENT.replace(Some(self.shared.clone())))
    }

    fn advance(&self, now: Duration) {
        self.shared.now.update(|old| old.max(now));
    }

    /// Runs until every task waits. Input comes before timers, so a response that has arrived does not time out.
    pub(crate) fn run(&mut self) {
        let waker = Waker::from(self.woken.clone());
        let horizon = self.shared.now.get() + RESOLUTION;
        loop {
            self.tasks.extend(self.shared.spawned.take());
            while let Poll::Ready(Some(())) =
                self.tasks.poll_next_unpin(&mut Context::from_waker(&waker))
            {}
            let is_busy = self.woken.0.swap(false, Ordering::Acquire)
                || !self.shared.spawned.borrow().is_empty();
            if !is_busy && !self.fire_timer(horizon) {
                return;
            }
        }
    }

    fn fire_timer(&self, horizon: Duration) -> bool {
        let mut timers = self.shared.timers.borrow_mut();
        let Some(timer) = timers.first_entry().filter(|it| it.key().0 <= horizon) else {
            return false;
        };
        self.advance(timer.key().0);
        timer.remove().wake();
        true
    }

    pub(crate) fn next_timer(&self) -> Option<Duration> {
        self.shared
            .timers
            .borrow()
            .keys()
            .next()
            .map(|(deadline, _)| *deadline)
    }

    /// Completes a future that needs no input, skipping the time that it sleeps.
    pub(crate) fn block_on<T>(&mut self, future: impl Future<Output = T>) -> T {
        let _entered = self.enter(Duration::ZERO);
        let (mut future, woken) = (pin!(future), Arc::<Woken>::default());
        loop {
            if let Poll::Ready(result) = future
                .as_mut()
                .poll(&mut Context::from_waker(&woken.clone().into()))
            {
                return result;
            }
            self.run();
            assert!(
                woken.0.swap(false, Ordering::Acquire) || self.fire_timer(Duration::MAX),
                "the future waits for input"
            );
        }
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        // Destructors of tasks may use the runtime.
        let _entered = self.enter(Duration::ZERO);
        self.tasks.clear();
        self.shared.spawned.take();
    }
}
