//! Converts segments of frontier states to bytes and back: each state follows its length.

use std::fmt;
use std::sync::Arc;

type Encode<S> = dyn Fn(&S, &mut Vec<u8>) + Send + Sync;
type Decode<S> = dyn Fn(&[u8]) -> Option<S> + Send + Sync;

/// How a frontier spills to disk.
#[derive(Clone)]
pub struct Spill<S> {
    /// The number of states that each of two levels keeps in memory; the rest spill to disk until needed.
    pub keep: usize,
    encode: Arc<Encode<S>>,
    decode: Arc<Decode<S>>,
}

impl<S> fmt::Debug for Spill<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Spill")
            .field("keep", &self.keep)
            .finish_non_exhaustive()
    }
}

impl<S> Spill<S> {
    /// `encode` appends the bytes of a state. `decode` returns `None` if they are invalid.
    pub fn new(
        keep: usize,
        encode: impl Fn(&S, &mut Vec<u8>) + Send + Sync + 'static,
        decode: impl Fn(&[u8]) -> Option<S> + Send + Sync + 'static,
    ) -> Self {
        Self {
            keep,
            encode: Arc::new(encode),
            decode: Arc::new(decode),
        }
    }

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
