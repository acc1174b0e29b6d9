//! Model steps that the harness cannot map to a single production step.

use super::{Excluded, Frame, Offsets};
use fencepost_spec::coordinator::{Slot, TransactionMetadata, TransactionState};
use fencepost_spec::group::GroupState;
use fencepost_spec::message::Message;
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
        Action::Restart(partition)
        | Action::FailOver(partition)
        | Action::TakeSnapshot(partition)
            if frame.before.partitions[usize::from(partition.0)].deleted =>
        {
            Some(DELETED_PARTITION)
        }
        Action::ExpireOffsets => {
            let group = frame.before.group.as_ref()?;
            (group.state != GroupState::Stable).then_some(EXPIRY_IN_REBALANCE)
        }
        // The model drops the response immediately, but production holds it until the marker is replicated.
        Action::LoseMarkerAnswer(_) if frame.scenario.pace.replica_behind => Some(WAITING_ANSWER),
        _ => None,
    }
}

/// The model's group does not wait for the replication of its log, which it never loses. Production's does.
pub(super) fn offsets_lag(offsets: &Offsets, action: &Action) -> Option<Excluded> {
    let waits = match action {
        Action::Materialise => offsets.awaits_marker(),
        Action::Deliver { message, .. } | Action::Stranger { message, .. } => {
            matches!(message, Message::OffsetFetch(_)) && offsets.is_behind()
        }
        Action::PrepareRebalance
        | Action::CompleteRebalance(_)
        | Action::ExpireMember
        | Action::ReplaceStaticMember(_)
        | Action::ExpireOffsets => offsets.is_behind(),
        _ => false,
    };
    waits.then_some(UNREPLICATED_OFFSETS)
}

const UNREPLICATED_OFFSETS: Excluded = Excluded {
    what: "group step before the offsets partition is replicated",
    reason: "production responds once the high watermark has passed the group's earlier records; the model does not wait",
};

const DELETED_PARTITION: Excluded = Excluded {
    what: "restart of a deleted partition",
    reason: "production has no replica left to restart",
};

const EXPIRY_IN_REBALANCE: Excluded = Excluded {
    what: "offset expiry during a rebalance",
    reason: "production, like Kafka, keeps the offsets of a rebalancing group (KIP-211); the model may expire them",
};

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
