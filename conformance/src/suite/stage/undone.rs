//! Prepared transactions whose markers are not written yet.

use std::time::{Duration, Instant};

use fencepost_wire::CoordinatorKey;

use super::{Outcome, Stage};
use crate::oracle::Held;
use crate::suite::loopback::Order;

/// The timeout for completion. The broker retries every 100 ms.
const COMPLETE_WITHIN: Duration = Duration::from_secs(2);

impl Stage {
    /// Blocks our broker's markers.
    pub fn send_no_markers(&mut self) -> Outcome {
        self.operate(Order::HoldMarkers)?;
        self.oracle.hold(Held::Markers);
        self.held = true;
        Ok(())
    }

    /// Releases them.
    pub fn send_markers(&mut self) -> Outcome {
        self.operate(Order::LetGo)?;
        self.go_on();
        Ok(())
    }

    /// Kills and restarts the broker, which resends markers from its log.
    pub fn restart_undone(&mut self) -> Outcome {
        self.restart_broker(false)?;
        self.go_on();
        Ok(())
    }

    fn go_on(&mut self) {
        self.oracle.hold(Held::Nothing);
        self.held = false;
    }

    /// Waits for the active ID's transaction to complete.
    pub fn completes(&mut self) -> Outcome {
        let id = self.id();
        let deadline = Instant::now() + COMPLETE_WITHIN;
        loop {
            let coordinator = self.route.coordinator(CoordinatorKey::Transaction(&id))?;
            let state = coordinator.describe_transaction(&id)?.state;
            if !state.starts_with("Prepare") || Instant::now() >= deadline {
                let complete = ["CompleteCommit", "CompleteAbort"];
                self.expect("DescribeTransactions", &state, &complete, "KIP-98")?;
                break;
            }
            self.route.pause(Duration::from_millis(5));
        }
        self.settle()
    }
}
