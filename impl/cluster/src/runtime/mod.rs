//! A deterministic async runtime for openraft. Tasks run only inside [`Executor::run`], at the time that its caller supplies.

mod channels;
mod executor;
mod time;
mod watch;

use std::time::Duration;

use openraft_rt::Instant as _;
use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio::sync::oneshot;

pub(crate) use executor::{Executor, spawn};
pub(crate) use time::{Instant, sleep, timeout};

#[derive(Debug)]
pub(crate) struct SteppedRuntime;

impl openraft_rt::AsyncRuntime for SteppedRuntime {
    type JoinError = oneshot::error::RecvError;
    type JoinHandle<T: 'static> = oneshot::Receiver<T>;
    type Sleep = time::Sleep;
    type Instant = Instant;
    type TimeoutError = time::TimedOut;
    type Timeout<R, T: Future<Output = R>> = time::Timeout<T>;
    type ThreadLocalRng = StdRng;
    type Mpsc = channels::Channels;
    type Watch = watch::Watch;
    type Oneshot = channels::Channels;
    type Mutex<T: 'static> = channels::Wrapped<tokio::sync::Mutex<T>>;

    fn spawn<T: Future<Output: 'static> + 'static>(future: T) -> Self::JoinHandle<T::Output> {
        let (sender, receiver) = oneshot::channel();
        spawn(async move { _ = sender.send(future.await) });
        receiver
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        sleep(duration)
    }

    fn sleep_until(deadline: Instant) -> Self::Sleep {
        sleep(deadline - Instant::now())
    }

    fn timeout<R, F: Future<Output = R>>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R>>(deadline: Instant, future: F) -> Self::Timeout<R, F> {
        timeout(deadline - Instant::now(), future)
    }

    /// A panic unwinds through the executor and stops the broker.
    fn is_panic(_: &Self::JoinError) -> bool {
        false
    }

    fn thread_rng() -> StdRng {
        StdRng::seed_from_u64(executor::current().random())
    }

    fn new(_threads: usize) -> Self {
        Self
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        Executor::new(0, Duration::ZERO).block_on(future)
    }
}
