//! The outcome of each transactional batch in one partition. EndTxn responses, markers and `read_committed` Fetch responses each
//! imply one, and they must agree.
//!
//! These checks need no model state, so they also cover logs that a recording shows only in part.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::event::{Fetched, Stored};

/// Numbers the transactions of a recording.
pub(super) type TransactionNumber = u64;

#[derive(Debug, Default)]
pub(super) struct Outcomes {
    /// Transactional batches and markers, by producer ID and offset.
    entries: BTreeMap<(i64, i64), Entry>,
    /// Maximal ranges of known offsets, as start and exclusive end.
    known: BTreeMap<i64, i64>,
    /// The transactions that markers have decided since `take_decided`.
    decided: BTreeSet<(TransactionNumber, bool)>,
}

/// In each outcome, true means committed.
#[derive(Debug, Default)]
struct Entry {
    marker: Option<bool>,
    sequence: i32,
    transaction: Option<TransactionNumber>,
    /// Whether its partition had not been added to a transaction.
    is_unadded: bool,
    by_end_txn: Option<bool>,
    by_marker: Option<bool>,
    by_fetch: Option<bool>,
}

impl Outcomes {
    /// Adds a batch that was not known before.
    pub(super) fn insert(&mut self, batch: &Stored) {
        let after = batch.last.saturating_add(1);
        let end = self.known.remove(&after).unwrap_or(after);
        match self.known.range_mut(..batch.offset).next_back() {
            Some((_, before)) if *before == batch.offset => *before = end,
            _ => drop(self.known.insert(batch.offset, end)),
        }
        if batch.marker.is_some() || batch.transactional && batch.producer.0 >= 0 {
            let entry = Entry {
                marker: batch.marker,
                sequence: batch.sequence,
                ..Entry::default()
            };
            self.entries.insert((batch.producer.0, batch.offset), entry);
        }
    }

    pub(super) fn evict(&mut self, batch: &Stored) {
        self.entries.remove(&(batch.producer.0, batch.offset));
    }

    /// Assigns a batch to a transaction. Returns false for a duplicate, which already belongs to one.
    pub(super) fn assign(&mut self, batch: &Stored, transaction: TransactionNumber) -> bool {
        let entry = self.entries.get_mut(&(batch.producer.0, batch.offset));
        let entry = entry.filter(|it| it.transaction.is_none());
        entry.map(|it| it.transaction = Some(transaction)).is_some()
    }

    pub(super) fn outside_transaction(&mut self, batch: &Stored) {
        if let Some(entry) = self.entries.get_mut(&(batch.producer.0, batch.offset)) {
            entry.is_unadded = true;
        }
    }

    /// EndTxn has succeeded for the transaction of this batch.
    pub(super) fn ended(&mut self, producer: i64, offset: i64, commit: bool) -> Result<(), String> {
        let Some(entry) = self.entries.get_mut(&(producer, offset)) else {
            return Ok(());
        };
        entry.by_end_txn = Some(commit);
        entry.check(producer, offset)
    }

    /// An operator's marker may override what the coordinator has acknowledged.
    pub(super) fn overridden(&mut self, producer: i64) {
        for (_, entry) in self.entries.range_mut((producer, 0)..=(producer, i64::MAX)) {
            (entry.transaction, entry.by_end_txn) = (None, None);
        }
    }

    /// Whether this batch's transaction has ended, by EndTxn or a later epoch, or never included it, and its marker is unknown.
    pub(super) fn awaits_marker(&self, batch: &Stored, is_superseded: bool) -> bool {
        let entry = self.entries.get(&(batch.producer.0, batch.offset));
        let has_ended = |it: &Entry| is_superseded || it.is_unadded || it.by_end_txn.is_some();
        entry.is_some_and(|it| has_ended(it) && it.by_marker.is_none())
    }

    /// Whether this batch is transactional, and no marker is known for it below `end`.
    pub(super) fn is_open_below(&self, batch: &Stored, end: i64) -> bool {
        let producer = batch.producer.0;
        let mut later = self
            .entries
            .range((producer, batch.offset)..(producer, end.max(batch.offset)));
        batch.transactional && later.all(|(_, entry)| entry.marker.is_none())
    }

    pub(super) fn take_decided(&mut self) -> BTreeSet<(TransactionNumber, bool)> {
        std::mem::take(&mut self.decided)
    }

