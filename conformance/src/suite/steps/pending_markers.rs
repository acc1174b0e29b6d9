//! Prepared transactions whose markers are not written yet.

use std::time::{Duration, Instant};

use fencepost_client::CoordinatorKey;

use super::{broker, setup};
use crate::oracle::Held;
use crate::suite::context::{Outcome, TestContext};
use crate::suite::loopback::FaultCommand;

/// The timeout for completion. The broker retries every 100 ms.
const COMPLETE_WITHIN: Duration = Duration::from_secs(2);

/// Blocks our broker's markers.
pub(crate) fn block(s: &mut TestContext) -> Outcome {
    s.faults.apply(FaultCommand::HoldMarkers)?;
    s.oracle.hold(Held::Markers);
    s.faults.set_markers_blocked(true);
    Ok(())
}

/// Releases them.
pub(crate) fn release(s: &mut TestContext) -> Outcome {
    s.faults.apply(FaultCommand::LetGo)?;
    markers_resumed(s);
    Ok(())
}

/// Kills and restarts the broker, which resends markers from its log.
pub(crate) fn restart(s: &mut TestContext) -> Outcome {
    broker::restart(s, false)?;
    markers_resumed(s);
    Ok(())
}

fn markers_resumed(s: &mut TestContext) {
    s.oracle.hold(Held::Nothing);
    s.faults.set_markers_blocked(false);
}

/// Waits for the active ID's transaction to complete.
pub(crate) fn completes(s: &mut TestContext) -> Outcome {
    let id = s.producers.id();
    let deadline = Instant::now() + COMPLETE_WITHIN;
    loop {
        let coordinator = s.router.coordinator(CoordinatorKey::Transaction(&id))?;
        let state = coordinator.describe_transaction(&id)?.state;
        if !state.starts_with("Prepare") || Instant::now() >= deadline {
            let complete = ["CompleteCommit", "CompleteAbort"];
            s.expect("DescribeTransactions", &state, &complete, "KIP-98")?;
            break;
        }
        s.router.pause(Duration::from_millis(5));
    }
    setup::settle(s)
}
