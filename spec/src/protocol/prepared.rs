//! What the external transaction manager of KIP-939 stores. The applications read it from their database.

use super::types::{Identity, ProducerIndex, TransactionResult};
use std::hash::{Hash, Hasher};

/// A producer and the number of a transaction in its script.
pub type TransactionName = (ProducerIndex, u8);

/// A transaction that its application has prepared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prepared {
    /// Its producer ID and epoch, by which a recovering instance recognizes it.
    pub identity: Identity,
    /// Whether the database has committed or rolled back.
    pub decision: Option<TransactionResult>,
}

/// The external transaction manager: the record of each prepared transaction, by producer and number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Manager([[Option<Prepared>; 3]; 4]);

impl Manager {
    /// The record of a transaction.
    pub fn get(&self, (producer, number): TransactionName) -> Option<Prepared> {
        *self
            .0
            .get(usize::from(producer.0))?
            .get(usize::from(number))?
    }

    /// Writes the record of a transaction.
    pub(crate) fn set(&mut self, (producer, number): TransactionName, prepared: Prepared) {
        self.0[usize::from(producer.0)][usize::from(number)] = Some(prepared);
    }

    /// Every record, in the order of the producers and their scripts.
    #[inline]
    pub fn prepared(&self) -> impl DoubleEndedIterator<Item = (TransactionName, Prepared)> {
        let records = self.0.as_flattened().iter().enumerate();
        records.filter_map(|(at, record)| {
            let name = (ProducerIndex(at as u8 / 3), at as u8 % 3);
            Some((name, (*record)?))
        })
    }

    /// The decision that the application which has prepared this transaction applies.
    pub fn decision_for(&self, name: TransactionName) -> Option<TransactionResult> {
        // Only under `assume.one_database_decision` does a prepared transaction lack its own record.
        let first = || self.prepared().next().map(|(_, first)| first);
        self.get(name).or_else(first)?.decision
    }

    /// Whether the database has committed a transaction with this producer ID and epoch.
    pub fn has_committed(&self, identity: Identity) -> bool {
        let decision = Some(TransactionResult::Commit);
        self.prepared()
            .any(|(_, record)| record == Prepared { identity, decision })
    }
}

/// Every state is hashed, and most have no record.
impl Hash for Manager {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.prepared().for_each(|record| record.hash(hasher));
        hasher.write_u8(u8::MAX);
    }
}
