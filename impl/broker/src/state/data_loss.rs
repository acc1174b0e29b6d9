//! The first leader after `fencepost cluster recover` fences every transactional producer, before it serves a request.

use fencepost::coordinator::{Coordinator, Effects};
use fencepost::types::Timestamp;
use tracing::warn;

use super::router::Router;

/// The markers of the recovery are deleted last, so the next leader repeats this after a crash.
pub(crate) fn fence_producers(router: &mut Router<'_>) {
    let state = &*router.state;
    // Shards must wait for each other, so they do this in `shards::fencing` and `shards::truncations`.
    if state.replicas.topics.losses.is_empty() || state.is_sharded() || state.awaits_metadata() {
        return;
    }
    warn!(
        "the cluster was recovered: aborting all open transactions and fencing all transactional producers"
    );
    remove_transactional_ids(router);
    for entry in router.state.replicas.topics.losses.clear() {
        router.state.store.record(entry);
    }
}

/// Aborts all open transactions, and removes the IDs that have no marker outstanding.
pub(crate) fn remove_transactional_ids(router: &mut Router<'_>) {
    let steps: [fn(&mut Coordinator, Timestamp) -> Effects; 2] = [
        Coordinator::abort_all_transactions,
        Coordinator::remove_all_transactional_ids,
    ];
    for step in steps {
        let now = router.state.timers.now();
        for effect in step(&mut router.state.coordinator, now) {
            router.apply(effect);
        }
        router.run();
    }
}
