//! Corrupt producer snapshots and transaction indexes are rejected.

use bytes::BytesMut;
use proptest::prelude::*;

use super::reference::{any_step, run_steps};
use super::*;

/// A snapshot's checksum, which covers all bytes after it.
const CRC: std::ops::Range<usize> = 2..6;
/// The sizes of a snapshot's header and of each producer entry.
const HEADER: usize = 10;
const PRODUCER: usize = 46;
/// Field positions in a producer entry.
const ID: usize = 0;
const EPOCH: usize = 8;
const LAST_OFFSET: usize = 14;
const OFFSET_DELTA: usize = 22;
const FIRST_OFFSET: usize = 38;
/// Positions of the 8-byte fields in an index entry.
const FIELDS: [usize; 4] = [2, 10, 18, 26];
const FIRST: usize = FIELDS[1];
const LAST: usize = FIELDS[2];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(50))]

    #[test]
    fn every_corrupt_snapshot_and_index_is_rejected(steps in proptest::collection::vec(any_step(), 0..40), tv2: bool) {
        let mut leader = if tv2 { Leader::tv2() } else { Leader::tv1() };
        run_steps(&mut leader, &steps, tv2);
        let snapshot = leader.partition.snapshot();
        prop_assert!(Snapshot::from_bytes(snapshot.offset, &snapshot.to_bytes()).is_ok());
        for bytes in snapshots(&snapshot.to_bytes(), snapshot.offset) {
            prop_assert!(Snapshot::from_bytes(snapshot.offset, &bytes).is_err(), "{bytes:?}");
        }
        let index = leader.partition.aborted();
        prop_assert_eq!(&AbortedIndex::from_bytes(&index.to_bytes()).unwrap(), index);
        for bytes in indexes(&index.to_bytes()) {
            prop_assert!(AbortedIndex::from_bytes(&bytes).is_err(), "{bytes:?}");
        }
    }
}

/// Each single bit flip, each wrong length, and impossible entries with a valid checksum.
fn snapshots(good: &Bytes, end: Offset) -> Vec<Bytes> {
    let mut corrupt: Vec<Bytes> = (0..good.len() * 8).map(|bit| flipped(good, bit)).collect();
    corrupt.extend((0..good.len()).map(|len| good.slice(..len)));
    corrupt.push([&good[..], &[0]].concat().into());
    let producers = (good.len() - HEADER) / PRODUCER;
    for start in (0..producers).map(|at| HEADER + at * PRODUCER) {
        let past = end.get().to_be_bytes();
        let negative = i64::MIN.to_be_bytes();
        // A batch whose first offset would be below 0.
        let wide = i32::MAX.to_be_bytes();
        let has_batch = good[start + LAST_OFFSET] < 0x80;
        let mut wrong: Vec<(usize, &[u8])> = vec![
            (ID, &negative),
            (EPOCH, &negative[..2]),
            (FIRST_OFFSET, &past),
        ];
        if has_batch {
            wrong.extend([(LAST_OFFSET, &past[..]), (OFFSET_DELTA, &negative[..4])]);
            wrong.push((OFFSET_DELTA, &wide));
        }
        corrupt.extend(wrong.iter().map(|(at, with)| {
            let mut bytes = BytesMut::from(&good[..]);
            bytes[start + at..start + at + with.len()].copy_from_slice(with);
            let sum = crc32c::crc32c(&bytes[CRC.end..]).to_be_bytes();
            bytes[CRC].copy_from_slice(&sum);
            bytes.freeze()
        }));
    }
    corrupt
}

/// Other lengths and versions, negative fields, markers out of order, and transactions that end before they begin.
fn indexes(good: &Bytes) -> Vec<Bytes> {
    let mut corrupt = vec![[&good[..], &[0]].concat().into()];
    let cut = (1..good.len()).filter(|len| len % ENTRY_LEN > 0);
    corrupt.extend(cut.map(|len| good.slice(..len)));
    for start in (0..good.len()).step_by(ENTRY_LEN) {
        corrupt.push(flipped(good, start * 8 + 15));
        corrupt.extend(FIELDS.map(|at| flipped(good, (start + at) * 8)));
        let mut bytes = BytesMut::from(&good[..]);
        let last = i64::from_be_bytes(field(good, start + LAST));
        bytes[start + FIRST..start + FIRST + 8].copy_from_slice(&(last + 1).to_be_bytes());
        corrupt.push(bytes.freeze());
        // The same marker twice.
        let entry = &good[start..start + ENTRY_LEN];
        let (before, after) = good.split_at(start);
        corrupt.push([before, entry, after].concat().into());
    }
    corrupt
}

fn field(bytes: &Bytes, at: usize) -> [u8; 8] {
    let mut field = [0; 8];
    field.copy_from_slice(&bytes[at..at + 8]);
    field
}

fn flipped(good: &Bytes, bit: usize) -> Bytes {
    let mut bytes = BytesMut::from(&good[..]);
    bytes[bit / 8] ^= 0x80 >> (bit % 8);
    bytes.freeze()
}
