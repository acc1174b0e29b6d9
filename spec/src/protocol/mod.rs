//! The vocabulary of the model: the values that actors store and exchange, and the names of actions, faults and properties.

pub(crate) mod action;
pub(crate) mod clone_in_place;
pub mod coverage;
pub(crate) mod end_txn_cell;
pub mod error_code;
pub(crate) mod fault;
pub(crate) mod fetch;
pub(crate) mod guard;
pub mod message;
pub(crate) mod prepared;
pub(crate) mod property_id;
pub(crate) mod record;
pub(crate) mod short_list;
pub(crate) mod transaction_metadata;
pub mod types;
pub(crate) mod variation;
