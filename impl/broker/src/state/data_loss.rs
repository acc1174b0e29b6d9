//! The first leader after a recovery or a restore fences every transactional producer, before it serves a request.

use fencepost::coordinator::{
    Coordinator, Effects, Ownership, Slot, TransactionState, TransactionTimeout,
};
use fencepost::types::{Timestamp, TransactionalId};
use tracing::{info, warn};

use super::router::Router;
use crate::metadata_log::Note;

/// The markers of the recovery are deleted last, so the next leader repeats this after a crash.
pub(crate) fn fence_producers(router: &mut Router<'_>) {
    let state = &*router.state;
    // Shards must wait for each other, so they do this in `shards::fencing` and `shards::truncations`.
    if state.replicas.topics.losses.is_empty() || state.is_sharded() || state.awaits_metadata() {
        return;
    }
    warn!(
        "the cluster was recovered: aborting the open transactions and fencing the producers in its transaction log"
    );
    remove_transactional_ids(router);
    for entry in router.state.replicas.topics.losses.clear() {
        router.state.store.record(entry);
    }
}

/// It is repeated until the other shards have acknowledged all markers. The coordinator rejects requests meanwhile.
pub(crate) fn complete_restore(router: &mut Router<'_>) {
    if !(router.state.controller.notes.contains_key(&Note::Restoring)
        && router.state.replicas.topics.is_leader)
    {
        return;
    }
    abort_and_remove(router, Coordinator::abort_all_but_two_phase);
    let is_done = |ownership: &Ownership| matches!(ownership, Ownership::Led(led) if led.transactions().values().all(is_open_two_phase));
    if router.state.coordinator.partitions().values().all(is_done) {
        info!(
            "the backup is restored: its decided transactions are complete, and only two-phase ones remain open"
        );
        router.state.note(Note::Restoring, None);
    }
}

pub(crate) fn open_two_phase(coordinator: &Coordinator) -> impl Iterator<Item = &TransactionalId> {
    let led = coordinator
        .partitions()
        .values()
        .filter_map(|ownership| match ownership {
            Ownership::Led(led) => Some(led.transactions()),
            Ownership::Loading(_) => None,
        });
    led.flatten()
        .filter(|(_, slot)| is_open_two_phase(slot))
        .map(|(id, _)| id)
}

fn is_open_two_phase(slot: &Slot) -> bool {
    (slot.current().state, slot.current().timeout)
        == (TransactionState::Ongoing, TransactionTimeout::Never)
}

/// Aborts all open transactions, and removes the IDs that have no marker outstanding.
pub(crate) fn remove_transactional_ids(router: &mut Router<'_>) {
    abort_and_remove(router, Coordinator::abort_all_transactions);
}

fn abort_and_remove(router: &mut Router<'_>, abort: fn(&mut Coordinator, Timestamp) -> Effects) {
    for step in [abort, Coordinator::remove_all_transactional_ids] {
        let now = router.state.timers.now();
        for effect in step(&mut router.state.coordinator, now) {
            router.apply(effect);
        }
        router.run();
    }
}
