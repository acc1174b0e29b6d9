//! Test vectors: executions of one actor of the model, with the outputs that it gives to each input. `README.md` describes the format.
//!
//! `coordinator` and `leader` run the model's actors without their peers. `tour` searches each for the default set, and `scenario`
//! extracts executions from a scenario instead. `json` writes them.

mod coordinator;
mod coordinator_inputs;
mod domain;
mod execution;
mod json;
mod leader;
mod leader_inputs;
mod messages;
mod rules;
mod scenario;
mod step;
#[cfg(test)]
mod tests;
mod tour;

pub(crate) use json::lines;
pub(crate) use scenario::{MAX_STATES, of_scenario};
pub(crate) use tour::default_set;
