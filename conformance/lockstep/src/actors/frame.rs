//! What every state machine may read during a step.

use crate::map::Topics;
use fencepost_spec::actors::Context;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::Actors;
use fencepost_spec::types::PartitionIndex;

/// The context of a step: the scenario, its rules, and the model's state before the step.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StepFrame<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The rules.
    pub rules: &'a ProtocolRules,
    /// The model's state before the step.
    pub before: &'a Actors,
    /// Whether a request that would get a retriable error is treated as not yet enabled.
    pub blocking: bool,
}

impl StepFrame<'_> {
    /// The context in which the model's actors take a step from `state`.
    pub(crate) fn context(&self, state: &Actors) -> Context<'_> {
        Context::new(self.rules, state.version, self.blocking)
    }

    pub(crate) fn is_offsets(&self, partition: PartitionIndex) -> bool {
        self.scenario.offsets && partition.0 == self.scenario.partitions
    }

    pub(crate) fn topics(&self) -> Topics {
        Topics {
            data: self.scenario.partitions,
        }
    }
}
