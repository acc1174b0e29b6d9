//! An executable model of Kafka's transaction protocol, for stateright.
//!
//! A [`scenario`] fixes the actors and fault budgets, and [`rules`] selects the protocol's behaviour. [`world`] combines them into
//! a model, whose [`properties`] a search checks. [`mutants`] are rule changes that inject bugs, and a [`trace`] records a path as
//! text.

pub mod actor_model;
pub mod ask;
pub mod client;
pub mod cluster;
mod compat;
pub mod coordinator;
pub mod coverage;
mod end_txn_table;
pub mod error_code;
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
pub mod rules;
pub mod scenario;
pub mod step;
mod syntax;
pub mod trace;
mod transaction_metadata;
pub mod types;
pub mod words;
pub mod world;
mod written_over;
