//! Model steps that the harness cannot map to a single production step.

use super::{Excluded, Frame};
use fencepost_spec::coordinator::{Slot, TransactionMetadata, TransactionState};
use fencepost_spec::types::*;
use fencepost_spec::world::Action;

/// A request that already has two copies outstanding.
pub const THIRD_COPY: Excluded = Excluded {
    what: "third copy of a request",
    reason: "the harness's correlation IDs distinguish only two copies",
};

/// The reason, if any, why the harness cannot take this step on production.
///
/// A model sweep handles one transactional ID or producer. Production sweeps, like Kafka's, handle all that are due, and the
/// harness's clock makes them all due at once. A sweep is therefore compared only if there is a single candidate.
pub(super) fn beyond(frame: &Frame<'_>, action: &Action) -> Option<Excluded> {
    match *action {
        Action::Timeout(broker, id) => others_are_due(frame, broker, id, |slot| {
            let open = |it: TransactionMetadata| it.state == TransactionState::Ongoing;
            slot.metadata.is_some_and(open)
        }),
        // An id that was created and never logged expires too (KAFKA-14880).
        Action::ExpireId(broker, id) => others_are_due(frame, broker, id, |slot| {
            let idle = |it: TransactionMetadata| it.state.may_expire();
            slot.metadata.map_or(slot.created.is_some(), idle)
        }),
        Action::Evict(partition, id) => {
            let partition = &frame.before.partitions[usize::from(partition.0)];
            let mut producers = partition.producers.iter();
            let asked = !partition.verification.is_empty();
            let alone = producers.all(|it| it.producer_id == id || it.open.is_some());
            (asked || !alone).then_some(SWEEP)
        }
        // The model drops the response immediately, but production holds it until the marker is replicated.
        Action::LoseMarkerAnswer(_) if frame.scenario.pace.replica_behind => Some(WAITING_ANSWER),
        _ => None,
    }
}

const WAITING_ANSWER: Excluded = Excluded {
    what: "lost response to an unreplicated marker",
    reason: "the model drops the pending response; production holds it until the high watermark passes the marker",
};

const SWEEP: Excluded = Excluded {
    what: "timer with several entries due",
    reason: "the model expires one per step; production, like Kafka, expires all at once",
};

fn others_are_due(
    frame: &Frame<'_>,
    broker: BrokerId,
    id: TransactionalId,
    is_due: impl Fn(&Slot) -> bool,
) -> Option<Excluded> {
    let slots = &frame.before.coordinators[usize::from(broker.0)].slots;
    let mut others = (0..).map(TransactionalId).zip(slots);
    let due = others.any(|(other, slot)| other != id && slot.pending.is_none() && is_due(slot));
    due.then_some(SWEEP)
}
