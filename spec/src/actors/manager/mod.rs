//! The external transaction manager of KIP-939, which decides each transaction that is prepared.

mod actor;
mod deviations;

pub use crate::protocol::prepared::{Manager, Prepared, TransactionName};
