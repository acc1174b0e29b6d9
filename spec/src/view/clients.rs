//! The variables of producers, consumers and the external transaction manager.

use super::field::{Field, View, fields};
use super::kind::{Kind, Type};
use super::value::*;

fields! {
    PRODUCER: |view, Object::Producer(index)| let (producer, script) = view.producer(index)?;
    /// What it is doing. Ending awaits EndTxn's response, and Bumping a new epoch.
    "state": Type::Enum(&PHASES) => producer.phase,
    /// The producer ID that it holds; unset until InitProducerId returns.
    "ProducerId": Type::Number => producer.identity?.producer_id,
    /// The epoch that it holds.
    "epoch" | "ProducerEpoch": Type::Number => producer.identity?.producer_epoch,
    /// Unset for an idempotent producer.
    "TransactionalId" | "id": Type::Object(Kind::Id) => script.transactional_id,
    /// The transaction that its script has reached.
    "current transaction": Type::Object(Kind::Transaction) =>
        Some(Object::Transaction(index, producer.txn)).filter(|it| view.named(Kind::Transaction).contains(it)),
    /// The version of that transaction.
    "version": Type::Enum(&VERSIONS) => producer.version,
    /// The request to a coordinator whose response it awaits.
    "request": Type::Enum(&REQUESTS) => producer.request,
    /// The batches whose response it awaits.
    "batches": Type::List(Kind::Batch) => Value::list(
        producer.in_flight.iter().map(|it| Object::Batch(index, it.partition, it.identity, it.sequence))
    ),
    /// The generation of the group that it joined.
    "generation": Type::Number => producer.generation,
}

fields! {
    TRANSACTION: |view, Object::Transaction(producer, number)|
    /// What the application knows of it. Open until it requests a commit or an abort.
    "outcome": Type::Enum(&OUTCOMES) => view.outcome(producer, number),
    /// What the external transaction manager has decided (KIP-939).
    "decision": Type::Enum(&RESULTS) => view.manager().get((producer, number))?.decision,
    /// The producer whose script has it.
    "producer": Type::Object(Kind::Producer) => producer,
}

fields! {
    BATCH: |_, Object::Batch(_, partition, identity, sequence)|
    /// Its partition.
    "partition": Type::Object(Kind::Partition) => partition,
    /// Its producer ID.
    "ProducerId": Type::Number => identity.producer_id,
    /// Its producer epoch.
    "epoch" | "ProducerEpoch": Type::Number => identity.producer_epoch,
    /// Its sequence number.
    "sequence": Type::Number => sequence,
}

fields! {
    CONSUMER: |view, Object::Consumer(index)| let (consumer, subscription) = view.consumer(index)?;
    /// Its isolation level.
    "isolation level": Type::Enum(&ISOLATION_LEVELS) => consumer.isolation,
    /// The partition that it reads.
    "partition": Type::Object(Kind::Partition) => consumer.partition,
    /// The next offset to deliver or filter out; unset until a group member has fetched the committed offset.
    "position": Type::Number => consumer.is_assigned.then_some(consumer.position),
    /// The group member whose application polls it.
    "member": Type::Object(Kind::Producer) => subscription.member,
    /// Whether a fetch is in progress.
    "fetching": Type::Flag => consumer.fetch.is_some(),
}

fields! {
    MANAGER: |view, Object::Manager| let manager = view.manager();
    /// The transactions that it has recorded as prepared. Each has its `decision`.
    "prepared transactions": Type::List(Kind::Transaction) => Value::list(
        manager.prepared().map(|((producer, number), _)| Object::Transaction(producer, number))
    ),
}
