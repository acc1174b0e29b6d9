//! Why a run has no result.

use std::io;

use fencepost_broker::{BrokerError, testing};
use fencepost_codec::WireError;

/// Why nothing could be checked. It is never a verdict on the application.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The configuration is invalid, or does not fit the application.
    #[error("{0}")]
    Setup(String),
    /// [`Experiment::budget`](crate::Experiment::budget) is used up.
    #[error("the time budget is used up")]
    OutOfTime,
    /// A file or a process cannot be created.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The broker does not start.
    #[error("the test broker does not start: {0}")]
    Start(#[from] BrokerError),
    /// The broker has stopped, or has rejected a request of the test.
    #[error("the test broker failed: {0}")]
    Broker(#[from] testing::Error),
    /// The connection to the broker has failed.
    #[error("the test broker failed: {0}")]
    Wire(#[from] WireError),
    /// The user has ended the test.
    #[error("the test was interrupted")]
    Interrupted,
}

pub(crate) type Result<T> = std::result::Result<T, Error>;
