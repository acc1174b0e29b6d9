//! Names of earlier releases.

use std::time::Duration;

use crate::{Connection, WireError};

pub use crate::requests::{
    ApiVersionsResponse as ApiVersionsAnswer, AssignedPartitions as HeldTopics,
    ConsumerHeartbeat as ConsumerBeat, ConsumerHeartbeatResponse as ConsumerAnswer,
    ConsumerMemberDescription as ConsumerMemberLine, EndTxnResponse as EndTxnAnswer,
    FetchResponse as FetchAnswer, FindCoordinatorResponse as CoordinatorAnswer,
    InitProducerIdResponse as InitProducerIdAnswer, JoinGroupDetails as GenerationAnswer,
    JoinGroupResponse as JoinGroupAnswer, JoinParameters as Terms,
    ProduceResponse as ProduceAnswer,
};

impl Connection {
    /// As [`Self::last_request`].
    #[must_use]
    pub fn asked(&self) -> Option<String> {
        self.last_request()
    }

    /// As [`Self::has_pending_response`].
    #[must_use]
    pub const fn is_owed_an_answer(&self) -> bool {
        self.has_pending_response()
    }

    /// As [`Self::discard_response`].
    ///
    /// # Errors
    /// As [`Self::receive`].
    pub fn take_late_answer(&mut self, timeout: Duration) -> Result<(), WireError> {
        self.discard_response(timeout)
    }
}
