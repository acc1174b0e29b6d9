//! Fires one timer of a shard's leader. The model's timers are independent, but advancing the clock would fire them all.

use std::time::Duration;

use fencepost::coordinator::Input;
use fencepost::types::TopicPartition;

use crate::state::pending::Waiter;
use crate::state::router::Router;

/// A timer that the replay of the shards model fires.
#[derive(Clone, Debug)]
pub enum Timer {
    /// That of every open transaction.
    Transactions,
    /// That of a marker or verification for another shard. This many requests for the same partition are newer.
    Request(TopicPartition, usize),
    /// The limit on how long the newest request waits for its transactional ID's markers.
    Hold,
}

/// `None` if no such timer is running.
pub(crate) fn fire(timer: Timer, router: &mut Router<'_>) -> Option<()> {
    match timer {
        Timer::Transactions => expire_transactions(router),
        Timer::Request(partition, newer) => {
            let state = &mut *router.state;
            let is_for_partition = |token: &u64| match state.pending.waiter_mut(*token) {
                Some(Waiter::Marker(_, at)) => *at == partition,
                Some(Waiter::Verification(writes)) => writes.iter().any(|it| it.0 == partition),
                _ => false,
            };
            let token = state
                .outbox
                .tokens()
                .rev()
                .filter(is_for_partition)
                .nth(newer)?;
            state.outbox.finish(token, state.timers.clock().elapsed);
            router.time_out(token);
            router.run_with(Input::RetryCompletions);
        }
        Timer::Hold => {
            let input = router.state.held.take_newest()?;
            router.step_coordinator(input, router.state.timers.now());
            router.run();
        }
    }
    Some(())
}

/// Runs the coordinator's timeout task with the clock ahead by the longest timeout, and then restores the clock.
pub(super) fn expire_transactions(router: &mut Router<'_>) {
    let longest = router.state.config.coordinator.transaction_max_timeout_ms;
    let ahead = Duration::from_millis(u64::from(longest.unsigned_abs()) + 1);
    router.state.timers.shift.passed += ahead;
    router.run_with(Input::AbortTimedOutTransactions);
    router.state.timers.shift.passed -= ahead;
}
