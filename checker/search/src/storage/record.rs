//! The checkpoint record of one level, and its encodings.
//!
//! In formats 3 and 4, integers are little-endian, and each list follows its `u64` length:
//!
//! | Bytes | Field |
//! |---|---|
//! | 6 × 8 | generated, terminal, deadlocked and out-of-boundary states; peak frontier; whether a state had too many actions |
//! | 16 | digest |
//! | 2 lists of 16 | violated and reached properties: bit (`u32`), state (`u64`), whether it is terminal (`u32`) |
//! | list of 16 | first hits by action: bit (`u32`), kind of action (`u32`), state (`u64`) |
//! | list of 16 | terminal hits: state (`u64`), bits (`u64`) |
//! | list of 1 | the [packed links](PackedLinks) |

use crate::hits_by_action::HitsByAction;
use crate::links::{Link, PackedLinks};
use crate::outcome::HitPlace;

/// A checkpoint format. `tests/checkpoints` has a sample of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    /// 32-bit state numbers and six bytes per link. Only read.
    V2 = 2,
    /// 64-bit state numbers and packed links. Only read.
    V3 = 3,
    /// The layout of format 3. Only read.
    V4 = 4,
    /// The layout of format 3. The models hash their states differently since, so only this format's digests must match.
    V5 = 5,
}

impl Format {
    /// The one that is written. Add another whenever a release changes the digests of unchanged states.
    pub(super) const NEWEST: Self = Self::V5;
}

/// A level that was completely found but not yet expanded, and the totals at that time.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct LevelRecord {
    pub(crate) generated: u64,
    pub(crate) terminal: u64,
    pub(crate) deadlocks: u64,
    pub(crate) outside_boundary: u64,
    pub(crate) peak_frontier: u64,
    pub(crate) too_many_actions: bool,
    /// The digest of all states up to this level.
    pub(crate) digest: u128,
    /// The bit, state number and location of each first hit so far.
    pub(crate) violated: Vec<(u32, u64, HitPlace)>,
    pub(crate) reached: Vec<(u32, u64, HitPlace)>,
    /// The hits so far, by kind of last action.
    pub(crate) by_action: HitsByAction,
    /// How each state of the level was first reached, in order.
    pub(crate) links: PackedLinks,
}

/// Encodes a record in the newest format.
pub(super) fn encode(record: &LevelRecord) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(record.links.0.len() + 2048);
    for count in [
        record.generated,
        record.terminal,
        record.deadlocks,
        record.outside_boundary,
        record.peak_frontier,
        u64::from(record.too_many_actions),
    ] {
        bytes.extend_from_slice(&count.to_le_bytes());
    }
    bytes.extend_from_slice(&record.digest.to_le_bytes());
    for hits in [&record.violated, &record.reached] {
        bytes.extend_from_slice(&(hits.len() as u64).to_le_bytes());
        for (bit, state, place) in hits {
            let place = match place {
                HitPlace::State => 0u32,
                HitPlace::Terminal => 1,
            };
            bytes.extend_from_slice(&bit.to_le_bytes());
            bytes.extend_from_slice(&state.to_le_bytes());
            bytes.extend_from_slice(&place.to_le_bytes());
        }
    }
    encode_by_action(&record.by_action, &mut bytes);
    bytes.extend_from_slice(&(record.links.0.len() as u64).to_le_bytes());
    bytes.extend_from_slice(&record.links.0);
    bytes
}

fn encode_by_action(by_action: &HitsByAction, bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(&(by_action.first().count() as u64).to_le_bytes());
    for (bit, action_kind, state) in by_action.first() {
        bytes.extend_from_slice(&bit.to_le_bytes());
        bytes.extend_from_slice(&u32::from(action_kind).to_le_bytes());
        bytes.extend_from_slice(&state.to_le_bytes());
    }
    bytes.extend_from_slice(&(by_action.terminal().len() as u64).to_le_bytes());
    for (state, bits) in by_action.terminal() {
        bytes.extend_from_slice(&state.to_le_bytes());
        bytes.extend_from_slice(&bits.to_le_bytes());
    }
}

pub(super) fn decode(bytes: &[u8], format: Format) -> Option<LevelRecord> {
    let bytes = &mut Bytes(bytes, format);
    let record = LevelRecord {
        generated: bytes.u64()?,
        terminal: bytes.u64()?,
        deadlocks: bytes.u64()?,
        outside_boundary: bytes.u64()?,
        peak_frontier: bytes.u64()?,
        too_many_actions: bytes.u64()? != 0,
        digest: u128::from_le_bytes(bytes.array()?),
        violated: decode_hits(bytes)?,
        reached: decode_hits(bytes)?,
        by_action: decode_by_action(bytes)?,
        links: decode_links(bytes)?,
    };
    bytes.0.is_empty().then_some(record)
}

fn decode_links(bytes: &mut Bytes<'_>) -> Option<PackedLinks> {
    let length = usize::try_from(bytes.u64()?).ok()?;
    match bytes.1 {
        Format::V2 => (0..length)
            .map(|_| {
                Some(Link::new(
                    bytes.state()?,
                    u16::from_le_bytes(bytes.array()?),
                ))
            })
            .collect(),
        Format::V3 | Format::V4 | Format::V5 => Some(PackedLinks(bytes.take(length)?.into())),
    }
}

fn decode_hits(bytes: &mut Bytes<'_>) -> Option<Vec<(u32, u64, HitPlace)>> {
    (0..bytes.u64()?)
        .map(|_| {
            let (bit, state) = (bytes.u32().filter(|bit| *bit < 64)?, bytes.state()?);
            match bytes.u32()? {
                0 => Some((bit, state, HitPlace::State)),
                1 => Some((bit, state, HitPlace::Terminal)),
                _ => None,
            }
        })
        .collect()
}

fn decode_by_action(bytes: &mut Bytes<'_>) -> Option<HitsByAction> {
    let mut by_action = HitsByAction::default();
    for _ in 0..bytes.u64()? {
        let bit = bytes.u32().filter(|bit| *bit < 64)?;
        let (action_kind, state) = (u16::try_from(bytes.u32()?).ok()?, bytes.state()?);
        by_action.record(1 << bit, action_kind, state);
    }
    for _ in 0..bytes.u64()? {
        let (state, bits) = (bytes.state()?, bytes.u64()?);
        by_action.record_terminal(bits, state);
    }
    Some(by_action)
}

/// Bytes still to be read.
struct Bytes<'a>(&'a [u8], Format);

impl<'a> Bytes<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    fn state(&mut self) -> Option<u64> {
        match self.1 {
            Format::V2 => self.u32().map(u64::from),
            Format::V3 | Format::V4 | Format::V5 => self.u64(),
        }
    }

    fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_numbers_beyond_32_bits_round_trip() {
        let state = 5 << 40 | 7;
        let mut by_action = HitsByAction::default();
        by_action.record(0b10, 3, state);
        by_action.record_terminal(0b100, state + 1);
        let record = LevelRecord {
            generated: 1,
            terminal: 2,
            deadlocks: 3,
            outside_boundary: 4,
            peak_frontier: 5,
            too_many_actions: true,
            digest: 6,
            violated: vec![(1, state + 2, HitPlace::Terminal)],
            reached: vec![(2, state + 3, HitPlace::State)],
            by_action,
            links: [Link::new(state, 300)].into_iter().collect(),
        };
        let bytes = encode(&record);
        assert_eq!(decode(&bytes, Format::NEWEST), Some(record));
        assert!((0..bytes.len()).all(|end| decode(&bytes[..end], Format::NEWEST).is_none()));
    }
}
