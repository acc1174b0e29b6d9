//! The writes, offset commits and transactions of a history. A row is an index into that history.

use std::collections::BTreeMap;
use std::ops::Range;

use fencepost_conformance::recording::{PartitionId, RecordedRequest, RecordedResponse};
use itertools::Itertools;

use crate::history::{Entry, Exchange, Fact, History};
use crate::traffic::transactional_id;
use crate::upstream::Stored;

/// One record of a Produce request.
#[derive(Debug)]
pub(super) struct Write {
    pub(super) row: usize,
    pub(super) instance: usize,
    /// Its offset is negative if the broker returned none.
    pub(super) record: Stored,
    pub(super) is_applied: bool,
}

#[derive(Debug, Default)]
pub(super) struct Transaction {
    pub(super) id: String,
    pub(super) instance: usize,
    pub(super) rows: Vec<usize>,
    /// The row that decides it, or its last request if none does.
    pub(super) end: usize,
    pub(super) is_committed: bool,
    /// Whether a response to its commit was an error, lost or late.
    pub(super) is_in_doubt: bool,
}

pub(super) struct Work<'a> {
    pub(super) entries: &'a [Entry],
    pub(super) writes: Vec<Write>,
    pub(super) transactions: Vec<Transaction>,
    transaction_of: BTreeMap<usize, usize>,
}

impl<'a> Work<'a> {
    pub(super) fn of(History(entries): &'a History) -> Self {
        let transactions = transactions(entries);
        let members = transactions.iter().enumerate();
        let members = members.flat_map(|(index, it)| it.rows.iter().map(move |row| (*row, index)));
        let writes = entries.iter().enumerate().flat_map(writes).enumerate();
        // The broker returns the same offset to the retry of a stored batch.
        let writes = writes.unique_by(|(index, Write { record, .. })| {
            (
                record.partition.clone(),
                u64::try_from(record.offset).or(Err(*index)),
            )
        });
        Self {
            entries,
            writes: writes.map(|it| it.1).collect(),
            transaction_of: members.collect(),
            transactions,
        }
    }

    pub(super) fn transaction(&self, row: usize) -> Option<&Transaction> {
        Some(&self.transactions[*self.transaction_of.get(&row)?])
    }

    /// Whether a `read_committed` consumer gets the record.
    pub(super) fn is_visible(&self, write: &Write) -> bool {
        write.is_applied && self.transaction(write.row).is_none_or(|it| it.is_committed)
    }

    pub(super) fn rows(&self, range: Range<usize>, test: impl Fn(&Entry) -> bool) -> Vec<usize> {
        let range = range.start..range.end.min(self.entries.len());
        range.filter(|it| test(&self.entries[*it])).collect()
    }

    pub(super) fn any(&self, range: Range<usize>, test: impl Fn(&Entry) -> bool) -> bool {
        !self.rows(range, test).is_empty()
    }

    pub(super) fn fetches(&self, record: &Stored) -> Vec<usize> {
        self.rows(0..usize::MAX, |entry| {
            matches!(&entry.fact, Fact::Fetched(it) if it.partition == record.partition && (it.first_offset..it.next_offset).contains(&record.offset))
        })
    }

    /// The last fetch of a record before a row, by that row's instance.
    pub(super) fn fetch_before(&self, record: &Stored, row: usize) -> Option<usize> {
        let is_own = |it: usize| self.entries[it].instance == self.entries[row].instance;
        self.fetches(record)
            .into_iter()
            .rfind(|it| *it < row && is_own(*it))
    }

    /// The offsets that a row tries to commit.
    pub(super) fn offsets(&self, row: usize) -> &[(PartitionId, i64)] {
        match self.entries[row].exchange().map(|it| &it.request) {
            Some(
                RecordedRequest::TxnOffsetCommit { offsets, .. }
                | RecordedRequest::OffsetCommit { offsets, .. },
            ) => offsets,
            _ => &[],
        }
    }

