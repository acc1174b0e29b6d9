//! Kafka transactions as stateright actors: the rules as a value, the actors as pure step
//! functions, the world that checks them, its properties, mutants, scenarios and traces.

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
