//! Administration of Kafka transactions and Fencepost clusters.

pub mod audit;
#[doc(hidden)]
pub mod cluster;
mod error;
#[doc(hidden)]
pub mod txn;

#[doc(hidden)]
pub use error::{Error, check_sasl_is_not_required, check_sasl_within};
