//! Random identifiers, reproducible from the node's seed.

use fencepost::types::MemberId;
use fencepost_storage::Random;
use uuid::Uuid;

use fencepost_codec::limits::MAX_STRING_BYTES;

/// Generates topic IDs, member IDs and fetch session IDs.
#[derive(Debug)]
pub(crate) struct IdGenerator(Random);

impl IdGenerator {
    pub(crate) fn new(seed: u64) -> Self {
        Self(Random::new(seed))
    }

    pub(crate) fn number(&mut self) -> u64 {
        self.0.number()
    }

    /// A version 4 UUID, which is never one of the IDs that Kafka reserves.
    pub(crate) fn uuid(&mut self) -> Uuid {
        let bytes = Uuid::from_u64_pair(self.number(), self.number()).into_bytes();
        uuid::Builder::from_random_bytes(bytes).into_uuid()
    }

    /// The client ID is truncated so that the result fits in a Kafka string.
    pub(crate) fn member_id(&mut self, client_id: &str) -> MemberId {
        let client_id = &client_id[..client_id.floor_char_boundary(MAX_STRING_BYTES - 33)];
        MemberId::new(&format!(
            "{client_id}-{:016x}{:016x}",
            self.number(),
            self.number()
        ))
    }
}
