//! Converts segments of frontier states to bytes and back.

use super::Spill;

/// Appends the encoding of consecutive states.
pub(crate) type Pack<S> = fn(&[&S], &mut Vec<u8>);
/// Decodes states over the start of a list, extending it if necessary, and returns their number.
pub(crate) type Unpack<S> = fn(&[u8], &mut Vec<S>) -> Option<usize>;

pub(crate) enum Codec<S> {
    /// Each state on its own, after its length.
    Each(Spill<S>),
    /// The model encodes whole segments.
    Segmented(Pack<S>, Unpack<S>),
}

impl<S> Codec<S> {
    pub(crate) fn encode(&self, states: &[&S]) -> Vec<u8> {
        let mut bytes = Vec::new();
        match self {
            Self::Segmented(pack, _) => pack(states, &mut bytes),
            Self::Each(spill) => {
                for state in states {
                    let start = bytes.len();
                    bytes.extend_from_slice(&[0; 4]);
                    (spill.encode)(state, &mut bytes);
                    let length = (bytes.len() - start - 4) as u32;
                    bytes[start..start + 4].copy_from_slice(&length.to_le_bytes());
                }
            }
        }
        bytes
    }

    /// Writes a segment's states over the start of `slots`, and returns their number; `None` if the bytes are invalid.
    pub(crate) fn decode(&self, bytes: &[u8], slots: &mut Vec<S>) -> Option<usize> {
        match self {
            Self::Segmented(_, unpack) => unpack(bytes, slots),
            Self::Each(spill) => decode_each(spill, bytes, slots),
        }
    }
}

fn decode_each<S>(spill: &Spill<S>, mut bytes: &[u8], slots: &mut Vec<S>) -> Option<usize> {
    slots.clear();
    while let Some((length, rest)) = bytes.split_first_chunk() {
        let (state, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        slots.push((spill.decode)(state)?);
        bytes = rest;
    }
    Some(slots.len())
}
