//! Executable models of Kafka transactions, for stateright. `README.md` gives a reading order, and maps Kafka's methods to
//! the functions here.
//!
//! # Check a property of your own
//!
//! [`ExtendedWorld`](extended::ExtendedWorld) is a [`stateright::Model`]. To add a property, wrap it. This one is about epoch
//! overflow: a log entry has a NextProducerId only at epoch 32767.
//!
//! ```
//! use fencepost_spec::extended::{Action, ExtendedWorld, State};
//! use fencepost_spec::scenario::{self, RuleSet};
//! use fencepost_spec::types::ProducerEpoch;
//! use stateright::{Checker, Model, Property};
//!
//! struct Overflow(ExtendedWorld);
//!
//! impl Model for Overflow {
//!     type State = State;
//!     type Action = Action;
//!
//!     fn init_states(&self) -> Vec<State> {
//!         self.0.init_states()
//!     }
//!
//!     fn actions(&self, state: &State, actions: &mut Vec<Action>) {
//!         self.0.actions(state, actions);
//!     }
//!
//!     fn next_state(&self, state: &State, action: Action) -> Option<State> {
//!         self.0.next_state(state, action)
//!     }
//!
//!     fn properties(&self) -> Vec<Property<Self>> {
//!         vec![
//!             Property::<Self>::always("the built-in invariants", |model, state| model.0.violated(state) == 0),
//!             Property::<Self>::always("NextProducerId only at epoch 32767", |_, state| {
//!                 let entry = state.world.log.committed[0];
//!                 entry.is_none_or(|entry| entry.next.is_none() || entry.producer_epoch == ProducerEpoch::MAX)
//!             }),
//!             // Without this, a scenario that never overflows would pass.
//!             Property::<Self>::sometimes("NextProducerId is logged", |_, state| {
//!                 state.world.log.committed[0].is_some_and(|entry| entry.next.is_some())
//!             }),
//!         ]
//!     }
//! }
//!
//! let rotation = scenario::find("rotation").expect("a built-in scenario");
//! let model = Overflow(ExtendedWorld::new(rotation, RuleSet::Tv2));
//! model.checker().spawn_bfs().join().assert_properties();
//! ```
//!
//! # The protocol model
//!
//! | Modules | Contents |
//! |---|---|
//! | [`types`], [`error_code`], [`message`], [`step`] | The values that actors exchange |
//! | [`coordinator`], [`partition`], [`group`], [`client`] | The actors, as pure step functions |
//! | [`rules`], [`precedence`], [`mutants`] | Kafka's behaviour as a value, and edits of it that inject bugs |
//! | [`scenario`], [`fault`] | The actors and fault budgets of a run |
//! | [`properties`], [`coverage`] | What a search checks and counts |
//! | [`world`] | A scenario under rules as one compact state: the model that is searched by default |
//! | [`extended`] | `World` with the faults, rules and properties that its released types cannot hold |
//! | [`actor_model`] | The same step functions as stateright actors, without reductions |
//!
//! # The other models
//!
//! Each is one module, with its own state, rules, scenarios and mutants.
//!
//! | Module | Subject |
//! |---|---|
//! | [`journal`] | The protocol's actors on one broker whose journal can lose unflushed records |
//! | [`cluster`] | That journal, replicated by one Raft group |
//! | [`shards`] | Transactions across two such groups |
//! | [`replicas`] | The protocol's actors with Kafka's followers: the ISR, elections and compaction |
//! | [`offsets`] | One group's committed offsets, in more detail than [`group`] |
//! | [`consumer_group`] | KIP-848 member epochs, which fence transactional offset commits |
//!
//! # Text
//!
//! A [`trace`] records a path, a [`query`] describes the states to search for, and [`spelling`] suggests corrections.

pub mod actor_model;
pub mod actors;
mod compat;
pub mod extended;
pub mod models;
pub mod mutants;
pub mod properties;
mod protocol;
pub mod query;
pub mod rules;
pub mod scenario;
pub mod spelling;
mod syntax;
pub mod system;
pub mod trace;

pub use protocol::{coverage, error_code, fault, message, types};

// The released names.
pub use actors::{coordinator, group, partition};
pub use compat::{client, step};
#[doc(hidden)]
pub use models::connections;
pub use models::{cluster, consumer_group, journal, offsets, replicas, shards};
pub use rules::precedence;
pub use {query as ask, spelling as words, system as world};
