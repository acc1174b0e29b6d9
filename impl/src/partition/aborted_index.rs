//! The transaction index: which aborted transactions a range of the log holds.
//!
//! The file has Kafka's format. Each entry is a version (`i16`, 0), then the producer ID, first offset, marker's offset and last
//! stable offset, each a big-endian `i64`.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes};
use im::{OrdMap, OrdSet};
use thiserror::Error;

use super::producer_state::{CompletedTxn, ProducerStates};
use crate::types::{Offset, ProducerId, TransactionResult};

/// Bytes of one entry.
pub const ENTRY_LEN: usize = 34;
const VERSION: i16 = 0;

/// One aborted transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AbortedTxn {
    /// The producer ID.
    pub producer_id: ProducerId,
    /// Its first offset.
    pub first_offset: Offset,
    /// Its marker's offset.
    pub last_offset: Offset,
    /// The last stable offset once its marker was written: the first offset of the earliest other open transaction, or else
    /// the offset after the marker. Transactions that end later begin at or after it, so a consumer whose range ends at or
    /// below it may stop here.
    pub last_stable_offset: Offset,
}

impl AbortedTxn {
    /// The entry for a transaction that has just ended, given the producer state after its marker; `None` for a commit.
    #[must_use]
    pub fn of(completed: CompletedTxn, states: &ProducerStates) -> Option<Self> {
        match completed.result {
            TransactionResult::Commit => None,
            TransactionResult::Abort => {
                let after_marker = Offset::new(completed.last_offset.get() + 1);
                let next_open = states.ongoing().next().map(|(first, _)| first);
                Some(Self {
                    producer_id: completed.producer_id,
                    first_offset: completed.first_offset,
                    last_offset: completed.last_offset,
                    last_stable_offset: next_open.unwrap_or(after_marker),
                })
            }
        }
    }

    /// The least power of two that exceeds the distance from its first offset to its marker.
    fn length_class(&self) -> u64 {
        let length = self.last_offset.get().abs_diff(self.first_offset.get());
        (length + 1).next_power_of_two()
    }
}

/// An error in a transaction index file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum IndexError {
    /// The last entry is incomplete.
    #[error("{0} bytes after the last whole entry")]
    Truncated(usize),
    /// An unsupported version.
    #[error("entry version {0}")]
    Version(i16),
    /// A negative ID or offset.
    #[error("a negative id or offset")]
    Negative,
    /// Marker offsets that do not increase, or a transaction that ends before it begins.
    #[error("offsets out of order")]
    Order,
}

/// Entries by marker offset. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AbortedIndex {
    entries: OrdMap<Offset, AbortedTxn>,
    /// The marker offsets of each [length class](AbortedTxn::length_class) that has an entry.
    by_length: BTreeMap<u64, OrdSet<Offset>>,
}

impl AbortedIndex {
    /// Adds a transaction whose marker comes after all others.
    pub fn append(&mut self, entry: AbortedTxn) {
        self.remove(entry.last_offset);
        self.entries.insert(entry.last_offset, entry);
        let markers = self.by_length.entry(entry.length_class()).or_default();
        markers.insert(entry.last_offset);
    }

    /// Drops the transactions whose marker is at `to` or later.
    pub(super) fn truncate(&mut self, to: Offset) {
        while let Some(marker) = self.entries.get_max().map(|(marker, _)| *marker)
            && marker >= to
        {
            self.remove(marker);
        }
    }

    /// Drops the transactions whose marker lies below `log_start`: all their records do.
    pub(super) fn forget(&mut self, log_start: Offset) {
        while let Some(marker) = self.entries.get_min().map(|(marker, _)| *marker)
            && marker < log_start
        {
            self.remove(marker);
        }
    }

    /// Drops the transaction with this marker.
    pub(super) fn remove(&mut self, marker: Offset) {
        let Some(entry) = self.entries.remove(&marker) else {
            return;
        };
        let class = entry.length_class();
        let markers = self.by_length.entry(class).or_default();
        markers.remove(&marker);
        if markers.is_empty() {
            self.by_length.remove(&class);
        }
    }

    /// Every entry, by marker offset.
    pub fn iter(&self) -> impl Iterator<Item = &AbortedTxn> {
        self.entries.values()
    }

    /// The aborted transactions that may have records in `from..upper`, by marker offset.
    #[must_use]
    pub fn collect(&self, from: Offset, upper: Offset) -> Vec<AbortedTxn> {
        let candidates = self.candidates(from, upper).copied();
        let mut found = Vec::from_iter(candidates.filter(|entry| entry.first_offset < upper));
        found.sort_unstable_by_key(|entry| entry.last_offset);
        found
    }

