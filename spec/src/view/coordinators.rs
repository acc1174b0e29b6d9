//! The variables of the transaction log and the coordinators.

use super::field::{Field, View, fields};
use super::kind::{Kind, Type};
use super::value::*;
use crate::actors::coordinator::{Slot, Stage, TransactionMetadata};
use crate::protocol::types::*;

fields! {
    METADATA: |view, object @ (Object::Id(_) | Object::Cached(..) | Object::Entry(_))|
        let metadata = metadata(view, object)?;
    /// The state of its transaction.
    "state": Type::Enum(&STATES) => metadata.state,
    /// While a transaction is open, the producer ID that its markers carry.
    "ProducerId": Type::Number => metadata.producer_id,
    /// The epoch of that producer ID.
    "epoch" | "ProducerEpoch": Type::Number => metadata.producer_epoch,
    /// The producer ID before the last transition. It differs from ProducerId after an epoch overflow.
    "PrevProducerId" | "PreviousProducerId": Type::Number => metadata.prev_producer_id,
    /// The epoch before the last bump. Kafka 4.4.0 does not log it, so `id 0` has the active coordinator's value.
    "LastProducerEpoch": Type::Number => in_memory(view, object)?.last_producer_epoch,
    /// The producer ID after completion, or of the client that took over a two-phase transaction; normally unset.
    "NextProducerId": Type::Number => metadata.next?.producer_id,
    /// The epoch of NextProducerId.
    "NextProducerEpoch": Type::Number => metadata.next?.producer_epoch,
    /// The partitions of its transaction.
    "partitions": Type::List(Kind::Partition) => metadata.partitions,
    /// Whether an external manager decides its transactions (KIP-939).
    "two-phase": Type::Flag => metadata.two_phase,
    /// The version under which its transaction is decided.
    "version" | "ClientTransactionVersion": Type::Enum(&VERSIONS) => metadata.client_version,
    /// The transaction that it describes.
    "current transaction": Type::Object(Kind::Transaction) => view.transaction(metadata.ghost),
}

fields! {
    ID: |view, Object::Id(id)| let appended = view.log().appended.iter();
    /// The entries that are appended to the transaction log, and not replicated yet.
    "unreplicated": Type::List(Kind::Entry) =>
        Value::list(appended.filter(|it| it.transactional_id == id).filter_map(|it| it.value)),
}

fields! {
    COORDINATOR: |view, Object::Coordinator(broker)| let coordinator = view.coordinator(broker)?;
    /// Its role as far as it knows: a replaced coordinator may still be Leader.
    "role": Type::Enum(&ROLES) => coordinator.role,
    /// The leader epoch of that role.
    "epoch" | "coordinator epoch": Type::Number => coordinator.epoch,
    /// Every transactional ID, as it is in this coordinator's memory.
    "ids": Type::List(Kind::Cached) =>
        Value::list((0..coordinator.slots.len() as u8).map(|id| Object::Cached(broker, TransactionalId(id)))),
}

fields! {
    CACHED: |view, Object::Cached(broker, id)| let slot = slot(view, broker, id)?;
    /// The transactional ID that this entry caches.
    "TransactionalId": Type::Object(Kind::Id) => id,
    /// The entry that the transition in progress leads to.
    "pending": Type::Object(Kind::Entry) => slot.pending?.to,
    /// The partitions that have not acknowledged their marker.
    "pending markers": Type::List(Kind::Partition) => match slot.pending.map(|it| it.stage) {
        Some(Stage::WritingMarkers { queued, awaiting }) => PartitionSet(queued.0 | awaiting.0),
        Some(Stage::Appending(_) | Stage::Abandoned) | None => PartitionSet::EMPTY,
    },
}

fn slot(view: &dyn View, broker: BrokerId, id: TransactionalId) -> Option<&Slot> {
    view.coordinator(broker)?.slots.get(usize::from(id.0))
}

fn metadata(view: &dyn View, object: Object) -> Option<TransactionMetadata> {
    match object {
        Object::Id(id) => *view.log().committed.get(usize::from(id.0))?,
        Object::Cached(broker, id) => slot(view, broker, id)?.metadata,
        Object::Entry(entry) => Some(entry),
        _ => None,
    }
}

/// The metadata of an object, with the active coordinator's cache in place of the log.
fn in_memory(view: &dyn View, object: Object) -> Option<TransactionMetadata> {
    match object {
        Object::Id(id) => slot(view, view.leader()?.broker, id)?.metadata,
        _ => metadata(view, object),
    }
}