    /// The offset that a row has committed for a partition, unless it was rejected or aborted.
    pub(super) fn committed(&self, row: usize, partition: &PartitionId) -> Option<i64> {
        let offset = self.offsets(row).iter().find(|it| it.0 == *partition)?.1;
        let is_applied = self.entries[row].exchange()?.is_applied();
        (is_applied && self.transaction(row).is_none_or(|it| it.is_committed)).then_some(offset)
    }

    pub(super) fn commit_past(&self, record: &Stored) -> Option<usize> {
        (0..self.entries.len())
            .find(|it| self.committed(*it, &record.partition) > Some(record.offset))
    }

    /// The rows from a write until its transaction has all of its markers.
    pub(super) fn undecided(&self, row: usize) -> Range<usize> {
        let end = self.transaction(row).map_or(row, |it| it.end);
        let delays = self.rows(0..usize::MAX, |it| {
            matches!(it.fact, Fact::MarkerDelayed | Fact::MarkerArrived)
        });
        let delay = delays
            .into_iter()
            .tuples()
            .find(|(from, to)| (*from..*to).contains(&end));
        row..delay.map_or(end, |it| it.1)
    }
}

fn transactions(entries: &[Entry]) -> Vec<Transaction> {
    let (mut open, mut ended) = (Vec::<Transaction>::new(), Vec::new());
    for (row, entry) in entries.iter().enumerate() {
        let exchange = entry.exchange();
        let id = exchange.and_then(|it| transactional_id(&it.request));
        let is_applied = exchange.is_some_and(Exchange::is_applied);
        let (decided, is_committed) = match (&entry.fact, exchange.map(|it| &it.request), id) {
            (Fact::TimedOut(id), ..) => (id.as_ref(), false),
            (
                _,
                Some(RecordedRequest::InitProducerId {
                    keep_prepared: false,
                    ..
                }),
                _,
            ) if is_applied => (id, false),
            (_, Some(RecordedRequest::EndTxn { commit, .. }), Some(id)) => {
                for it in open
                    .iter_mut()
                    .filter(|it| it.id == *id && it.instance == entry.instance)
                {
                    it.rows.push(row);
                    let exchange = exchange.filter(|it| !it.is_routine());
                    it.is_in_doubt |=
                        *commit && exchange.is_some_and(|it| it.is_withheld || !is_applied);
                }
                if !is_applied {
                    continue;
                }
                (Some(id), *commit)
            }
            (_, Some(RecordedRequest::InitProducerId { .. }), _) | (.., None) => continue,
            (.., Some(id)) => {
                let known = open
                    .iter()
                    .position(|it| it.id == *id && it.instance == entry.instance);
                let mut it = known.map(|it| open.remove(it)).unwrap_or_default();
                (it.id, it.instance, it.end) = (id.clone(), entry.instance, row);
                it.rows.push(row);
                open.push(it);
                continue;
            }
        };
        for mut it in open.extract_if(.., |it| decided.is_none_or(|id| it.id == *id)) {
            (it.end, it.is_committed) = (row, is_committed);
            ended.push(it);
        }
    }
    ended.into_iter().chain(open).collect()
}

fn writes((row, entry): (usize, &Entry)) -> Vec<Write> {
    let mut writes = Vec::new();
    let Some(exchange) = entry.exchange() else {
        return writes;
    };
    let RecordedRequest::Produce { batches, .. } = &exchange.request else {
        return writes;
    };
    for (partition, records) in exchange.frame.records(batches) {
        let result = match &exchange.response {
            Some(RecordedResponse::Produce { written }) => {
                written.iter().find(|it| it.at == partition)
            }
            _ => None,
        };
        let base = result
            .filter(|it| it.error == 0)
            .map_or(i64::MIN, |it| it.offset);
        writes.extend((base..).zip(records).map(|(offset, content)| Write {
            row,
            instance: entry.instance,
            record: Stored {
                partition: partition.clone(),
                offset,
                content,
            },
            is_applied: base >= 0 || exchange.is_applied(),
        }));
    }
    writes
}
