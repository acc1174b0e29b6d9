//! Compares the group coordinator with the model's, without a transaction coordinator or clients.
//!
//! The model's group has one input partition. `model` therefore runs one instance of it for each group and partition, and production
//! must behave like all of them together. After each input, both sides must have sent the same responses, and have the same committed
//! offsets, pending offsets, producer state and generations. An inspection then compares every OffsetFetch, and a reload of the log.

mod input;
mod instance;
mod members;
mod model;
mod moves;
mod pair;
mod plans;
mod production;
mod text;
mod translate;

pub(super) use pair::Pair;
pub(super) use plans::{PLANS, bounds};