    /// The entries that a fetch examines: those that end in its range, and those that end too soon after it for their length.
    ///
    /// Kafka instead scans until an entry's last stable offset passes the range. While one long transaction holds that offset back,
    /// every fetch then scans to that transaction's end. Here, the needless candidates of a length class all contain one offset, so
    /// there are no more of them than of transactions that were open at once.
    fn candidates(&self, from: Offset, upper: Offset) -> impl Iterator<Item = &AbortedTxn> {
        let end = upper.max(from);
        let within = self.entries.range(from..end).map(|(_, entry)| entry);
        let beyond = self.by_length.iter().flat_map(move |(class, markers)| {
            let limit = Offset::new(end.get().saturating_add_unsigned(*class));
            markers.range(end..=limit)
        });
        within.chain(beyond.map(|marker| &self.entries[marker]))
    }

    /// The transactions whose marker lies in `from..below`: what belongs into the index of the segment that holds that
    /// range.
    #[must_use]
    pub fn of_segment(&self, from: Offset, below: Offset) -> Self {
        let mut index = Self::default();
        for (_, entry) in self.entries.range(from..below) {
            index.append(*entry);
        }
        index
    }

    /// The entries as Kafka stores them, 34 bytes each, big-endian.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut out = Vec::with_capacity(self.entries.len() * ENTRY_LEN);
        for entry in self.entries.values() {
            out.put_i16(VERSION);
            out.put_i64(entry.producer_id.get());
            out.put_i64(entry.first_offset.get());
            out.put_i64(entry.last_offset.get());
            out.put_i64(entry.last_stable_offset.get());
        }
        out.into()
    }

    /// Reads what [`Self::to_bytes`] writes.
    ///
    /// # Errors
    /// [`IndexError`], at the first entry that is not valid.
    pub fn from_bytes(mut bytes: &[u8]) -> Result<Self, IndexError> {
        let mut index = Self::default();
        while !bytes.is_empty() {
            let (mut raw, rest) = bytes
                .split_at_checked(ENTRY_LEN)
                .ok_or(IndexError::Truncated(bytes.len()))?;
            bytes = rest;
            let version = raw.get_i16();
            if version != VERSION {
                return Err(IndexError::Version(version));
            }
            let entry = AbortedTxn {
                producer_id: ProducerId::from_wire(raw.get_i64()).ok_or(IndexError::Negative)?,
                first_offset: Offset::from_wire(raw.get_i64()).ok_or(IndexError::Negative)?,
                last_offset: Offset::from_wire(raw.get_i64()).ok_or(IndexError::Negative)?,
                last_stable_offset: Offset::from_wire(raw.get_i64()).ok_or(IndexError::Negative)?,
            };
            let rises = index
                .entries
                .get_max()
                .is_none_or(|(last, _)| *last < entry.last_offset);
            if !rises || entry.first_offset > entry.last_offset {
                return Err(IndexError::Order);
            }
            index.append(entry);
        }
        Ok(index)
    }
}

#[cfg(test)]
mod tests {
    use super::{AbortedIndex, AbortedTxn, IndexError};
    use crate::types::{Offset, ProducerId};
    use proptest::prelude::*;

    fn entry(id: i64, first: i64, last: i64, stable: i64) -> AbortedTxn {
        AbortedTxn {
            producer_id: ProducerId::new(id),
            first_offset: Offset::new(first),
            last_offset: Offset::new(last),
            last_stable_offset: Offset::new(stable),
        }
    }

    fn index(entries: &[AbortedTxn]) -> AbortedIndex {
        let mut index = AbortedIndex::default();
        entries.iter().for_each(|entry| index.append(*entry));
        index
    }

    #[test]
    fn entries_are_34_bytes() {
        let bytes = index(&[entry(1, 2, 3, 4)]).to_bytes();
        let mut expected = vec![0, 0];
        for number in [1_u8, 2, 3, 4] {
            expected.extend_from_slice(&[0, 0, 0, 0, 0, 0, 0, number]);
        }
        assert_eq!(&bytes[..], &expected[..]);
    }

