//! State serialization, for a search frontier stored on disk.

use super::State;

impl State {
    /// Appends the state's encoding, which only this build can decode.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        postcard::to_io(self, bytes).expect("a state can be written to memory");
    }

    /// Decodes exactly one state; `None` if the bytes are invalid or have trailing data.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (mut state, rest): (Self, _) = postcard::take_from_bytes(bytes).ok()?;
        state.seal();
        rest.is_empty().then_some(state)
    }
}
