//! The comparisons of the models other than the protocol's.

pub(crate) mod offsets;
pub(crate) mod replicas;
mod search;
