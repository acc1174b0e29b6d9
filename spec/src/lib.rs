//! Executable models of Kafka transactions, for stateright. `README.md` gives a reading order, and maps Kafka's methods to
//! the functions here.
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
pub mod client;
mod clone_in_place;
pub mod cluster;
mod compat;
pub mod consumer_group;
pub mod coordinator;
pub mod coverage;
mod end_txn_table;
pub mod error_code;
pub mod extended;
pub mod fault;
pub mod group;
mod guard;
pub mod journal;
pub mod message;
pub mod mutants;
pub mod offsets;
pub mod partition;
pub mod precedence;
pub mod properties;
mod property_id;
pub mod query;
pub mod replicas;
pub mod rules;
pub mod scenario;
pub mod shards;
pub mod spelling;
pub mod step;
mod syntax;
pub mod trace;
mod transaction_metadata;
pub mod types;
pub mod world;

// The released names.
pub use {query as ask, spelling as words};
