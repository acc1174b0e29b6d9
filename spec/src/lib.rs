//! Kafka transactions as stateright actors: the rules as a value, the actors as pure step
//! functions, the world that checks them, its properties, mutants, scenarios and traces.

pub mod actor_model;
pub mod ask;
pub mod client;
pub mod cluster;
pub mod coordinator;
pub mod coverage;
pub mod error_code;
pub mod fault;
pub mod group;
pub mod journal;
pub mod message;
pub mod mutants;
pub mod offsets;
pub mod partition;
pub mod precedence;
pub mod properties;
pub mod rules;
pub mod scenario;
pub mod step;
pub mod trace;
pub mod types;
pub mod words;
pub mod world;
mod written_over;
