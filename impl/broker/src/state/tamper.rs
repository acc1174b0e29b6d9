//! Bugs that a test injects between the node and its state machines.

use fencepost::partition::Fetched;
use fencepost::{coordinator, group, partition};

/// Functions that corrupt the inputs and effects of the state machines, to show that tests detect it.
#[derive(Clone, Copy, Debug)]
pub struct Tamper {
    /// Inputs of the transaction coordinator.
    pub coordinator_takes: fn(coordinator::Input) -> coordinator::Input,
    /// Effects of the transaction coordinator.
    pub coordinator_asks: fn(coordinator::Effect) -> coordinator::Effect,
    /// Inputs of a user partition.
    pub partition_takes: fn(partition::Event) -> partition::Event,
    /// Effects of a user partition.
    pub partition_asks: fn(partition::Effect) -> partition::Effect,
    /// Inputs of a group coordinator.
    pub group_takes: fn(group::Event) -> group::Event,
    /// Effects of a group coordinator.
    pub group_asks: fn(group::Output) -> group::Output,
    /// The result of a fetch.
    pub gives: fn(Fetched) -> Fetched,
}

impl Tamper {
    /// Changes nothing.
    pub const NONE: Self = Self {
        coordinator_takes: |input| input,
        coordinator_asks: |effect| effect,
        partition_takes: |input| input,
        partition_asks: |effect| effect,
        group_takes: |input| input,
        group_asks: |effect| effect,
        gives: |fetched| fetched,
    };
}
