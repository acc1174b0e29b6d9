//! Producer snapshots: the producers' states at one offset, so that recovery need not read the whole log.
//!
//! The format is Kafka's: version, checksum, count, then entries of 46 bytes. Kafka writes only each producer's last batch.
//! Here every retained batch has an entry, oldest first, so all in-flight batches are deduplicated after a restart. Kafka's
//! reader keeps the last entry.
//!
//! The header is an `i16` version, the CRC-32C of what follows it, and an `i32` count. An entry has:
//!
//! | Bytes | Field (big-endian; -1 if absent) |
//! |---|---|
//! | 0..8, 8..10 | producer ID and epoch |
//! | 10..14, 14..22, 22..26 | the batch's last sequence, last offset and offset delta |
//! | 26..34 | the producer's last timestamp |
//! | 34..38 | coordinator epoch |
//! | 38..46 | first offset of the open transaction |

use bytes::{Buf, BufMut, Bytes};
use thiserror::Error;

use super::Partition;
use super::producer_state::{BatchMetadata, ProducerState, ProducerStates};
use crate::types::{CoordinatorEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

const VERSION: i16 = 1;
const HEADER_LEN: usize = 10;
const ENTRY_LEN: usize = 46;

/// The producer state of the log below `offset`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The log end at which it was taken: a part of the file's name, not of its bytes.
    pub offset: Offset,
    /// The states.
    pub producers: ProducerStates,
}

/// An error in a snapshot file. Recovery discards such a snapshot and starts earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum SnapshotError {
    /// The length does not match the entry count.
    #[error("a size of {0} bytes does not match the producer count")]
    Length(usize),
    /// An unsupported version.
    #[error("version {0}")]
    Version(i16),
    /// The checksum does not match.
    #[error("checksum mismatch")]
    Crc,
    /// An entry without a producer's ID or epoch, or with offsets that do not exist.
    #[error("producer {0} of the snapshot is not valid")]
    Producer(usize),
}

impl Partition {
    /// The producers' states at the log end. Producers without data, whose epoch only a marker has bumped, are part of it
    /// (KAFKA-6683).
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            offset: self.log.end_offset(),
            producers: self.producers().clone(),
        }
    }
}

impl Snapshot {
    /// The bytes of the file.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut body = Vec::new();
        let mut count = 0_i32;
        for (id, state) in self.producers.iter() {
            if state.batches.is_empty() {
                put_entry(&mut body, id, state, None);
                count += 1;
            }
            for batch in &state.batches {
                put_entry(&mut body, id, state, Some(batch));
                count += 1;
            }
        }
        let mut tail = Vec::with_capacity(4 + body.len());
        tail.put_i32(count);
        tail.extend_from_slice(&body);
        let mut out = Vec::with_capacity(HEADER_LEN + body.len());
        out.put_i16(VERSION);
        out.put_u32(crc32c::crc32c(&tail));
        out.extend_from_slice(&tail);
        out.into()
    }

    /// Reads the file of the snapshot taken at `offset`.
    ///
    /// # Errors
    /// [`SnapshotError`] if any part is invalid.
    pub fn from_bytes(offset: Offset, mut bytes: &[u8]) -> Result<Self, SnapshotError> {
        let length = SnapshotError::Length(bytes.len());
        if bytes.len() < HEADER_LEN {
            return Err(length);
        }
        let version = bytes.get_i16();
        if version != VERSION {
            return Err(SnapshotError::Version(version));
        }
        if bytes.get_u32() != crc32c::crc32c(bytes) {
            return Err(SnapshotError::Crc);
        }
        let count = usize::try_from(bytes.get_i32()).map_err(|_| length)?;
        if count.checked_mul(ENTRY_LEN) != Some(bytes.len()) {
            return Err(length);
        }
        let mut producers = ProducerStates::default();
        for (index, raw) in bytes.as_chunks::<ENTRY_LEN>().0.iter().enumerate() {
            let (id, mut state) = take_entry(raw, offset).ok_or(SnapshotError::Producer(index))?;
            if let Some(before) = producers.get(id) {
                state.remember_before(before);
            }
            producers.restore(id, state);
        }
        Ok(Self { offset, producers })
    }
}

fn put_entry(
    out: &mut Vec<u8>,
    id: ProducerId,
    state: &ProducerState,
    batch: Option<&BatchMetadata>,
) {
    out.put_i64(id.get());
    out.put_i16(state.epoch.get());
    out.put_i32(Sequence::to_wire(batch.map(|it| it.last_sequence)));
    out.put_i64(Offset::to_wire(batch.map(|it| it.last_offset)));
    out.put_i32(batch.map_or(0, |it| it.offset_delta));
    out.put_i64(state.last_timestamp.as_millis());
    out.put_i32(CoordinatorEpoch::to_wire(state.coordinator_epoch));
    out.put_i64(Offset::to_wire(state.current_txn_first_offset));
}

fn take_entry(mut raw: &[u8], end: Offset) -> Option<(ProducerId, ProducerState)> {
    let id = ProducerId::from_wire(raw.get_i64())?;
    let epoch = ProducerEpoch::from_wire(raw.get_i16())?;
    let last_sequence = Sequence::from_wire(raw.get_i32());
    let last_offset = Offset::from_wire(raw.get_i64());
    let offset_delta = raw.get_i32();
    let last_timestamp = Timestamp::from_millis(raw.get_i64());
    let coordinator_epoch = CoordinatorEpoch::from_wire(raw.get_i32());
    let current_txn_first_offset = Offset::from_wire(raw.get_i64());
    let batch = match (last_sequence, last_offset) {
        (Some(last_sequence), Some(last_offset)) => Some(BatchMetadata {
            last_sequence,
            last_offset,
            offset_delta,
            timestamp: last_timestamp,
        }),
        (None, _) | (_, None) => None,
    };
    let in_log = |offset: Option<Offset>| offset.is_none_or(|offset| offset < end);
    let delta_fits = batch.is_none_or(|it| {
        it.offset_delta >= 0 && i64::from(it.offset_delta) <= it.last_offset.get()
    });
    (in_log(last_offset) && in_log(current_txn_first_offset) && delta_fits).then_some((
        id,
        ProducerState {
            epoch,
            coordinator_epoch,
            last_timestamp,
            current_txn_first_offset,
            batches: batch.into_iter().collect(),
        },
    ))
}
