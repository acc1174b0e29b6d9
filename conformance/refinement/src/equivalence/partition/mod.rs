//! Compares the leader of a data partition with the model's, without a coordinator or clients.
//!
//! After each input, both sides must have sent the same messages, and have the same log, producer state, verification state, aborted
//! transactions and last stable offset. An inspection then compares every Fetch, and what a restart would recover.
//!
//! The model has no batch sizes, response offsets or order of aborted transactions, and one error code where production has two.
//! `units`, `responses` and `fetch` derive those from the model's state.

mod fetch;
mod input;
mod model;
mod moves;
mod pair;
mod plans;
mod production;
mod recovery;
mod responses;
mod text;
mod units;

pub(super) use pair::Pair;
pub(super) use plans::{PLANS, bounds};
