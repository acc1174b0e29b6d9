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

/// For `#[serde(with)]` on a [`State`] inside another model's state. That crate then calls the functions above instead of compiling
/// its own copy of them.
pub mod embedded {
    use super::State;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    /// Writes the state's encoding as one field.
    pub fn serialize<S: Serializer>(state: &State, serializer: S) -> Result<S::Ok, S::Error> {
        let mut bytes = Vec::new();
        state.encode(&mut bytes);
        serializer.serialize_bytes(&bytes)
    }

    /// Reads such a field.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<State, D::Error> {
        let bytes = <&[u8]>::deserialize(deserializer)?;
        State::decode(bytes).ok_or_else(|| D::Error::custom("not a state"))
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
