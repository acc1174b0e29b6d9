//! Determines which transactions committed, and checks their guarantees.

use std::collections::BTreeMap;

use super::log::Log;
use super::name;
use crate::history::{Event, Key, Kind, Property, Txn, Value, Violation, What};

/// A transaction from its first event to its last.
#[derive(Debug)]
pub(super) struct Transaction<'a> {
    pub(super) process: Option<u32>,
    /// The history index at which it begins, and the one by which it has definitely ended.
    pub(super) began: usize,
    pub(super) ended: Option<usize>,
    pub(super) txn: &'a Txn,
    pub(super) is_committed: bool,
    kind: Kind,
}

/// All transactions of a history.
#[derive(Debug, Default)]
pub(super) struct Transactions<'a> {
    pub(super) all: Vec<Transaction<'a>>,
    /// The transaction that sent each value.
    senders: BTreeMap<Value, usize>,
}

impl<'a> Transactions<'a> {
    /// Collects the transactions. One with an unknown outcome counts as committed if any consumer read one of its records.
    pub(super) fn new(history: &'a [Event], log: &mut Log, found: &mut Vec<Violation>) -> Self {
        let mut transactions = Self::default();
        let mut open: BTreeMap<Option<u32>, usize> = BTreeMap::new();
        for (index, event) in history.iter().enumerate() {
            let What::Txn(txn) = &event.what else {
                continue;
            };
            if event.kind == Kind::Invoke {
                open.insert(event.process, transactions.all.len());
                transactions.all.push(Transaction {
                    process: event.process,
                    began: index,
                    ended: None,
                    txn,
                    is_committed: false,
                    kind: Kind::Info,
                });
            } else if let Some(open) = open.remove(&event.process) {
                let transaction = &mut transactions.all[open];
                (transaction.kind, transaction.txn) = (event.kind, txn);
                // If the outcome is unknown, so is the time of completion.
                transaction.ended = (event.kind != Kind::Info).then_some(index);
            }
        }
        for (index, transaction) in transactions.all.iter_mut().enumerate() {
            let sent = &transaction.txn.sent;
            let senders = sent.iter().map(|it| (it.value, index));
            transactions.senders.extend(senders);
            transaction.is_committed = match transaction.kind {
                Kind::Ok => true,
                Kind::Fail => false,
                Kind::Invoke | Kind::Info => sent.iter().any(|it| log.has(it.value)),
            };
            if transaction.is_committed {
                for sent in sent {
                    let offsets = log.committed.entry(sent.key.clone()).or_default();
                    offsets.extend(sent.offset);
                }
            }
        }
        transactions.acknowledged(log, found);
        transactions
    }

    /// Acknowledged offsets must be consistent with each other and with what consumers read.
    fn acknowledged(&self, log: &Log, found: &mut Vec<Violation>) {
        let mut acknowledged: BTreeMap<(&Key, i64), Value> = BTreeMap::new();
        for transaction in &self.all {
            let mut last: BTreeMap<&Key, i64> = BTreeMap::new();
            for sent in &transaction.txn.sent {
                let Some(offset) = sent.offset else { continue };
                let (key, value) = (&sent.key, sent.value);
                let other = acknowledged
                    .insert((key, offset), value)
                    .filter(|it| *it != value);
                let other = other.or_else(|| log.at(key, offset).filter(|it| *it != value));
                if let Some(other) = other {
                    found.push(Violation {
                        property: Property::InconsistentOffset,
                        description: format!(
                            "record {value} was acknowledged at offset {offset} of {key}, which holds record {other}"
                        ),
                    });
                }
                if let Some(before) = last.insert(key, offset).filter(|it| *it > offset) {
                    found.push(Violation {
                        property: Property::Reordered,
                        description: format!(
                            "{} sent record {value} to {key} after the record at offset {before}, but it is at {offset}",
                            name(transaction.process)
                        ),
                    });
                }
            }
        }
    }

    pub(super) fn check(&self, log: &Log, found: &mut Vec<Violation>) {
        for (value, (key, offset)) in log.values() {
            let sender = self.senders.get(&value).map(|it| &self.all[*it]);
            let description = match sender {
                Some(it) if it.is_committed => continue,
                Some(it) => format!("{} aborted", name(it.process)),
                None => "no producer sent".to_owned(),
            };
            found.push(Violation {
                property: Property::AbortedRead,
                description: format!(
                    "a consumer read record {value} at offset {offset} of {key}, which {description}"
                ),
            });
        }
        for transaction in self.all.iter().filter(|it| it.is_committed) {
            for sent in &transaction.txn.sent {
                let Some(offset) = sent.offset.filter(|_| !log.has(sent.value)) else {
                    continue;
                };
                let (key, value) = (&sent.key, sent.value);
                let (property, how) = if log.continues_after(key, offset) {
                    (Property::LostWrite, "consumers skipped it")
                } else {
                    (Property::UnseenMessage, "no consumer reached it")
                };
                found.push(Violation {
                    property,
                    description: format!(
                        "{} committed record {value} at offset {offset} of {key}, but {how}",
                        name(transaction.process)
                    ),
                });
            }
        }
    }
}
