//! Errors that prevent a run of the suite.

use fencepost_client::{Endpoint, WireError};

/// Why there is no report.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SuiteError {
    /// No broker responds (exit code 3).
    #[error("no broker: {0}")]
    NoBroker(String),
    /// No case matches (exit code 2).
    #[error("no case matches {0}")]
    NoCase(String),
}

impl SuiteError {
    pub(super) fn unreachable(bootstrap: &Endpoint, error: &WireError) -> Self {
        Self::NoBroker(format!("{bootstrap}: {error}"))
    }
}
