//! State serialization, for a search frontier stored on disk.

use super::State;
use serde::Serialize;
use serde::de::DeserializeOwned;

impl State {
    /// Appends the state's encoding, which only this build can decode.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        put(self, bytes);
    }

    /// Decodes exactly one state; `None` if the bytes are invalid or have trailing data.
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let mut state: Self = take(&mut bytes)?;
        state.world.seal();
        bytes.is_empty().then_some(state)
    }
}

/// Appends the encoding of a value.
pub fn put(value: &impl Serialize, bytes: &mut Vec<u8>) {
    postcard::to_extend(value, bytes).expect("memory is writable");
}

/// Decodes a value, and advances past it. `None` if the bytes are not one.
pub fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let (value, rest) = postcard::take_from_bytes(bytes).ok()?;
    *bytes = rest;
    Some(value)
}
