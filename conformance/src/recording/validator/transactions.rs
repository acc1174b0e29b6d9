//! Groups acknowledged batches into transactions, from the requests alone.
//!
//! After a failed, lost or overlapping request, a batch may belong to either of two transactions. That producer epoch is then left
//! to the model.

use std::collections::{HashMap, HashSet};

use fencepost_spec::error_code::ErrorCode;

use crate::recording::event::{Pair, PartitionId, RecordedRequest, RecordedResponse, Sent};
use crate::recording::outcomes::TransactionNumber;

/// The current transaction of each producer ID.
#[derive(Debug, Default)]
pub(super) struct Transactions {
    current: HashMap<i64, Transaction>,
    /// The latest epoch that each producer ID was given.
    epochs: HashMap<i64, i16>,
    count: TransactionNumber,
    /// The batches in flight for a partition that their transaction has not added, which no marker would end (KAFKA-12671).
    unadded: HashSet<(Pair, PartitionId, i32)>,
}

#[derive(Debug, Default)]
struct Transaction {
    number: TransactionNumber,
    epoch: i16,
    added: HashSet<PartitionId>,
    batches: Vec<(PartitionId, i64)>,
    /// The exchanges that await a response.
    in_flight: HashSet<u64>,
    is_ending: bool,
}

/// A transaction whose EndTxn has succeeded.
pub(super) struct Ended {
    pub producer: i64,
    pub commit: bool,
    pub batches: Vec<(PartitionId, i64)>,
}

impl Transactions {
    pub(super) fn requested(&mut self, exchange: u64, request: &RecordedRequest) {
        if let RecordedRequest::Produce {
            version: ..12,
            batches,
            ..
        } = request
        {
            for batch in batches {
                let current = self.of(batch.producer);
                if current.is_some_and(|it| !it.added.contains(&batch.at)) {
                    self.unadded.insert(key(batch));
                }
            }
        }
        for producer in producers(request) {
            let Some(it) = self.of(producer) else {
                continue;
            };
            let is_certain = !it.is_ending
                && match request {
                    RecordedRequest::EndTxn { .. } => it.in_flight.is_empty(),
                    // Under TV1, a partition that was not added may still accept the batch into the previous transaction.
                    RecordedRequest::Produce {
                        version: ..12,
                        batches,
                        ..
                    } => batches.iter().all(|batch| it.added.contains(&batch.at)),
                    _ => true,
                };
            it.is_ending = matches!(request, RecordedRequest::EndTxn { .. });
            it.in_flight.insert(exchange);
            if !is_certain {
                self.forget(producer.0);
            }
        }
    }

    /// Takes the response, or `None` if it was lost.
    pub(super) fn completed(
        &mut self,
        exchange: u64,
        request: &RecordedRequest,
        response: Option<&RecordedResponse>,
    ) -> Option<Ended> {
        let errors = match response {
            Some(RecordedResponse::Identity { error, .. } | RecordedResponse::Plain { error }) => {
                vec![*error]
            }
            Some(RecordedResponse::Produce { written }) => {
                written.iter().map(|it| it.error).collect()
            }
            _ => Vec::new(),
        };
        let is_certain = |it: &i16| [0, ErrorCode::ConcurrentTransactions.number()].contains(it);
        for producer in producers(request) {
            if let Some(it) = self.of(producer) {
                it.in_flight.remove(&exchange);
                it.is_ending = false;
                if errors.is_empty() || !errors.iter().all(is_certain) {
                    self.forget(producer.0);
                }
            }
        }
        let response = response.filter(|_| errors == [0])?;
        self.succeeded(request, response)
    }

    fn succeeded(
        &mut self,
        request: &RecordedRequest,
        response: &RecordedResponse,
    ) -> Option<Ended> {
        match (request, response) {
            (
                RecordedRequest::InitProducerId { id: Some(_), .. },
                RecordedResponse::Identity {
                    producer,
                    ongoing: None,
                    ..
                },
            ) => self.begin(*producer),
            (
                RecordedRequest::AddPartitions {
                    producer,
                    partitions,
                    ..
                },
                _,
            ) => self.of(*producer)?.added.extend(partitions.iter().cloned()),
            (
                RecordedRequest::EndTxn {
                    version,
                    producer,
                    commit,
                    ..
                },
                RecordedResponse::Identity { producer: next, .. },
            ) => {
                let Some(ended) = self.of(*producer) else {
                    // Whatever was uncertain, a new epoch begins a new transaction.
                    if *version >= 5 && self.epochs.get(&next.0).is_none_or(|it| *it < next.1) {
                        self.begin(*next);
                    }
                    return None;
                };
                let batches = std::mem::take(&mut ended.batches);
                self.forget(producer.0);
                self.begin(if *version >= 5 { *next } else { *producer });
                return Some(Ended {
                    producer: producer.0,
                    commit: *commit,
                    batches,
                });
            }
            _ => {}
        }
        None
    }

    /// The transaction in which this producer writes, if that is certain.
    pub(super) fn number(&mut self, producer: Pair) -> Option<TransactionNumber> {
        self.of(producer).map(|it| it.number)
    }

    /// Whether this batch, which has got its response, was sent outside any transaction.
    pub(super) fn take_unadded(&mut self, batch: &Sent) -> bool {
        self.unadded.remove(&key(batch))
    }

    /// Whether the producer was given a later epoch, which ends any transaction of this one.
    pub(super) fn is_superseded(&self, (producer, epoch): Pair) -> bool {
        self.epochs.get(&producer).is_some_and(|it| *it > epoch)
    }

    pub(super) fn wrote(&mut self, producer: Pair, at: &PartitionId, offset: i64) {
        if let Some(it) = self.of(producer) {
            it.batches.push((at.clone(), offset));
        }
    }

    pub(super) fn forget(&mut self, producer: i64) {
        self.current.remove(&producer);
    }

    pub(super) fn deleted(&mut self, topic: &str) {
        for it in self.current.values_mut() {
            it.batches.retain(|(at, _)| at.0 != topic);
        }
    }

    fn begin(&mut self, (producer, epoch): Pair) {
        self.count += 1;
        self.epochs.insert(producer, epoch);
        let transaction = Transaction {
            number: self.count,
            epoch,
            ..Transaction::default()
        };
        self.current.insert(producer, transaction);
    }

    fn of(&mut self, (producer, epoch): Pair) -> Option<&mut Transaction> {
        let current = self.current.get_mut(&producer);
        current.filter(|it| it.epoch == epoch)
    }
}

fn key(batch: &Sent) -> (Pair, PartitionId, i32) {
    (batch.producer, batch.at.clone(), batch.sequence)
}

/// The producers whose transaction a request may change.
fn producers(request: &RecordedRequest) -> Vec<Pair> {
    match request {
        RecordedRequest::Produce { batches, .. } => batches.iter().map(|it| it.producer).collect(),
        RecordedRequest::AddPartitions { producer, .. }
        | RecordedRequest::EndTxn { producer, .. } => vec![*producer],
        _ => Vec::new(),
    }
}