    /// Checks a Fetch response whose batches have been inserted.
    pub(super) fn fetched(&mut self, committed: bool, response: &Fetched) -> Result<(), String> {
        if committed {
            self.filter(response)?;
        }
        let mut markers = BTreeSet::new();
        let mut last = BTreeMap::new();
        for batch in &response.batches {
            self.check_order(batch.producer.0, batch.offset)?;
            markers.extend(batch.marker.map(|_| (batch.producer.0, batch.offset)));
            last.insert(batch.producer.0, batch.offset);
        }
        // An earlier response may have shown the marker for the last batches of this one.
        for (producer, offset) in last {
            let mut later = self
                .entries
                .range((producer, offset)..=(producer, i64::MAX));
            markers.extend(later.find(|it| it.1.marker.is_some()).map(|it| *it.0));
        }
        let mut markers = markers.into_iter();
        markers.try_for_each(|(producer, offset)| self.apply_marker(producer, offset))
    }

    /// Applies the aborted list as a consumer does. An entry may start before the first returned batch.
    fn filter(&mut self, response: &Fetched) -> Result<(), String> {
        let mut listed = response.aborted.clone();
        listed.sort_by_key(|(_, first)| *first);
        let mut listed = listed.into_iter().peekable();
        let mut aborted = HashSet::new();
        for batch in &response.batches {
            while let Some((producer, _)) = listed.next_if(|(_, first)| *first <= batch.last) {
                aborted.insert(producer);
            }
            let (producer, offset) = (batch.producer.0, batch.offset);
            match self.entries.get_mut(&(producer, offset)) {
                Some(entry) if entry.marker == Some(false) => drop(aborted.remove(&producer)),
                Some(entry) if entry.marker.is_none() => {
                    let is_visible = !aborted.contains(&producer);
                    let before = entry.by_fetch.replace(is_visible);
                    entry.check(producer, offset)?;
                    if before == Some(!is_visible) {
                        return Err(format!(
                            "the batch of producer {producer} at {offset} is on the aborted list of only some responses (S1, S2)"
                        ));
                    }
                }
                Some(_) | None => {}
            }
        }
        Ok(())
    }

    /// Decides the batches before a marker, back to the previous marker or to an unknown offset, which may hold one.
    fn apply_marker(&mut self, producer: i64, marker: i64) -> Result<(), String> {
        let result = self.entries.get(&(producer, marker));
        let result = result.and_then(|it| it.marker);
        let range = (producer, self.known_from(marker))..(producer, marker);
        let before = self.entries.range_mut(range).rev();
        for ((_, offset), entry) in before.take_while(|(_, it)| it.marker.is_none()) {
            entry.by_marker = result;
            self.decided.extend(entry.transaction.zip(result));
            entry.check(producer, *offset)?;
        }
        Ok(())
    }

    /// Compares a batch with its producer's previous one: a marker lies between two transactions, and nowhere else.
    fn check_order(&self, producer: i64, offset: i64) -> Result<(), String> {
        let Some(entry) = self.entries.get(&(producer, offset)) else {
            return Ok(());
        };
        let Some(transaction) = entry.transaction else {
            return Ok(());
        };
        let mut before = self
            .entries
            .range((producer, i64::MIN)..(producer, offset))
            .rev();
        let mut has_marker = false;
        let previous = before.find(|(_, it)| {
            has_marker |= it.marker.is_some();
            it.marker.is_none()
        });
        let Some((&(_, at), previous)) = previous else {
            return Ok(());
        };
        let Some(earlier) = previous.transaction else {
            return Ok(());
        };
        // Sequences wrap around at 2^31.
        let goes_back = (1..1 << 30).contains(&previous.sequence.saturating_sub(entry.sequence));
        let problem = if earlier > transaction || earlier == transaction && goes_back {
            "are not in the order in which they were written"
        } else if earlier == transaction && has_marker {
            "belong to one transaction, but a marker lies between them"
        } else if earlier < transaction && !has_marker && self.known_from(offset) <= at {
            "belong to different transactions, but no marker lies between them"
        } else {
            return Ok(());
        };
        Err(format!(
            "the batches of producer {producer} at {at} and {offset} {problem}"
        ))
    }

    /// The lowest offset from which all are known up to this one.
    fn known_from(&self, offset: i64) -> i64 {
        let range = self.known.range(..=offset).next_back();
        range.map_or(offset, |(start, _)| *start)
    }
}

impl Entry {
    fn check(&self, producer: i64, offset: i64) -> Result<(), String> {
        let outcome = self.by_marker.or(self.by_end_txn);
        let problem = match (self.by_end_txn, outcome, self.by_fetch) {
            (Some(true), Some(false), _) => "was committed by EndTxn, but has an abort marker (S1)",
            (Some(false), Some(true), _) => "was aborted by EndTxn, but has a commit marker (S2)",
            (_, Some(true), Some(false)) => "was committed and is on the aborted list (S1)",
            (_, Some(false), Some(true)) => "was aborted and is not on the aborted list (S2)",
            _ => return Ok(()),
        };
        Err(format!(
            "the batch of producer {producer} at {offset} {problem}"
        ))
    }
}
