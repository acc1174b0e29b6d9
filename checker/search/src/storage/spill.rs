//! Converts segments of frontier states to bytes and back: each state follows its length.

use super::Spill;

impl<S> Spill<S> {
    pub(super) fn encode_segment(&self, states: &[&S]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for state in states {
            let start = bytes.len();
            bytes.extend_from_slice(&[0; 4]);
            (self.encode)(state, &mut bytes);
            let length = (bytes.len() - start - 4) as u32;
            bytes[start..start + 4].copy_from_slice(&length.to_le_bytes());
        }
        bytes
    }

    /// Replaces `slots` with a segment's states, and returns their number; `None` if the bytes are invalid.
    pub(super) fn decode_segment(&self, mut bytes: &[u8], slots: &mut Vec<S>) -> Option<usize> {
        slots.clear();
        while let Some((length, rest)) = bytes.split_first_chunk() {
            let (state, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            slots.push((self.decode)(state)?);
            bytes = rest;
        }
        Some(slots.len())
    }
}
