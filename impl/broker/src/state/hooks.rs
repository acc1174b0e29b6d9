//! The fault-injection interface: every point at which a test can change what the node does. `faults` implements it.

use fencepost::coordinator::{self, Authorization};
use fencepost::error_code::ErrorCode;
use fencepost::group;
use fencepost::partition::{self, Fetched};
use fencepost::types::TopicPartition;
use kafka_protocol::ResponseError;

use super::controller::Controller;
use super::queue::{Queue, Work};

/// The permissions of all clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rights {
    /// Every operation but two-phase commit.
    pub all: Authorization,
    /// Two-phase commit.
    pub two_phase: Authorization,
}

impl Rights {
    /// Everything is allowed.
    pub const ALL: Self = Self {
        all: Authorization::Allowed,
        two_phase: Authorization::Allowed,
    };
}

/// Without an injected fault, each method returns its argument or reports no fault.
pub(crate) trait Hooks {
    fn rights(&self) -> Rights;
    /// Whether FindCoordinator finds no transaction coordinator.
    fn is_coordinator_away(&self) -> bool;
    /// An error to return in place of an operation.
    fn reject(&mut self, api_key: i16, at: Option<&TopicPartition>) -> Option<ResponseError>;
    /// Whether to close the connection in place of a response.
    fn drops_response(&mut self, api_key: i16) -> bool;
    /// Whether an append to a user topic or to `__consumer_offsets` fails.
    fn fails_append(&mut self) -> bool;
    /// Whether an append to `__transaction_state` may proceed.
    fn txn_log_append(&mut self) -> Result<(), ErrorCode>;
    /// Changes or withholds an input of a state machine.
    fn input(&mut self, work: Work) -> Option<Work>;
    /// Changes or withholds an effect, or queues a result in its place.
    fn coordinator_effect(
        &mut self,
        effect: coordinator::Effect,
        controller: &Controller,
        queue: &mut Queue,
    ) -> Option<coordinator::Effect>;
    fn partition_effect(&self, effect: partition::Effect) -> partition::Effect;
    fn group_output(&self, output: group::Output) -> group::Output;
    fn fetched(&self, fetched: Fetched) -> Fetched;
}
