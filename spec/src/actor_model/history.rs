//! The model's auxiliary variable, which no actor reads.

use crate::protocol::fault::Budgets;
use crate::protocol::property_id::Id;
use crate::protocol::types::ProducerIndex;
use crate::system::GhostHistory;
use std::fmt;

/// The remaining fault budgets, and what the properties need to know about the path to a state.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct History {
    pub(super) budgets: Budgets,
    /// [`Actors::ghost_newest`](crate::system::Actors::ghost_newest).
    pub(super) newest_instance: [Option<ProducerIndex>; 2],
    /// The properties that a step has violated.
    pub(super) violated_by_steps: u32,
    /// [`Actors::ghost_history`](crate::system::Actors::ghost_history).
    pub(super) of_invariants: GhostHistory,
    /// The properties that a step or the state violates, computed once for all properties.
    pub(super) violated: u32,
    /// What the state violates if no action is enabled, such as S1 for an acknowledged commit that lacks a marker.
    pub(super) violated_if_terminal: u32,
}

impl fmt::Debug for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let violated: Vec<_> = Id::in_mask(self.violated).collect();
        f.debug_struct("History")
            .field("faults_left", &format_args!("{}", self.budgets))
            .field("violated", &format_args!("{violated:?}"))
            .finish_non_exhaustive()
    }
}
