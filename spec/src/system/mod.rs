//! The protocol model: every [actor](crate::actors), the network and the fault budgets in one compact [`State`].
//!
//! | To see | Read |
//! |---|---|
//! | Which actions a search tries | `candidates.rs` |
//! | Which of them the environment allows | `environment.rs`, and the predicates in `assumptions.rs` |
//! | How an action reaches its actor | `routing.rs` and `step.rs` |
//! | What follows every step | `normalise.rs`, then the invariants of steps in `monitor.rs` |
//! | What all of that shares with stateright's `ActorModel` | The functions that take a [`World`] |

mod activity;
mod actor_states;
mod arbitrary_client;
mod assumptions;
mod callback;
mod candidates;
mod components;
mod delivery;
mod digest;
mod environment;
pub mod exemptions;
mod ghost_history;
mod late_messages;
mod monitor;
mod normalise;
mod operator_markers;
mod part;
mod pause_order;
mod precedence;
mod producer_ids;
mod rejection;
mod response_order;
mod routing;
mod stable_offsets;
mod state;
mod stated_assumptions;
mod step;
pub mod symmetry;
mod tracked;
mod world;

pub use crate::protocol::action::Action;
pub use crate::protocol::fault::{Budgets, Fault};
pub use crate::protocol::property_id::NAMES;
pub use crate::protocol::variation::{AppendError, LoadError, MarkerError, Pause, Variation};
#[doc(hidden)]
pub use activity::{Activity, Idle};
pub use actor_states::Actors;
#[doc(hidden)]
pub use callback::Callback;
pub use candidates::Source;
pub(crate) use candidates::delivery_variations;
pub use components::{Accesses, Component, Shared};
pub use delivery::Delivery;
pub(crate) use environment::Admission;
pub use ghost_history::GhostHistory;
pub use late_messages::Late;
pub use part::Part;
pub(crate) use pause_order::PauseOrder;
pub use routing::is_to_coordinator_role;
pub use stable_offsets::stable_offset;
pub use state::State;
pub use tracked::Tracked;
pub use world::World;
pub(crate) use world::WorldMut;

use crate::actors::Context;
use crate::actors::consumer::ConsumerContext;
use crate::actors::manager::Manager;
use crate::actors::partition::LeaderContext;
use crate::actors::producer::{ProducerContext, Workload};
use crate::condition::Recorder;
use crate::protocol::types::{PartitionIndex, ProducerIndex, TransactionVersion};
use crate::rules::{Client, ProtocolRules};
use crate::scenario::{Entry, Granularity, RuleSet, Scenario};

/// A scenario under rules: a [`stateright::Model`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct System {
    /// The actors and fault budgets.
    pub scenario: Scenario,
    /// The rules.
    pub rules: ProtocolRules,
    /// One for each invariant. Every engine and search mode evaluates them through the system, so their coverage is recorded here.
    pub(crate) recorders: Vec<Recorder>,
}

impl System {
    /// The model of `scenario` under `rules`.
    pub fn new(scenario: Scenario, rules: ProtocolRules) -> Self {
        let invariants = scenario.invariants.iter();
        Self {
            recorders: invariants.map(|it| Recorder::new(it.compiled())).collect(),
            scenario,
            rules,
        }
    }

    /// The model of a built-in or user-defined scenario under a rule set.
    pub fn of(entry: &Entry, rules: RuleSet) -> Self {
        Self::new(entry.scenario(rules), entry.protocol_rules(rules))
    }

    /// The same model with other budgets.
    #[must_use]
    pub fn with_budgets(mut self, budgets: Budgets) -> Self {
        self.scenario.budgets = budgets;
        self
    }

    /// Whether the scenario has invariants of its own.
    #[inline]
    pub fn has_invariants(&self) -> bool {
        !self.scenario.invariants.is_empty()
    }

    /// The initial state.
    pub fn initial(&self) -> State {
        let mut state = State {
            world: Actors::new(&self.scenario, &self.rules),
            pause_order: PauseOrder::default(),
        };
        if self.has_invariants() {
            self.monitor_invariants(&state.clone(), None, &mut state);
        }
        state
    }

    /// What a step of a broker reads while `version` is the finalized `transaction.version`.
    #[inline]
    pub fn context(&self, version: TransactionVersion) -> Context<'_> {
        Context::new(&self.rules, version, self.scenario.blocking)
    }

    /// What a step of a partition's leader reads.
    #[inline]
    pub(crate) fn leader_context(
        &self,
        partition: PartitionIndex,
        version: TransactionVersion,
    ) -> LeaderContext<'_> {
        LeaderContext {
            broker: self.context(version),
            is_offsets: self.is_offsets(partition),
            has_stale_routing: self.scenario.stale_routing,
            members: self.scenario.members(),
        }
    }

    /// What a step of a consumer reads.
    pub(crate) fn consumer_context(&self, index: u8) -> ConsumerContext<'_> {
        ConsumerContext {
            rules: &self.rules.consumer,
            index,
            member: self.scenario.consumers[usize::from(index)].member,
        }
    }

    /// What a step of `producer` reads.
    #[inline]
    pub fn client_context(
        &self,
        world: &impl World,
        producer: ProducerIndex,
    ) -> ProducerContext<'_> {
        self.producer_context(producer, world.version(), world.manager())
    }

    /// What a step of `producer` reads, given its view of the finalized version and of the external manager.
    #[inline]
    pub(crate) fn producer_context(
        &self,
        producer: ProducerIndex,
        version: TransactionVersion,
        manager: Manager,
    ) -> ProducerContext<'_> {
        let client = self.rules.clients.of(producer);
        ProducerContext {
            rules: &self.rules,
            client,
            version: match client {
                Client::Flushing | Client::Java => version,
                Client::Librdkafka => TransactionVersion::Tv1,
            },
            workload: self.workload(producer),
            offsets: self.offsets_index(),
            consumer: self.scenario.consumer_of(producer),
            tagged: self.scenario.granularity == Granularity::E2,
            ghost_key: self.scenario.ghost_key,
            manager,
            resend_only: self.scenario.resend_only,
        }
    }

    /// Whether every transaction of this producer is under TV2.
    pub fn uses_only_tv2(&self, producer: ProducerIndex) -> bool {
        self.rules.transaction_version == TransactionVersion::Tv2
            && self.rules.clients.of(producer) != Client::Librdkafka
    }

    /// What this producer's application does.
    pub fn workload(&self, producer: ProducerIndex) -> &Workload {
        &self.scenario.workloads[usize::from(producer.0)]
    }

    /// The offsets partition follows the data partitions.
    fn offsets_index(&self) -> PartitionIndex {
        PartitionIndex(self.scenario.partitions)
    }

    /// Whether `partition` is the offsets partition.
    pub(crate) fn is_offsets(&self, partition: PartitionIndex) -> bool {
        self.scenario.offsets && partition == self.offsets_index()
    }
}
