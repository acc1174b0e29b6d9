//! The first leader after `fencepost cluster recover` fences every transactional producer, before it serves a request.

use fencepost::coordinator::{Coordinator, Effects};
use fencepost::types::Timestamp;
use fencepost_cluster::DATA_LOSS_MARKER;
use fencepost_storage::{Metadata, MetadataImage};
use tracing::warn;
use uuid::Uuid;

use super::router::Router;

/// Removes the markers of recoveries from the image, and returns their topic IDs.
pub(crate) fn take_markers(image: &mut MetadataImage) -> Vec<Uuid> {
    let markers = image
        .topics
        .extract_if(.., |_, it| it.name == DATA_LOSS_MARKER);
    markers.map(|(id, _)| id).collect()
}

/// The markers are deleted last, so the next leader repeats this after a crash.
pub(crate) fn fence_producers(router: &mut Router<'_>, markers: Vec<Uuid>) {
    if markers.is_empty() || router.state.awaits_metadata() {
        return;
    }
    // Shards must wait for each other's markers, so they do this in `shards::fencing`.
    if !router.state.is_sharded() {
        warn!(
            "the cluster was recovered: aborting all open transactions and fencing all transactional producers"
        );
        remove_transactional_ids(router);
    }
    for id in markers {
        router.state.store.record(Metadata::TopicDeleted { id });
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
