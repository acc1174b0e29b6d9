//! Requests for the controller.

use fencepost_client::{Connection, ErrorCode, WireError};

use crate::suite::context::{Stop, TestContext};

const NOT_CONTROLLER: ErrorCode = ErrorCode(41);

/// Sends a request that only the controller handles. Kafka's brokers forward it, but those of kfake return NOT_CONTROLLER.
pub(super) fn administer(
    s: &mut TestContext,
    send: impl Fn(&mut Connection) -> Result<ErrorCode, WireError>,
) -> Result<ErrorCode, Stop> {
    // Kafka names a random broker as the controller, which may be one that a case has paused.
    match send(s.router.any()?)? {
        NOT_CONTROLLER => Ok(send(s.router.controller()?)?),
        error => Ok(error),
    }
}
