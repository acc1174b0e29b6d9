//! All translation between the model's values and the implementation's.
//!
//! Each direction is an exhaustive match that returns [`Unmapped`] for a value that the other side cannot represent. That
//! counts as a divergence, and never panics.

mod clock;
mod error_code;
mod ghost;
mod ids;
mod input;
mod metadata;
mod normal;
mod record;
mod response;
mod token;

pub use clock::Clock;
pub use error_code::{impl_error, spec_error};
pub(crate) use ghost::{with_ghosts, without_ghost};
pub use ids::*;
pub use input::{
    GROUP, coordinator_request, is_to_coordinator, marker_outcome, produce, txn_offset_commit,
    write_txn_marker,
};
pub use metadata::{abstract_metadata, version_of};
pub(crate) use normal::{applied_group, normal_group};
pub use normal::{normal_coordinator, normal_partition};
pub use record::{RecordForm, log_record, read_log_record, record_forms};
pub(crate) use response::response_to_marker;
pub use response::{coordinator_response, group_response, partition_response};
pub use token::{CoordinatorToken, PartitionToken};

use thiserror::Error;

/// A value that the other side cannot represent.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{what} has no counterpart: {value}")]
pub struct Unmapped {
    /// The kind of value.
    pub what: &'static str,
    /// The value.
    pub value: String,
}

impl Unmapped {
    /// The value, as its debug text.
    pub fn new(what: &'static str, value: impl std::fmt::Debug) -> Self {
        Self {
            what,
            value: format!("{value:?}"),
        }
    }
}
