//! Executable models of Kafka transactions, for stateright. `README.md` gives a reading order, and maps Kafka's methods to
//! the functions here.
//!
//! # Check a property of your own
//!
//! [`System`](system::System) is a [`stateright::Model`]. A scenario's `invariant:` lines add properties to it. To add one in Rust, wrap it. This one is about epoch
//! overflow: a log entry has a NextProducerId only at epoch 32767.
//!
//! ```
//! use fencepost_spec::scenario::{self, RuleSet};
//! use fencepost_spec::system::{Action, State, System};
//! use fencepost_spec::types::ProducerEpoch;
//! use stateright::{Checker, Model, Property};
//!
//! struct Overflow(System);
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
//! let model = Overflow(System::of(rotation, RuleSet::Tv2));
//! model.checker().spawn_bfs().join().assert_properties();
//! ```
//!
//! # The modules
//!
//! | Module | Contents |
//! |---|---|
//! | [`actors`] | The producer, coordinator, transaction log, partition, group and consumer, as pure step functions |
//! | [`system`] | The actors, the network and the fault budgets as one compact state: the model that is searched by default |
//! | [`actor_model`] | The same actors in stateright's `ActorModel`, without reductions |
//! | [`properties`], [`coverage`] | What a search checks and counts |
//! | [`view`], [`condition`], [`observation`] | A state's variables, the conditions on them, and their values in a state of the system |
//! | [`rules`] | Kafka's behaviour as a value |
//! | [`scenario`] | The actors and fault budgets of a run |
//! | [`types`], [`error_code`], [`message`] | The values that actors exchange |
//! | [`trace`], [`vocabulary`], [`spelling`] | A path as text, its verbs, and corrections of names |
//!
//! The crate `fencepost-spec-models` has the mutants, the fault combinations, and seven other models, such as those of Fencepost's journal and of Kafka's replication.

pub mod actor_model;
pub mod actors;
pub mod condition;
pub mod observation;
pub mod properties;
mod protocol;
pub mod rules;
pub mod scenario;
pub mod spelling;
mod syntax;
pub mod system;
pub mod trace;
pub mod view;
pub mod vocabulary;

pub use protocol::clone_in_place::write_over;
pub use protocol::{coverage, error_code, message, types};