    #[test]
    fn invalid_bytes_are_rejected() {
        let good = index(&[entry(1, 2, 3, 4), entry(1, 5, 6, 7)])
            .to_bytes()
            .to_vec();
        let read = |bytes: &[u8]| AbortedIndex::from_bytes(bytes);
        assert_eq!(read(&good[..67]), Err(IndexError::Truncated(33)));
        let mut bytes = good.clone();
        bytes[1] = 1;
        assert_eq!(read(&bytes), Err(IndexError::Version(1)));
        bytes = good.clone();
        bytes[10] = 0x80;
        assert_eq!(read(&bytes), Err(IndexError::Negative));
        bytes = good.clone();
        bytes.rotate_left(34);
        assert_eq!(read(&bytes), Err(IndexError::Order));
        bytes = good;
        bytes[17] = 9;
        assert_eq!(read(&bytes), Err(IndexError::Order));
    }

    #[test]
    fn collect_returns_overlapping_transactions() {
        let all = [entry(1, 0, 4, 2), entry(2, 2, 6, 7), entry(3, 8, 9, 10)];
        let index = index(&all);
        let collect = |from, upper| index.collect(Offset::new(from), Offset::new(upper));
        assert_eq!(collect(0, 2), [all[0]]);
        assert_eq!(collect(0, 3), [all[0], all[1]]);
        assert_eq!(collect(5, 7), [all[1]]);
        assert_eq!(collect(5, 9), [all[1], all[2]]);
        assert_eq!(collect(10, 20), []);
    }

    #[test]
    fn truncation_removes_the_entries_of_truncated_markers() {
        let mut index = index(&[entry(1, 0, 4, 5), entry(2, 5, 6, 7)]);
        index.truncate(Offset::new(6));
        assert_eq!(index.iter().count(), 1);
        index.truncate(Offset::new(4));
        assert_eq!(index.iter().count(), 0);
    }

    /// The entries examined in reading this many short transactions, 100 offsets at a time, while a long one spans them.
    fn work_under_a_long_transaction(count: i64) -> usize {
        let end = 2 * count + 1;
        let short = (0..count).map(|number| entry(2, 2 * number + 1, 2 * number + 2, 0));
        let index = index(&Vec::from_iter(short.chain([entry(1, 0, end, end + 1)])));
        let work = |from| index.candidates(Offset::new(from), Offset::new(from + 100));
        (0..end).step_by(100).map(|from| work(from).count()).sum()
    }

    #[test]
    fn reading_aborts_under_a_long_transaction_takes_linear_work() {
        for count in [2_000, 20_000] {
            let work = work_under_a_long_transaction(count);
            assert!(work <= 2 * count as usize, "{work} entries for {count}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        /// The indexes are large enough for trees of several nodes.
        #[test]
        fn collect_agrees_with_a_scan_of_all_entries(
            shapes in proptest::collection::vec((1_i64..4, 0_u32..11, any::<u16>(), 0..10), 0..400),
            ranges in proptest::collection::vec((0_i64..900, -2_i64..40), 50),
            kept in (0_i64..100, 500_i64..900),
        ) {
            let (mut index, mut all, mut marker) = (AbortedIndex::default(), Vec::new(), 0);
            for (gap, bits, length, fate) in shapes {
                marker += gap;
                let first = (marker - i64::from(length) % (1 << bits)).max(0);
                let added = entry(marker, first, marker, 0);
                index.append(added);
                match fate {
                    0 => index.remove(added.last_offset),
                    _ => all.push(added),
                }
            }
            index.forget(Offset::new(kept.0));
            index.truncate(Offset::new(kept.1));
            all.retain(|entry| (kept.0..kept.1).contains(&entry.last_offset.get()));
            prop_assert_eq!(&index, &self::index(&all));
            for (from, length) in ranges {
                let (from, upper) = (Offset::new(from), Offset::new((from + length).max(0)));
                let mut expected = all.clone();
                expected.retain(|entry| entry.last_offset >= from && entry.first_offset < upper);
                prop_assert_eq!(index.collect(from, upper), expected);
            }
        }
    }

    proptest! {
        #[test]
        fn the_index_round_trips_and_hostile_bytes_never_panic(
            starts in proptest::collection::vec((0_i64..5, 0_i64..50, 0_i64..50), 0..8),
            noise in proptest::collection::vec(any::<u8>(), 0..120),
        ) {
            let entries: Vec<AbortedTxn> = (0_i64..)
                .zip(starts)
                .map(|(at, (id, first, stable))| entry(id, first, 50 + at, stable))
                .collect();
            let index = index(&entries);
            prop_assert_eq!(AbortedIndex::from_bytes(&index.to_bytes()), Ok(index));
            let _ = AbortedIndex::from_bytes(&noise);
        }
    }
}
