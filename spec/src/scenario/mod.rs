//! Scenarios: small, named, overlapping configurations with stated bounds.
//!
//! This module defines, parses and prints them. `fencepost_spec_models::scenarios` adds what searches have established: the fault
//! combinations, the causes of known violations, and the rules that repair them.

mod build;
mod catalogue;
mod entry;
mod file_format;
mod invariant;
mod lookup;
mod objects;
#[doc(hidden)]
pub mod overflow;
mod rule_set;
pub(crate) mod seed;
mod text;
mod variant;

pub use catalogue::CATALOGUE;
pub use entry::{Entry, Profile, RuleSet};
pub use file_format::{KEYS, Purpose, SEPARATOR};
pub use invariant::Invariant;
pub use lookup::find;
#[cfg(test)]
pub(crate) use text::named;
pub use variant::{TRUNK, TV2_FIXED, Variant};

/// The scenarios that are too large to search, and are only walked at random.
#[doc(hidden)]
pub const CROWDS: [&str; 2] = ["crowd", "crowd-wide"];

use crate::actors::consumer::Subscription;
use crate::actors::partition::Pace;
use crate::actors::producer::Workload;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::RequestKind;
use crate::protocol::types::*;
pub use seed::Seed;

/// Which deliveries are separate steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Granularity {
    /// Every one.
    E0,
    /// Markers are sent immediately, and producer responses and marker acknowledgements are delivered immediately. Only the
    /// response to a request's latest attempt counts.
    E2,
}

/// A configuration of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Scenario {
    /// Its name on the command line.
    pub name: String,
    /// A one-sentence description.
    pub description: String,
    /// The producers' workloads.
    pub workloads: Vec<Workload>,
    /// How many transactional ids.
    pub ids: usize,
    /// How many brokers can lead the transaction-state partition.
    pub brokers: u8,
    /// How many data partitions.
    pub partitions: u8,
    /// Whether there is an offsets partition with a group.
    pub offsets: bool,
    /// The consumers: those that read on their own, then one for each application that polls.
    pub consumers: Vec<Subscription>,
    /// The budget of each fault.
    pub budgets: Budgets,
    /// Which requests may be sent again; `None` for all.
    pub resend_only: Option<RequestKind>,
    /// Which deliveries are steps.
    pub granularity: Granularity,
    /// Whether a request that would get a retriable error is disabled instead.
    pub blocking: bool,
    /// Whether messages that no actor awaits are dropped.
    pub prune: bool,
    /// Which steps of a partition are separate.
    pub pace: Pace,
    /// Each partition has a replica that may be out of sync.
    pub follower: bool,
    /// The initial state.
    pub seed: Seed,
    /// `transaction.partition.verification.enable`.
    pub verification: bool,
    /// Whether clients and leaders may contact a deposed coordinator even after a peer has seen its successor.
    pub stale_routing: bool,
    /// Its own invariants.
    pub invariants: Vec<Invariant>,
    /// The ghost numbering: 0 except in the test that changes it.
    pub ghost_key: u8,
}

impl Scenario {
    /// Whether a client may send `enable2Pc`, so that the scenario stands for a broker that implements KIP-939.
    pub(crate) fn uses_two_phase_commit(&self) -> bool {
        self.workloads.iter().any(|it| it.two_phase)
            || matches!(self.seed, Seed::TakenOver { .. })
            || self.budgets.left(Fault::ArbitraryClient) > 0
    }

    /// Whether an instance takes over a prepared transaction. KIP-939 identifies that by its epoch, so it needs TV2.
    pub fn has_takeover(&self) -> bool {
        matches!(self.seed, Seed::TakenOver { .. })
            || self.workloads.iter().any(|it| it.takes_over.is_some())
    }

    /// The consumer that this producer's application polls.
    #[inline]
    pub(crate) fn consumer_of(&self, member: ProducerIndex) -> Option<u8> {
        let mut consumers = self.consumers.iter();
        let position = consumers.position(|it| it.member == Some(member));
        position.map(|it| it as u8)
    }

    /// How many producers, from P on, can own the group's input. Those after the last one that polls only supply it.
    #[inline]
    pub(crate) fn members(&self) -> u8 {
        let last_polling = self.consumers.last().and_then(|it| it.member);
        last_polling.map_or(self.workloads.len() as u8, |last| last.0 + 1)
    }

    /// Gives each application that polls its consumer.
    fn subscribe_members(&mut self) {
        self.consumers.retain(|it| it.member.is_none());
        for (member, workload) in (0..).map(ProducerIndex).zip(&self.workloads) {
            if let Some(partition) = workload.polled_partition() {
                self.consumers.push(Subscription {
                    member: Some(member),
                    ..Subscription::new(partition, IsolationLevel::ReadCommitted)
                });
            }
        }
    }

    /// What the fault needs and this scenario lacks.
    pub(crate) fn lacks_for(&self, fault: Fault) -> Option<&'static str> {
        let has = |fault| self.budgets.left(fault) > 0;
        let (has_it, needed) = match fault {
            Fault::UnreplicatedTail => (
                has(Fault::Election) || has(Fault::CoordinatorCrash),
                "the fault `election` or `coordinator-crash`",
            ),
            Fault::LateCallback => (has(Fault::Election), "the fault `election`"),
            Fault::OffsetsFailOver => (self.offsets, "a group"),
            Fault::PausedHandler | Fault::UnexpectedError => (self.ids > 0, "a transactional ID"),
            _ => return None,
        };
        (!has_it).then_some(needed)
    }

    /// Whether a request of this kind may be resent before any response.
    pub fn resends(&self, kind: RequestKind) -> bool {
        self.resend_only.is_none_or(|only| only == kind)
    }
}
